package sample

import (
	"time"

	"dms/mapping/domain"
)

// Threshold is how long a problem must last before it changes a group's state, at the given sampling interval.
func Threshold(every time.Duration) time.Duration { return max(6*every, 5*time.Second) }

// condition is the state metric's value. It is stored and exported, so new ones go at the end. Releases up to 0.7.0 used 8.
type condition int64

const (
	healthy condition = iota
	hasDeadLetters
	deadLetterQueue
	backlogGrowing
	failingMessage
	notAcknowledging
	noConsumer
	targetFailing
)

var conditions = map[condition]Status{
	healthy:          {State: "healthy", Reason: "none"},
	hasDeadLetters:   {State: "dead_letters", Reason: "has_dead_letters"},
	deadLetterQueue:  {State: "dead_letters", Reason: "dead_letter_queue"},
	backlogGrowing:   {State: "falling_behind", Reason: "backlog_growing"},
	failingMessage:   {State: "blocked", Reason: "failing_message"},
	notAcknowledging: {State: "stuck", Reason: "not_acknowledging"},
	noConsumer:       {State: "stuck", Reason: "no_consumer"},
	targetFailing:    {State: "stuck", Reason: "target_failing"},
}

type Status struct {
	State, Reason string
	Since         time.Time // zero if healthy or unknown
}

// StatusOf returns the state in a group's latest row, which is empty if there is no recent sample. A group that has neither a
// backlog nor dead letters now is healthy without waiting for a sample.
func StatusOf(latest Row, now domain.GroupStats) Status {
	if now.Available == 0 && now.DeadWaiting == 0 {
		return conditions[healthy]
	}
	code, sampled := latest.Value(StateCode)
	s, known := conditions[condition(code)]
	if !sampled || !known {
		return Status{State: "unknown", Reason: "no_recent_sample"}
	}
	if since, _ := latest.Value(StateSince); since > 0 {
		s.Since = time.Unix(since, 0)
	}
	return s
}

// stateTrack is the history that a group's state depends on.
type stateTrack struct {
	polled       time.Time
	deadSince    time.Time // zero without dead letters
	growingSince time.Time // zero unless the backlog grows
	trend        []trendPoint
}

type trendPoint struct {
	at             time.Time
	ready, settled int64
}

func (s *stateTrack) resume(at time.Time, r Row) {
	code, _ := r.Value(StateCode)
	since, _ := r.Value(StateSince)
	if condition(code) != noConsumer {
		s.polled = at
	}
	if c := condition(code); c == hasDeadLetters || c == deadLetterQueue {
		s.deadSince = time.Unix(since, 0)
	}
	if seconds, _ := r.Value(GrowingFor); seconds > 0 {
		s.growingSince = at.Add(-time.Duration(seconds) * time.Second)
	}
}

// expectsProgress reports whether the stuck clock runs. A recent failure bridges short retry delays, but cannot reach the threshold.
func (k *track) expectsProgress(at time.Time, g domain.GroupStats, threshold time.Duration) bool {
	if g.Available == 0 || g.DeadQueue || g.Paused || k.jobs.isWorking(at, g) {
		return false
	}
	if g.HasTarget && !g.HTTPTarget && g.Outstanding > 0 { // storing a copy is never a long job, but a request may be
		return true
	}
	deliverable := g.Ready() > 0 && !g.KeysBusy
	if g.Throttled != "" { // the policy holds the messages back, unless the consumers let those in flight time out
		deliverable = g.Outstanding > 0 && g.LastFailure.After(k.settles)
	}
	return deliverable || g.Retrying > 0 || at.Sub(g.LastFailure) < threshold/2
}

// isPolled reports whether a consumer has asked for messages since the previous sample.
func isPolled(g domain.GroupStats, passed Counts) bool {
	return passed.Polls > 0 || passed.Delivered > 0 || g.Waiting > 0
}

func (k *track) updateState(at time.Time, g domain.GroupStats, passed Counts, threshold time.Duration, v []int64) {
	s := &k.state
	if isPolled(g, passed) {
		s.polled = at
	}
	if g.DeadWaiting == 0 {
		s.deadSince = time.Time{}
	} else if s.deadSince.IsZero() {
		s.deadSince = at
	}
	if s.followTrend(trendPoint{at, g.Ready(), k.settled}, threshold); g.DeadQueue {
		s.growingSince, g.BlockedSince = time.Time{}, time.Time{}
	}
	if g.Paused {
		g.BlockedKeys, g.BlockedSince, g.Failing = 0, time.Time{}, domain.FailingMessages{}
	}
	if g.Paused || g.Throttled != "" {
		s.growingSince, s.trend = time.Time{}, nil
	}
	c, since := k.condition(at, g, threshold)
	v[StateCode], v[StateSince] = int64(c), max(since.Unix(), 0)
	v[BlockedFor], v[GrowingFor] = secondsSince(at, g.BlockedSince), secondsSince(at, s.growingSince)
}

// condition returns the first that applies, and its start. A blocked key explains missing acknowledgements, so it precedes them.
func (k *track) condition(at time.Time, g domain.GroupStats, threshold time.Duration) (condition, time.Time) {
	stuck := at.Sub(k.settles) >= threshold
	switch {
	case g.DeadQueue && g.Available > 0:
		return deadLetterQueue, k.state.deadSince
	case stuck && g.HasTarget:
		return targetFailing, k.settles
	case stuck && g.Outstanding == 0 && at.Sub(k.state.polled) >= threshold:
		return noConsumer, k.settles
	case g.BlockedKeys > 0 && at.Sub(g.BlockedSince) >= threshold:
		return failingMessage, g.BlockedSince
	case stuck:
		return notAcknowledging, k.settles
	case g.Failing.Count > 0 && at.Sub(g.Failing.Since) >= threshold:
		return failingMessage, g.Failing.Since
	case !k.state.growingSince.IsZero():
		return backlogGrowing, k.state.growingSince
	case g.DeadWaiting > 0:
		return hasDeadLetters, k.state.deadSince
	}
	return healthy, time.Time{}
}

// Growth within the window is noise below minGrowth messages, or below one in growthShare of those settled.
const (
	minGrowth   = 10
	growthShare = 20
)

// followTrend updates growingSince. Growth must show in both halves of the window, which excludes a single burst.
func (s *stateTrack) followTrend(now trendPoint, window time.Duration) {
	s.trend = append(s.trend, now)
	for len(s.trend) > 3 && now.at.Sub(s.trend[1].at) >= window {
		s.trend = s.trend[1:]
	}
	then, middle := s.trend[0], s.trend[len(s.trend)/2]
	growth, settled := now.ready-then.ready, now.settled-then.settled
	switch {
	case now.ready > 0 && now.at.Sub(then.at) < window: // too early to tell
	case growth <= 0 || settled == 0:
		s.growingSince = time.Time{}
	case s.growingSince.IsZero() && growth >= max(minGrowth, settled/growthShare) &&
		min(middle.ready-then.ready, now.ready-middle.ready) >= growth/5:
		s.growingSince = then.at
	}
}

func secondsSince(now, since time.Time) int64 {
	if since.IsZero() {
		return 0
	}
	return int64(max(now.Sub(since), 0) / time.Second)
}
