package filter

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"dms/mapping/dms"

	"cel.dev/cel-go/cel"
	celast "cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
)

// Message is what a search can use of a message.
type Message struct {
	Sequence uint64
	ID       string
	Sent     time.Time
	Labels   []string
	Payload  []byte
	Reason   string // of a dead letter
}

// Filter is a compiled search. Several goroutines may use it.
type Filter struct {
	search     dms.Search
	text       string // in lower case
	expr       cel.Program
	structured bool // expr treats the body as an object or a list
}

const (
	// costLimit is how much work an expression may take for one message. A comparison costs about
	// 1, and a search through a text a tenth of its length. So it can search the largest body
	// several times.
	costLimit = 500_000
	// checkEvery is after how many steps of a loop the context is checked.
	checkEvery = 100
	// nesting is how deeply an expression may nest.
	nesting = 50
)

// Compile checks a search. Its errors are for the author of the search.
func Compile(s dms.Search) (*Filter, error) {
	if err := s.Validate(); err != nil {
		return nil, err
	}
	f := &Filter{search: s, text: strings.ToLower(s.Text)}
	if s.Filter == "" {
		return f, nil
	}
	env, err := cel.NewEnv(
		cel.CrossTypeNumericComparisons(true),
		cel.DefaultUTCTimeZone(true),
		cel.ParserRecursionLimit(nesting),
		cel.Variable("sequence", cel.IntType),
		cel.Variable("id", cel.StringType),
		cel.Variable("sent", cel.TimestampType),
		cel.Variable("labels", cel.ListType(cel.StringType)),
		cel.Variable("body", cel.DynType),
		cel.Variable("attributes", cel.MapType(cel.StringType, cel.DynType)),
		cel.Variable("size", cel.IntType),
		cel.Variable("reason", cel.StringType),
		cel.Variable("cause", cel.StringType),
		cel.Variable("group_key", cel.StringType),
	)
	if err != nil {
		return nil, dms.Wrap(dms.Internal, fmt.Errorf("filter environment: %w", err))
	}
	ast, issues := env.Compile(s.Filter)
	if issues != nil && issues.Err() != nil {
		return nil, dms.Errorf(dms.BadParameters, "invalid filter: %s", firstLine(issues.Errors()[0].Message))
	}
	if t := ast.OutputType(); !t.IsExactType(cel.BoolType) && !t.IsExactType(cel.DynType) {
		return nil, dms.Errorf(dms.BadParameters, "the filter must evaluate to a boolean, not %s", t)
	}
	f.structured = looksInsideBody(ast)
	f.expr, err = env.Program(ast, cel.CostLimit(costLimit), cel.InterruptCheckFrequency(checkEvery))
	if err != nil {
		return nil, dms.Errorf(dms.BadParameters, "the filter cannot be used: %s", firstLine(err.Error()))
	}
	return f, nil
}

// HasExpression reports whether the search includes a CEL expression.
func (f *Filter) HasExpression() bool { return f.expr != nil }

func firstLine(s string) string {
	line, _, _ := strings.Cut(s, "\n")
	return line
}

// parts are the members of a payload.
type parts struct {
	Body       json.RawMessage            `json:"body"`
	Attributes map[string]json.RawMessage `json:"attributes"`
	GroupKey   string                     `json:"group_key"`
}

// Matches reports whether the search finds the message. If the expression makes no sense for the
// message, for example because the body lacks a member, the message is not found. If it takes too
// much work, that is an error.
func (f *Filter) Matches(ctx context.Context, m Message) (bool, error) {
	for _, l := range f.search.Labels {
		if !slices.Contains(m.Labels, l) {
			return false, nil
		}
	}
	if len(f.search.Attributes) == 0 && f.text == "" && f.expr == nil {
		return true, nil
	}
	var p parts
	if err := json.Unmarshal(m.Payload, &p); err != nil {
		return false, nil // stored by no send of ours
	}
	for _, a := range f.search.Attributes {
		if v, ok := p.Attributes[a.Name]; !ok || text(v) != a.Value {
			return false, nil
		}
	}
	if f.text != "" && !holds(p.Body, f.text) {
		return false, nil
	}
	if f.expr == nil {
		return true, nil
	}
	return f.evaluate(ctx, m, p)
}

func (f *Filter) evaluate(ctx context.Context, m Message, p parts) (bool, error) {
	attributes := make(map[string]any, len(p.Attributes))
	for name, v := range p.Attributes {
		attributes[name] = value(v)
	}
	labels := m.Labels
	if labels == nil {
		labels = []string{}
	}
	body := value(p.Body)
	variables := map[string]any{
		"sequence": int64(m.Sequence), "id": m.ID, "sent": m.Sent, "labels": labels,
		"body": body, "attributes": attributes, "size": int64(len(m.Payload)), "reason": m.Reason,
		"group_key": p.GroupKey, "cause": func() any { return dms.CauseOf(m.Reason) },
	}
	embedded := false
	if text, ok := body.(string); ok && f.structured && json.Valid([]byte(text)) { // SQS bodies are always strings
		variables["body"], embedded = value([]byte(text)), true
	}
	out, _, err := f.expr.ContextEval(ctx, variables)
	if err != nil && embedded && !tooCostly(err) { // the expression may also accept a string
		variables["body"] = body
		out, _, err = f.expr.ContextEval(ctx, variables)
	}
	if ctx.Err() != nil {
		return false, context.Cause(ctx)
	}
	if err != nil {
		if tooCostly(err) {
			return false, dms.Errorf(dms.BadParameters, "the filter exceeded its evaluation cost limit on message %d", m.Sequence)
		}
		return false, nil
	}
	want, ok := out.Value().(bool)
	return ok && want, nil
}

// tooCostly recognizes an error for which the library has no type.
func tooCostly(err error) bool { return strings.Contains(err.Error(), "cost limit exceeded") }

// looksInsideBody reports whether an expression selects from, indexes or iterates over the body.
func looksInsideBody(checked *cel.Ast) (found bool) {
	celast.PreOrderVisit(checked.NativeRep().Expr(), celast.NewExprVisitor(func(e celast.Expr) {
		var container celast.Expr
		switch {
		case e.Kind() == celast.SelectKind:
			container = e.AsSelect().Operand()
		case e.Kind() == celast.ComprehensionKind:
			container = e.AsComprehension().IterRange()
		case e.Kind() == celast.CallKind && e.AsCall().FunctionName() == operators.Index:
			container = e.AsCall().Args()[0]
		case e.Kind() == celast.CallKind && e.AsCall().FunctionName() == operators.In:
			container = e.AsCall().Args()[1]
		default:
			return
		}
		found = found || container.AsIdent() == "body"
	}))
	return found
}

// value decodes JSON for an expression. Whole numbers become integers and others doubles. A number
// that is too large for both stays a text.
func value(raw json.RawMessage) any {
	d := json.NewDecoder(bytes.NewReader(raw))
	d.UseNumber()
	var v any
	if d.Decode(&v) != nil {
		return nil
	}
	return plain(v)
}

func plain(v any) any {
	switch v := v.(type) {
	case json.Number:
		if i, err := v.Int64(); err == nil {
			return i
		}
		if f, err := v.Float64(); err == nil {
			return f
		}
		return v.String()
	case []any:
		for i := range v {
			v[i] = plain(v[i])
		}
	case map[string]any:
		for k := range v {
			v[k] = plain(v[k])
		}
	}
	return v
}
