package repo

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// By default, Go sends custom credential headers and the request body on to the destination of a redirect.
func TestEveryHTTPClientHasARedirectPolicy(t *testing.T) {
	files, root := token.NewFileSet(), moduleRoot(t)
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && path != root && (d.Name() == "node_modules" || strings.HasPrefix(d.Name(), ".")):
			return fs.SkipDir
		case d.IsDir() || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
			return nil
		}
		file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for n := range ast.Preorder(file) {
			if followsRedirects(n) {
				t.Errorf("%s: use an http.Client with CheckRedirect", files.Position(n.Pos()))
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func followsRedirects(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.SelectorExpr:
		return slices.Contains([]string{"http.DefaultClient", "http.Get", "http.Head", "http.Post", "http.PostForm"}, types.ExprString(n))
	case *ast.CompositeLit:
		return n.Type != nil && types.ExprString(n.Type) == "http.Client" && !slices.ContainsFunc(n.Elts, func(e ast.Expr) bool {
			field, ok := e.(*ast.KeyValueExpr)
			return ok && types.ExprString(field.Key) == "CheckRedirect"
		})
	}
	return false
}
