//go:build soak

package incidents

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"dms/deploy/config"
	"dms/deploy/node/nodetest"
	"dms/facade/api"
	"dms/facade/client"
	"dms/tenancy"
)

// nodeIncident is a problem of nodes or of a whole project. Its twin is the cluster before it.
type nodeIncident struct {
	name    string
	prepare func(t *testing.T, s *site) // adds to the healthy twin
	cause   func(t *testing.T, s *site)
	alerts  []string
	never   []string // would blame the wrong cause
	repair  func(t *testing.T, s *site)
}

// The incidents affect the whole cluster, so they run one after another. Those without a repair last until the end.
func TestIncidentsOfNodesWithPrometheus(t *testing.T) {
	s := startSite(t, func(o *config.Config) {
		o.Monitoring.SeriesLimit, o.Tenants.Limits.GroupsPerQueue, o.Queues.MaxActive, o.Disk.Limit = 100, 100, 60, 320<<20
		o.Monitoring.WebhookAllow, o.Limits.StreamsPerSource = o.Targets.Allow, 0
	})
	s.startPrometheus(t)
	traffic := &queue{project: s.tenant(t), t: t, name: "traffic"}
	runNoConsumer(traffic, false)
	hook := &queue{project: s.tenant(t), t: t, name: "hook"}
	failTheWebhook(hook, false)
	var backups continuousBackup
	var streams eventStreams
	var corrupt corruptAlarm

	for _, i := range []nodeIncident{
		{
			name: "a node dies", cause: crash(2), repair: restart(2),
			alerts: []string{"DMSNodeDown"}, never: []string{"DMSReplicaLag", "DMSReplicasBehind", "DMSNoQuorum"},
		},
		{
			name: "two nodes die", cause: crash(1, 2), repair: restart(1, 2),
			alerts: []string{"DMSNodeDown", "DMSNoQuorum", "DMSNodeNotReady", "DMSNobodyWatches"},
		},
		{
			name: "a project exceeds its rate", prepare: sendWithinTheRate(traffic), cause: limitRate(2), repair: limitRate(0),
			alerts: []string{"DMSProjectRateLimited"}, never: []string{"DMSRequestsShed", "DMSErrorRatio"},
		},
		{
			name: "a node sheds requests", prepare: streams.fillTheNode, cause: streams.askForMore, repair: streams.close,
			alerts: []string{"DMSRequestsShed"}, never: []string{"DMSProjectRateLimited"},
		},
		{
			name: "the backup omits a project", cause: backups.follow(0), repair: backups.follow(0, 1),
			alerts: []string{"DMSBackupMissing"}, never: []string{"DMSBackupOld"},
		},
		{
			name: "the backup stops", prepare: backups.follow(0, 1), cause: backups.stop, repair: backups.follow(0, 1),
			alerts: []string{"DMSBackupOld"}, never: []string{"DMSBackupMissing"},
		},
		{
			name: "a record is corrupt", prepare: corrupt.create, cause: corrupt.overwrite, repair: corrupt.delete,
			alerts: []string{"DMSRecordUnreadable", "DMSErrorRatio"},
		},
		{name: "a project is frozen", cause: operate("freeze"), repair: operate("unfreeze"), never: []string{"DMSErrorRatio"}},
		{name: "two nodes rotate their keys", cause: rotateKeysApart, repair: shareKeys, alerts: []string{"DMSKeysDiffer"}},
		{
			name: "one disk is slow", prepare: busyFollower(traffic, 2), cause: delayDisks(1100*time.Millisecond, 2), repair: repairDisks,
			alerts: []string{"DMSDiskSlow", "DMSReplicasBehind", "DMSReplicaLag"},
		},
		{
			name: "all disks are slow", cause: delayDisks(1100*time.Millisecond, 0, 1, 2), repair: repairDisks,
			alerts: []string{"DMSDiskSlow", "DMSSendsSlow"},
		},
		{name: "an alarm's webhook fails", prepare: notifyAWorkingWebhook, cause: exhaustANotification, alerts: []string{"DMSNotificationsGivenUp"}},
		{name: "the cluster starts held", cause: startHeld(hook), repair: activate(hook), alerts: []string{"DMSProjectsHeld"}},
		{name: "too many groups", cause: createManyGroups, alerts: []string{"DMSSeriesDropped"}},
		{name: "too many queues", cause: createManyQueues, alerts: []string{"DMSLogsNearlyUsed"}},
		{name: "projects fill their quotas and the disks", cause: fillTheStore, alerts: []string{"DMSQuotaNearlyUsed", "DMSQuotasOvercommitted", "DMSStoreNearlyFull"}},
	} {
		if !t.Run(i.name, func(t *testing.T) { s.observeNodes(t, i) }) {
			return // the next incident would have no healthy twin
		}
	}
}

func (s *site) observeNodes(t *testing.T, i nodeIncident) {
	watched := slices.Concat(i.alerts, i.never)
	firing := func(names []string) []string { return s.alerts(t, `alertname=~"`+strings.Join(names, "|")+`"`) }
	// holds checks a condition for longer than an alert is pending.
	holds := func(check func()) {
		for began := time.Now(); time.Since(began) < 2*alertPending; time.Sleep(time.Second) {
			check()
		}
	}
	quiet := func() (string, bool) {
		got := firing(watched)
		return fmt.Sprint(got), len(got) == 0
	}
	if i.prepare != nil {
		i.prepare(t, s)
	}
	await(t, "the alerts of earlier incidents to resolve", quiet)
	holds(func() {
		if got := firing(watched); len(got) > 0 {
			t.Fatalf("%v fire on the healthy cluster", got)
		}
	})
	i.cause(t, s)
	await(t, fmt.Sprint(i.alerts), func() (string, bool) {
		got := firing(i.alerts)
		return fmt.Sprint(got), len(got) == len(i.alerts)
	})
	if len(i.never) > 0 {
		holds(func() {
			if got := firing(i.never); len(got) > 0 {
				t.Fatalf("%v fire too", got)
			}
		})
	}
	if i.repair == nil {
		return
	}
	i.repair(t, s)
	await(t, "the alerts to resolve", quiet)
}

func crash(nodes ...int) func(*testing.T, *site) {
	return func(t *testing.T, s *site) {
		for _, i := range nodes {
			s.Crash(t, i)
		}
	}
}

func restart(nodes ...int) func(*testing.T, *site) {
	return func(t *testing.T, s *site) {
		for _, i := range nodes {
			s.Restart(t, i)
		}
	}
}

func startHeld(hook *queue) func(*testing.T, *site) {
	return func(t *testing.T, s *site) {
		s.StopAll(t)
		for i := range nodetest.Size {
			s.Change(t, i, func(o *config.Config) { o.Tenants.StartHeld = true })
		}
		s.StartAll(t)
		awaitHealth(t, hook, "held")
		alarms := hook.createAlarms(incident{metric: "needs_attention"})
		await(t, "the project's alarm", func() (string, bool) { return "", len(hook.firing(alarms)) == 1 })
	}
}

func activate(hook *queue) func(*testing.T, *site) {
	return func(t *testing.T, s *site) {
		operator := s.project(t, s.AccessKey(0), tenancy.Operator)
		for i := range 2 {
			check(t, operator.Call(t.Context(), "POST", "/admin/v1/projects/"+string(s.AccessKey(i).Project)+"/activate", nil, nil))
		}
		awaitHealth(t, hook, "healthy")
	}
}

// operate runs an operator's action on the tenant's project.
func operate(action string) func(*testing.T, *site) {
	return func(t *testing.T, s *site) {
		key := s.AccessKey(0)
		check(t, s.project(t, key, tenancy.Operator).Call(t.Context(), "POST", "/admin/v1/projects/"+string(key.Project)+"/"+action, nil, nil))
	}
}

func awaitHealth(t *testing.T, q *queue, want string) {
	await(t, "the health "+want, func() (string, bool) {
		h := q.health()
		return jsonOf(h), h.Health == want
	})
}

func createManyGroups(t *testing.T, s *site) {
	q := &queue{project: s.tenant(t), t: t, name: "wide"}
	q.create()
	for i := range 99 {
		_, err := q.CreateGroup(t.Context(), q.id, api.NewGroup{Name: fmt.Sprint("group-", i)})
		check(t, err)
	}
}

// createManyQueues uses about 85% of the streams. Each queue has a message, so that it cannot hibernate.
func createManyQueues(t *testing.T, s *site) {
	for i := range 38 {
		q := &queue{project: s.tenant(t), t: t, name: fmt.Sprint("queue-", i)}
		q.create()
		check(t, q.send(t.Context(), "kept"))
	}
}

// One project cannot get a quota as large as the disk limit.
func fillTheStore(t *testing.T, s *site) {
	fillQuota(t, s.tenant(t))
	fillQuota(t, s.partner(t))
}

func fillQuota(t *testing.T, p project) {
	const quota, messageBytes = 152 << 20, 400 << 10
	q := &queue{project: p, t: t, name: "large"}
	q.create()
	p.setLimits(t, api.LimitsChange{StoredBytes: new(int64(quota))})
	body := strings.Repeat("x", messageBytes)
	for range quota * 93 / 100 / messageBytes {
		await(t, "a send", func() (string, bool) {
			_, err := q.Send(t.Context(), q.id, client.Message{Body: body})
			return fmt.Sprint(err), err == nil
		})
	}
}
