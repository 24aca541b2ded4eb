package sample

import (
	"testing"
	"time"

	"dms/mapping/domain"
)

const sampleEvery = 10 * time.Second

// hold lets a consumer hold one of the group's messages for a time. It returns after how long the group was first stuck, or 0.
func (w *world) hold(g domain.GroupStats, d time.Duration, others Counts) (stuckAfter time.Duration) {
	w.t.Helper()
	began := w.at
	g.ID, g.Outstanding, g.HeldSince, g.LastFailure = "g", max(g.Outstanding, 1), began, w.group().LastFailure
	g.UnattendedSince = began
	for *w.group() = g; w.at.Sub(began) < d; {
		_, row := w.step(sampleEvery, Counts{}, others)
		if s := StatusOf(row, g); s.State == "stuck" && stuckAfter == 0 {
			stuckAfter = w.at.Sub(began)
			if s.Reason != "not_acknowledging" {
				w.t.Errorf("the reason is %s", s.Reason)
			}
		}
	}
	return stuckAfter
}

// acknowledge ends the delivery that hold has begun, and returns the group's next sample.
func (w *world) acknowledge() Row {
	g := w.group()
	g.Outstanding, g.HeldSince, g.UnattendedSince = 0, time.Time{}, time.Time{}
	_, row := w.step(sampleEvery, Counts{}, Counts{Settled: 1})
	return row
}

func TestAHungConsumerIsStuckWithinMinutes(t *testing.T) {
	for name, others := range map[string]Counts{"alone": {}, "beside working consumers": {Polls: 1, Delivered: 5, Settled: 5}} {
		w := newWorld(t)
		if after := w.hold(domain.GroupStats{Available: 38, Outstanding: 38}, time.Hour, others); after != minPatience {
			t.Errorf("%s: the group is stuck after %v, want %v", name, after, minPatience)
		}
		_, row := w.step(0, Counts{}, others)
		w.want(name, row, StuckFor, int64(time.Hour/time.Second))
	}
}

func TestAnExtendedMessageIsHungOnlyWhileTheGroupIsSilent(t *testing.T) {
	for name, c := range map[string]struct {
		extends bool
		passed  Counts
		want    condition
	}{
		"further extensions": {extends: true, want: healthy},
		"further polls":      {passed: Counts{Polls: 1}, want: healthy},
		"silence":            {want: notAcknowledging},
	} {
		w := newWorld(t)
		*w.group() = domain.GroupStats{ID: "g", Available: 1, Outstanding: 1, HeldSince: w.at, ExtendedAt: w.at}
		w.step(0, Counts{}, Counts{})
		_, row := w.step(minPatience-sampleEvery, Counts{}, Counts{})
		w.want(name+", at first", row, StateCode, int64(healthy))
		if c.extends {
			w.group().ExtendedAt = w.at
		}
		_, row = w.step(sampleEvery, Counts{}, c.passed)
		w.want(name, row, StateCode, int64(c.want))

		w.tracker = NewTracker(project) // another node takes over
		w.tracker.Resume(Frame{At: w.at, Rows: []Row{row}})
		_, row = w.step(sampleEvery, Counts{}, c.passed)
		w.want(name+", after a change of leader", row, StateCode, int64(c.want))
	}
}

func TestASkippedMessageIsNoJob(t *testing.T) {
	w := newWorld(t)
	w.hold(domain.GroupStats{Available: 1}, time.Hour, Counts{})
	w.group().Outcomes.Skipped++
	w.want("the longest job", w.acknowledge(), LongestJob, 0)
}

func TestAGroupThatHasShownLongJobsStaysHealthy(t *testing.T) {
	const job = 40 * time.Minute
	for name, g := range map[string]domain.GroupStats{"without a backlog": {Available: 1}, "with a backlog": {Available: 100}} {
		w := newWorld(t)
		w.hold(g, job, Counts{})
		row := w.acknowledge()
		w.want(name, row, LongestJob, int64((job+sampleEvery)/time.Second))

		w.tracker = NewTracker(project) // another node takes over
		w.tracker.Resume(Frame{At: w.at, Rows: []Row{row}})
		if after := w.hold(g, job, Counts{}); after != 0 {
			t.Errorf("%s: the second job is stuck after %v", name, after)
		}
		w.acknowledge()
		if after, want := w.hold(g, 3*job, Counts{}), 2*(job+sampleEvery); after != want {
			t.Errorf("%s: a hung consumer is stuck after %v, want %v", name, after, want)
		}
	}
}

func TestADeliveryThatTimesOutIsNoJob(t *testing.T) {
	w := newWorld(t)
	w.hold(domain.GroupStats{Available: 1}, time.Hour, Counts{})
	w.group().LastFailure = w.at
	w.want("the longest job", w.acknowledge(), LongestJob, 0)
}

func TestAnExceptionalJobIsForgotten(t *testing.T) {
	w := newWorld(t)
	w.hold(domain.GroupStats{Available: 1}, time.Hour-sampleEvery, Counts{})
	w.acknowledge()
	_, row := w.step(jobMemory, Counts{}, Counts{})
	w.want("the longest job", row, LongestJob, 1800)
}
