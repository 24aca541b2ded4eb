package backup_test

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"dms/deploy/backup"
	"dms/deploy/backup/backupstore"
	"dms/deploy/engine/enginetest"
	"dms/monitor/cluster"
)

// These are cases of TestRestore.

// replaceFrom deletes the project, and restores it from a location.
func (s *shop) replaceFrom(from backupstore.Store) {
	s.T.Helper()
	index, err := backup.Open(s.T.Context(), from, s.client.Key)
	must(s.T, err)
	s.deleteQueues()
	must(s.T, s.client.Restore(s.T.Context(), from, index.Project(s.id), s.id))
}

func updatedBackup(t *testing.T, s *shop) {
	queue, group := s.create().makeQueue("large")
	s.send(queue, "consumed", randomText(100_000))
	s.expect(group, "messages", "success", "consumed")
	dir, first := s.backUp()
	s.fill()
	counted := &hookedStore{Dir: dir}
	index, err := s.client.Update(t.Context(), counted, "test")
	must(t, err)
	if p := index.Project(s.id); !p.AsOf().After(first.Ended) || counted.written.Load() > 60_000 {
		t.Errorf("the update is as of %s, and wrote %d bytes", p.AsOf(), counted.written.Load())
	}
	s.replaceFrom(dir)
	s.check()
	s.expect(group, "messages", "success", randomText(100_000))
}

func followedProject(t *testing.T, s *shop) {
	ctx, counted := t.Context(), &hookedStore{Dir: backupstore.Dir(t.TempDir())}
	follower := backup.NewFollower(s.client, counted, time.Hour, s.id)
	pass := func() (written int64) {
		counted.written.Store(0)
		must(t, follower.Pass(ctx))
		return counted.written.Load()
	}
	pass() // before the project exists
	queue, _ := s.create().makeQueue("large")
	s.send(queue, randomText(100_000))
	s.Must(201, "POST", queue+"/messages", `{"messages":[{"body":"kept","delay_time":3600000}]}`, nil)
	purged, _ := s.makeQueue("purged")
	s.Must(201, "POST", purged+"/messages", `{"messages":[{"body":"gone","delay_time":3600000}]}`, nil)
	pass()
	s.fill()
	s.Must(200, "POST", purged+"/purge", `{"source":"delayed"}`, nil)
	if written := pass(); written > 60_000 {
		t.Errorf("a pass with few changes wrote %d bytes", written)
	}
	enginetest.Wait(t, func() string {
		if written := pass(); written > 0 {
			return fmt.Sprintf("a pass without changes wrote %d bytes", written)
		}
		return ""
	})
	if n := strings.Count(get(s.Caller, "/audit"), backup.ActionBackup); n != 1 {
		t.Errorf("the audit trail has %d records of the follower, want 1", n)
	}
	s.replaceFrom(counted.Dir)
	s.check()
	contains(t, get(s.Caller, queue+"/messages?source=delayed"), "kept")
	if delayed := get(s.Caller, purged+"/messages?source=delayed"); strings.Contains(delayed, "gone") {
		t.Errorf("a purged message has returned: %s", delayed)
	}
}

// followedRemovals removes messages from streams that are so large that the follower only appends to their copies.
func followedRemovals(t *testing.T, s *shop) {
	create := func(name string) (queue, group string) {
		s.Must(201, "POST", "/queues", fmt.Sprintf(`{"name":%q,"redrive_policy":"enable","max_consume_count":1}`, name), nil)
		s.Must(201, "POST", s.queues()[name]+"/groups", `{"groups":[{"name":"g"}]}`, nil)
		return s.find(name)
	}
	delay := func(queue, body string) (id string) {
		var sent struct{ Messages []struct{ ID string } }
		s.Must(201, "POST", queue+"/messages", fmt.Sprintf(`{"return_id":true,"messages":[{"body":%q,"delay_time":3600000}]}`, body), &sent)
		return sent.Messages[0].ID
	}
	fail := func(queue, group string, bodies ...string) {
		for _, body := range bodies {
			s.send(queue, body)
			s.expect(group, "messages", "fail", body)
		}
	}
	s.create()
	large, group := create("large")
	for range 12 { // defers the next complete read for 24 s
		delay(large, randomText(400_000))
		fail(large, group, randomText(400_000))
	}
	delayed, _ := create("delayed")
	delay(delayed, "gone")
	scheduled, _ := create("scheduled")
	delay(scheduled, "kept")
	cancelled := delay(scheduled, "gone")
	all, group := create("all")
	fail(all, group, "gone")
	some, group := create("some")
	fail(some, group, "kept", "gone", "redriven")
	id := group[strings.LastIndexByte(group, '/')+1:]
	enginetest.Wait(t, func() string {
		if letters := get(s.Caller, all+"/messages?source=dead_letters") + get(s.Caller, some+"/messages?source=dead_letters"); strings.Count(letters, `"body"`) < 4 {
			return "dead letters are missing: " + letters
		}
		return ""
	})
	dir := backupstore.Dir(t.TempDir())
	follower := backup.NewFollower(s.client, dir, time.Hour, s.id)
	must(t, follower.Pass(t.Context()))

	s.Must(200, "POST", delayed+"/purge", `{"source":"delayed"}`, nil)
	delay(delayed, "later")
	s.Must(204, "DELETE", scheduled+"/delayed/"+cancelled, "", nil)
	s.Must(200, "POST", all+"/purge", `{"source":"dead_letters"}`, nil)
	s.Must(200, "POST", some+"/purge", fmt.Sprintf(`{"source":"dead_letters","group_id":%q,"filter":"body == 'gone'"}`, id), nil)
	s.Must(202, "POST", some+"/redrive", fmt.Sprintf(`{"group_id":%q,"target":"group","filter":"body == 'redriven'"}`, id), nil)
	s.expect(group, "messages", "success", "redriven")
	s.awaitJobs()
	must(t, follower.Pass(t.Context()))

	index, err := backup.Open(t.Context(), dir, s.client.Key)
	must(t, err)
	p := index.Project(s.id)
	whole, single := newShop(t, s.cluster), newShop(t, s.cluster).create()
	must(t, whole.client.Restore(t.Context(), dir, p, whole.id))
	for _, name := range []string{"delayed", "scheduled", "all", "some"} {
		must(t, single.restoreQueue(single.client, dir, p, name, ""))
	}
	for kind, restored := range map[string]*shop{"project": whole, "queue": single} {
		for _, c := range []struct{ queue, source, want string }{
			{"delayed", "delayed", "[{later}]"}, {"scheduled", "delayed", "[{kept}]"},
			{"all", "dead_letters", "[]"}, {"some", "dead_letters", "[{kept}]"},
		} {
			var page struct{ Messages []struct{ Body string } }
			restored.Must(200, "GET", restored.queues()[c.queue]+"/messages?source="+c.source, "", &page)
			if got := fmt.Sprint(page.Messages); got != c.want {
				t.Errorf("after the restore of the %s, source %s of queue %q has %s, want %s", kind, c.source, c.queue, got, c.want)
			}
		}
		queue, group := restored.find("some")
		restored.send(queue, "new")
		restored.expect(group, "messages", "fail", "new")
		restored.expect(group, "deadletters", "success", "kept", "new")
	}
	var page struct{ Messages []struct{} }
	if whole.Must(200, "GET", large+"/messages?source=delayed&limit=5", "", &page); len(page.Messages) != 5 {
		t.Errorf("another queue has %d delayed messages on a page of 5", len(page.Messages))
	}
}

func (s *shop) makeQueue(name string) (queue, group string) {
	s.Must(201, "POST", "/queues", fmt.Sprintf(`{"name":%q}`, name), nil)
	s.Must(201, "POST", s.queues()[name]+"/groups", `{"groups":[{"name":"g"}]}`, nil)
	return s.find(name)
}

// followedAcrossRestore has a restore give the sequences of copied messages to other messages.
func followedAcrossRestore(t *testing.T, s *shop) {
	queue, group := s.create().CreateQueue()
	s.send(queue, "first")
	nightly, _ := s.backUp()
	s.send(queue, "undone")
	dir := backupstore.Dir(t.TempDir())
	follower := backup.NewFollower(s.client, dir, time.Hour, s.id)
	must(t, follower.Pass(t.Context()))
	s.replaceFrom(nightly)
	s.send(queue, "second", "third")
	s.admin.Must(200, "POST", "/projects/"+string(s.id)+"/freeze", "", nil) // a frozen project is copied too
	must(t, follower.Pass(t.Context()))
	s.admin.Must(200, "POST", "/projects/"+string(s.id)+"/unfreeze", "", nil)
	s.replaceFrom(dir)
	s.expect(group, "messages", "success", "first", "second", "third")
}

func backupAge(t *testing.T, s *shop) {
	age := func() (seconds float64, exported bool) {
		response, err := http.Get(s.cluster.Node(t, 2).AdminURL() + "/metrics")
		must(t, err)
		defer response.Body.Close()
		text, err := io.ReadAll(response.Body)
		must(t, err)
		m := regexp.MustCompile(`dms_project_backup_age_seconds\{.*` + string(s.id) + `.*\} (.*)`).FindSubmatch(text)
		if m != nil {
			_, err = fmt.Sscan(string(m[1]), &seconds)
			must(t, err)
		}
		return seconds, m != nil
	}
	s.create().CreateQueue()
	if _, exported := age(); exported {
		t.Error("a project without a backup has an age")
	}
	for name, backUp := range map[string]func(){
		"backup": func() { s.backUp() },
		"pass": func() {
			must(t, backup.NewFollower(s.client, backupstore.Dir(t.TempDir()), time.Hour, s.id).Pass(t.Context()))
		},
	} {
		began := time.Now()
		backUp()
		enginetest.Wait(t, func() string {
			if seconds, exported := age(); !exported || seconds > time.Since(began).Seconds()+0.001 {
				return fmt.Sprintf("after a %s that began %s ago, the age is %f", name, time.Since(began), seconds)
			}
			return ""
		})
	}
	var state cluster.State
	if s.admin.Must(200, "GET", "/cluster", "", &state); state.Backups == nil || state.Backups.Projects == 0 || state.Backups.OldestProject == "" {
		t.Errorf("the cluster reports the backups %+v", state.Backups)
	}
}
