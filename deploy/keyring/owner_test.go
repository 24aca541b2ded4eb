package keyring_test

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"dms/deploy/keyring"
	"dms/tenancy/base/files"
)

func TestReplacedFilesKeepTheirOwnerAndMode(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	uid, gid := os.Geteuid(), os.Getegid()
	if uid == 0 { // only root can give a file away
		uid, gid = 1234, 5678
	}
	dir := filepath.Join(t.TempDir(), "keys")
	must(keyring.Init(dir))
	sealing := filepath.Join(dir, "sealing.keys")
	must(os.Chown(sealing, uid, gid))
	must(os.Chmod(sealing, 0o400))
	rotate := func(kind keyring.Rotated) func() error {
		return func() error { _, err := keyring.Rotate(dir, kind); return err }
	}
	for _, step := range []struct {
		name, file string
		run        func() error
	}{
		{"add a sealing key", "sealing.keys", rotate(keyring.Sealing)},
		{"activate it", "sealing.keys", rotate(keyring.Sealing)},
		{"add the first store key", "store.keys", rotate(keyring.Store)},
		{"add another", "store.keys", rotate(keyring.Store)},
		{"replace any file", "store.keys", func() error { return files.Replace(filepath.Join(dir, "store.keys"), nil) }},
	} {
		must(os.Chtimes(sealing, time.Time{}, time.Now().Add(-time.Hour)))
		must(step.run())
		info, err := os.Stat(filepath.Join(dir, step.file))
		must(err)
		if st := info.Sys().(*syscall.Stat_t); int(st.Uid) != uid || int(st.Gid) != gid || info.Mode().Perm() != 0o400 {
			t.Errorf("%s: %d:%d %v, want %d:%d -r--------", step.name, st.Uid, st.Gid, info.Mode(), uid, gid)
		}
	}
}
