package repo

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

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
