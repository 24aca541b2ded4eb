package testkit

import (
	"os"
	"testing"
)

// DiskDir is t.TempDir for a test that depends on the file system of a real disk. "make test" may keep t.TempDir
// in memory, and then names the original temporary directory in DMS_TEST_DISK.
func DiskDir(t testing.TB) string {
	t.Helper()
	parent := os.Getenv("DMS_TEST_DISK")
	if parent == "" {
		return t.TempDir()
	}
	dir, err := os.MkdirTemp(parent, "dms-test-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	return dir
}
