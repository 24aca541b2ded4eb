package mapping

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"dms/mapping/coordinator"
	"dms/mapping/domain"
	"dms/tenancy/base/testkit"
)

// hourBackoff outlasts every test.
var hourBackoff = domain.Backoff{Min: time.Hour, Max: time.Hour}

// paced creates a queue with messages, and a group with a delivery policy.
func (ps *pubSub) paced(q domain.NewQueue, p domain.DeliveryPolicy, bodies ...string) domain.GroupRef {
	q.Name = "source"
	g := ps.group(ps.create(q), "g", domain.Routing{Delivery: p})
	send(ps.t, ps.b, g.QueueRef, bodies...)
	return g
}

func (ps *pubSub) setPolicy(g domain.GroupRef, p domain.DeliveryPolicy) {
	ps.t.Helper()
	ps.update(g, func(r *domain.Routing) { r.Delivery = p })
}

// wantHeld checks that a short and a long poll end without messages and without an error.
func (ps *pubSub) wantHeld(g domain.GroupRef) {
	ps.t.Helper()
	for _, wait := range []time.Duration{0, 200 * time.Millisecond} {
		began := time.Now()
		if got := receive(ps.t, ps.b, g, live(10, wait)); len(got) > 0 || time.Since(began) < wait {
			ps.t.Fatalf("a poll of %v received %q after %v", wait, bodies(got), time.Since(began))
		}
	}
}

// waitingPoll starts a long poll and returns once the coordinator holds it.
func (ps *pubSub) waitingPoll(g domain.GroupRef) <-chan []string {
	got := make(chan []string, 1)
	go func() {
		batch, _ := ps.b.Receive(ps.t.Context(), g, live(10, time.Minute)) // an error leaves the batch empty
		got <- bodies(batch.Deliveries)
	}()
	s, q := ps.open(g.QueueRef)
	testkit.Eventually(ps.t, func() (string, bool) {
		p, err := coordinator.Call(ps.t.Context(), s.coordinators, q, coordinator.MethodProgress, coordinator.ProgressRequest{Group: g.Group, Kind: domain.Live})
		return fmt.Sprint("no poll waits: ", err), p.Waiting == 1
	})
	return got
}

func (ps *pubSub) wantBodies(got []string, want ...string) {
	ps.t.Helper()
	if !slices.Equal(got, want) {
		ps.t.Fatalf("received %q, want %q", got, want)
	}
}

func TestDeliveryPolicy(t *testing.T) {
	t.Parallel()
	normal := domain.NewQueue{Mode: domain.Normal}
	for name, test := range map[string]func(*testing.T, *pubSub){
		"a poll brings the policy of a new group to a running coordinator": func(t *testing.T, ps *pubSub) {
			first := ps.paced(normal, domain.DeliveryPolicy{}, "a")
			receiveExactly(t, ps.b, first, 1)
			g := ps.group(first.QueueRef, "second", domain.Routing{Delivery: domain.DeliveryPolicy{Paused: true}})
			ps.wantHeld(g)
			poll := ps.waitingPoll(g)
			ps.setPolicy(g, domain.DeliveryPolicy{})
			ps.wantBodies(<-poll, "a")
		},
		"a pause outlasts an outdated record and a restart, and allows acknowledgements and dead letters": func(t *testing.T, ps *pubSub) {
			g := ps.paced(domain.NewQueue{Mode: domain.Normal, MaxConsumeCount: 1}, domain.DeliveryPolicy{MaxInFlight: 9}, "a", "b", "c")
			got := receiveExactly(t, ps.b, g, 2)
			s, q := ps.open(g.QueueRef)
			old, err := s.store.FreshRecord(t.Context(), q)
			ps.check(err)
			ps.setPolicy(g, domain.DeliveryPolicy{Paused: true})
			s.coordinators.CoordinatorOf(g.Queue).ApplyRoutes(old)
			ps.wantHeld(g)
			acknowledge(t, ps.b, g, domain.Live, acks(got, true, false), 1)
			ps.wantBodies(bodies(receive(t, ps.b, g, dead(10, time.Minute))), "b")

			ps.restart()
			s, q = ps.open(g.QueueRef)
			batch := coordinator.NewBatchID()
			stale := coordinator.ConsumeRequest{Group: g.Group, Kind: domain.Live, Batch: batch, Limit: 1, AckWait: time.Minute, Revision: 1}
			stale.TagFilter.Revision = 1
			if granted, err := coordinator.Call(t.Context(), s.coordinators, q, coordinator.MethodReceive, stale); err != nil || len(granted.Messages) > 0 {
				t.Fatalf("a node with an outdated record received %+v, %v", granted, err)
			}
		},
		"max_in_flight holds across a restart, and an acknowledgement serves a waiting poll": func(t *testing.T, ps *pubSub) {
			g := ps.paced(normal, domain.DeliveryPolicy{MaxInFlight: 2}, "a", "b", "c", "d")
			got := receiveExactly(t, ps.b, g, 2)
			s, q := ps.open(g.QueueRef)
			journal, err := s.coordinators.ReadOfflineState(t.Context(), q, nil)
			if ps.check(err); journal.SummariesOf(coordinator.Retained{First: 1})[0].Live.Out != 2 {
				t.Error("the poll was answered before the journal had its lease")
			}
			ps.restart()
			ps.wantHeld(g)
			ps.await(g, func(g domain.Group) bool { return g.Throttled == domain.ThrottledInFlight })
			poll := ps.waitingPoll(g)
			acknowledge(t, ps.b, g, domain.Live, acks(got[:1]), 1)
			ps.wantBodies(<-poll, "c")
		},
		"a restart earns no token": func(t *testing.T, ps *pubSub) {
			g := ps.paced(normal, domain.DeliveryPolicy{Rate: domain.MinDeliveryRate}, "a", "b")
			ps.restart()
			acknowledge(t, ps.b, g, domain.Live, acks(receive(t, ps.b, g, live(10, time.Minute))), 1)
			ps.restart()
			ps.wantHeld(g)
			ps.await(g, func(g domain.Group) bool { return g.Throttled == domain.ThrottledByRate })
			poll := ps.waitingPoll(g)
			ps.setPolicy(g, domain.DeliveryPolicy{Rate: 20})
			ps.wantBodies(<-poll, "b")
		},
		"failures back off unless the client gives a delay": func(t *testing.T, ps *pubSub) {
			g := ps.paced(normal, domain.DeliveryPolicy{Retry: hourBackoff}, "timed out", "failed", "delayed", "released")
			short := live(1, time.Minute)
			short.AckWait = 0
			receive(t, ps.b, g, short)
			entries := acks(receiveExactly(t, ps.b, g, 3), false, false, false)
			entries[1].Delay, entries[2].Released = time.Millisecond, true
			_, err := ps.b.AcknowledgeEach(t.Context(), g, domain.Live, entries)
			ps.check(err)
			ps.setPolicy(g, domain.DeliveryPolicy{})
			ps.restart()
			ps.wantBodies(slices.Sorted(slices.Values(bodies(receiveExactly(t, ps.b, g, 2)))), "delayed", "released")
			ps.wantHeld(g)
		},
		"a repeated SQS visibility of 0 keeps the backoff": func(t *testing.T, ps *pubSub) {
			g := domain.GroupRef{QueueRef: ps.queue("source", domain.Normal)}
			var err error
			g.Group, err = ps.b.CreateSQSGroup(t.Context(), g.QueueRef)
			ps.check(err)
			ps.setPolicy(g, domain.DeliveryPolicy{Retry: hourBackoff})
			send(t, ps.b, g.QueueRef, "a")
			handle := receiveExactly(t, ps.b, g, 1)[0].Handle
			for _, hide := range []time.Duration{0, 0, time.Millisecond} {
				ps.wantHeld(g)
				rejected, err := ps.b.UseHandles(t.Context(), g, []domain.HandleUse{{Handle: handle, Hide: hide}})
				ps.check(err)
				ps.check(rejected[0])
			}
			receiveExactly(t, ps.b, g, 1)
		},
		"a target's filtered messages do not use its rate": func(t *testing.T, ps *pubSub) {
			source, to := ps.queue("source", domain.FIFO), ps.queue("to", domain.FIFO)
			r := targeting(to)
			r.Filter, r.Delivery.Rate = `body.startsWith("eu")`, domain.MinDeliveryRate
			g := ps.group(source, "g", r)
			send(t, ps.b, source, slices.Concat(series("us", 20), series("eu", 3))...)
			ps.await(g, func(g domain.Group) bool { return g.Throttled == domain.ThrottledByRate && g.Available == 2 })
			ps.wantStored(to, "eu0")

			ps.b.drainFor = time.Hour // a change of the policy must not wait for the backlog
			ps.setPolicy(g, domain.DeliveryPolicy{Paused: true})
			ps.update(g, func(r *domain.Routing) { r.Filter = "" }) // an update of a paused group must not wait for the backlog either
			ps.wantStored(to, "eu0")
			began := time.Now()
			ps.setPolicy(g, domain.DeliveryPolicy{Rate: 10})
			if ps.wantStored(to, series("eu", 3)...); time.Since(began) < 100*time.Millisecond {
				t.Errorf("two messages took %v at a rate of 10", time.Since(began))
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, newPubSub(t))
		})
	}
}
