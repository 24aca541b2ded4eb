package api

import (
	"fmt"
	"path"
	"strings"
	"testing"
	"time"

	"dms/deploy/backup"
	"dms/deploy/config"
	"dms/deploy/node/nodetest"
	"dms/tenancy"
)

// The durability tier moves a project under traffic, and interrupts each step (e2e/move).
func TestMoveChecksTheDestinationAndKeepsSettings(t *testing.T) {
	t.Parallel()
	east := newFreezeTest(t, nodetest.StartNodes(t, 1, watched, allowLoopbackTargets))
	west := east.on(nodetest.StartNodes(t, 1, watched, func(o *config.Config) { o.KeysDir = east.cluster.Config(0).KeysDir }))
	move := func(from, to freezeTest, ignoreWarnings bool, failure string) {
		t.Helper()
		_, err := backup.Move{
			From: from.backupClient(), To: to.backupClient(), Project: east.project, Via: t.TempDir(), IgnoreWarnings: ignoreWarnings, Notify: func(string) {},
		}.Run(t.Context())
		if (err == nil) != (failure == "") || !strings.Contains(fmt.Sprint(err), failure) {
			t.Fatalf("the move returned %v, want the failure %q", err, failure)
		}
	}
	queue, _ := east.hook("/target")
	jobs := east.create("jobs")
	east.send("jobs", "kept")
	due := time.Now().Add(30 * 24 * time.Hour).Truncate(time.Second)
	schedule := func() string {
		return east.sendForID(jobs+"/messages", fmt.Sprintf(`{"body":"x","deliver_at":%q}`, due.Format(time.RFC3339)))
	}
	scheduled, cancelled := schedule(), schedule()
	east.rest.Must(204, "DELETE", jobs+"/delayed/"+cancelled, "", nil)
	var alarm nodetest.Created
	east.rest.Must(201, "POST", "/alarms", `{"name":"a","metric":"queued_messages","comparison":">","threshold":9,"queue_id":"`+path.Base(queue)+`"}`, &alarm)

	west.rest.Must(201, "POST", "/access-keys", `{"roles":["viewer"]}`, nil)
	move(east, west, true, "has been used; delete it first")
	west.admin.Must(204, "DELETE", "", "", nil)
	move(east, west, false, "would not work at the destination") // which allows no target
	east.awaitText("/state", `"frozen":false`)

	east.admin.Must(200, "PATCH", "", `{"limits":{"requests_per_second":5000,"bytes_per_second":9000000}}`, nil)
	east.admin.Must(200, "POST", "/freeze", "", nil)
	move(east, west, false, "stays frozen at the source") // the freeze is the operator's
	move(east, west, true, "")
	west.equal("the message, with the access key of the source", west.receive("jobs").Body, "kept")
	west.awaitText("/quotas?include_rates=true", `"requests_per_second":5000,"bytes_per_second":9000000`)
	expectSchedule := func(queue string) {
		t.Helper()
		west.equal("due", west.awaitLocation(queue, scheduled, "delayed: pending").Due.Unix(), due.Unix())
		west.equal("the cancelled message is back", strings.Contains(west.body(queue+"/messages?source=delayed"), cancelled), false)
		west.rest.Must(204, "DELETE", queue+"/delayed/"+scheduled, "", nil)
	}
	folder, saved := west.backUp()
	west.equal("the rate quota in the backup", saved.Limits.RequestsPerSecond, 5000)
	verified, err := backup.Verify(west.Context(), folder, saved, "jobs", func(string) {})
	west.check(err)
	restored, err := west.backupClient().RestoreQueue(west.Context(), verified, west.project, "restored")
	west.check(err)
	expectSchedule(jobs)
	expectSchedule("/queues/" + string(restored.ID))

	folder, saved = east.backUp()
	east.equal("a backup of the moved source is held", saved.Held, true)
	verified, err = backup.Verify(east.Context(), folder, saved, "", func(string) {})
	east.check(err)
	preview, err := east.backupClient().Preview(east.Context(), verified, east.project, nil)
	east.check(err)
	east.equal("its restore warns of the move", strings.Contains(strings.Join(preview.Problems, "\n"), "left by a move"), true)

	west.admin.Must(200, "POST", "/freeze", "", nil)
	move(east, west, true, "") // a repeated command changes nothing
	west.awaitText("/state", `"frozen":true`)
	move(west, east, false, "")
	east.awaitText("/state", `"frozen":false,"held":false}`)
	east.rest.Must(200, "GET", "/alarms/"+alarm.ID, "", nil)
	fill(east.rest, queue, 1)
	east.awaitRequests("/target", 1)
}

// on returns the same project in a cluster with the same keys.
func (f freezeTest) on(c *nodetest.Cluster) freezeTest {
	f.cluster, f.rest = c, patient(nodetest.NewCaller(f.T, c.URL(f.T, 0), f.project, f.rest.Token))
	f.admin = adminOf(f.T, c, f.project, f.admin.Token)
	return f
}

func adminOf(t *testing.T, c *nodetest.Cluster, id tenancy.ProjectID, token string) *nodetest.Caller {
	admin := patient(nodetest.NewCaller(t, "", "", token))
	admin.Base = c.URL(t, 0) + "/admin/v1/projects/" + string(id)
	return admin
}
