package engine

import (
	"testing"
	"time"
)

// lagRun is the result of simulateLag.
type lagRun struct {
	worstWork, lastWork time.Duration // the follower's backlog, in the time that it needs to store it
	lastAge             time.Duration // as the control measured it
	longestPeriod       time.Duration
	lastGathered        time.Duration // when writes were last gathered, since the start
}

// simulateLag runs a lagControl for a minute of simulated time. The leader appends an entry per fsync, or three per period while
// writes are gathered. follower returns the follower's time per entry at a time since the start.
func simulateLag(leader time.Duration, follower func(time.Duration) time.Duration, backlog uint64) (r lagRun) {
	var c lagControl
	var leaderFree, followerFree time.Duration
	start, index, stored, released := time.Unix(0, 0), backlog, uint64(0), 0
	for now := time.Duration(0); now < time.Minute; now += minCoalescePeriod / 25 {
		if c.period > 0 && now%c.period == 0 {
			released = 3
		}
		if now >= leaderFree && (c.period == 0 || released > 0) {
			index, released, leaderFree = index+1, released-1, now+leader
		}
		if now >= followerFree && stored < index {
			stored, followerFree = stored+1, now+follower(now)
		}
		if now%lagPollEvery == 0 {
			c.observe(start.Add(now), index, map[string]followerPosition{"fast": {stored: index}, "slow": {stored: stored}})
			r.lastWork, r.lastAge = time.Duration(index-stored)*follower(now), c.followers["slow"].age
			r.worstWork, r.longestPeriod = max(r.worstWork, r.lastWork), max(r.longestPeriod, c.period)
			if c.period > 0 {
				r.lastGathered = now
			}
		}
	}
	return r
}

func TestGatheringBoundsTheLagOfAFollower(t *testing.T) {
	const ms = time.Millisecond
	always := func(d time.Duration) func(time.Duration) time.Duration {
		return func(time.Duration) time.Duration { return d }
	}
	until := func(end, before, after time.Duration) func(time.Duration) time.Duration {
		return func(now time.Duration) time.Duration {
			if now < end {
				return before
			}
			return after
		}
	}
	for name, c := range map[string]struct {
		leader   time.Duration
		follower func(time.Duration) time.Duration
		backlog  uint64
		ok       func(lagRun) bool
	}{
		"equal disks delay nothing":     {20 * ms, always(20 * ms), 0, func(r lagRun) bool { return r.longestPeriod == 0 && r.lastAge < coalesceAbove }},
		"a disk twice as slow":          {20 * ms, always(40 * ms), 0, func(r lagRun) bool { return r.worstWork < 750*ms }},
		"a disk slightly slower":        {20 * ms, always(22 * ms), 0, func(r lagRun) bool { return r.worstWork < 500*ms }},
		"fast disks get a short period": {ms, always(2 * ms), 0, func(r lagRun) bool { return r.worstWork < 750*ms && r.longestPeriod <= 25*ms }},
		"an equal disk that starts behind": {20 * ms, always(20 * ms), 1000, func(r lagRun) bool {
			return r.lastWork < 250*ms && r.lastGathered < 40*time.Second
		}},
		"a faster disk that starts behind delays nothing": {20 * ms, always(5 * ms), 1000, func(r lagRun) bool { return r.longestPeriod == 0 && r.lastWork < 50*ms }},
		"a disk that recovers": {20 * ms, until(10*time.Second, 40*ms, 20*ms), 0, func(r lagRun) bool {
			return r.longestPeriod > 0 && r.lastGathered < 15*time.Second
		}},
		"a disk that keeps falling behind is given up": {20 * ms, always(90 * ms), 0, func(r lagRun) bool {
			return r.longestPeriod == maxCoalescePeriod && r.lastGathered < 15*time.Second && r.lastAge > 30*time.Second
		}},
		"a hopeless disk delays nothing": {20 * ms, always(500 * ms), 0, func(r lagRun) bool { return r.longestPeriod == 0 && r.lastAge > 55*time.Second }},
		"a follower that stops delays nothing": {ms, until(time.Second, ms, time.Hour), 0, func(r lagRun) bool {
			return r.longestPeriod == 0 && r.lastAge > 58*time.Second
		}},
	} {
		if r := simulateLag(c.leader, c.follower, c.backlog); !c.ok(r) || r.longestPeriod > maxCoalescePeriod {
			t.Errorf("%s: %+v", name, r)
		}
	}
}

// Under constant load, a follower's catch-up never ends, because it drops the entries that arrive during each round.
func TestWritesAreGatheredForTheLastRoundsOfACatchUp(t *testing.T) {
	var c lagControl
	for poll := range uint64(4) {
		now := time.Unix(0, 0).Add(time.Duration(poll) * lagPollEvery)
		c.observe(now, 100*poll+5, map[string]followerPosition{"restarted": {stored: 100 * poll, catchingUp: true}})
	}
	if c.period == 0 || c.settled() {
		t.Errorf("the period is %v, settled: %v", c.period, c.settled())
	}
}

func TestMarksOfALagAreBounded(t *testing.T) {
	var c lagControl
	const polls = 10 * maxLogMarks
	for poll := range uint64(polls + 1) {
		c.observe(time.Unix(int64(poll), 0), poll+1, map[string]followerPosition{"stopped": {}})
	}
	if age := c.followers["stopped"].age; len(c.marks) > maxLogMarks || age != polls*time.Second {
		t.Errorf("%d marks, and a lag of %v", len(c.marks), age)
	}
}
