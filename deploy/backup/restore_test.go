package backup_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dms/deploy/backup"
	"dms/deploy/backup/backupstore"
	"dms/deploy/engine/enginetest"
	"dms/deploy/node/nodetest"
	"dms/mapping/schema"
)

func TestRestore(t *testing.T) {
	t.Parallel()
	cluster := startCluster(t)
	for name, run := range map[string]func(*testing.T, *shop){
		"existing project keeps its state": existingProject,
		"placeholder takes the backup's":   placeholderProject,
		"corrupt backup changes nothing":   corruptBackup,
		"quota is lowered":                 loweredQuota,
		"backup of 4438fe3":                releasedBackup,
		"revocations":                      revocations,
		"credential works once":            replayedCredential,
		"expired idempotency key":          expiredKey,
		"queues into a live project":       singleQueues,
		"messages set aside":               setAside,
		"filters and targets":              restoredTargets,
		"delivery policies":                restoredPolicies,
		"compact bulk messages":            restoredBatchIDs,
		"changes through another node":     changedElsewhere,
		"counts of outcomes":               restoredOutcomes,
		"large queue":                      largeQueue,
		"updated backup":                   updatedBackup,
		"followed project":                 followedProject,
		"followed removals":                followedRemovals,
		"followed across a restore":        followedAcrossRestore,
		"age of the last backup":           backupAge,
		"queue upload is interrupted":      interruptedQueue,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run(t, newShop(t, cluster))
		})
	}
}

// changedElsewhere backs up through one node immediately after each change through another.
func changedElsewhere(t *testing.T, s *shop) {
	s.admin.Base = s.cluster.URL(t, 2) + "/admin/v1"
	s.create().backUp()
	for queues := 11; queues <= 15; queues++ {
		s.admin.Must(200, "PATCH", "/projects/"+string(s.id), fmt.Sprintf(`{"limits":{"queues":%d}}`, queues), nil)
		if _, p := s.backUp(); p.Limits.Queues != queues {
			t.Errorf("the backup has a limit of %d queues, want %d", p.Limits.Queues, queues)
		}
	}
}

func (s *shop) addKey(description string) (path string) {
	var key nodetest.Created
	s.Must(201, "POST", "/access-keys", fmt.Sprintf(`{"roles":["producer"],"description":%q}`, description), &key)
	return "/access-keys/" + key.ID
}

const alarm = `{"name":"backlog","metric":"available_messages","comparison":">","threshold":100}`

// transport adapts a function to http.RoundTripper.
type transport func(*http.Request) (*http.Response, error)

func (f transport) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// intercepted returns a client whose requests pass through change, with their bodies.
func intercepted(c backup.Client, change func(r *http.Request, body []byte) []byte) *backup.Client {
	next := c.HTTP.Transport
	c.HTTP = &http.Client{Transport: transport(func(r *http.Request) (_ *http.Response, err error) {
		var body []byte
		if r.Body != nil {
			if body, err = io.ReadAll(r.Body); err != nil {
				return nil, err
			}
		}
		r = r.Clone(r.Context())
		body = change(r, body)
		r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
		return next.RoundTrip(r)
	})}
	return &c
}

// restoreTwice restores after an attempt whose last request has failed.
func (s *shop) restoreTwice(dir backupstore.Store, p *backup.Project) {
	broken := intercepted(*s.client, func(r *http.Request, body []byte) []byte {
		if r.Method == http.MethodPost {
			return nil
		}
		return body
	})
	if err := broken.Restore(s.T.Context(), dir, p, s.id); err == nil {
		s.T.Fatal("the interrupted restore succeeded")
	}
	must(s.T, s.client.Restore(s.T.Context(), dir, p, s.id))
}

func existingProject(t *testing.T, s *shop) {
	s.create().fill()
	deleted, rotated := s.addKey("deleted"), s.addKey("rotated")
	dir, p := s.backUp()
	s.check() // fills the caches of the nodes with later state
	s.Must(204, "DELETE", deleted, "", nil)
	s.Must(200, "POST", rotated+"/rotate", `{"overlap_seconds":0}`, nil)
	s.addKey("added")
	s.Must(201, "POST", "/alarms", alarm, nil)
	s.admin.Must(200, "PATCH", "/projects/"+string(s.id), `{"limits":{"queues":17}}`, nil)
	contains(t, fmt.Sprint(s.client.Restore(t.Context(), dir, p, s.id)), "409")
	s.deleteQueues()
	keys := get(s.Caller, "/access-keys")

	s.restoreTwice(dir, p)
	if now := get(s.Caller, "/access-keys"); now != keys {
		t.Errorf("access keys changed from %s to %s", keys, now)
	}
	contains(t, get(s.Caller, "/alarms"), "backlog")
	contains(t, get(s.admin, "/projects/"+string(s.id)), `"queues":17`)
	contains(t, get(s.Caller, "/audit"), "deleteQueue", "createBackup", "restoreProject")
	contains(t, get(s.Caller, "/audit/verify"), `"intact":true`)
	for _, action := range []string{"createBackup", "startRestore", "restoreProject"} {
		contains(t, get(s.admin, "/audit?action="+action), string(s.id))
	}
	contains(t, s.told, "keeping its current access keys")
	s.check()
}

func placeholderProject(t *testing.T, s *shop) {
	s.create().addKey("till")
	s.Must(201, "POST", "/alarms", alarm, nil)
	s.admin.Must(200, "PATCH", "/projects/"+string(s.id), `{"limits":{"queues":17}}`, nil)
	dir, p := s.backUp()
	s.admin.Must(204, "DELETE", "/projects/"+string(s.id), "", nil)
	s.create().restoreTwice(dir, p)
	contains(t, get(s.Caller, "/access-keys"), "till")
	contains(t, get(s.Caller, "/alarms"), "backlog")
	contains(t, get(s.admin, "/projects/"+string(s.id)), `"queues":17`)
	contains(t, get(s.Caller, "/audit"), "createAlarm", "restoreProject")
	contains(t, get(s.Caller, "/audit/verify"), `"intact":true`)
}

func corruptBackup(t *testing.T, s *shop) {
	s.create().addKey("till")
	dir, p := s.backUp()
	must(t, os.Truncate(filepath.Join(string(dir), "messages-000000"), 10))
	contains(t, fmt.Sprint(s.client.Restore(t.Context(), dir, p, s.id)), "messages-000000")
	contains(t, get(s.Caller, "/access-keys"), "till")
}

func loweredQuota(t *testing.T, s *shop) {
	queue, group := s.create().CreateQueue()
	s.send(queue, "kept")
	dir, p := s.backUp()
	p.Limits.StoredBytes = 1 << 40
	other := newShop(t, s.cluster)
	must(t, other.client.Restore(t.Context(), dir, p, other.id))
	contains(t, other.told, "quota lowered")
	other.send(queue, "new")
	other.expect(group, "messages", "success", "kept", "new")
}

func releasedBackup(t *testing.T, s *shop) {
	dir := backupstore.Dir("testdata/4438fe3")
	index, err := backup.Open(t.Context(), dir, s.client.Key)
	must(t, err)
	p := index.Projects[0]
	s.Caller = nodetest.NewCaller(t, s.cluster.URL(t, 1), p.ID, s.cluster.Token(t, p.ID, "manager"))
	for i := range p.Streams {
		if c := &p.Streams[i].Config; c.MaxMsgSize == schema.MaxStored {
			c.MaxMsgSize = 1 << 20 // as if an earlier release had created the stream
		}
	}
	must(t, s.client.Restore(t.Context(), dir, p, p.ID))
	s.id = p.ID
	_, restored := s.backUp()
	for _, stream := range restored.Streams {
		c := stream.Config
		if isRecords := c.Name == schema.CtlStream || c.Name == schema.AuditStream; isRecords && !c.AllowAtomicPublish || !isRecords && c.MaxMsgSize != schema.MaxStored {
			t.Errorf("stream %s has outdated settings: %+v", c.Name, c)
		}
	}
	s.wantOutcomes("orders", `{"messages":5,"backlog":2,"acknowledged":null,"dead_lettered":null,"filtered":null,"discarded":null,"skipped":null,"expired":null,"unknown":3,"complete":false`)
	s.check()
	s.wantOutcomes("orders", `{"messages":6,"backlog":0,"acknowledged":2,"dead_lettered":1,"filtered":null,`)
	contains(t, get(s.Caller, "/alarms"), "backlog")
	contains(t, s.told, "skipped 1 access key or alarm ") // sealed with the keys of the cluster that was backed up
}

// revocations revokes one token, and edits the backup to stand for a service in which another one was revoked.
func revocations(t *testing.T, s *shop) {
	r, err := http.NewRequestWithContext(t.Context(), "DELETE", s.cluster.URL(t, 0)+"/v3/auth/tokens", nil)
	must(t, err)
	r.Header.Set("X-Auth-Token", s.create().Token)
	r.Header.Set("X-Subject-Token", s.Token)
	response, err := s.Client.Do(r)
	must(t, err)
	must(t, response.Body.Close())
	dir, _ := s.backUp()
	index, err := backup.Open(t.Context(), dir, s.client.Key)
	if must(t, err); len(index.Revocations) != 1 {
		t.Fatalf("revocation: %s; the backup has %v", response.Status, index.Revocations)
	}
	index.Revocations[0].Key = "another-token"
	must(t, s.client.Restore(t.Context(), dir, index.Projects[0], enginetest.NewProject().ID))
	enginetest.Wait(t, func() string { // other nodes learn of a revocation with a delay
		if status := s.Do("GET", "/queues", "", nil); status != http.StatusUnauthorized {
			return fmt.Sprint("the revoked token gets ", status)
		}
		return ""
	})
	dir, _ = s.backUp()
	if index, err = backup.Open(t.Context(), dir, s.client.Key); err != nil || len(index.Revocations) != 2 {
		t.Errorf("after the restore the service has the revocations %v, %v; want both", index.Revocations, err)
	}
}

func replayedCredential(t *testing.T, s *shop) {
	var seen string
	s.client = intercepted(*s.client, func(r *http.Request, body []byte) []byte {
		if r.URL.Path == backup.Path {
			seen = r.Header.Get("Authorization")
		}
		return body
	})
	s.create().backUp()
	for node := range 2 {
		r, err := http.NewRequestWithContext(t.Context(), "GET", s.cluster.URL(t, node)+backup.Path, nil)
		must(t, err)
		r.Header.Set("Authorization", seen)
		response, err := s.Client.Do(r)
		must(t, err)
		if response.Body.Close(); response.StatusCode != http.StatusUnauthorized {
			t.Errorf("node %d responds to a used credential with %s", node, response.Status)
		}
	}
}

// expiredKey reuses an idempotency key whose window has ended between the backup and the restore.
func expiredKey(t *testing.T, s *shop) {
	queue, group := s.create().CreateQueue()
	send := func(body string) {
		r, err := http.NewRequestWithContext(t.Context(), "POST", s.Base+queue+"/messages", strings.NewReader(fmt.Sprintf(`{"messages":[{"body":%q}]}`, body)))
		must(t, err)
		r.Header = http.Header{"X-Auth-Token": {s.Token}, "Content-Type": {"application/json"}, "Idempotency-Key": {"daily"}}
		response, err := s.Client.Do(r)
		must(t, err)
		if response.Body.Close(); response.StatusCode != http.StatusCreated {
			t.Fatalf("send %q: %s", body, response.Status)
		}
	}
	send("monday")
	dir, p := s.backUp()
	s.deleteQueues()
	for _, stream := range p.Streams {
		stream.Config.Duplicates = time.Second
	}
	time.Sleep(time.Second)
	p.Ended = p.Ended.Add(-time.Minute) // keeps the shifted time within the window on a slow machine
	must(t, s.client.Restore(t.Context(), dir, p, s.id))
	send("tuesday")
	s.expect(group, "messages", "success", "monday", "tuesday")
}
