//go:build soak

package mutation

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"dms/e2e/overlay/planted"
)

// crashed matches the output of a test binary that has panicked or reached its timeout.
var crashed = regexp.MustCompile(`(?m)^(panic|fatal error): `)

func TestEveryFaultIsCaught(t *testing.T) {
	// GOFLAGS also takes the overlay to the tests that build the product.
	env := append(os.Environ(), "GOFLAGS="+os.Getenv("GOFLAGS")+" "+strings.Join(overlayFlags(t), "="))
	dirs, into := testDirs(t), t.TempDir()
	builds := make(map[string]func() (binary string, err error))
	for i, f := range faults() {
		if len(dirs[f.function()]) != 1 {
			t.Fatalf("%s is defined in %q, want one package", f.function(), dirs[f.function()])
		}
		dir := dirs[f.function()][0]
		if builds[dir] == nil {
			builds[dir] = sync.OnceValues(func() (string, error) { return compile(t, dir, filepath.Join(into, fmt.Sprint(i, ".test")), env) })
		}
		t.Run(f.function(), func(t *testing.T) {
			t.Parallel()
			binary, err := builds[dir]()
			if err != nil {
				t.Fatal(err)
			}
			args := append(strings.Fields(f.flags), "-test.timeout=15m", "-test.run=^"+strings.ReplaceAll(f.test, "/", "$/^")+"$")
			cmd := exec.CommandContext(t.Context(), binary, args...)
			cmd.Dir, cmd.Env = dir, append([]string{planted.FaultVariable + "=" + f.name}, env...)
			out, err := cmd.CombinedOutput()
			switch text := string(out); {
			case err == nil:
				t.Errorf("the test passes although %s:\n%s", f.name, text)
			case crashed.MatchString(text) || !strings.Contains(text, "--- FAIL: "+f.function()) || !strings.Contains(text, f.want):
				t.Errorf("%s: %v, want a failed assertion with %q:\n%s", f.name, err, f.want, text)
			default:
				t.Logf("%s:\n%s", f.name, text)
			}
		})
	}
}

// compile builds the tests of a directory.
func compile(t *testing.T, dir, binary string, env []string) (string, error) {
	cmd := exec.CommandContext(t.Context(), "go", "test", "-c", "-vet=off", "-tags=soak,durability", "-ldflags=-s -w", "-o", binary)
	cmd.Dir, cmd.Env = dir, env
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build %s with planted faults: %w\n%s", dir, err, out)
	}
	return binary, nil
}
