package mapping

import (
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"

	"github.com/google/go-cmp/cmp"
)

func short(limit int, ackWait time.Duration) domain.Receive {
	r := live(limit, 10*time.Second)
	r.AckWait, r.Meta = ackWait, true
	return r
}

func TestADeliveryIsExtended(t *testing.T) {
	t.Parallel()
	modes(t, func(t *testing.T, mode domain.Mode) {
		p := newProject(t)
		a, b := newBroker(t, p, 0, 2), newBroker(t, p, 1, 2)
		queue, group := newQueue(t, a, p, domain.NewQueue{Mode: mode, MaxConsumeCount: 1})
		send(t, a, queue, "held")
		ds := receive(t, a, group, short(1, 2*time.Second))
		if len(ds) != 1 {
			t.Fatal("nothing came")
		}
		extended, err := b.Extend(t.Context(), group, domain.Live, []domain.Extend{{Handle: ds[0].Handle, AckWait: time.Hour}})
		if err != nil {
			t.Fatal(err)
		}
		// When the original timeout passes, neither node redelivers or dead-letters the message.
		if got := receive(t, a, group, live(1, 6*time.Second)); len(got) > 0 {
			t.Errorf("it was offered again: %v", bodies(got))
		}
		if _, err := a.Acknowledge(t.Context(), group, domain.Live, acks(ds)); !store.Has(err, errcode.HandleInvalid) {
			t.Errorf("the first handle after its time: %v", err)
		}
		acknowledge(t, a, group, domain.Live, []domain.Ack{{Handle: extended[0], Success: true}}, 1)
		if d := cmp.Diff(domain.Counters{Produced: 1, Consumed: 1}, counters(t, a, group)); d != "" {
			t.Errorf("counters (-want +got):\n%s", d)
		}
	})
}

func TestTotalVisibilityTimeoutIsLimited(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{})
	send(t, f.b, f.queue, "held")
	h := receiveExactly(t, f.b, f.group, 1)[0].Handle
	extend := func(wait time.Duration) error {
		_, err := f.b.Extend(t.Context(), f.group, domain.Live, []domain.Extend{{Handle: h, AckWait: wait}})
		return err
	}
	if err := extend(domain.MaxHold + time.Second); !store.Has(err, errcode.BadAckWait) {
		t.Errorf("more than twelve hours: %v", err)
	}
	if err := extend(11 * time.Hour); err != nil {
		t.Error(err)
	}
}

func TestAFailureMayBeDelayed(t *testing.T) {
	t.Parallel()
	modes(t, func(t *testing.T, mode domain.Mode) {
		p := newProject(t)
		a, b := newBroker(t, p, 0, 2), newBroker(t, p, 1, 2)
		queue, group := newQueue(t, a, p, domain.NewQueue{Mode: mode, MaxConsumeCount: 3})
		send(t, a, queue, "first", "second")
		as := acks(receiveExactly(t, a, group, 2), false)
		as[0].Delay, as[0].Reason = 4*time.Second, "busy"
		failed := time.Now()
		acknowledge(t, a, group, domain.Live, as, 0)
		var got []string
		for len(got) < 2 {
			ds := receive(t, b, group, short(1, 30*time.Second))
			if len(ds) == 0 {
				continue
			}
			if body := bodies(ds)[0]; body == "first" {
				if early := time.Until(failed.Add(as[0].Delay)); early > 0 {
					t.Errorf("it came %v early", early)
				}
				if m := ds[0].Meta; m.Deliveries != 2 || m.First.After(failed) || m.First.IsZero() || m.Sequence != 1 || m.ID == "" {
					t.Errorf("what is known of it: %+v", m)
				}
			}
			got = append(got, bodies(ds)...)
			acknowledge(t, b, group, domain.Live, acks(ds), 1)
		}
		want := []string{"second", "first"}
		if mode == domain.FIFO {
			want = []string{"first", "second"} // in a FIFO queue, no message overtakes a failed one
		}
		if d := cmp.Diff(want, got); d != "" {
			t.Errorf("order (-want +got):\n%s", d)
		}
	})
}

// An extension proves that the client received the message, so its timeout immediately counts as a failed attempt.
func TestExpiredExtensionCountsAsFailure(t *testing.T) {
	t.Parallel()
	modes(t, func(t *testing.T, mode domain.Mode) {
		f := newFixture(t, domain.NewQueue{Mode: mode, MaxConsumeCount: 1})
		send(t, f.b, f.queue, "late")
		ds := receiveExactly(t, f.b, f.group, 1)
		if _, err := f.b.Extend(t.Context(), f.group, domain.Live, []domain.Extend{{Handle: ds[0].Handle, AckWait: 50 * time.Millisecond}}); err != nil {
			t.Fatal(err)
		}
		if again := receive(t, f.b, f.group, live(1, 600*time.Millisecond)); len(again) > 0 {
			t.Errorf("it was handed out again: %v", bodies(again))
		}
		if got := bodies(receive(t, f.b, f.group, dead(1, 10*time.Second))); len(got) != 1 {
			t.Errorf("dead letters are %v", got)
		}
	})
}
