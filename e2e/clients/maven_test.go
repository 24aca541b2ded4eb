//go:build compat

package clients

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// javaModule is the class path of a compiled module of ../java.
type javaModule string

// maven serializes builds, which share the module "support".
var maven sync.Mutex

// buildJava compiles a module. Maven runs outside the isolated environment, because it needs its repository.
func buildJava(t testing.TB, module string) javaModule {
	t.Helper()
	maven.Lock()
	defer maven.Unlock()
	mvn := exec.CommandContext(t.Context(), "mvn", "--batch-mode", "--quiet", "--projects", module, "--also-make", "test-compile")
	mvn.Dir = "../java"
	if out, err := mvn.CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v\n%s", module, err, out)
	}
	target := beside(t, "java", module, "target")
	dependencies, err := os.ReadFile(filepath.Join(target, "classpath"))
	check(t, err)
	return javaModule(strings.Join([]string{target + "/classes", target + "/test-classes", string(dependencies)}, ":"))
}

// main returns the command that runs a class.
func (m javaModule) main(class string, args ...string) []string {
	return append([]string{"java", "-cp", string(m), class}, args...)
}

// junit returns the command that runs the tests of a class in the package dms.
func (m javaModule) junit(class string) []string {
	return m.main("org.junit.platform.console.ConsoleLauncher", "execute", "--select-class", "dms."+class, "--fail-if-no-tests",
		"--disable-banner", "--disable-ansi-colors", "--config=junit.jupiter.execution.timeout.default=10m")
}

// beside returns the absolute path of a file in e2e.
func beside(t testing.TB, names ...string) string {
	path, err := filepath.Abs(filepath.Join(append([]string{".."}, names...)...))
	check(t, err)
	return path
}
