package testkit

import (
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// Golden fails the test unless the file has the generated content. With update, it rewrites the file instead.
func Golden(t testing.TB, path, generated string, update bool) {
	t.Helper()
	if update {
		if err := os.WriteFile(path, []byte(generated), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	stored, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(stored), generated); diff != "" {
		t.Errorf("%s is stale; run \"make golden\", or this test with -update (-stored +generated):\n%s", path, diff)
	}
}

// MarkdownRow formats one table row of a generated page.
func MarkdownRow(cells ...string) string {
	escape := strings.NewReplacer(`\`, `\\`, "|", `\|`, "<", `\<`, "*", `\*`)
	row := "|"
	for _, cell := range cells {
		row += " " + escape.Replace(cell) + " |"
	}
	return row + "\n"
}
