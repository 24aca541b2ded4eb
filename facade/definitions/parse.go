package definitions

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"dms/facade/service/sqsqueue"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/textfile"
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
func parse(ctx context.Context, data []byte, values map[string]string, optionalSecrets bool, m *meter) (f File, _ error) {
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
	if f.lacksSecrets = d.expandVariables(root, values, optionalSecrets); d.err() == nil {
		d.decode("the file", root, reflect.ValueOf(&f).Elem())
	}
	if d.failure != nil {
		return f, d.failure
	}
	if f.Format < 0 || f.Format > format {
		return f, invalid(fmt.Sprintf("format %d is not supported: this version reads formats 1 to %d", f.Format, format))
	}
	if f.warnings = d.warnings.list(); d.err() != nil {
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

const maxProblems = 20

type problems struct {
	listed []string
	more   int
	// oneLine is set for a file of one line. A form or a command has usually built it, so the error mentions no file.
	oneLine bool
}

// add records a problem. Line 0 means the whole file.
func (p *problems) add(line int, format string, args ...any) {
	if len(p.listed) == maxProblems {
		p.more++
		return
	}
	text := fmt.Sprintf("%.600s", fmt.Sprintf(format, args...))
	if line > 0 && !p.oneLine {
		text = fmt.Sprintf("line %d: %s", line, text)
	}
	p.listed = append(p.listed, text)
}

// err returns all problems, one per line, or nil.
func (p *problems) err() error {
	if len(p.listed) == 0 {
		return nil
	}
	text := strings.Join(p.listed, "\n")
	if p.more > 0 {
		text += fmt.Sprintf("\nand %d more", p.more)
	}
	if !p.oneLine {
		text = "invalid definitions:\n" + text
	}
	return errcode.Errorf(errcode.BadManageBody, "%s", text)
}

func invalid(text string) error {
	var p problems
	p.add(0, "%s", text)
	return p.err()
}

// reason returns the text of a validation error without its code.
func reason(err error) string {
	if e, ok := errors.AsType[*errcode.Error](err); ok && e.Message != "" {
		return e.Message
	}
	return err.Error()
}

// units lists the fields and SQS attributes that hold a duration, with the unit of a plain number.
var units = map[string]time.Duration{
	"retention_hours": time.Hour, "timeout": time.Second, "min_seconds": time.Second, "max_seconds": time.Second,
	"for_seconds": time.Second, "resolve_for_seconds": time.Second, "KmsDataKeyReusePeriodSeconds": time.Second,
	sqsqueue.DelaySeconds: time.Second, sqsqueue.RetentionPeriod: time.Second, sqsqueue.WaitTimeSeconds: time.Second, sqsqueue.VisibilityTimeout: time.Second,
}

var unitHints = map[time.Duration]string{time.Hour: " of hours, such as 36 or 1d12h", time.Second: " of seconds, such as 90 or 1m30s"}

// number returns the text of a numeric field. It converts a duration to the field's unit.
func (d *decoder) number(name string, node *yaml.Node) string {
	if err := textfile.CheckNumber(node.Value); err != nil {
		d.add(node.Line, "%s in %.64s is ambiguous: %v", node.Value, name, err)
		return "1" // avoids a second error
	}
	return InUnit(name, node.Value)
}

// InUnit converts a duration such as 1m30s to a number in the unit of a field or SQS attribute. It returns other values unchanged.
func InUnit(name, value string) string {
	if duration, err := textfile.ParseDuration(value); err == nil && units[name] != 0 {
		return strconv.FormatFloat(float64(duration)/float64(units[name]), 'f', -1, 64)
	}
	return value
}

// freeText lists the fields whose values may start with a typographic quote. Exports write such values without further quotes.
var freeText = []string{"name", "description", "tags", "attributes", "sqs_attributes", "an element of omitted"}

// checkQuotes reports a value whose typographic quotes were probably meant to delimit it.
func (d *decoder) checkQuotes(name string, node *yaml.Node) {
	switch err := textfile.CheckQuotes(node.Value); {
	case err == nil || node.Style != 0:
	case slices.Contains(freeText, name):
		d.warn(node.Line, "%s: %v", name, err)
	default:
		d.add(node.Line, "%s: %v", name, err)
	}
}
