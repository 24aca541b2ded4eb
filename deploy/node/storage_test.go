package node

import (
	"errors"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestDirectoryLockIsExclusive(t *testing.T) {
	path := filepath.Join(t.TempDir(), "made", "when", "absent")
	unlock, err := lockDir(path)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := lockDir(path); !errors.Is(err, ErrDirInUse) || !strings.Contains(err.Error(), path) {
		t.Errorf("a second user got %v, want ErrFolderInUse and the folder's name", err)
	}
	if err := unlock(t.Context()); err != nil {
		t.Fatal(err)
	}
	again, err := lockDir(path)
	if err != nil {
		t.Fatalf("the folder was not freed: %v", err)
	}
	if err := again(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// A shell must parse the output of quoteShell back to the original text.
func TestQuoteShellRoundTrips(t *testing.T) {
	for _, text := range []string{"", "plain-1.2_3:/x", "two words", "it's", `"$HOME" \n`, "a;b|c&d", "*", "`id`", "line\nline", "ü", "#no"} {
		out, err := exec.CommandContext(t.Context(), "sh", "-c", "v="+quoteShell(text)+`; printf %s "$v"`).Output()
		if err != nil || string(out) != text {
			t.Errorf("%q came back as %q, %v", text, out, err)
		}
	}
}
