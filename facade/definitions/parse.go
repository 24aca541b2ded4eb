package definitions

import (
	"context"
	"errors"
	"fmt"
	"reflect"

	"dms/tenancy/base/yamlfile"

	"go.yaml.in/yaml/v3"
)

// source is a file that has been measured, but not yet parsed.
type source interface {
	Memory() int64
	Parse(context.Context) (*yaml.Node, error)
}

// parse reads a YAML or JSON file in UTF-8 or UTF-16. It checks syntax, field names and types. It charges m for the result,
// and meanwhile for the syntax tree.
func parse(ctx context.Context, data []byte, m *meter) (f File, _ error) {
	s, err := scan(data)
	if err != nil {
		return f, invalid(err.Error())
	}
	if err := m.charge(s.Memory()); err != nil {
		return f, err
	}
	root, err := s.Parse(ctx)
	switch {
	case ctx.Err() != nil:
		return f, ctx.Err()
	case errors.Is(err, yamlfile.ErrEmpty):
		return f, invalid(`the file is empty: expected "queues", "topics" or "alarms"`)
	case err != nil:
		return f, invalid(err.Error())
	}
	d := decoder{ctx: ctx, meter: m}
	d.decode("the file", root, reflect.ValueOf(&f).Elem())
	if d.failure != nil {
		return f, d.failure
	}
	if f.Format < 0 || f.Format > format {
		return f, invalid(fmt.Sprintf("format %d is not supported: this version reads formats 1 to %d", f.Format, format))
	}
	if f.warnings = d.warnings; d.err() != nil {
		return f, d.err()
	}
	return f, m.charge(-s.Memory())
}

func scan(data []byte) (source, error) {
	text, err := yamlfile.Text(data)
	if err != nil {
		return nil, err
	}
	if startsAsJSON.Match(text) {
		return scanJSON(text)
	}
	return yamlfile.Scan(text)
}
