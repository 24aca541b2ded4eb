package mapping

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"

	"github.com/google/go-cmp/cmp"
)

func TestAckRejectionNamesTheMessage(t *testing.T) {
	t.Parallel()
	modes(t, func(t *testing.T, mode domain.Mode) {
		f := newFixture(t, domain.NewQueue{Mode: mode, MaxConsumeCount: 3})
		send(t, f.b, f.queue, "a", "b", "c")
		as := acks(receiveExactly(t, f.b, f.group, 3))
		forged := append([]domain.Ack{as[0], {Handle: "x", Success: true}}, as[1:]...)
		if _, err := f.b.Acknowledge(t.Context(), f.group, domain.Live, forged); !store.Has(err, errcode.HandleInvalid) || !strings.Contains(err.Error(), "message 2: ") {
			t.Errorf("the refusal of a forged handle is %v", err)
		}
		acknowledge(t, f.b, f.group, domain.Live, []domain.Ack{{Handle: as[0].Handle}}, 0)
		if mode == domain.FIFO {
			as = append(acks(receiveExactly(t, f.b, f.group, 3)), as[0])
		} else {
			as = append(as[1:], as[0])
		}
		_, err := f.b.Acknowledge(t.Context(), f.group, domain.Live, as)
		if want := errcode.MessageAt(len(as)-1) + ": "; !store.Has(err, errcode.HandleInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("the refusal of a used handle is %v, want %q in it", err, want)
		}
		if _, err := f.b.Extend(t.Context(), f.group, domain.Live, []domain.Extend{
			{Handle: as[0].Handle, AckWait: time.Minute}, {Handle: as[len(as)-1].Handle, AckWait: time.Minute},
		}); !store.Has(err, errcode.HandleInvalid) || !strings.Contains(err.Error(), "message 2: ") {
			t.Errorf("the refusal to extend is %v", err)
		}
		acknowledge(t, f.b, f.group, domain.Live, as[:len(as)-1], len(as)-1)
	})
}

func TestEveryReportedFailureCounts(t *testing.T) {
	t.Parallel()
	modes(t, func(t *testing.T, mode domain.Mode) {
		f := newFixture(t, domain.NewQueue{Mode: mode, MaxConsumeCount: 1})
		send(t, f.b, f.queue, "a", "b", "c", "d", "e")
		as := acks(receiveExactly(t, f.b, f.group, 5), true, false, true, false, false)
		as[1].Reason, as[3].Reason = "no b", "no d"
		acknowledge(t, f.b, f.group, domain.Live, as, 1)
		letters := peekAll(t, f.b, f.queue, domain.Peek{Source: domain.InDead, Limit: 10})
		reasons := make(map[string]string)
		for i, body := range peekedBodies(letters) {
			reasons[body] = letters[i].Dead.Reason
		}
		if d := cmp.Diff(map[string]string{"b": "no b", "d": "no d", "e": "the consumer failed it"}, reasons); d != "" {
			t.Errorf("dead letters when the failures are answered (-want +got):\n%s", d)
		}
		ds := receive(t, f.b, f.group, live(10, 10*time.Second))
		if d := cmp.Diff([]string{"c"}, bodies(ds)); d != "" {
			t.Errorf("what stood behind a failure (-want +got):\n%s", d)
		}
		acknowledge(t, f.b, f.group, domain.Live, acks(ds), 1)
		awaitCounters(t, f.b, f.group, domain.Counters{Produced: 5, Consumed: 5, DeadProduced: 3, DeadAvailable: 3})
	})
}

// awaitCounters waits until the group's counters equal want. They can differ briefly, because a dead letter is stored before
// its source is settled.
func awaitCounters(t *testing.T, b *Broker, ref domain.GroupRef, want domain.Counters) {
	t.Helper()
	enginetest.Wait(t, func() string { return cmp.Diff(want, counters(t, b, ref)) })
}

// ackEach calls AcknowledgeEach, and returns the error code of each entry, or "" for success.
func ackEach(t *testing.T, b *Broker, ref domain.GroupRef, kind domain.Kind, as ...domain.Ack) (codes []errcode.Code) {
	t.Helper()
	rejected, err := b.AcknowledgeEach(t.Context(), ref, kind, as)
	if err != nil {
		t.Fatalf("acknowledge each: %v", err)
	}
	for _, err := range rejected {
		own, _ := errors.AsType[*errcode.Error](err)
		if own == nil {
			own = &errcode.Error{}
		}
		codes = append(codes, own.Code)
	}
	return codes
}

func fail(a domain.Ack) domain.Ack { return domain.Ack{Handle: a.Handle} }

func TestAcknowledgeEachHandlesEntriesIndependently(t *testing.T) {
	t.Parallel()
	modes(t, func(t *testing.T, mode domain.Mode) {
		p := newProject(t)
		a, b := newBroker(t, p, 0, 2), newBroker(t, p, 1, 2)
		queue, group := newQueue(t, a, p, domain.NewQueue{Mode: mode, MaxConsumeCount: 2})
		send(t, a, queue, "a", "b", "c", "d", "e")
		ds := receiveExactly(t, a, group, 5)
		as := acks(ds)
		want := []errcode.Code{"", errcode.HandleInvalid, "", "", errcode.HandleInvalid}
		if d := cmp.Diff(want, ackEach(t, a, group, domain.Live, as[4], domain.Ack{Handle: "x"}, fail(as[1]), as[2], as[2])); d != "" {
			t.Errorf("the first answer (-want +got):\n%s", d)
		}
		// A retry on another node, as after a lost response, succeeds and counts the failure only once.
		if d := cmp.Diff([]errcode.Code{"", "", ""}, ackEach(t, b, group, domain.Live, as[2], fail(as[1]), as[4])); d != "" {
			t.Errorf("the same again (-want +got):\n%s", d)
		}
		if d := cmp.Diff([]errcode.Code{errcode.HandleInvalid}, ackEach(t, b, group, domain.Live, as[1])); d != "" {
			t.Errorf("success after a failure (-want +got):\n%s", d)
		}
		if d := cmp.Diff([]errcode.Code{"", "", ""}, ackEach(t, b, group, domain.Live, as[3], as[0], as[2])); d != "" {
			t.Errorf("the rest (-want +got):\n%s", d)
		}
		ds = receive(t, b, group, short(10, domain.DefaultAckWait))
		if d := cmp.Diff([]string{"b"}, bodies(ds)); d != "" {
			t.Fatalf("what has failed (-want +got):\n%s", d)
		}
		if n := ds[0].Meta.Deliveries; n != 2 {
			t.Errorf("it says that this is delivery %d, want 2", n)
		}
		for range 2 { // at the retry, the message is already dead-lettered
			if d := cmp.Diff([]errcode.Code{""}, ackEach(t, a, group, domain.Live, fail(acks(ds)[0]))); d != "" {
				t.Errorf("the last failure (-want +got):\n%s", d)
			}
		}
		awaitCounters(t, b, group, domain.Counters{Produced: 5, Consumed: 5, DeadProduced: 1, DeadAvailable: 1})
	})
}

func TestRetriedFailureCountsOnce(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{MaxConsumeCount: 2})
	send(t, f.b, f.queue, "a")
	a := fail(acks(receiveExactly(t, f.b, f.group, 1))[0])
	for range 2 { // the second call simulates a retry after a lost response
		if d := cmp.Diff([]errcode.Code{""}, ackEach(t, f.b, f.group, domain.Live, a)); d != "" {
			t.Errorf("the failure (-want +got):\n%s", d)
		}
	}
	acknowledge(t, f.b, f.group, domain.Live, acks(receiveExactly(t, f.b, f.group, 1)), 1)
	awaitCounters(t, f.b, f.group, domain.Counters{Produced: 1, Consumed: 1})
}

// Dead letters and redriven messages are delivered in order in every queue mode, and can still be acknowledged
// individually.
func TestDeadLettersAreAcknowledgedIndividually(t *testing.T) {
	t.Parallel()
	modes(t, func(t *testing.T, mode domain.Mode) {
		f := newFixture(t, domain.NewQueue{Mode: mode, MaxConsumeCount: 1})
		send(t, f.b, f.queue, "a", "b", "c", "d")
		deadLetterNext(t, f.b, f.group, 4)
		awaitCounters(t, f.b, f.group, domain.Counters{Produced: 4, Consumed: 4, DeadProduced: 4, DeadAvailable: 4})
		ds := receive(t, f.b, f.group, dead(4, 10*time.Second))
		as := acks(ds)
		ackEach(t, f.b, f.group, domain.Dead, as[2], fail(as[0]))
		awaitCounters(t, f.b, f.group, domain.Counters{Produced: 4, Consumed: 4, DeadProduced: 4, DeadAvailable: 3})
		ackEach(t, f.b, f.group, domain.Dead, as[3], fail(as[1]))
		want := bodies(ds[:2])
		if ds = receive(t, f.b, f.group, dead(4, 10*time.Second)); !cmp.Equal(bodies(ds), want) {
			t.Fatalf("after two failures of four %v are left, want %v", bodies(ds), want)
		}
		ackEach(t, f.b, f.group, domain.Dead, fail(acks(ds)[0]), fail(acks(ds)[1]))

		job, err := f.b.Redrive(t.Context(), f.group, domain.Redrive{Target: domain.ToGroup})
		if err != nil {
			t.Fatal(err)
		}
		if j := finished(t, f.b, f.group, job.ID); j.Moved != 2 {
			t.Errorf("%d dead letters were given back, want the 2 that are not settled", j.Moved)
		}
		send(t, f.b, f.queue, "e")
		enginetest.Wait(t, func() string {
			if n := counters(t, f.b, f.group).Available; n != 3 {
				return fmt.Sprintf("%d messages wait, want the 2 that were given back and the new one", n)
			}
			return ""
		})
		as = acks(receive(t, f.b, f.group, live(4, 10*time.Second)))
		if len(as) != 2 {
			t.Fatalf("%d redriven messages came, want 2", len(as))
		}
		if d := cmp.Diff([]errcode.Code{"", ""}, ackEach(t, f.b, f.group, domain.Live, as[1], fail(as[0]))); d != "" {
			t.Errorf("given back (-want +got):\n%s", d)
		}
		if ds := receive(t, f.b, f.group, live(4, 10*time.Second)); !cmp.Equal(bodies(ds), []string{"e"}) {
			t.Errorf("then came %v", bodies(ds))
		}
	})
}

func TestRepeatedDeleteIsReportedOnceOnEveryPath(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	nodes := threeNodes(t, p)
	queue, _ := newQueue(t, nodes[0], p, domain.NewQueue{})
	id, err := nodes[0].CreateSQSGroup(t.Context(), queue)
	if err != nil {
		t.Fatal(err)
	}
	group, settled := domain.GroupRef{QueueRef: queue, Group: id}, 0
	for _, b := range nodes {
		b.ObserveSettlements(func(_ context.Context, s domain.Settlement) { settled += s.Settled })
	}
	// Each number selects the handle of the first or second delivery. Each request goes to the next node.
	for _, requests := range [][][]int{{{1}, {1}, {1}}, {{1, 1}}, {{0, 1}}, {{1, 0}}, {{0}, {1}}, {{1}, {0}}, {{0}, {0}, {1}}} {
		send(t, nodes[0], queue, "m")
		first := receiveExactly(t, nodes[0], group, 1)[0].Handle
		use := func(b *Broker, uses ...domain.HandleUse) {
			rejected, err := b.UseHandles(t.Context(), group, uses)
			if err = errors.Join(append(rejected, err)...); err != nil {
				t.Fatalf("%v: %v", requests, err)
			}
		}
		use(nodes[0], domain.HandleUse{Handle: first})
		handles, before := []domain.Handle{first, receiveExactly(t, nodes[0], group, 1)[0].Handle}, settled
		for node, request := range requests {
			var deletes []domain.HandleUse
			for _, i := range request {
				deletes = append(deletes, domain.HandleUse{Handle: handles[i], Delete: true})
			}
			use(nodes[node], deletes...)
		}
		if settled != before+1 {
			t.Errorf("%v: %d messages reported as settled", requests, settled-before)
		}
	}
}

func TestRepeatedAcknowledgementIsReportedOnce(t *testing.T) {
	t.Parallel()
	modes(t, func(t *testing.T, mode domain.Mode) {
		f := newFixture(t, domain.NewQueue{Mode: mode})
		settled := 0
		f.b.ObserveSettlements(func(_ context.Context, s domain.Settlement) { settled += s.Settled })
		for name, settle := range map[string]func([]domain.Delivery) ([]error, error){
			"in order": func(got []domain.Delivery) ([]error, error) {
				acknowledge(t, f.b, f.group, domain.Live, acks(got), 1)
				return nil, nil
			},
			"each": func(got []domain.Delivery) ([]error, error) {
				return f.b.AcknowledgeEach(t.Context(), f.group, domain.Live, acks(got))
			},
			"SQS": func(got []domain.Delivery) ([]error, error) {
				return f.b.UseHandles(t.Context(), f.group, []domain.HandleUse{{Handle: got[0].Handle, Delete: true}})
			},
		} {
			send(t, f.b, f.queue, name)
			got, before := receiveExactly(t, f.b, f.group, 1), settled
			for attempt := range 2 {
				rejected, err := settle(got)
				if err = errors.Join(append(rejected, err)...); err != nil || settled != before+1 {
					t.Errorf("%s, attempt %d: %d messages reported as settled: %v", name, attempt+1, settled-before, err)
				}
			}
		}
	})
}
