//go:build soak

package incidents

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"dms/facade/api"
	"dms/tenancy/base/tick"
)

func TestAllIncidentsOfGroupsWithPrometheus(t *testing.T) {
	s := startSite(t)
	s.startPrometheus(t)
	s.run(t, slices.Concat(slowIncidents(), quickIncidents()))
}

// slowIncidents take minutes, because no setting shortens a hung consumer's three minutes or the minimum retention.
func slowIncidents() []incident {
	hung := func(name string, cause func(*queue, bool), details func(*queue)) incident {
		return incident{
			name: name, cause: cause, takes: 3 * time.Minute, health: "stuck", reason: "not_acknowledging",
			metric: "stuck_for", above: threshold.Seconds(), alerts: []string{"DMSConsumerStuck"}, details: details,
		}
	}
	return withBothAPIs([]incident{
		hung("hung-with-all-messages", hangWithAllMessages, holderIsNamed),
		hung("hung-after-an-extension", hangAfterAnExtension, holderIsNamed),
	}, []incident{
		hung("hung-beside-others", hangBesideOthers, holderIsNamed),
		hung("hung-among-long-jobs", hangAmongLongJobs, holderIsNamed),
		hung("hung-again", hangAgain, holderIsNamed),
		{
			name: "expires-soon", cause: outlast(150 * time.Second), takes: 150 * time.Second, health: "expires_soon", reason: "near_retention",
			metric: "oldest_message_age", above: 75, alerts: []string{"DMSBacklogOld", "DMSMessagesAboutToExpire"},
		},
		{
			name: "expiring", cause: outlast(time.Minute), takes: 80 * time.Second, health: "expiring", reason: "near_retention",
			metric: "recently_expired", alerts: []string{"DMSMessagesExpired"},
		},
	})
}

// takeOne creates the queue, and receives its only message.
func takeOne(q *queue) message {
	q.create()
	check(q.t, q.send(q.t.Context(), "job"))
	return q.take()
}

func hangWithAllMessages(q *queue, broken bool) {
	if m := takeOne(q); !broken {
		check(q.t, q.acknowledge(q.t.Context(), m))
	}
}

// The twin's consumer sends heartbeats.
func hangAfterAnExtension(q *queue, broken bool) {
	m := takeOne(q)
	if check(q.t, q.extend(q.t.Context(), &m, time.Hour)); !broken {
		q.repeat(30*time.Second, func(ctx context.Context) error { return q.extend(ctx, &m, time.Hour) })
	}
}

// The twin's consumer delays a retry in the way of SQS clients.
func hangBesideOthers(q *queue, broken bool) {
	q.isSQS = true
	if m := takeOne(q); !broken {
		check(q.t, q.extend(q.t.Context(), &m, time.Hour))
	}
	other := *q
	other.project = q.withNewKey(q.t)
	other.work()
	q.produce()
}

// Jobs take twice the threshold, and a backlog waits. The first job reads as stuck, and ends before the observation begins.
func hangAmongLongJobs(q *queue, broken bool) {
	const job = 2 * threshold
	first := takeOne(q)
	for range 20 {
		check(q.t, q.send(q.t.Context(), "job"))
	}
	time.Sleep(job)
	check(q.t, q.acknowledge(q.t.Context(), first))
	if broken {
		q.take()
		return
	}
	q.repeat(0, func(ctx context.Context) error {
		got, err := q.receive(ctx, 1, time.Hour)
		if len(got) == 0 || !tick.Sleep(ctx, job) {
			return err
		}
		return q.acknowledge(ctx, got[0])
	})
}

// A delivery that times out must not count as a long job, also if its retry succeeds at once and leaves no backlog.
func hangAgain(q *queue, broken bool) {
	q.isSQS = true
	m := takeOne(q)
	check(q.t, q.extend(q.t.Context(), &m, 2*threshold))
	check(q.t, q.acknowledge(q.t.Context(), q.take()))
	await(q.t, "a sample of the acknowledgement", func() (string, bool) {
		n := q.metric("consumed_messages")
		return fmt.Sprint(n), n == 1
	})
	if n := q.metric("longest_job"); n != 0 {
		q.t.Errorf("the longest job of %s is %v s", q.name, n)
	}
	check(q.t, q.send(q.t.Context(), "job"))
	if m = q.take(); !broken {
		check(q.t, q.acknowledge(q.t.Context(), m))
	}
}

// outlast lets a rate limit keep messages beyond a retention period, although the consumer works.
func outlast(retention time.Duration) func(*queue, bool) {
	return func(q *queue, broken bool) {
		q.createSQS(object{"MessageRetentionPeriod": fmt.Sprint(retention.Seconds())})
		if broken {
			q.setDelivery(api.DeliveryChange{Rate: api.Set(0.2)})
		}
		q.produce()
		q.work()
	}
}
