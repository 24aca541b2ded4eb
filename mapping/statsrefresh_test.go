package mapping

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
	"dms/mapping/schema"
)

func TestHibernatedQueueIsRereadOnlyAfterLostAnnouncement(t *testing.T) {
	t.Parallel()
	id, log := domain.NewQueueID(), StreamStats{Led: true, Last: 7}
	var r refreshSchedule
	reads := func(passes int) (n int) {
		for range passes {
			r.pass++
			if r.checkRecords(&log); r.of(id, true).record {
				n++
			}
		}
		return n
	}
	write := func() uint64 {
		log.Last++
		return log.Last
	}
	const after = hibernatedRefreshPasses + activeRefreshPasses + 1
	for _, step := range []struct {
		name   string
		change func() (reads int)
		again  bool
	}{
		{"the start", func() int { return 0 }, false},
		{"a write that was announced", func() int { r.gaps.observe(write()); return 0 }, false},
		{"a write that was announced late", func() int { defer r.gaps.observe(write()); return reads(1) }, false},
		{"a write that was announced before it was seen", func() int { r.gaps.observe(log.Last + 1); defer write(); return reads(1) }, false},
		{"a write that was not announced", func() int { write(); return 0 }, true},
		{"such a write, and another one", func() int { write(); r.gaps.observe(write()); return 0 }, true},
		{"a time without a leader", func() int { log.Led = false; defer func() { log.Led = true }(); return reads(1) }, true},
		{"a new stream", func() int { log.Last = 1; return 0 }, true},
		{"a write to that one", func() int { r.gaps.observe(write()); return 0 }, false},
		{"a pass that failed", func() int { r.invalidateAll(); return 0 }, true},
		{"a long time of announced writes", func() (n int) {
			for range maxCachedPasses {
				r.gaps.observe(write())
				n += reads(1)
			}
			return n
		}, true},
	} {
		if n := step.change() + reads(after); (n > 0) != step.again {
			t.Errorf("after %s it is read %d times", step.name, n)
		}
	}
}

func TestStatsFollowQueueActiveOnlyBetweenPasses(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	nodes := threeNodes(t, p)
	queue, group := newQueue(t, nodes[0], p, domain.NewQueue{Name: "rare", Keep: domain.KeepUnread})
	await := func(groups int, floor uint64) {
		t.Helper()
		enginetest.Wait(t, func() string {
			all, err := nodes[1].Stats(t.Context(), p.ID, readStreamStats(t, p.ID))
			if err != nil || len(all) != 1 || all[0].Name != "rare" || len(all[0].Groups) != groups || all[0].Groups[0].Floor != floor {
				return fmt.Sprintf("the figures are %+v, %v; want %d groups at %d", all, err, groups, floor)
			}
			return ""
		})
	}
	await(1, 0)
	more, err := nodes[0].CreateGroupsAt(t.Context(), queue, []domain.NewGroup{{Name: "more"}})
	if err != nil {
		t.Fatal(err)
	}
	await(2, 0)
	if err := nodes[0].DeleteGroup(t.Context(), more[0].Ref); err != nil {
		t.Fatal(err)
	}
	for floor := range uint64(2) {
		send(t, nodes[0], queue, "a")
		acknowledge(t, nodes[0], group, domain.Live, acks(receiveExactly(t, nodes[0], group, 1)), 1)
		awaitHibernation(t, nodes[0], queue)
		await(1, floor+1)
	}
}

func TestStatsAfterAPauseSeeACoordinatorThatHasStopped(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	nodes := threeNodes(t, p)
	s, release, err := nodes[1].session(t.Context(), p.ID)
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	var groups []domain.GroupRef
	for i := range 4 { // without a pause, a pass rereads only a sixth of the journals
		queue, group := newQueue(t, nodes[0], p, domain.NewQueue{Name: fmt.Sprint("q", i)})
		send(t, nodes[0], queue, "a")
		groups = append(groups, group)
	}
	// The statistics have no reports of coordinators, as if those had stopped.
	check := func(want int64) {
		t.Helper()
		var logs []StreamStats
		enginetest.Wait(t, func() string {
			logs = readStreamStats(t, p.ID)
			for name, log := range mergeStreamStats(logs) {
				if !log.Led {
					return name + " has no leader"
				}
			}
			return ""
		})
		s.stats.schedule.began = time.Time{}
		all, err := nodes[1].Stats(t.Context(), p.ID, logs)
		if err != nil || len(all) != len(groups) {
			t.Fatalf("got %+v, %v", all, err)
		}
		for _, q := range all {
			if len(q.Groups) != 1 || q.Groups[0].Available != want {
				t.Errorf("got %+v, want a backlog of %d", q, want)
			}
		}
	}
	check(1)
	for _, g := range groups {
		acknowledge(t, nodes[0], g, domain.Live, acks(receiveExactly(t, nodes[0], g, 1)), 1)
	}
	check(0)
}

// onRequest is a context that calls a function when a request first uses it.
type onRequest struct {
	context.Context
	call func()
}

func (c onRequest) Done() <-chan struct{} {
	c.call()
	return c.Context.Done()
}

// A queue gets a new stream when it resumes. If it were missing from a sampling pass, the monitor would treat it as
// deleted and reset its counters.
func TestStatsKeepQueueResumedAfterStreamListing(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name                          string
		source, listedAsleep, midPass bool
	}{
		{name: "dead-letter queue, old stream listed"},
		{name: "dead-letter queue, no stream listed", listedAsleep: true},
		{name: "dead-letter queue, during the pass", midPass: true},
		{name: "source, old stream listed", source: true},
		{name: "source, no stream listed", source: true, listedAsleep: true},
		{name: "source, during the pass", source: true, midPass: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			ps := newPubSub(t)
			p, b := ps.p, ps.b
			dead, _ := newQueue(t, b, p, domain.NewQueue{Name: "dead"})
			source, _ := newQueue(t, b, p, domain.NewQueue{Name: "source", MaxConsumeCount: 1, SQS: map[string]string{domain.SQSDeadQueue: string(dead.Queue)}})
			topic, resumed := ps.create(newTopic("t")), source
			if !c.source {
				resumed = dead
				subscription := subscribing("missing", "")
				subscription.Target.DeadLetter = domain.Destination{Name: "dead", ByName: true}
				ps.group(topic, "subscription", subscription)
			}
			s, release, err := b.session(t.Context(), p.ID)
			if err != nil {
				t.Fatal(err)
			}
			defer release()
			var logs []StreamStats
			await := func(queues int) {
				t.Helper()
				enginetest.Wait(t, func() string {
					logs = readStreamStats(t, p.ID)
					all, err := b.Stats(t.Context(), p.ID, logs)
					if err != nil || len(all) != queues || slices.ContainsFunc(all, func(q domain.QueueStats) bool { return !q.Complete }) {
						return fmt.Sprintf("the figures are %+v, %v; want %d complete queues", all, err, queues)
					}
					return ""
				})
			}
			await(3)
			old := logs
			awaitHibernation(t, b, resumed)
			await(3)
			if c.listedAsleep {
				old = slices.DeleteFunc(old, func(l StreamStats) bool { return l.Name == schema.StreamName(resumed.Queue) })
			}

			ctx, resume := t.Context(), sync.OnceFunc(func() { send(t, b, resumed, "a") })
			if c.midPass {
				// The sampling pass counts the queue's delayed messages after it has read the queue.
				if err := s.store.DelayStore.Ensure(ctx); err != nil {
					t.Fatal(err)
				}
				old = append(old, StreamStats{Name: schema.DelayStream, Led: true, Messages: 1})
				s.stats.scheduled[resumed.Queue] = scheduledCount{messages: 1}
				delete(s.stats.settings, resumed.Queue)
				ctx = onRequest{ctx, func() {
					if _, read := s.stats.settings[resumed.Queue]; read {
						resume()
					}
				}}
			} else {
				resume()
				// Until the node receives the broadcast of the changed record, it reports the queue as still hibernating.
				enginetest.Wait(t, func() string {
					if _, r, err := s.store.QueueAndRecord(ctx, resumed.Queue); err != nil || r.Stream.Hibernated() {
						return fmt.Sprintf("the cached record is %+v, %v; want a resumed queue", r, err)
					}
					return ""
				})
			}
			all, err := s.stats.collect(ctx, mergeStreamStats(old))
			if err != nil || len(all) != 3 {
				t.Fatalf("the figures are %+v, %v; want all three queues", all, err)
			}
			if s.store.Streams.PresentStream(resumed.Queue) == schema.StreamName(resumed.Queue) {
				t.Fatal("the queue has not resumed")
			}
			for _, q := range all {
				if want := q.Ref == resumed && !c.midPass; q.Unknown != want {
					t.Errorf("queue %s: Unknown is %v, want %v", q.Ref.Queue, q.Unknown, want)
				}
				if want := q.Ref == dead; len(q.Groups) > 0 && q.Groups[0].DeadQueue != want {
					t.Errorf("queue %s: DeadQueue is not %v", q.Name, want)
				}
			}
			await(3)
			if err := b.DeleteQueue(t.Context(), resumed); err != nil {
				t.Fatal(err)
			}
			await(2)
		})
	}
}
