//go:build soak

package incidents

import (
	"os/exec"
	"path/filepath"
	"testing"

	"dms/deploy/config"
	"dms/deploy/keyring"
)

// rotateKeysApart rotates the sealing key on two nodes, instead of copying one result to all.
func rotateKeysApart(t *testing.T, s *site) {
	for _, node := range []int{1, 2} {
		dir := filepath.Join(t.TempDir(), "keys")
		check(t, exec.CommandContext(t.Context(), "cp", "-Rp", s.Config(0).KeysDir, dir).Run())
		_, err := keyring.Rotate(dir, keyring.Sealing)
		check(t, err)
		s.restartWithKeys(t, node, dir)
	}
}

func shareKeys(t *testing.T, s *site) {
	for _, node := range []int{1, 2} {
		s.restartWithKeys(t, node, s.Config(0).KeysDir)
	}
}

func (s *site) restartWithKeys(t *testing.T, node int, dir string) {
	s.Stop(t, node)
	s.Change(t, node, func(o *config.Config) { o.KeysDir = dir })
	s.Restart(t, node)
}
