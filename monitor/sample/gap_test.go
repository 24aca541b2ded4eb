package sample

import (
	"testing"
	"time"
)

func TestAGroupStaysStuckForWhoGoesOnFromAGap(t *testing.T) {
	for settled, want := range map[uint64]int64{0: 610, 1: 10} {
		w := newWorld(t)
		w.group().Available = 5
		w.step(0, Counts{}, Counts{})
		w.step(10*time.Minute, Counts{}, Counts{})
		for range 2 {
			gap := w.tracker.Gap(w.at, map[SeriesKey]Counts{{project, "q", "g"}: {Settled: settled}})
			w.tracker = NewTracker(project)
			w.tracker.Resume(Frame{At: gap.At, Rows: gap.Carried})
		}
		_, g := w.step(10*time.Second, Counts{}, Counts{})
		w.want("stuck", g, StuckFor, want)
	}
}
