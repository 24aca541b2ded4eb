//go:build soak

package release

import (
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
)

// rehearse does what the manual says, on machines that are made for it. That needs root.
func rehearse(t *testing.T, source, deb string) {
	if os.Geteuid() != 0 {
		t.Fatal("the installation rehearsal creates namespaces and needs root")
	}
	buckets := s3mem.New()
	if err := buckets.CreateBucket("backups"); err != nil {
		t.Fatal(err)
	}
	s3 := httptest.NewServer(gofakes3.New(buckets).Server())
	defer s3.Close()
	folder := newFolder(t) // something is mounted there, in a namespace that ends with the command
	cmd := exec.CommandContext(t.Context(), "unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc",
		filepath.Join(source, "e2e/release/rehearsal.sh"), filepath.Join(source, "deploy/docs/operations"), deb, folder, s3.URL)
	out, err := cmd.CombinedOutput()
	t.Logf("%s", out)
	if err != nil {
		t.Fatal(err)
	}
}
