package expression

import (
	"errors"
	"slices"
	"strings"
	"sync"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/checker"
	"cel.dev/cel-go/common"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/containers"
	"cel.dev/cel-go/common/decls"
	"cel.dev/cel-go/common/functions"
	"cel.dev/cel-go/common/stdlib"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/ext"
	"cel.dev/cel-go/parser"
)

// base64Decode is the one function of CEL's extensions that filters have.
const base64Decode = "base64.decode"

// standard is what this package uses of CEL's libraries. It is immutable.
type standard struct {
	types     *types.Registry
	functions map[string]*functions.Overload // by name; each dispatches on its arguments
	checker   *checker.Env
}

var library = sync.OnceValue(func() *standard {
	s := &standard{types: must(types.NewRegistry()), functions: make(map[string]*functions.Overload)}
	s.checker = must(checker.NewEnv(containers.DefaultContainer, s.types))
	declared := s.checker.AddIdents(stdlib.Types()...)
	for name, t := range variables {
		declared = errors.Join(declared, s.checker.AddIdents(decls.NewVariable(name, t)))
	}
	encoders := must(cel.NewCustomEnv(ext.Encoders(ext.EncodersVersion(0)))).Functions()
	for _, f := range append(slices.Clip(stdlib.Functions()), encoders[base64Decode]) {
		if f.IsDeclarationDisabled() {
			continue
		}
		declared = errors.Join(declared, s.checker.AddFunctions(f))
		for _, binding := range must(f.Bindings()) {
			if binding.Operator == f.Name() {
				s.functions[f.Name()] = binding
			}
		}
	}
	return must(s, declared)
})

// must is for calls whose arguments are fixed in this package.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// parse uses the Pratt parser. The default parser keeps a cache behind locks that all projects would share.
func parse(text string, options ...parser.Option) (*ast.AST, error) {
	p := must(parser.NewParser(append([]parser.Option{parser.EnablePrattParser(true), parser.EnableIdentEscapeSyntax(true)}, options...)...))
	parsed, issues := p.Parse(common.NewTextSource(text))
	return parsed, firstError(issues)
}

func firstError(issues *common.Errors) error {
	if len(issues.GetErrors()) == 0 {
		return nil
	}
	line, _, _ := strings.Cut(issues.GetErrors()[0].Message, "\n")
	return errors.New(line)
}
