package backup_test

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dms/deploy/backup/backupstore"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
)

// The bucket has a private CA and Object Lock. The task role may only get and put objects.
func TestBackupToARestrictedBucket(t *testing.T) {
	memory := s3mem.New()
	must(t, memory.CreateBucket("backups"))
	fake := gofakes3.New(memory).Server()
	var writeOnly atomic.Bool
	s3 := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, absent := memory.HeadObject("backups", strings.TrimPrefix(r.URL.Path, "/backups/"))
		put := r.Method == http.MethodPut && r.Header.Get("Content-MD5") != ""
		get := r.Method == http.MethodGet && absent == nil && !writeOnly.Load()
		if (put || get) && strings.Contains(r.Header.Get("Authorization"), "Credential=role/") {
			fake.ServeHTTP(w, r)
			return
		}
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprint(w, "<Error><Code>AccessDenied</Code></Error>")
	}))
	defer s3.Close()
	role := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"AccessKeyId":"role","SecretAccessKey":"secret","Expiration":%q}`, time.Now().Add(time.Hour).Format(time.RFC3339))
	}))
	defer role.Close()
	ca := filepath.Join(t.TempDir(), "ca.pem")
	must(t, os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s3.Certificate().Raw}), 0o600))
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	t.Setenv("AWS_CONFIG_FILE", os.DevNull)
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", os.DevNull)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_ENDPOINT_URL", s3.URL)
	t.Setenv("AWS_REGION", "eu-west-0")
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", role.URL)

	s := &service{n: 10}
	client, _ := serve(t, s, nil)
	store, err := backupstore.Open("s3://backups/monday", ca)
	must(t, err)
	_, err = client.Take(t.Context(), store, "1", nil)
	must(t, err)

	t.Setenv("AWS_CA_BUNDLE", ca)
	store, err = backupstore.Open("s3://backups/monday", "")
	must(t, err)
	restoreAll(t, client, s, store)

	writeOnly.Store(true) // the finished backup is invisible now, and must not be overwritten
	_, err = client.Take(t.Context(), store, "1", nil)
	contains(t, fmt.Sprint(err), "s3:GetObject")
}
