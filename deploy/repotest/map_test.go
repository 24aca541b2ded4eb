package repotest

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// mapRow is a line of the map of the code: packages, and what they import of this module.
type mapRow struct{ packages, imports []string }

func TestPackageMapMatchesTheCode(t *testing.T) {
	page, err := os.ReadFile("../docs/development/architecture.md")
	if err != nil {
		t.Fatal(err)
	}
	rows := readMap(string(page))
	if len(rows) == 0 {
		t.Fatalf("architecture.md has no table that begins %q", mapHead)
	}
	for _, problem := range checkMap(rows, moduleGraph(t)) {
		t.Error(problem)
	}
}

func TestMapCheckNoticesMistakes(t *testing.T) {
	graph := map[string][]string{
		"fmt":       nil,
		"dms/a":     {"dms/b", "dms/b/c", "fmt"},
		"dms/b":     {"fmt"},
		"dms/b/c":   nil,
		"other/dms": nil,
	}
	tests := []struct {
		name, table string
		want        []string
	}{
		{"a true map", "| `a` | x | `b/...` |\n| `b`, `b/c` | x | |\n", nil},
		{"a package is missing", "| `a` | x | `b`, `b/c` |\n| `b` | x | |\n", []string{"b/c is in no row"}},
		{"a package is gone", "| `a` | x | `b/...` |\n| `b`, `b/c`, `d` | x | |\n", []string{"d is no package"}},
		{"an import is missing", "| `a` | x | `b` |\n| `b`, `b/c` | x | |\n", []string{"a imports b/c, and its row does not say so"}},
		{"an import is gone", "| `a` | x | `b/...` |\n| `b`, `b/c` | x | `a` |\n", []string{"the row of b: nothing there imports a"}},
		{"two rows", "| `a`, `b` | x | `b/...` |\n| `b`, `b/c` | x | |\n", []string{"b is in 2 rows"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got := checkMap(readMap("text\n"+mapHead+"\n|---|---|---|\n"+tt.table+"\n| `no` | row | |\n"), graph)
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("problems (-want +got):\n%s", diff)
			}
		})
	}
}

const mapHead = "| Package | Responsibility | Imports |"

var quoted = regexp.MustCompile("`([^`]+)`")

// readMap returns the rows of the table below its head.
func readMap(page string) (rows []mapRow) {
	_, table, _ := strings.Cut(page, mapHead+"\n")
	table, _, _ = strings.Cut(table, "\n\n")
	names := func(cell string) (all []string) {
		for _, m := range quoted.FindAllStringSubmatch(cell, -1) {
			all = append(all, "dms/"+m[1])
		}
		return all
	}
	for line := range strings.Lines(table) {
		if cells := strings.Split(line, "|"); len(cells) == 5 && len(names(cells[1])) > 0 {
			rows = append(rows, mapRow{names(cells[1]), names(cells[3])})
		}
	}
	return rows
}

// checkMap returns one sentence for everything in which the map and the code differ.
func checkMap(rows []mapRow, graph map[string][]string) []string {
	var problems []string
	complain := func(format string, args ...any) {
		problems = append(problems, strings.ReplaceAll(fmt.Sprintf(format, args...), "dms/", ""))
	}
	mapped := make(map[string]int)
	for _, r := range rows {
		var imported []string // by the packages of the row
		for _, p := range r.packages {
			if _, ok := graph[p]; !ok {
				complain("%s is no package", p)
			}
			mapped[p]++
			for _, i := range graph[p] {
				if !below(i, "dms") {
					continue
				}
				imported = append(imported, i)
				if !matchesAny(i, r.imports) {
					complain("%s imports %s, and its row does not say so", p, i)
				}
			}
		}
		for _, pattern := range r.imports {
			if !slices.ContainsFunc(imported, func(i string) bool { return matches(i, pattern) }) {
				complain("the row of %s: nothing there imports %s", r.packages[0], pattern)
			}
		}
	}
	for p := range graph {
		switch n := mapped[p]; {
		case !below(p, "dms"):
		case n == 0:
			complain("%s is in no row", p)
		case n > 1:
			complain("%s is in %d rows", p, n)
		}
	}
	slices.Sort(problems)
	return problems
}

var (
	goFile   = regexp.MustCompile("`([\\w/]+\\.go)`")
	fileBase = regexp.MustCompile("File names on this page are in `([\\w/]+)`")
	testName = regexp.MustCompile(`\bTest[A-Z]\w+`)
	testFunc = regexp.MustCompile(`(?m)^func (Test[A-Z]\w+)\(`)
)

// Pages name the test of a promise, and the files where something is done.
func TestDocsNameOnlyExistingTestsAndFiles(t *testing.T) {
	root := moduleRoot(t)
	tests := make(map[string]bool)
	for dir, files := range goFolders(t) {
		for _, name := range files {
			if !strings.HasSuffix(name, "_test.go") {
				continue
			}
			text, err := os.ReadFile(filepath.Join(root, dir, name))
			if err != nil {
				t.Fatal(err)
			}
			for _, m := range testFunc.FindAllSubmatch(text, -1) {
				tests[string(m[1])] = true
			}
		}
	}
	named := 0
	for page, text := range markdownPages(t, os.DirFS(root)) {
		for _, name := range testName.FindAllString(text, -1) {
			if named++; !tests[name] {
				t.Errorf("%s names %s, which does not exist", page, name)
			}
		}
		base := filepath.Dir(page)
		if m := fileBase.FindStringSubmatch(text); m != nil {
			base = m[1]
		}
		for _, m := range goFile.FindAllStringSubmatch(text, -1) {
			_, here := os.Stat(filepath.Join(root, base, m[1]))
			if _, err := os.Stat(filepath.Join(root, m[1])); here != nil && err != nil {
				t.Errorf("%s names %s, which is neither beside it nor there from the top", page, m[1])
			}
		}
	}
	if named == 0 {
		t.Error("no page names a test: the pages were not read")
	}
}
