package expression

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"dms/mapping/domain"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/containers"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/parser"
)

type kind uint8

const (
	constant    kind = iota // value
	variable                // name
	local                   // the loop variable in slot
	field                   // args[0].name
	presence                // has(args[0].name)
	index                   // args[0][args[1]]
	listLiteral             // args are the elements
	mapLiteral              // args are keys and values in turn
	wrapper                 // the protobuf message name, with fields set to args
	and
	or
	not
	conditional
	loop // the macro name over args[0], with its variable in slot
	call // the function or operator name; a receiver is args[0]
)

type node struct {
	kind   kind
	name   string
	value  any
	slot   int
	fields []string
	args   []*node
	source ast.Expr
}

// Program is a compiled expression. It is safe for concurrent use.
type Program struct {
	root       *node
	positions  *ast.SourceInfo
	slots      int  // for loop variables
	structured bool // it treats the body as an object or a list
}

// Compile prepares a new expression. Its errors are for the expression's author.
func Compile(text string) (*Program, error) {
	p, err := build(text, parser.MaxRecursionDepth(maxNesting))
	if err == nil {
		err = p.checkLimits()
	}
	if err == nil {
		err = checkTypes(text)
	}
	return p, err
}

// Load prepares an expression that was accepted earlier, possibly by a version with other limits. Only the meter bounds its evaluation.
func Load(text string) (*Program, error) {
	if p, err := build(text); err == nil {
		return p, nil
	}
	return build(text, parser.EnablePrattParser(false)) // the parser of 0.4.0 also accepts a few odd forms, such as [,]
}

func build(text string, options ...parser.Option) (*Program, error) {
	parsed, err := parse(text, options...)
	if err != nil {
		return nil, err
	}
	b := builder{program: &Program{positions: parsed.SourceInfo()}}
	b.program.root = b.node(parsed.Expr())
	return b.program, b.err
}

// builder converts a syntax tree whose macros are still calls.
type builder struct {
	program *Program
	locals  []string
	err     error
}

func (b *builder) node(e ast.Expr) *node {
	n := &node{source: e}
	switch e.Kind() {
	case ast.LiteralKind:
		n.value = fromCEL(e.AsLiteral())
	case ast.IdentKind:
		b.identifier(n, e.AsIdent())
	case ast.SelectKind:
		if name, ok := containers.ToQualifiedName(e); ok && !b.isDeclared(name) && b.typeName(n, name) {
			break
		}
		n.kind, n.name, n.args = field, e.AsSelect().FieldName(), b.nodes(e.AsSelect().Operand())
		b.lookInside(n.args[0])
	case ast.ListKind:
		n.kind, n.args = listLiteral, b.nodes(e.AsList().Elements()...)
		fold(n)
	case ast.MapKind:
		n.kind = mapLiteral
		for _, entry := range e.AsMap().Entries() {
			n.args = append(n.args, b.nodes(entry.AsMapEntry().Key(), entry.AsMapEntry().Value())...)
		}
		fold(n)
	case ast.StructKind:
		n.kind, n.name = wrapper, strings.TrimPrefix(e.AsStruct().TypeName(), ".")
		for _, entry := range e.AsStruct().Fields() {
			n.fields, n.args = append(n.fields, entry.AsStructField().Name()), append(n.args, b.node(entry.AsStructField().Value()))
		}
	default:
		b.call(n, e.AsCall())
	}
	return n
}

func (b *builder) nodes(all ...ast.Expr) []*node {
	nodes := make([]*node, len(all))
	for i, e := range all {
		nodes[i] = b.node(e)
	}
	return nodes
}

// fold evaluates a list or map of constants once.
func fold(n *node) {
	if !slices.ContainsFunc(n.args, func(arg *node) bool { return arg.kind != constant }) {
		e := evaluation{Meter: domain.NewMeter(context.Background())}
		n.value = e.evaluate(n)
		n.kind, n.args = constant, nil
	}
}

// isDeclared reports whether a dotted name starts with a variable.
func (b *builder) isDeclared(name string) bool {
	first, _, _ := strings.Cut(name, ".")
	return slices.Contains(b.locals, first) || variables[first] != nil
}

func (b *builder) identifier(n *node, name string) {
	for slot, declared := range slices.Backward(b.locals) {
		if declared == name {
			n.kind, n.slot = local, slot
			return
		}
	}
	if global := strings.TrimPrefix(name, "."); variables[global] != nil {
		n.kind, n.name = variable, global
	} else if !b.typeName(n, name) && b.err == nil {
		b.err = fmt.Errorf("undeclared reference to '%s'; the variables are %s", name, variableNames())
	}
}

// typeName resolves a name such as int or google.protobuf.Timestamp.
func (b *builder) typeName(n *node, name string) bool {
	value, found := library().types.FindIdent(strings.TrimPrefix(name, "."))
	if found {
		n.value = fromCEL(value)
	}
	return found
}

func (b *builder) lookInside(container *node) {
	b.program.structured = b.program.structured || container.isBody()
}

func (n *node) isBody() bool { return n.kind == variable && n.name == "body" }

var logical = map[string]kind{operators.LogicalAnd: and, operators.LogicalOr: or, operators.LogicalNot: not, operators.Conditional: conditional}

func (b *builder) call(n *node, c ast.CallExpr) {
	args := c.Args()
	n.name = strings.TrimPrefix(c.FunctionName(), ".")
	switch {
	case n.name == operators.Has && !c.IsMemberFunction() && len(args) == 1 && args[0].Kind() == ast.SelectKind:
		n.kind, n.name, n.args = presence, args[0].AsSelect().FieldName(), b.nodes(args[0].AsSelect().Operand())
		b.lookInside(n.args[0])
		return
	case isLoop(c):
		n.kind, n.slot, n.args = loop, len(b.locals), b.nodes(c.Target())
		b.lookInside(n.args[0])
		b.locals = append(b.locals, args[0].AsIdent())
		b.program.slots = max(b.program.slots, len(b.locals))
		n.args = append(n.args, b.nodes(args[1:]...)...)
		b.locals = b.locals[:n.slot]
		return
	case c.IsMemberFunction() && c.Target().AsIdent()+"."+n.name == base64Decode && !b.isDeclared(base64Decode):
		n.name = base64Decode
	case c.IsMemberFunction():
		args = append([]ast.Expr{c.Target()}, args...)
	}
	n.kind, n.args = call, b.nodes(args...)
	switch k, isLogical := logical[n.name]; {
	case isLogical:
		n.kind = k
	case n.name == operators.Index:
		n.kind = index
		b.lookInside(n.args[0])
	case n.name == operators.In:
		b.lookInside(n.args[1])
	}
}

func isLoop(c ast.CallExpr) bool {
	args := c.Args()
	if !c.IsMemberFunction() || len(args) < 2 || args[0].Kind() != ast.IdentKind {
		return false
	}
	switch c.FunctionName() {
	case operators.All, operators.Exists, operators.ExistsOne, "existsOne", operators.Filter:
		return len(args) == 2
	case operators.Map:
		return len(args) <= 3
	}
	return false
}
