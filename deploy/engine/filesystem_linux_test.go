package engine

import (
	"os"
	"path/filepath"
	"testing"

	"dms/tenancy/base/testkit"

	"golang.org/x/sys/unix"
)

// If the file system supports synchronous directories, new accounts are on disk when they are confirmed. Otherwise the
// server logs a warning, and startup restores lost accounts.
func TestAccountFilesAreSyncedIfSupported(t *testing.T) {
	trial := testkit.DiskDir(t)
	can := setFlags(trial, flagSync) == nil
	o := lone(t)
	o.Dir, o.Log = filepath.Join(testkit.DiskDir(t), "data"), discard()
	r, known, err := openResolver(o, o.MaxStore)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if len(known) != 1 {
		t.Errorf("a new member has %d accounts, want that of the system", len(known))
	}
	got, err := synced(filepath.Join(o.Dir, "accounts"))
	if got != can {
		t.Errorf("new accounts are synced: %t, %v; the disk can: %t", got, err, can)
	}
	for public := range known {
		file := filepath.Join(o.Dir, "accounts", public+tokenFile)
		if got, err := synced(file); got != can {
			t.Errorf("the account's file is synced: %t, %v; the disk can: %t", got, err, can)
		}
	}
}

// synced reports whether a file or directory has the flag for synchronous writes.
func synced(dir string) (bool, error) {
	f, err := os.Open(dir)
	if err != nil {
		return false, err
	}
	defer f.Close()
	have, err := unix.IoctlGetUint32(int(f.Fd()), unix.FS_IOC_GETFLAGS)
	return have&flagSync != 0, err
}
