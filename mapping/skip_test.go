package mapping

import (
	"testing"
	"time"

	"dms/mapping/domain"
)

// skipFirstInFlight returns a batch of three messages whose first one was skipped after its delivery.
func skipFirstInFlight(t *testing.T) (fixture, []domain.Delivery) {
	t.Helper()
	f := newFixture(t, domain.NewQueue{Mode: domain.FIFO})
	send(t, f.b, f.queue, "a1", "a2", "a3")
	var held []domain.Delivery
	for len(held) < 3 {
		if len(held) > 0 { // a lagging replica produced a partial batch; requeue it and retry
			acknowledge(t, f.b, f.group, domain.Live, []domain.Ack{{Handle: held[0].Handle}}, 0)
		}
		held = receive(t, f.b, f.group, domain.Receive{Kind: domain.Live, Max: 3, Wait: time.Minute, AckWait: time.Hour})
	}
	noError(t, f.b.SkipMessage(t.Context(), f.group, 1))
	return f, held
}

func TestSkippedMessageDoesNotPreventExtendingItsBatch(t *testing.T) {
	t.Parallel()
	f, held := skipFirstInFlight(t)
	var wanted []domain.Extend
	for _, d := range held {
		wanted = append(wanted, domain.Extend{Handle: d.Handle, AckWait: 2 * time.Hour})
	}
	handles, err := f.b.Extend(t.Context(), f.group, domain.Live, wanted)
	noError(t, err)
	for i, h := range handles {
		held[i].Handle = h
	}
	acknowledge(t, f.b, f.group, domain.Live, acks(held), 3)
}

func TestSkippedMessageThatFailsRequeuesItsFIFOBatch(t *testing.T) {
	t.Parallel()
	f, held := skipFirstInFlight(t)
	f.failForAnHour(t, held)
	f.expectNext(t, "a2")
}
