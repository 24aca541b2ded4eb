package repo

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

func TestPackageMapMatchesTheCode(t *testing.T) {
	page, err := os.ReadFile("../../deploy/docs/development/architecture.md")
	if err != nil {
		t.Fatal(err)
	}
	listed := readMap(string(page))
	if len(listed) == 0 {
		t.Fatalf("architecture.md has no table that begins %q", mapHead)
	}
	for _, problem := range checkMap(listed, moduleGraph(t)) {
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
		{"a true map", "| `a` | x |\n| `b`, `b/c` | x |\n", nil},
		{"a package is missing", "| `a` | x |\n| `b` | x |\n", []string{"b/c is in 0 rows"}},
		{"a package is gone", "| `a` | x |\n| `b`, `b/c`, `d` | x |\n", []string{"d is no package"}},
		{"two rows", "| `a`, `b` | x |\n| `b`, `b/c` | x |\n", []string{"b is in 2 rows"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got := checkMap(readMap("text\n"+mapHead+"\n|---|---|\n"+tt.table+"\n| `no` | row |\n"), graph)
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("problems (-want +got):\n%s", diff)
			}
		})
	}
}

const mapHead = "| Package | Responsibility |"

var quoted = regexp.MustCompile("`([^`]+)`")

// readMap returns how many rows of the package map name each package.
func readMap(page string) map[string]int {
	_, table, _ := strings.Cut(page, mapHead+"\n")
	table, _, _ = strings.Cut(table, "\n\n")
	listed := make(map[string]int)
	for line := range strings.Lines(table) {
		packages, _, _ := strings.Cut(strings.TrimPrefix(line, "|"), "|")
		for _, m := range quoted.FindAllStringSubmatch(packages, -1) {
			listed[m[1]]++
		}
	}
	return listed
}

// checkMap returns one sentence for each difference between the map and the module's packages.
func checkMap(listed map[string]int, graph map[string][]string) (problems []string) {
	for name := range listed {
		if _, ok := graph["dms/"+name]; !ok {
			problems = append(problems, name+" is no package")
		}
	}
	for p := range graph {
		if name, ours := strings.CutPrefix(p, "dms/"); ours && listed[name] != 1 {
			problems = append(problems, fmt.Sprintf("%s is in %d rows", name, listed[name]))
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
