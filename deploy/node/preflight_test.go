package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dms/deploy/config"
	"dms/deploy/keyring"
)

func TestPreflightFindsStartupErrors(t *testing.T) {
	t.Parallel()
	keysDir := filepath.Join(t.TempDir(), "keys")
	if err := keyring.Init(keysDir); err != nil {
		t.Fatal(err)
	}
	twoProjects := fmt.Sprintf("bound_only: {%s: false, %s: false}", strings.Repeat("a", 32), strings.Repeat("b", 32))
	for _, c := range []struct{ settings, file, want string }{
		{"", "unrelated", "<nil>"},
		{"disk: {limit: 256MiB}", "data/dms-1/reserve", "<nil>"},
		{"disk: {limit: 100MiB}", "unrelated", "line 2: disk.limit"},
		{"disk: {limit: 100}", "unrelated", "at least 256 MiB"},
		{"disk: {limit: 1GiB}\ntenants: {limits: {stored: 2GiB}}", "unrelated", "line 3: tenants.limits.stored"},
		{"disk: {limit: 1GiB}\nmonitoring: {history_limit: 1GiB}", "unrelated", "monitoring.history_limit"},
		{"disk: {limit: 256MiB}\ntenants: {overcommit: 1, " + twoProjects + "}", "unrelated", "1 of the 2 configured projects"},
		{"admin: {listen: '0.0.0.0:8080'}", "unrelated", "also used by api.listen"},
		{"", "data", "is not a directory"},
		{"", "data/left", "has left the cluster"},
		{"", "data/member/member.json", "cluster.peers is missing"},
		{"", "data/dms-2/member.json", "belongs to cluster other"},
		{"", "data/dms-3/photo.jpg", "is not empty"},
	} {
		dir := t.TempDir()
		for name, text := range map[string]string{"dms.yaml": "keys_folder: " + keysDir + "\n" + c.settings, c.file: `{"cluster":"other"}`} {
			path := filepath.Join(dir, name)
			if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := config.Check(filepath.Join(dir, "dms.yaml"), Preflight); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%q with %s: got %v, want %s", c.settings, c.file, err, c.want)
		}
		if entries, err := os.ReadDir(dir); err != nil || len(entries) != 2 {
			t.Errorf("the check changed the directory: %v, %v", entries, err)
		}
	}
}
