package repo

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Imports point only down these layers. The e2e module is above all of them, and tests may import any.
var layers = []string{"cmd", "deploy", "facade", "monitor", "mapping", "tenancy"}

func TestImportsPointDown(t *testing.T) {
	layer := func(path string) int {
		top, _, _ := strings.Cut(strings.TrimPrefix(path, "dms/"), "/")
		return slices.Index(layers, top)
	}
	packages := string(goTool(t, "list", "-f", `{{.ImportPath}} {{join .Deps " "}}`, "./..."))
	if !strings.Contains(packages, "dms/facade ") {
		t.Fatalf("the list of packages lacks the facade: %s", packages)
	}
	for line := range strings.Lines(packages) {
		paths := strings.Fields(line)
		from := paths[0]
		for _, to := range paths[1:] {
			switch {
			case strings.HasPrefix(to, "dms/") && layer(to) < layer(from):
				t.Errorf("%s depends on %s, which is in a higher layer", from, to)
			case layer(from) == layer("facade") && strings.HasPrefix(to, "github.com/nats-io/"):
				t.Errorf("%s depends on %s, but the facade must not reach NATS", from, to)
			case from == "dms/cmd/dms" && strings.HasPrefix(to, "dms/") && (strings.HasSuffix(to, "test") || strings.Contains(to, "/testkit")):
				t.Errorf("the binary contains the test helper %s", to)
			}
		}
	}
}

func goTool(t *testing.T, args ...string) []byte {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Dir = moduleRoot(t)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go %s: %v\n%s", strings.Join(args, " "), err, stderr.Bytes())
	}
	return out
}

func moduleRoot(t *testing.T) string {
	t.Helper()
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(root, "go.mod")); err != nil {
		t.Fatalf("the module does not start above this folder: %v", err)
	}
	return root
}
