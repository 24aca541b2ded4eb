package natspriv

import (
	"bytes"
	"io/fs"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"
)

func TestErrorNamesTheMissingField(t *testing.T) {
	v := reflect.ValueOf(&struct{ elect int }{elect: 1}).Elem()
	for name, want := range map[string]bool{"elect": false, "timer": true} {
		if _, err := fieldOf[int](v, name); (err != nil && strings.Contains(err.Error(), name)) != want {
			t.Errorf("%s: got error %v", name, err)
		}
	}
	if _, err := fieldOf[string](v, "elect"); err == nil {
		t.Error("a field of another type is taken")
	}
}

func TestNoOtherPackageUsesPrivateState(t *testing.T) {
	private := regexp.MustCompile(`"unsafe"|UnsafePointer|UnsafeAddr|FieldByName|go:linkname`)
	deploy, checked := os.DirFS("../../.."), 0 // the import rules forbid nats-server outside deploy
	err := fs.WalkDir(deploy, ".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") || strings.Contains(path, "/natspriv/") {
			return err
		}
		checked++
		text, err := fs.ReadFile(deploy, path)
		if path == "internal/seccomp/fsync_linux.go" && !bytes.Contains(text, []byte("nats-io")) && !bytes.Contains(text, []byte(`"dms/`)) {
			text = bytes.Replace(text, []byte(`"unsafe"`), nil, 1) // it passes pointers to system calls, and sees no server
		}
		if found := private.Find(text); found != nil {
			t.Errorf("deploy/%s uses %s", path, found)
		}
		return err
	})
	if err != nil || checked == 0 {
		t.Fatalf("checked %d files: %v", checked, err)
	}
}
