package repo

import (
	"flag"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
)

var recordWire = flag.String("wire.record", "", "add the JSON fields of the checkout in this directory to testdata/wire.golden")

// jsonStructs returns the sorted JSON tags of each struct that is stored or sent between nodes, and the positions of the
// exported fields whose JSON name depends on their Go name. As in JSON, a struct has the tags of the structs that it embeds from
// other packages.
func jsonStructs(t *testing.T, root string) (structs [][]string, unnamed []string) {
	files := token.NewFileSet()
	var pkg string
	declared := make(map[string]*ast.StructType) // by package and name, such as "domain.Options"
	tagsOf := make(map[*ast.StructType][]string)
	inspect := func(n ast.Node) bool {
		if spec, ok := n.(*ast.TypeSpec); ok {
			declared[pkg+"."+spec.Name.Name], _ = spec.Type.(*ast.StructType)
		}
		s, ok := n.(*ast.StructType)
		if !ok {
			return true
		}
		var tags, implicit []string
		for _, f := range s.Fields.List {
			var tag string
			if f.Tag != nil {
				tag = reflect.StructTag(strings.Trim(f.Tag.Value, "`")).Get("json")
			}
			if tag != "" && tag != "-" && tag != ",embed" {
				tags = append(tags, tag)
			}
			if slices.ContainsFunc(f.Names, (*ast.Ident).IsExported) && (tag == "" || tag[0] == ',') {
				implicit = append(implicit, files.Position(f.Pos()).String())
			}
		}
		if len(tags) > 0 {
			tagsOf[s], unnamed = tags, append(unnamed, implicit...)
		}
		return true
	}
	for _, dir := range []string{"deploy", "mapping", "monitor", "tenancy"} {
		err := filepath.WalkDir(filepath.Join(root, dir), func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") || strings.HasSuffix(filepath.Dir(path), "test") {
				return err
			}
			file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
			if err == nil {
				pkg = file.Name.Name
				ast.Inspect(file, inspect)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	for s, own := range tagsOf {
		tags := slices.Clone(own)
		for _, f := range s.Fields.List {
			if embedded := f.Names == nil && f.Tag == nil; embedded {
				tags = append(tags, tagsOf[declared[types.ExprString(f.Type)]]...)
			}
		}
		slices.Sort(tags)
		structs = append(structs, tags)
	}
	return structs, unnamed
}

// Each line of testdata/wire.golden has the JSON fields of one struct of a release. A struct may gain fields, and its Go names
// may change. Delete a line only if no release stores it and the previous release does not send it.
func TestStoredAndExchangedJSONKeepsItsFields(t *testing.T) {
	const file = "testdata/wire.golden"
	golden, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	lines := slices.Collect(strings.Lines(string(golden)))
	if *recordWire != "" {
		released, _ := jsonStructs(t, *recordWire)
		for _, tags := range released {
			lines = append(lines, strings.Join(tags, " ")+"\n")
		}
		slices.Sort(lines)
		lines = slices.Compact(lines)
		if err := os.WriteFile(file, []byte(strings.Join(lines, "")), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	structs, unnamed := jsonStructs(t, moduleRoot(t))
	for _, position := range unnamed {
		t.Errorf("%s: the field needs a JSON tag with its name", position)
	}
	if len(lines) == 0 {
		t.Fatalf("%s is empty", file)
	}
	for _, line := range lines {
		hasAll := func(tags []string) bool {
			return !slices.ContainsFunc(strings.Fields(line), func(tag string) bool { return !slices.Contains(tags, tag) })
		}
		if !slices.ContainsFunc(structs, hasAll) {
			t.Errorf("no struct has these released fields any more: %s", line)
		}
	}
}
