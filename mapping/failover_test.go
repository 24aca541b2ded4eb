package mapping

import (
	"testing"
	"time"

	"dms/mapping/coordinator"
	"dms/mapping/domain"
	"dms/mapping/groupstate"

	"github.com/google/go-cmp/cmp"
)

// twoBrokers returns two brokers that serve one project, with a queue and a consumer group.
func twoBrokers(t *testing.T, q domain.NewQueue) (a, b *Broker, queue domain.QueueRef, group domain.GroupRef) {
	t.Helper()
	p := newProject(t)
	a, b = newBroker(t, p, 0, 2), newBroker(t, p, 1, 2)
	queue, group = newQueue(t, a, p, q)
	return a, b, queue, group
}

// Confirmed state survives a coordinator failover: settled messages stay settled, in-flight messages stay invisible
// until their timeout, and their receipt handles stay valid.
func TestGroupStateSurvivesCoordinatorFailover(t *testing.T) {
	t.Parallel()
	modes(t, func(t *testing.T, mode domain.Mode) {
		a, b, queue, group := twoBrokers(t, domain.NewQueue{Mode: mode, MaxConsumeCount: 2})
		send(t, a, queue, "a", "b", "c", "d")
		ds := receiveExactly(t, a, group, 3)
		acknowledge(t, b, group, domain.Live, acks(ds)[:1], 1)
		if err := a.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		if mode == domain.Normal {
			if got := bodies(receive(t, b, group, live(10, 5*time.Second))); !cmp.Equal(got, []string{"d"}) {
				t.Errorf("the next home hands out %v, want the one message that nobody has", got)
			}
		}
		acknowledge(t, b, group, domain.Live, acks(ds)[1:], 2)
		want := domain.Counters{Produced: 4, Consumed: 3, Available: 1}
		if mode == domain.Normal {
			want.OutstandingNow = 1
		}
		if d := cmp.Diff(want, counters(t, b, group)); d != "" {
			t.Errorf("counters (-want +got):\n%s", d)
		}
	})
}

// A group that was inspected but has consumed nothing keeps its start position across a coordinator failover.
func TestAnUnreadGroupKeepsItsPosition(t *testing.T) {
	t.Parallel()
	a, b, queue, group := twoBrokers(t, domain.NewQueue{})
	send(t, a, queue, "a")
	groups, err := a.CreateGroupsAt(t.Context(), queue, []domain.NewGroup{{Name: "late", Position: &domain.Position{To: domain.AtEnd}}})
	if err != nil {
		t.Fatal(err)
	}
	late := groups[0].Ref
	acknowledge(t, a, group, domain.Live, acks(receiveExactly(t, a, group, 1)), 1)
	if _, err := a.Peek(t.Context(), queue, domain.Peek{Source: domain.InBacklog, Group: late.Group, Limit: 1}); err != nil {
		t.Fatal(err)
	}
	if err := a.Close(t.Context()); err != nil { // closing writes a journal snapshot
		t.Fatal(err)
	}
	send(t, b, queue, "b")
	if d := cmp.Diff([]string{"b"}, bodies(receiveExactly(t, b, late, 1))); d != "" {
		t.Errorf("messages (-want +got):\n%s", d)
	}
}

// A poll that is retried after a lost response gets the same messages.
func TestRetriedPollGetsTheSameMessages(t *testing.T) {
	t.Parallel()
	a, _, queue, group := twoBrokers(t, domain.NewQueue{Mode: domain.FIFO})
	send(t, a, queue, "a", "b")
	s, release, err := a.session(t.Context(), group.Project)
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	q, err := s.store.Queue(t.Context(), group.Queue)
	if err != nil {
		t.Fatal(err)
	}
	batch := coordinator.NewBatchID()
	want := coordinator.ConsumeRequest{Group: group.Group, Kind: domain.Live, Batch: batch, Limit: 1, Wait: 5 * time.Second, AckWait: time.Minute, TagFilter: groupstate.TagFilter{Revision: 1}}
	for range 2 {
		got, err := coordinator.Call(t.Context(), s.coordinators, q, coordinator.MethodReceive, want)
		if err != nil || len(got.Messages) != 1 || got.Messages[0].Seq != 1 {
			t.Fatalf("%+v, %v", got, err)
		}
	}
}

// A message that is purged while in flight is no longer counted, regardless of the group's tag filter.
func TestPurgedInFlightMessagesAreNotCounted(t *testing.T) {
	t.Parallel()
	a, _, queue, group := twoBrokers(t, domain.NewQueue{})
	if _, err := a.Send(t.Context(), queue, domain.Send{Messages: []domain.Message{{Payload: payload("a"), MessageTags: []string{"eu"}}}}); err != nil {
		t.Fatal(err)
	}
	eu := live(1, 5*time.Second)
	eu.MessageTags = []string{"eu"}
	ds := receive(t, a, group, eu)
	if _, err := a.Purge(t.Context(), queue, domain.Purge{Source: domain.InQueue}); err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(domain.Counters{}, counters(t, a, group)); d != "" {
		t.Errorf("counters (-want +got):\n%s", d)
	}
	acknowledge(t, a, group, domain.Live, acks(ds), 1)
}
