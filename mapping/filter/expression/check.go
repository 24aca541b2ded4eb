package expression

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"dms/mapping/filter/regex"

	"cel.dev/cel-go/checker"
	"cel.dev/cel-go/common"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/overloads"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/parser"
)

// Limits of new expressions. They reject at once what the meter would stop on most messages.
const (
	maxNesting    = 50
	maxLoopDepth  = 8       // macros that are chained or nested
	maxRegexSize  = 5000    // instructions of all literal patterns
	maxRegexSteps = 400_000 // to parse them
)

func (p *Program) checkLimits() error {
	if loopDepth(p.root) > maxLoopDepth {
		return fmt.Errorf("at most %d of all, exists, exists_one, filter and map can be chained or nested", maxLoopDepth)
	}
	steps, size := 0, 0
	for _, pattern := range literalPatterns(p.root) {
		if steps += regex.ParseSteps(pattern); steps > maxRegexSteps {
			return errors.New("the regular expressions are too large: use fewer Unicode classes, or narrower ranges with (?i)")
		}
		parsed, err := regex.Parse(pattern)
		if err != nil {
			return err
		}
		if size += parsed.Size(); size > maxRegexSize {
			return fmt.Errorf("the regular expressions are too large: the limit is %d instructions; use smaller repetition counts", maxRegexSize)
		}
	}
	return nil
}

func loopDepth(n *node) (depth int) {
	for _, arg := range n.args {
		depth = max(depth, loopDepth(arg))
	}
	if n.kind == loop {
		depth++
	}
	return depth
}

func literalPatterns(n *node) (patterns []string) {
	for _, arg := range n.args {
		patterns = append(patterns, literalPatterns(arg)...)
	}
	if n.kind == call && n.name == overloads.Matches && len(n.args) == 2 {
		if pattern, ok := n.args[1].value.(string); ok {
			patterns = append(patterns, pattern)
		}
	}
	return patterns
}

// checkTypes finds mistakes that would fail on every message. Evaluation does not depend on it.
func checkTypes(text string) error {
	parsed, err := parse(text, parser.Macros(parser.AllMacros...))
	if err != nil {
		return err
	}
	s := simplifier{ExprFactory: ast.NewExprFactory(), lastID: ast.MaxID(parsed)}
	ast.PostOrderVisit(parsed.Expr(), ast.NewExprVisitor(s.simplify))
	checked, issues := checker.Check(parsed, common.NewTextSource(text), library().checker)
	if err := firstError(issues); err != nil {
		if operation, operands, found := strings.Cut(err.Error(), " applied to "); found {
			return errors.New(operation + " applied to " + strings.ReplaceAll(operands, "int", "number"))
		}
		return err
	}
	if t := checked.GetType(checked.Expr().ID()); !t.IsExactType(types.BoolType) && !t.IsExactType(types.DynType) {
		return NotBoolean{t.String()}
	}
	return nil
}

// NotBoolean is the error for an expression of another type.
type NotBoolean struct{ Type string }

func (e NotBoolean) Error() string { return "the filter must evaluate to a boolean, not " + e.Type }

// simplifier rewrites a tree for the type checker. All numbers become integers, so that they mix. Lists and maps hide the types of
// computed elements: nested types could otherwise double with each macro, and the checker's time with them.
type simplifier struct {
	ast.ExprFactory
	lastID int64
}

func (s *simplifier) simplify(e ast.Expr) {
	switch e.Kind() {
	case ast.LiteralKind:
		if t := e.AsLiteral().Type(); t == types.DoubleType || t == types.UintType {
			e.SetKindCase(s.zero())
		}
	case ast.CallKind:
		c := e.AsCall()
		if name := strings.TrimPrefix(c.FunctionName(), "."); !c.IsMemberFunction() && (name == overloads.TypeConvertDouble || name == overloads.TypeConvertUint) {
			e.SetKindCase(s.NewCall(e.ID(), overloads.TypeConvertInt, c.Args()...))
		}
	case ast.ListKind:
		elements := slices.Clone(e.AsList().Elements())
		for i, element := range elements {
			elements[i] = s.hideComputed(element)
		}
		if len(elements) == 0 { // it would introduce a type variable
			elements = append(elements, s.hide(s.zero()))
		}
		e.SetKindCase(s.NewList(e.ID(), elements, nil))
	case ast.MapKind:
		var entries []ast.EntryExpr
		for _, entry := range e.AsMap().Entries() {
			entries = append(entries, s.NewMapEntry(entry.ID(), s.hideComputed(entry.AsMapEntry().Key()), s.hideComputed(entry.AsMapEntry().Value()), false))
		}
		if len(entries) == 0 {
			entries = append(entries, s.NewMapEntry(s.newID(), s.hide(s.zero()), s.hide(s.zero()), false))
		}
		e.SetKindCase(s.NewMap(e.ID(), entries))
	case ast.StructKind:
		var fields []ast.EntryExpr
		for _, f := range e.AsStruct().Fields() {
			fields = append(fields, s.NewStructField(f.ID(), f.AsStructField().Name(), s.hide(f.AsStructField().Value()), false))
		}
		e.SetKindCase(s.hide(s.NewStruct(s.newID(), e.AsStruct().TypeName(), fields)))
	}
}

func (s *simplifier) newID() int64 {
	s.lastID++
	return s.lastID
}

func (s *simplifier) zero() ast.Expr { return s.NewLiteral(s.newID(), types.IntZero) }

func (s *simplifier) hide(e ast.Expr) ast.Expr {
	return s.NewCall(s.newID(), overloads.TypeConvertDyn, e)
}

func (s *simplifier) hideComputed(e ast.Expr) ast.Expr {
	if e.Kind() == ast.LiteralKind {
		return e
	}
	return s.hide(e)
}
