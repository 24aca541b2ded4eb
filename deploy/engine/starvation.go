package engine

import (
	"context"
	"log/slog"
	"runtime"
	"time"

	"dms/tenancy/base/tick"
)

const (
	delayEvery  = 250 * time.Millisecond
	delayWindow = 5 * time.Second
	// maxDelaySample keeps one long pause, such as a suspended machine, from distorting the average for minutes.
	maxDelaySample = 5 * time.Second
	// A server is starved of CPU from an average delay of starvedDelay, until that falls below half of it.
	starvedDelay = 200 * time.Millisecond
)

// Load describes the CPU pressure and election backlog of a server.
type Load struct {
	// SchedulingDelay is how long a goroutine has recently waited for a CPU, in the kernel and in the Go runtime.
	SchedulingDelay time.Duration
	// PacedElections is the number of Raft groups whose election the pacer delays.
	PacedElections int
	// Overloaded is true while the server is starved of CPU or recovers from many elections. Callers should defer non-urgent work.
	Overloaded bool
}

// Load returns the server's recent CPU pressure and backlog of Raft elections. It does not block.
func (m *Server) Load() Load {
	return Load{
		SchedulingDelay: time.Duration(m.delay.Load()),
		PacedElections:  int(m.paced.Load()),
		Overloaded:      m.starved.Load() || m.electing.Load(),
	}
}

// measureDelay estimates how long goroutines wait for a CPU from the lateness of a periodic timer, until ctx ends.
func (m *Server) measureDelay(ctx context.Context) {
	var s starvation
	for due := time.Now().Add(delayEvery); tick.Sleep(ctx, delayEvery); due = time.Now().Add(delayEvery) {
		runtime.Gosched() // yield, because a goroutine woken by a timer skips the run queue
		s.add(time.Since(due))
		m.delay.Store(int64(s.delay))
		switch was := m.starved.Swap(s.starved); {
		case s.starved && !was:
			m.log.LogAttrs(ctx, slog.LevelWarn, "node is starved of CPU; elections and resuming queues are slowed down", slog.Duration("scheduling_delay", s.delay.Round(time.Millisecond)))
		case was && !s.starved:
			m.log.LogAttrs(ctx, slog.LevelInfo, "node is no longer starved of CPU")
		}
	}
}

// starvation is a moving average of scheduling delays, each weighted by the time that it covers.
type starvation struct {
	delay   time.Duration
	starved bool
}

func (s *starvation) add(late time.Duration) {
	late = min(max(late, 0), maxDelaySample)
	covered := delayEvery + late
	s.delay += time.Duration(float64(late-s.delay) * float64(covered) / float64(covered+delayWindow))
	s.starved = s.delay >= starvedDelay || s.starved && s.delay >= starvedDelay/2
}
