package sample

import (
	"testing"
	"time"

	"dms/mapping/domain"
)

func TestGroupStates(t *testing.T) {
	type figures = domain.GroupStats
	polling, working := Counts{Polls: 1}, Counts{Polls: 1, Delivered: 5, Settled: 5}
	for name, c := range map[string]struct {
		group   figures
		backlog func(step int64) int64
		traffic Counts
		reason  string
		stuck   bool // the stuck clock runs
	}{
		"long job":               {group: figures{Available: 1, Outstanding: 1}, reason: "none"},
		"long FIFO job":          {group: figures{Available: 9, Outstanding: 1, KeysBusy: true}, reason: "none"},
		"retry delay":            {group: figures{Available: 1, Delayed: 1, LastFailure: start()}, reason: "none"},
		"flat backlog":           {backlog: func(i int64) int64 { return 600 + i%7 }, traffic: working, reason: "none"},
		"burst":                  {backlog: func(i int64) int64 { return min(i/8, 1) * (1000 + i) }, traffic: working, reason: "none"},
		"slow consumer":          {backlog: func(i int64) int64 { return 20 * i }, traffic: working, reason: "backlog_growing"},
		"dead consumer":          {backlog: func(i int64) int64 { return 20 * i }, reason: "no_consumer", stuck: true},
		"timeouts":               {group: figures{Available: 1, Outstanding: 1, Retrying: 1}, traffic: polling, reason: "not_acknowledging", stuck: true},
		"failing target":         {group: figures{Available: 1, Outstanding: 1, HasTarget: true}, reason: "target_failing", stuck: true},
		"paused":                 {group: figures{Paused: true, BlockedKeys: 1, BlockedSince: start(), Outstanding: 1, Retrying: 1}, backlog: func(i int64) int64 { return 20*i + 2 }, reason: "none"},
		"paused with a target":   {group: figures{Available: 1, HasTarget: true, Paused: true}, reason: "none"},
		"below the send rate":    {group: figures{Throttled: domain.ThrottledByRate}, backlog: func(i int64) int64 { return 20 * i }, traffic: working, reason: "none"},
		"very low rate":          {group: figures{Available: 9, Throttled: domain.ThrottledByRate, LastFailure: start()}, traffic: polling, reason: "none"},
		"long jobs at the limit": {group: figures{Available: 9, Outstanding: 2, Throttled: domain.ThrottledInFlight}, traffic: polling, reason: "none"},
		"timeouts at the limit": {
			group: figures{Available: 9, Outstanding: 2, Throttled: domain.ThrottledInFlight, LastFailure: start().Add(time.Second)}, traffic: polling, reason: "not_acknowledging", stuck: true,
		},
		"blocked key":            {group: figures{Available: 25, BlockedKeys: 1, BlockedSince: start()}, traffic: working, reason: "failing_message"},
		"failing message":        {group: figures{Available: 3, Failing: domain.FailingMessages{Count: 1, Since: start()}}, traffic: working, reason: "failing_message"},
		"paused failing message": {group: figures{Available: 3, Paused: true, Failing: domain.FailingMessages{Count: 1, Since: start()}}, reason: "none"},
		"dead letters":           {group: figures{DeadWaiting: 2}, reason: "has_dead_letters"},
		"dead-letter queue":      {group: figures{Available: 12, DeadWaiting: 12, DeadQueue: true}, reason: "dead_letter_queue"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			c.group.ID = "g"
			*w.group() = c.group
			for i := range int64(24) {
				if c.backlog != nil {
					w.group().Available = c.backlog(i)
				}
				_, row := w.step(time.Duration(min(i, 1))*10*time.Second, Counts{}, c.traffic)
				got, want := StatusOf(row, *w.group()), c.reason
				if i < 6 && c.group.DeadWaiting == 0 {
					want = "none"
				}
				if got.Reason != want || got.Since.Equal(start()) != (want != "none") {
					t.Fatalf("sample %d: %+v, want %s", i, got, want)
				}
				if seconds, _ := row.Value(StuckFor); i >= 6 && (seconds > 0) != c.stuck {
					t.Fatalf("sample %d: stuck for %d s", i, seconds)
				}
				w.want("paused", row, Paused, flag(c.group.Paused))
				w.want("throttled", row, Throttled, flag(c.group.Throttled != ""))
				if growing, _ := row.Value(GrowingUnattended); growing > 0 && c.group.Paused {
					t.Fatalf("sample %d: a paused group grows without a consumer", i)
				}
				if i == 15 { // another node takes over
					w.tracker = NewTracker(project)
					w.tracker.Resume(Frame{At: w.at, Rows: []Row{row}})
				}
			}
			*w.group() = figures{ID: "g"}
			_, row := w.step(10*time.Second, Counts{}, working)
			w.want("the state of the drained group", row, StateCode, 0)
		})
	}
}

func TestArrivalsInADeadLetterQueueAreDeadLetters(t *testing.T) {
	w := newWorld(t)
	w.group().DeadQueue = true
	w.step(0, Counts{}, Counts{})
	w.q.Last, w.group().Available = 3, 3
	_, g := w.step(time.Minute, Counts{}, Counts{})
	w.want("dead letters", g, DeadEver, 3)
	w.want("consumed", g, ConsumedMessages, 0)
	w.want("growing without a consumer", g, GrowingUnattended, 0)
}
