package claims

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"

	"dms/tenancy"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/ext"
)

const (
	maxExpression = 8 << 10 // characters of one expression
	// maxCost limits one evaluation, in CEL units of about 10 ns. Reading the 300 groups that fit into a token costs about a quarter.
	maxCost = 100_000
	// maxSize limits the values that an evaluation creates, in elements and characters.
	maxSize = 1 << 20
)

// newEnv returns the language of the expressions: CEL with some of its extensions, and projectID.
func newEnv() (*cel.Env, error) {
	return cel.NewEnv(
		cel.Variable("claims", cel.MapType(cel.StringType, cel.DynType)),
		cel.Function("projectID", cel.Overload("projectID_string", []*cel.Type{cel.StringType}, cel.StringType,
			cel.UnaryBinding(projectID))),
		cel.OptionalTypes(),
		// The versions are fixed, so that an update of the library does not change the meaning of an expression.
		ext.Strings(ext.StringsVersion(4)),
		ext.Lists(ext.ListsVersion(3)),
		ext.Bindings(ext.BindingsVersion(1)),
		ext.Regex(ext.RegexVersion(0)),
		ext.TwoVarComprehensions(ext.TwoVarComprehensionsVersion(0)),
		cel.CrossTypeNumericComparisons(true),
		cel.DefaultUTCTimeZone(true),
		cel.ParserExpressionSizeLimit(maxExpression),
		cel.ExpressionNodeLimit(maxExpression),
	)
}

// projectID returns the first 32 hex digits of a text's SHA-256, for providers that do not use DMS project IDs. The text should have a
// prefix unique to the provider, or another provider could yield the same ID.
func projectID(v ref.Val) ref.Val {
	s, ok := v.(types.String)
	if !ok {
		return types.MaybeNoSuchOverloadErr(v)
	}
	return types.String(ProjectID(string(s)))
}

// ProjectID is the function projectID for Go.
func ProjectID(text string) tenancy.ProjectID {
	sum := sha256.Sum256([]byte(text))
	return tenancy.ProjectID(hex.EncodeToString(sum[:16]))
}

type expression struct {
	field   string
	ast     *cel.Ast
	program cel.Program
}

func compile(env *cel.Env, field, text string, yields func(*cel.Type) string) (*expression, error) {
	ast, issues := env.Compile(text)
	if issues.Err() != nil {
		var errs []error
		for _, e := range issues.Errors() {
			errs = append(errs, fmt.Errorf("%s: line %d, column %d: %s", field, e.Location.Line(), e.Location.Column()+1, e.Message))
		}
		return nil, errors.Join(errs...)
	}
	if want := yields(ast.OutputType()); want != "" {
		return nil, fmt.Errorf("%s: line 1, column 1: results in %s, expected %s", field, ast.OutputType(), want)
	}
	program, err := env.Program(ast, cel.CostLimit(maxCost), cel.MemoryLimit(maxSize), cel.EvalOptions(cel.OptOptimize))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", field, err)
	}
	return &expression{field, ast, program}, nil
}

// evaluate returns the expression's value. An error names the position but omits CEL's text, which may contain claims.
func (x *expression) evaluate(claims map[string]any) (ref.Val, error) {
	v, _, err := x.program.Eval(map[string]any{"claims": claims})
	if err == nil {
		return v, nil
	}
	if e, ok := errors.AsType[*types.Err](err); ok {
		if at := x.ast.NativeRep().SourceInfo().GetStartLocation(e.NodeID()); at.Line() > 0 {
			return nil, evaluationError{fmt.Sprintf("%s: line %d, column %d: no value for these claims", x.field, at.Line(), at.Column()+1), e.Error()}
		}
		return nil, evaluationError{x.field + ": no value for these claims", e.Error()}
	}
	return nil, fmt.Errorf("%s: evaluation was aborted", x.field)
}
