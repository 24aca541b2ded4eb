package backup_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"

	"dms/deploy"
	"dms/deploy/backup"
	"dms/deploy/backup/backupstore"
	"dms/facade/ports"
	"dms/tenancy"
	"dms/tenancy/audit"
)

func TestCredentialCoversTheBody(t *testing.T) {
	s := &service{n: 10}
	client, _ := serve(t, s, nil)
	dir := backupstore.Dir(t.TempDir())
	index, err := client.Take(t.Context(), dir, "1", nil)
	must(t, err)
	for old, changed := range map[string]string{`"key":"K"`: `"key":"X"`, `"first":3`: `"first":4`} {
		altered := intercepted(*client, func(_ *http.Request, body []byte) []byte { return bytes.Replace(body, []byte(old), []byte(changed), 1) })
		contains(t, fmt.Sprint(altered.Restore(t.Context(), dir, index.Project(project), project)), "401", "signature")
	}
	restoreAll(t, client, s, dir)
}

type refusals struct {
	ports.Audit
	counts []audit.Count
}

func (r *refusals) Note(trail tenancy.ProjectID, kind audit.Kind, c audit.Count) {
	if trail == audit.Service && kind == audit.Rejection {
		r.counts = append(r.counts, c)
	}
}

func TestRejectedCredentialsAreCountedAndLimited(t *testing.T) {
	client, _ := serve(t, &service{}, nil)
	trail := &refusals{}
	h := backup.NewHandler(&service{}, client.Credential, slog.New(slog.DiscardHandler), backup.Guard{Audit: trail, FailuresPerSecond: 1})
	statuses := make(map[int]int)
	for range 100 {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(http.MethodPost, backup.Path+"/"+string(project), nil))
		statuses[w.Code]++
	}
	if statuses[401] == 0 || statuses[429] == 0 || len(trail.counts) != 100 {
		t.Fatalf("statuses %v, %d counted; want 401 and 429, and all counted", statuses, len(trail.counts))
	}
	if c := trail.counts[0]; c.Action != backup.ActionBackup || c.Target != project || c.Source == "" || c.Code == "" {
		t.Errorf("counted as %+v", c)
	}
}

func TestANodeRejectsAProgramOfAnotherVersion(t *testing.T) {
	s := &service{n: 10}
	client, _ := serve(t, s, nil)
	dir := backupstore.Dir(t.TempDir())
	index, err := client.Take(t.Context(), dir, "1", nil)
	must(t, err)
	for version, named := range map[string]string{"": "unknown", "9.0.0": "9.0.0"} {
		other := backup.WithVersion(*client, version)
		_, err := other.Take(t.Context(), backupstore.Dir(t.TempDir()), "1", nil)
		contains(t, fmt.Sprint(err), "program has version "+named, "node has "+deploy.Build().Version)
		contains(t, fmt.Sprint(other.Restore(t.Context(), dir, index.Project(project), project)), "program has version "+named)
	}
	if _, restored := s.restored.Load(queue); restored {
		t.Error("a stream was restored")
	}
}
