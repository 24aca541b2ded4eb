package mapping

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/testkit"

	"github.com/google/go-cmp/cmp"
)

// sendKeyed sends messages whose bodies consist of their group key and a number, such as "a1".
func sendKeyed(t testing.TB, b *Broker, queue domain.QueueRef, bodies ...string) {
	t.Helper()
	for chunk := range slices.Chunk(bodies, domain.MaxBatch) {
		var req domain.Send
		for _, body := range chunk {
			req.Messages = append(req.Messages, domain.Message{Payload: payload(body), GroupKey: body[:1]})
		}
		sent, err := b.Send(t.Context(), queue, req)
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range sent {
			if s.Err != nil {
				t.Fatal(s.Err)
			}
		}
	}
}

// A FIFO queue keeps the order within each key, even across a coordinator failover, and keys do not block each other.
func TestKeysOfAFIFOQueueDoNotWaitForEachOther(t *testing.T) {
	t.Parallel()
	a, b, queue, group := twoBrokers(t, domain.NewQueue{Mode: domain.FIFO, MaxConsumeCount: 3})
	sendKeyed(t, a, queue, "a1", "b1", "a2", "c1", "b2", "a3")
	first := receiveExactly(t, a, group, 2)
	if d := cmp.Diff([]string{"a1", "a2"}, bodies(first)); d != "" {
		t.Fatalf("the first batch (-want +got):\n%s", d)
	}
	if d := cmp.Diff([]string{"b1", "b2", "c1"}, bodies(receive(t, b, group, live(10, 10*time.Second)))); d != "" {
		t.Errorf("while the first key is taken (-want +got):\n%s", d)
	}
	if err := a.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	sendKeyed(t, b, queue, "a4", "d1")
	if d := cmp.Diff([]string{"d1"}, bodies(receive(t, b, group, live(10, 10*time.Second)))); d != "" {
		t.Errorf("at the next home (-want +got):\n%s", d)
	}
	as := acks(first, true, false)
	as[1].Delay = 2 * time.Second
	acknowledge(t, b, group, domain.Live, as, 1)
	if ds := receive(t, b, group, live(10, time.Second)); len(ds) > 0 {
		t.Errorf("%v overtook a failure of their key", bodies(ds))
	}
	if d := cmp.Diff([]string{"a2", "a3", "a4"}, bodies(receive(t, b, group, live(10, 10*time.Second)))); d != "" {
		t.Errorf("after the failure (-want +got):\n%s", d)
	}
}

// Delayed and redriven messages keep their group keys.
func TestKeysStayWithTheirMessages(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{Mode: domain.FIFO, MaxConsumeCount: 1})
	keyed := func(delay time.Duration) domain.Message {
		return domain.Message{Payload: []byte(`{"body":"a","group_key":"a"}`), GroupKey: "a", Delay: delay}
	}
	if _, err := f.b.Send(t.Context(), f.queue, domain.Send{Messages: []domain.Message{keyed(0)}}); err != nil {
		t.Fatal(err)
	}
	deadLetterNext(t, f.b, f.group, 1)
	job, err := f.b.Redrive(t.Context(), f.group, domain.Redrive{Target: domain.ToQueue})
	if err != nil {
		t.Fatal(err)
	}
	finished(t, f.b, f.group, job.ID)
	if _, err := f.b.Send(t.Context(), f.queue, domain.Send{Messages: []domain.Message{keyed(time.Second)}}); err != nil {
		t.Fatal(err)
	}
	enginetest.Wait(t, func() string {
		if n := counters(t, f.b, f.group).Available; n != 2 {
			return fmt.Sprintf("%d messages wait", n)
		}
		return ""
	})
	held := receiveExactly(t, f.b, f.group, 1)
	if ds := receive(t, f.b, f.group, live(10, time.Second)); len(ds) > 0 {
		t.Errorf("%v came although their key is taken", bodies(ds))
	}
	acknowledge(t, f.b, f.group, domain.Live, acks(held), 1)
	receiveExactly(t, f.b, f.group, 1)
}

// On a NORMAL queue a key with a large backlog does not keep others waiting.
func TestKeyWithLargeBacklogDoesNotStarveOthers(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{})
	var noisy []string
	for i := range 500 {
		noisy = append(noisy, fmt.Sprint("n", i))
	}
	sendKeyed(t, f.b, f.queue, noisy...)
	acknowledge(t, f.b, f.group, domain.Live, acks(receiveExactly(t, f.b, f.group, 10)), 10)
	sendKeyed(t, f.b, f.queue, "q1")
	// A delivery starts the scan for other keys, which runs in the background. A fast consumer can overtake it.
	got := bodies(receiveExactly(t, f.b, f.group, 10))
	enginetest.Wait(t, func() string {
		if consumer, direct := f.b.Node.MessagesRead(); consumer+direct <= int64(len(noisy)) {
			return fmt.Sprintf("the group has scanned %d messages", consumer+direct)
		}
		return ""
	})
	if got = append(got, bodies(receiveExactly(t, f.b, f.group, 10))...); !slices.Contains(got, "q1") {
		t.Errorf("q1 is not among %v", got)
	}
}

// A released message is redelivered any number of times without counting as a failed attempt.
func TestReleaseDoesNotCountAsFailure(t *testing.T) {
	t.Parallel()
	modes(t, func(t *testing.T, mode domain.Mode) {
		f := newFixture(t, domain.NewQueue{Mode: mode, MaxConsumeCount: 1})
		send(t, f.b, f.queue, "a")
		for range 3 {
			as := acks(receiveExactly(t, f.b, f.group, 1), false)
			as[0].Released = true
			for range 2 { // the second call simulates a retry after a lost response
				if d := cmp.Diff([]errcode.Code{""}, ackEach(t, f.b, f.group, domain.Live, as[0])); d != "" {
					t.Errorf("release (-want +got):\n%s", d)
				}
			}
		}
		req := live(1, 10*time.Second)
		req.Meta = true
		ds := receive(t, f.b, f.group, req)
		if len(ds) != 1 || ds[0].Meta.Deliveries != 1 {
			t.Fatalf("it came %+v", ds)
		}
		as := acks(ds, false)
		as[0].Released, as[0].Delay = true, 2*time.Second
		released := time.Now()
		acknowledge(t, f.b, f.group, domain.Live, as, 0)
		receiveExactly(t, f.b, f.group, 1)
		if took := time.Since(released); took < as[0].Delay {
			t.Errorf("it came after %v, want %v", took, as[0].Delay)
		}
	})
}

// With KeepUnread, a queue deletes a message only after all its groups have settled it.
func TestConsumedMessagesAreDeletedIfConfigured(t *testing.T) {
	t.Parallel()
	modes(t, func(t *testing.T, mode domain.Mode) {
		a, b, queue, group := twoBrokers(t, domain.NewQueue{Mode: mode, Keep: domain.KeepUnread})
		others, err := b.CreateGroupsAt(t.Context(), queue, []domain.NewGroup{{Name: "others"}})
		if err != nil {
			t.Fatal(err)
		}
		stored := func(want int64) {
			t.Helper()
			enginetest.Wait(t, func() string {
				if q, err := a.Queue(t.Context(), queue); err != nil || q.Messages != want {
					return fmt.Sprintf("%d messages are stored, want %d: %v", q.Messages, want, err)
				}
				return ""
			})
		}
		send(t, a, queue, "a", "b", "c")
		acknowledge(t, a, group, domain.Live, acks(receiveExactly(t, a, group, 3)), 3)
		acknowledge(t, b, others[0].Ref, domain.Live, acks(receiveExactly(t, b, others[0].Ref, 2)), 2)
		stored(1)
		late, err := b.CreateGroupsAt(t.Context(), queue, []domain.NewGroup{{Name: "late"}})
		if err != nil {
			t.Fatal(err)
		}
		send(t, a, queue, "d")
		for _, g := range []domain.GroupRef{others[0].Ref, group} {
			for counters(t, a, g).Available > 0 {
				acknowledge(t, a, g, domain.Live, acks(receiveExactly(t, a, g, 1)), 1)
			}
		}
		if d := cmp.Diff([]string{"c", "d"}, bodies(receiveExactly(t, b, late[0].Ref, 2))); d != "" {
			t.Errorf("a group made later (-want +got):\n%s", d)
		}
		keep := domain.KeepRetained
		if q, err := b.UpdateQueue(t.Context(), queue, domain.QueueChange{Keep: &keep}); err != nil || q.Keep != keep {
			t.Errorf("changed back: %+v, %v", q, err)
		}
	})
}

// The visibility timeout can range from zero to twelve hours.
func TestVisibilityTimeoutIsRespected(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{})
	send(t, f.b, f.queue, "a")
	none := live(1, 10*time.Second)
	none.AckWait = 0
	for range 2 {
		if ds := receive(t, f.b, f.group, none); len(ds) != 1 {
			t.Fatalf("%d messages came, want the one that nobody holds", len(ds))
		}
	}
	second := live(1, 10*time.Second)
	second.AckWait = time.Second
	begin := time.Now()
	receive(t, f.b, f.group, second)
	receiveExactly(t, f.b, f.group, 1)
	late := time.Since(begin) - second.AckWait
	if late < 0 {
		t.Errorf("the message was redelivered %v before its visibility timeout", -late)
	}
	testkit.AtMost(t, "redelivery after the visibility timeout", late, 500*time.Millisecond)
}
