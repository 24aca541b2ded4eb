package engine

import (
	"testing"
	"time"
)

// beatCounter is a leader that counts its heartbeats.
type beatCounter struct {
	ballot
	beats int
}

func (c *beatCounter) heartbeat() { c.beats++ }

func TestALeaderWithoutAQuorumSendsHeartbeatsAfterADeath(t *testing.T) {
	var stuck, busy, idle beatCounter
	stuck.waitsFor = 7
	q := quorumWatch{groups: func() (map[string]voter, error) {
		return map[string]voter{"stuck": &stuck, "busy": &busy, "idle": &idle}, nil
	}}
	now := time.Now()
	for i, step := range []struct {
		after time.Duration
		died  bool
		want  int
	}{{0, false, 0}, {routesEvery, false, 0}, {routesEvery, true, 0}, {urgentEvery, false, 0}, {routesEvery, false, 1}, {routesEvery, false, 2}, {quorumFor, false, 2}} {
		now = now.Add(step.after)
		busy.waitsFor++
		q.look(now, step.died)
		if stuck.beats != step.want || busy.beats > 0 || idle.beats > 0 {
			t.Errorf("look %d: %d heartbeats, want %d; and %d and %d of groups that need none", i, stuck.beats, step.want, busy.beats, idle.beats)
		}
	}
}
