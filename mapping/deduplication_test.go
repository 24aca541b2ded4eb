package mapping

import (
	"testing"
	"time"

	"dms/mapping/dms"
)

func setRetention(t testing.TB, b *Broker, queue dms.QueueRef, retention time.Duration) {
	t.Helper()
	err := b.ChangeSQS(t.Context(), queue, func(have map[string]string) (dms.SQSChange, error) {
		return dms.SQSChange{Attributes: have, Retention: &retention}, nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestTheDeduplicationWindowFollowsTheRetentionBothWays(t *testing.T) {
	t.Parallel()
	modes(t, func(t *testing.T, mode dms.Mode) {
		f := fixture{p: newProject(t)}
		f.b = newBroker(t, f.p, 0, 1)
		f.b.madeAsleep = func() bool { return true } // so the first change is applied when the queue resumes
		f.queue, _ = newQueue(t, f.b, f.p, dms.NewQueue{Mode: mode, KeepFor: time.Minute, SQS: map[string]string{}})
		s, _ := f.opened(t)
		full := map[dms.Mode]time.Duration{dms.Normal: 2 * time.Minute, dms.FIFO: 5 * time.Minute}[mode]
		for _, retention := range []time.Duration{time.Hour, time.Minute, time.Hour} {
			setRetention(t, f.b, f.queue, retention)
			info, err := s.StreamInfo(t.Context(), f.queue.Queue, nil)
			if want := min(full, retention); err != nil || info.Config.Duplicates != want {
				t.Errorf("retention %v: the window is %v, want %v: %v", retention, info.Config.Duplicates, want, err)
			}
		}
	})
}
