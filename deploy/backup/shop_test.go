package backup_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"dms/deploy/backup"
	"dms/deploy/backup/backupstore"
	"dms/deploy/config"
	"dms/deploy/engine/enginetest"
	"dms/deploy/node/nodetest"
	"dms/tenancy"
)

func startCluster(t *testing.T) *nodetest.Cluster {
	return nodetest.Start(t, func(c *config.Config) { c.Disk.Limit, c.Tenants.Limits.Stored = 4<<30, 32<<20 })
}

// shop is a project of a running cluster, used over REST.
type shop struct {
	*nodetest.Caller
	cluster *nodetest.Cluster
	id      tenancy.ProjectID
	admin   *nodetest.Caller
	client  *backup.Client
	told    string
}

func newShop(t *testing.T, c *nodetest.Cluster) *shop {
	id := enginetest.NewProject().ID
	s := &shop{cluster: c, id: id, Caller: nodetest.NewCaller(t, c.URL(t, 1), id, c.Token(t, id, tenancy.Manager))}
	s.admin = &nodetest.Caller{T: t, Base: c.URL(t, 0) + "/admin/v1", Token: c.Token(t, c.AccessKey(0).Project, tenancy.Operator), Client: s.Client}
	var err error
	s.client, err = backup.Reach(backup.Address{URL: c.URL(t, 0), KeysDir: c.Config(0).KeysDir})
	must(t, err)
	s.client.Notify = func(line string) { s.told += line + "\n" }
	return s
}

func (s *shop) create() *shop {
	s.admin.Must(201, "POST", "/projects", fmt.Sprintf(`{"id":%q}`, s.id), nil)
	return s
}

func get(via *nodetest.Caller, path string) string {
	via.T.Helper()
	var response json.RawMessage
	via.Must(200, "GET", path, "", &response)
	return string(response)
}

func contains(t *testing.T, text string, wanted ...string) {
	t.Helper()
	for _, want := range wanted {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing from: %s", want, text)
		}
	}
}

func (s *shop) backUp() (backupstore.Dir, *backup.Project) {
	dir := backupstore.Dir(s.T.TempDir())
	index, err := s.client.Take(s.T.Context(), dir, "test", []tenancy.ProjectID{s.id})
	must(s.T, err)
	return dir, index.Project(s.id)
}

// queues returns the paths of the queues by name.
func (s *shop) queues() map[string]string {
	var list struct{ Queues []struct{ ID, Name string } }
	s.Must(200, "GET", "/queues", "", &list)
	paths := make(map[string]string)
	for _, q := range list.Queues {
		paths[q.Name] = "/queues/" + q.ID
	}
	return paths
}

func (s *shop) deleteQueues() {
	for _, path := range s.queues() {
		s.Must(204, "DELETE", path, "", nil)
	}
}

// find returns the paths of a queue and of its group.
func (s *shop) find(name string) (queue, group string) {
	var list struct{ Groups []nodetest.Created }
	queue = s.queues()[name]
	s.Must(200, "GET", queue+"/groups", "", &list)
	return queue, queue + "/groups/" + list.Groups[0].ID
}

func (s *shop) send(queue string, bodies ...string) {
	for _, body := range bodies {
		s.Must(201, "POST", queue+"/messages", fmt.Sprintf(`{"messages":[{"body":%q}]}`, body), nil)
	}
}

// expect consumes the bodies in order from a group's "messages" or "deadletters", and settles them with the status.
func (s *shop) expect(group, source, status string, want ...string) {
	s.T.Helper()
	var got []string
	enginetest.Wait(s.T, func() string {
		var batch []struct {
			Handler string
			Message struct{ Body string }
		}
		s.Must(200, "GET", group+"/"+source+"?max_msgs=1&time_wait=1", "", &batch)
		for _, d := range batch {
			got = append(got, d.Message.Body)
			s.Must(200, "POST", strings.TrimSuffix(group+"/"+source, "/messages")+"/ack", fmt.Sprintf(`{"message":[{"handler":%q,"status":%q}]}`, d.Handler, status), nil)
		}
		if len(got) < len(want) {
			return fmt.Sprintf("%s are %.40q, want %.40q", source, got, want)
		}
		return ""
	})
	if !slices.Equal(got, want) {
		s.T.Fatalf("%s are %.40q, want %.40q", source, got, want)
	}
}

func (s *shop) awaitJobs() {
	enginetest.Wait(s.T, func() string {
		if jobs := get(s.Caller, "/jobs"); strings.Contains(jobs, `"running"`) {
			return jobs
		}
		return ""
	})
}

var shopQueues = []string{"orders", "reminders", "emptied", "unused"}

// fill creates the state that check expects. The backup in testdata was taken of it by version 4438fe3.
func (s *shop) fill() {
	for _, name := range shopQueues {
		var q nodetest.Created
		mode := map[bool]string{true: "FIFO", false: "NORMAL"}[name == "orders"]
		s.Must(201, "POST", "/queues", fmt.Sprintf(`{"name":%q,"queue_mode":%q,"redrive_policy":"enable","max_consume_count":1}`, name, mode), &q)
		s.Must(201, "POST", "/queues/"+q.ID+"/groups", `{"groups":[{"name":"billing"}]}`, nil)
	}
	queue, group := s.find("orders")
	s.send(queue, "done", "dead and done", "dead", "first", "second")
	s.expect(group, "messages", "success", "done")
	s.expect(group, "messages", "fail", "dead and done", "dead")
	s.expect(group, "deadletters", "success", "dead and done")

	queue, group = s.find("emptied")
	s.send(queue, "one", "redriven")
	s.expect(group, "messages", "success", "one")
	s.expect(group, "messages", "fail", "redriven")
	s.Must(200, "POST", queue+"/purge", `{"source":"queue"}`, nil)
	s.Must(202, "POST", queue+"/redrive", fmt.Sprintf(`{"group_id":%q,"target":"group"}`, group[strings.LastIndexByte(group, '/')+1:]), nil)
	s.awaitJobs()
	s.Must(201, "POST", s.queues()["reminders"]+"/messages", `{"messages":[{"body":"later","delay_time":3600000}]}`, nil)
}

// check verifies the state of fill, and that each queue takes new messages.
func (s *shop) check() {
	queue, group := s.find("orders")
	s.send(queue, "new")
	s.expect(group, "messages", "success", "first", "second")
	s.expect(group, "messages", "fail", "new")
	s.expect(group, "deadletters", "success", "dead", "new")

	_, group = s.find("emptied")
	s.expect(group, "messages", "success", "redriven")
	for _, name := range []string{"emptied", "unused"} {
		queue, group = s.find(name)
		s.send(queue, "new")
		s.expect(group, "messages", "success", "new")
	}
	if queue, group = s.find("reminders"); !strings.Contains(get(s.Caller, queue+"/messages?source=delayed"), "later") {
		s.expect(group, "messages", "success", "later")
	}
}
