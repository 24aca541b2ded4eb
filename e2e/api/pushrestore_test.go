package api

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"time"

	"dms/deploy/backup"
	"dms/deploy/backup/backupstore"
	"dms/deploy/node/nodetest"
	"dms/tenancy"
)

func (p pushTest) backupClient() *backup.Client {
	client, err := backup.Reach(backup.Address{URL: p.cluster.URL(p.T, 0), KeysDir: p.cluster.Config(0).KeysDir})
	p.check(err)
	return client
}

func (p pushTest) backUp() (backupstore.Store, *backup.Project) {
	folder := backupstore.Dir(p.TempDir())
	index, err := p.backupClient().Take(p.Context(), folder, "test", []tenancy.ProjectID{p.project})
	p.check(err)
	return folder, index.Project(p.project)
}

// testRestoredIDs delivers the same backlog before a restore, after it, and after a restore of the restored project.
func (p pushTest) testRestoredIDs() {
	queue, hook := p.hook("/recorded")
	var copies nodetest.Created
	p.rest.Must(201, "POST", "/queues", `{"name":"copies"}`, &copies)
	groups := []string{hook, queue + "/groups/" + p.addGroup(queue, `"name":"copy","target":{"queue_id":"`+copies.ID+`"}`)}
	pause := func(paused bool) {
		for _, group := range groups {
			p.rest.Must(200, "PATCH", group, fmt.Sprintf(`{"delivery":{"paused":%t}}`, paused), nil)
		}
	}
	pause(true)
	p.rest.Must(201, "POST", queue+"/messages", `{"messages":[{"body":"saved"}]}`, nil)

	var firstCopy string
	owners := make(map[string]string) // of each Webhook-Id
	for round := range 3 {
		folder, project := p.backUp()
		p.rest.Must(201, "POST", queue+"/messages", fmt.Sprintf(`{"messages":[{"body":"lost-%d"}]}`, round), nil) // always sequence 2
		pause(false)
		nodetest.WaitWithin(p.T, time.Minute, "both messages have arrived", func() (string, bool) {
			lines := p.received.String()
			return lines, strings.Count(lines, "saved") > round && strings.Contains(lines, fmt.Sprint("lost-", round))
		})
		var peeked struct{ Messages []nodetest.Created }
		p.awaitText("/queues/"+copies.ID+"/messages", "saved")
		p.rest.Must(200, "GET", "/queues/"+copies.ID+"/messages", "", &peeked)
		if round == 0 {
			firstCopy = peeked.Messages[0].ID
		}
		p.equal("the ID of the copy", peeked.Messages[0].ID, firstCopy)
		if round < 2 {
			p.rest.Must(204, "DELETE", queue, "", nil)
			p.rest.Must(204, "DELETE", "/queues/"+copies.ID, "", nil)
			p.check(p.backupClient().Restore(p.Context(), folder, project, p.project))
			p.awaitText(queue+"/groups", `"paused":true`)
		}
	}
	for line := range strings.Lines(p.received.String()) {
		body, id, _ := strings.Cut(line, " ")
		if owner, seen := owners[id]; seen && owner != body {
			p.Errorf("%s has the Webhook-Id of %s", body, owner)
		}
		owners[id] = body
	}
	p.equal("Webhook-Ids of four messages in\n"+p.received.String(), len(owners), 4)
}

// testRestoredSeek replays a message after a backup, and again after the restore. An endpoint that deduplicates must accept both.
func (p pushTest) testRestoredSeek() {
	queue, hook := p.hook("/replayed")
	awaitIDs := func(n int) {
		nodetest.WaitWithin(p.T, time.Minute, fmt.Sprintf("the message has arrived with %d IDs", n), func() (string, bool) {
			lines := p.replayed.String()
			return lines, len(slices.Compact(slices.Sorted(strings.Lines(lines)))) == n
		})
	}
	p.rest.Must(201, "POST", queue+"/messages", `{"messages":[{"body":"replayed"}]}`, nil)
	awaitIDs(1)
	folder, project := p.backUp()
	p.rest.Must(200, "POST", hook+"/position", `{"to":"begin"}`, nil)
	awaitIDs(2)
	p.rest.Must(204, "DELETE", queue, "", nil)
	p.check(p.backupClient().Restore(p.Context(), folder, project, p.project))
	for n := 3; n <= 4; n++ {
		p.rest.Must(200, "POST", hook+"/position", `{"to":"begin"}`, nil)
		awaitIDs(n)
	}
}

// testPreview previews a backup whose access key needs a removed sealing key, in a cluster that does not allow its target.
func (p pushTest) testPreview() {
	queue, _ := p.hook("/")
	p.addGroup(queue, `"name":"idle","target":{`+p.target("/")+`},"delivery":{"paused":true}`)
	folder, project := p.backUp()
	p.rest.Must(204, "DELETE", queue, "", nil)
	preview := func(c *nodetest.Cluster) backup.Preview {
		client, err := backup.Reach(backup.Address{URL: c.URL(p.T, 0), KeysDir: c.Config(0).KeysDir})
		p.check(err)
		verified, err := backup.Verify(p.Context(), folder, project, "", client.Notify)
		p.check(err)
		got, err := client.Preview(p.Context(), verified, p.project, nil)
		p.check(err)
		return got
	}
	got := preview(p.cluster)
	p.equal("problems and calls", fmt.Sprint(got.Rejection, got.Problems, got.Calls), `[] [`+p.endpoint+` for HTTP target "hook" of queue "orders"]`)

	key := &project.Settings[0]
	key.Value, project.BoundOnly = bytes.Replace(key.Value, []byte(`"secret":"A`), []byte(`"secret":"B`), 1), true // key 1 becomes key 5
	other := nodetest.Start(p.T)
	problems := fmt.Sprint(preview(other).Problems)
	for _, want := range []string{
		fmt.Sprintf("access key %q will not be restored: its secret needs sealing key 5", key.Key), "append the line of key 5",
		`"hook" of queue "orders" will not work: the URL`, "targets.allow", "api.client_ca_file",
	} {
		p.equal(problems+" has "+want, strings.Contains(problems, want), true)
	}
	admin := &nodetest.Caller{T: p.T, Base: other.URL(p.T, 0) + "/admin/v1", Token: other.Token(p.T, other.AccessKey(0).Project, tenancy.Operator), Client: p.rest.Client}
	admin.Must(404, "GET", "/projects/"+string(p.project), "", nil)
}
