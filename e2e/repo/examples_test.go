package repo

import (
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"
)

// codeBlock matches a fenced block and its optional "code" comment, which names a file in deploy/examples.
// If the comment also names a Python function or class, the block shows only that definition.
var codeBlock = regexp.MustCompile("(?s)(?:<!-- code: (\\S+)(?: (\\w+))? -->\n)?```(\\w*)\n(.*?)```")

// codeProblems reports code blocks that differ from their files, and programs in the tutorial and the examples that name no file.
func codeProblems(t *testing.T, files fs.FS) (problems []string) {
	t.Helper()
	for name, page := range markdownPages(t, files) {
		needsFile := strings.HasPrefix(name, "deploy/examples/") || strings.HasPrefix(name, "deploy/docs/tutorial/")
		for _, m := range codeBlock.FindAllStringSubmatch(page, -1) {
			file, definition, language, code := m[1], m[2], m[3], m[4]
			if file == "" {
				if needsFile && language != "sh" && language != "text" {
					problems = append(problems, fmt.Sprintf("%s: a %s block names no file", name, language))
				}
				continue
			}
			source, err := fs.ReadFile(files, "deploy/examples/"+file)
			if definition != "" {
				source = regexp.MustCompile(`(?m)^(def|class) ` + definition + `\b.*\n(\n? .*\n)*`).Find(source)
			}
			if err != nil || code != string(source) {
				problems = append(problems, fmt.Sprintf("%s: the code differs from %s", name, file))
			}
		}
	}
	return problems
}

func TestDocCodeBlocksMatchTheExamples(t *testing.T) {
	t.Parallel()
	for _, problem := range codeProblems(t, os.DirFS(moduleRoot(t))) {
		t.Error(problem)
	}
}

func TestCodeCheckFindsMistakes(t *testing.T) {
	t.Parallel()
	const first, second = "def f():\n    a()\n\n    b()\n", "def g():\n    c()\n"
	differs := []string{"deploy/examples/README.md: the code differs from a.py"}
	for name, tt := range map[string]struct {
		comment, code string
		want          []string
	}{
		"whole file":       {"<!-- code: a.py -->\n", first + "\n\n" + second, nil},
		"one function":     {"<!-- code: a.py f -->\n", first, nil},
		"part of a file":   {"<!-- code: a.py -->\n", first, differs},
		"another function": {"<!-- code: a.py g -->\n", first, differs},
		"no file":          {"", first, []string{"deploy/examples/README.md: a python block names no file"}},
	} {
		got := codeProblems(t, fstest.MapFS{
			"README.md":                 {Data: []byte("# Top\n")},
			"deploy/examples/a.py":      {Data: []byte(first + "\n\n" + second)},
			"deploy/examples/README.md": {Data: []byte(tt.comment + "```python\n" + tt.code + "```\n")},
		})
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s: problems (-want +got):\n%s", name, diff)
		}
	}
}

// The tests run the tutorial with the SDK versions of the other client tests, which must be those that users install.
func TestTutorialUsesThePinnedSDKs(t *testing.T) {
	t.Parallel()
	files := os.DirFS(moduleRoot(t))
	dependency := regexp.MustCompile(`github\.com/\S+ v\S+|"@\S+": "\S+"|<sdk2.version>\S+`)
	for tutorial, tests := range map[string]string{
		"deploy/examples/tutorial/go/go.mod":               "e2e/goclients/go.mod",
		"deploy/examples/tutorial/java/pom.xml":            "e2e/java/pom.xml",
		"deploy/examples/tutorial/javascript/package.json": "e2e/javascript/package.json",
	} {
		used, err := fs.ReadFile(files, tutorial)
		if err != nil {
			t.Fatal(err)
		}
		pinned, err := fs.ReadFile(files, tests)
		if os.IsNotExist(err) {
			continue // the e2e module is optional
		}
		for _, version := range dependency.FindAllString(string(used), -1) {
			if !strings.Contains(string(pinned), version) {
				t.Errorf("%s requires %s, but %s does not", tutorial, version, tests)
			}
		}
	}
}
