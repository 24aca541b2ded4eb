package backup_test

import (
	"path/filepath"
	"testing"

	"dms/deploy/backup"
	"dms/deploy/keyring"
)

func TestPlainHTTPBeyondLoopbackMustBeAllowed(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "keys")
	must(t, keyring.Init(dir))
	for _, allowed := range []bool{false, true} {
		// Reach does not connect.
		if _, err := backup.Reach(backup.Address{URL: "http://dms.invalid", KeysDir: dir, InsecurePlaintext: allowed}); (err == nil) != allowed {
			t.Errorf("InsecurePlaintext %v: %v", allowed, err)
		}
	}
}
