package mapping

import (
	"fmt"
	"slices"
	"testing"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/testkit"
)

type outcomes = domain.OutcomeCounts

// wantOutcomes waits until a group's outcome counters and backlog equal the given values, for both live and redriven
// messages.
func (ps *pubSub) wantOutcomes(ref domain.GroupRef, live, redriven domain.Account) {
	ps.t.Helper()
	want := domain.GroupOutcomes{Account: live, Redriven: redriven}
	testkit.Eventually(ps.t, func() (string, bool) {
		_, all, err := ps.b.Groups(ps.t.Context(), ref.QueueRef, domain.GroupView{Outcomes: true})
		ps.check(err)
		got := *all[slices.IndexFunc(all, func(g domain.Group) bool { return g.Ref == ref })].Outcomes
		return fmt.Sprintf("the outcomes are %+v, want %+v", got, want), got == want
	})
}

func (ps *pubSub) wantLive(ref domain.GroupRef, backlog int64, want outcomes) {
	ps.t.Helper()
	ps.wantOutcomes(ref, domain.Account{OutcomeCounts: want, Backlog: backlog}, domain.Account{})
}

// expireStream removes a stream's messages as its retention would: without telling the coordinator.
func (ps *pubSub) expireStream(ref domain.QueueRef, stream string, before uint64) {
	s, _ := ps.open(ref)
	ps.check(s.store.Account.Purge(ps.t.Context(), stream, "", before))
}

func (ps *pubSub) expire(ref domain.QueueRef, before uint64) {
	ps.expireStream(ref, schema.StreamName(ref.Queue), before)
}

func (ps *pubSub) seek(g domain.GroupRef, to domain.Position) {
	_, err := ps.b.MoveGroup(ps.t.Context(), g, to, false)
	ps.check(err)
}

func (ps *pubSub) purge(ref domain.QueueRef, p domain.Purge) {
	_, err := ps.b.Purge(ps.t.Context(), ref, p)
	ps.check(err)
}

func (ps *pubSub) drain(g domain.GroupRef, n int) {
	ps.t.Helper()
	acknowledge(ps.t, ps.b, g, domain.Live, acks(receiveExactly(ps.t, ps.b, g, n)), n)
}

// The models in modeltest cover the common cases.
func TestOutcomes(t *testing.T) {
	t.Parallel()
	for name, play := range map[string]func(*pubSub, domain.QueueRef, domain.GroupRef){
		"expiry wins over a later acknowledgement": func(ps *pubSub, q domain.QueueRef, g domain.GroupRef) {
			held := receiveExactly(ps.t, ps.b, g, 3)
			ps.expire(q, 3)
			ps.wantLive(g, 1, outcomes{Expired: 2})
			ps.restart()
			acknowledge(ps.t, ps.b, g, domain.Live, acks(held), 3)
			ps.wantLive(g, 0, outcomes{Expired: 2, Acknowledged: 1})
		},
		"a purge wins over a later acknowledgement, and not over expiry": func(ps *pubSub, q domain.QueueRef, g domain.GroupRef) {
			held := receiveExactly(ps.t, ps.b, g, 3)
			ps.expire(q, 2)
			ps.purge(q, domain.Purge{Source: domain.InQueue})
			acknowledge(ps.t, ps.b, g, domain.Live, acks(held), 3)
			ps.wantLive(g, 0, outcomes{Expired: 1, Skipped: 2})
		},
		"a new group does not count what has expired": func(ps *pubSub, q domain.QueueRef, g domain.GroupRef) {
			ps.expire(q, 3)
			late := ps.group(q, "late", domain.Routing{})
			ps.wantLive(late, 1, outcomes{})
			ps.drain(late, 1)
			ps.wantLive(late, 0, outcomes{Acknowledged: 1})
			ps.wantLive(g, 1, outcomes{Expired: 2})
		},
		"a seek restarts the counts, and a purge of the backlog does not": func(ps *pubSub, q domain.QueueRef, g domain.GroupRef) {
			ps.drain(g, 3)
			ps.seek(g, domain.Position{To: domain.AtSequence, Sequence: 2})
			ps.wantLive(g, 2, outcomes{})
			ps.check(ps.b.DeadLetterMessage(ps.t.Context(), g, 3, ""))
			ps.purge(q, domain.Purge{Source: domain.InBacklog, Group: g.Group})
			ps.restart()
			ps.wantLive(g, 0, outcomes{DeadLettered: 1, Skipped: 1})
		},
		"redriven messages expire unread": func(ps *pubSub, q domain.QueueRef, g domain.GroupRef) {
			for seq := range uint64(2) {
				ps.check(ps.b.DeadLetterMessage(ps.t.Context(), g, seq+1, ""))
			}
			job, err := ps.b.Redrive(ps.t.Context(), g, domain.Redrive{Target: domain.ToGroup})
			ps.check(err)
			testkit.Eventually(ps.t, func() (string, bool) {
				job, err = ps.b.Job(ps.t.Context(), q, job.ID)
				return fmt.Sprint(job, err), job.State == domain.JobDone
			})
			live := domain.Account{OutcomeCounts: outcomes{DeadLettered: 2}, Backlog: 1}
			ps.wantOutcomes(g, live, domain.Account{Backlog: 2})
			ps.restart()
			ps.expireStream(q, schema.DeadStream, 0)
			ps.wantOutcomes(g, live, domain.Account{OutcomeCounts: outcomes{Expired: 2}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ps := newPubSub(t)
			q := ps.create(domain.NewQueue{Name: "orders", Mode: domain.Normal, MaxConsumeCount: 3})
			g := ps.group(q, "g", domain.Routing{})
			send(t, ps.b, q, "a", "b", "c")
			play(ps, q, g)
		})
	}
}

func TestNewTargetPreservesExistingBacklog(t *testing.T) {
	t.Parallel()
	// kept waits long enough for the coordinator to have deleted the backlog: two cleanup rounds, observed on another
	// queue.
	kept := func(ps *pubSub, q domain.QueueRef) {
		other := ps.create(domain.NewQueue{Name: "other", Mode: domain.Normal, Keep: domain.KeepUnread})
		g := ps.group(other, "g", domain.Routing{})
		for range 2 {
			send(ps.t, ps.b, other, "x")
			ps.drain(g, 1)
			ps.awaitEmpty(other)
		}
		workers := ps.group(q, "workers", domain.Routing{})
		got := receiveExactly(ps.t, ps.b, workers, 4)
		if want := []string{"a", "b", "c", "new"}; !slices.Equal(bodies(got), want) {
			ps.t.Fatalf("the workers received %q, want %q", bodies(got), want)
		}
		acknowledge(ps.t, ps.b, workers, domain.Live, acks(got), 4)
		ps.wantLive(workers, 0, outcomes{Acknowledged: 4})
	}
	for name, c := range map[string]struct {
		position *domain.Position
		then     func(ps *pubSub, q domain.QueueRef, target domain.GroupRef)
	}{
		"until workers consume it": {then: func(ps *pubSub, q domain.QueueRef, _ domain.GroupRef) { kept(ps, q) }},
		"after a restart and a purge of the target's backlog": {then: func(ps *pubSub, q domain.QueueRef, target domain.GroupRef) {
			ps.restart()
			ps.purge(q, domain.Purge{Source: domain.InBacklog, Group: target.Group})
			kept(ps, q)
		}},
		"after another group is deleted": {then: func(ps *pubSub, q domain.QueueRef, _ domain.GroupRef) {
			g := ps.group(q, "former", domain.Routing{})
			receiveExactly(ps.t, ps.b, g, 4)
			ps.check(ps.b.DeleteGroup(ps.t.Context(), g))
			kept(ps, q)
		}},
		"until it expires": {then: func(ps *pubSub, q domain.QueueRef, target domain.GroupRef) {
			ps.expire(q, 4)
			send(ps.t, ps.b, q, "later")
			ps.wantLive(target, 0, outcomes{Acknowledged: 2})
		}},
		"until a seek": {then: func(ps *pubSub, _ domain.QueueRef, target domain.GroupRef) {
			ps.seek(target, domain.Position{To: domain.AtEnd})
		}},
		"unless it has a position": {position: &domain.Position{To: domain.AtEnd}, then: func(*pubSub, domain.QueueRef, domain.GroupRef) {}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ps := newPubSub(t)
			q, to := ps.create(domain.NewQueue{Name: "orders", Mode: domain.Normal, Keep: domain.KeepUnread}), ps.queue("to", domain.Normal)
			send(t, ps.b, q, "a", "b", "c")
			created, err := ps.b.CreateGroupsAt(t.Context(), q, []domain.NewGroup{{Name: "target", Position: c.position, Routing: targeting(to)}})
			ps.check(err)
			send(t, ps.b, q, "new")
			ps.wantLive(created[0].Ref, 0, outcomes{Acknowledged: 1})
			c.then(ps, q, created[0].Ref)
			ps.awaitEmpty(q)
		})
	}
}

func TestStatsOfSubscriptionsWithoutAQueue(t *testing.T) {
	t.Parallel()
	ps := newPubSub(t)
	topic, letters := ps.create(newTopic("t")), ps.queue("letters", domain.Normal)
	redirected := subscribing("missing", "")
	redirected.Target.DeadLetter = domain.Destination{Name: "letters", ByName: true}
	ps.group(topic, "keeping", subscribing("missing", "a"))
	ps.group(topic, "redirected", redirected)
	ps.group(letters, "readers", domain.Routing{})
	send(t, ps.b, topic, "a1", "a2", "c")
	for range 2 {
		testkit.Eventually(t, func() (string, bool) {
			queues, err := ps.b.Stats(t.Context(), ps.p.ID, ps.b.NotifyGroups(readStreamStats(t, ps.p.ID)))
			got := make(map[string]domain.GroupStats)
			for _, q := range queues {
				for _, g := range q.Groups {
					got[g.Name] = g
				}
			}
			return fmt.Sprintf("%+v, %v", got, err), got["keeping"].Outcomes.OutcomeCounts == outcomes{DeadLettered: 2, Filtered: 1} &&
				got["redirected"].Outcomes.OutcomeCounts == outcomes{DeadLettered: 3} && got["readers"].DeadQueue && got["readers"].DeadWaiting == 3
		})
		ps.restart()
	}
}
