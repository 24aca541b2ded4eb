package expression

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"dms/mapping/domain"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/parser"
)

func (p *Program) text(n *node) string {
	text, err := parser.Unparse(n.source, p.positions, parser.WrapOnOperators())
	if err != nil {
		return "the expression"
	}
	return shorten(text, 200)
}

func shorten(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit], "") + "..."
}

// describe names the failed part of the expression and the types of its operands, but not their values.
func (p *Program) describe(f *failure) string {
	names := make([]string, len(f.operands))
	for i, operand := range f.operands {
		names[i] = typeName(operand)
	}
	switch got := strings.Join(names, " and "); {
	case f.missing && (got == "map" || f.node.kind == index && length(f.operands[0]) >= 0):
		return p.text(f.node) + " is missing"
	case f.missing:
		return fmt.Sprintf("%s is missing: %s has the type %s", p.text(f.node), p.text(f.node.args[0]), names[0])
	case f.problem == "" || strings.HasPrefix(f.problem, "expected"):
		return fmt.Sprintf("%s: %s, got %s", p.text(f.node), cmp.Or(f.problem, "unsupported types"), got)
	}
	return p.text(f.node) + ": " + f.problem
}

func typeName(value any) string {
	switch value.(type) {
	case nil:
		return "null"
	case numberAttribute:
		return "number"
	case []any:
		return "list"
	case map[string]any, entries:
		return "map"
	}
	return strings.ToLower(strings.TrimPrefix(toCEL(value).Type().TypeName(), "google.protobuf."))
}

// whyFalse names the conditions that made a node false, with the values that they tested. It evaluates them again, on the same meter.
func (e *evaluation) whyFalse(n *node) string {
	var parts []string
	for _, arg := range n.args {
		switch {
		case n.kind == and && e.evaluate(arg) == false:
			return e.whyFalse(arg)
		case n.kind == or:
			parts = append(parts, e.whyFalse(arg))
		case n.kind == call && arg.kind != constant:
			if value := e.evaluate(arg); e.Err() == nil {
				parts = append(parts, e.program.text(arg)+" is "+show(value))
			}
		}
	}
	switch {
	case n.kind == or:
		return shorten(strings.Join(parts, "; "), 2*domain.MaxSearchText)
	case len(parts) == 0:
		return e.program.text(n) + " is false"
	}
	return e.program.text(n) + " is false: " + strings.Join(parts, " and ")
}

func show(value any) string {
	switch v := value.(type) {
	case nil:
		return "null"
	case string:
		return strconv.Quote(shorten(v, 100))
	case numberAttribute:
		return shorten(string(v), 100)
	case types.Bytes:
		return fmt.Sprintf("%d bytes", len(v))
	case types.Timestamp:
		return v.UTC().Format(time.RFC3339Nano)
	case []any, map[string]any, entries:
		return fmt.Sprintf("a %s of size %d", typeName(v), length(v))
	}
	return fmt.Sprint(value)
}
