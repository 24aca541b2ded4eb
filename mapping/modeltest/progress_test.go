package modeltest

import "slices"

// Progress: while a consumer polls, every deliverable message arrives within a bounded number of polls, whatever other
// messages do. The bound is fixed when the message becomes the next of its key, from the backlog at that moment, so messages
// that are sent later cannot extend it.

const (
	// promptFailures is how often a failed message may return ahead of all others.
	promptFailures = 3
	// A message may wait for pollsPerMessage polls per unsettled message, plus sparePolls. New and retried messages alternate,
	// which accounts for two; the rest covers messages that the coordinator has not read yet.
	pollsPerMessage = 3
	sparePolls      = 16
)

// deliverable returns the messages that are next: on a FIFO queue the first of each key with nothing in flight; otherwise all
// returned messages and the first new one of each key.
func (g *apiGroup) deliverable() (next []*entry) {
	taken := make(map[string]bool)
	if g.q.fifo {
		for _, e := range g.inFlight() {
			taken[e.key] = true
		}
	}
	for _, e := range g.unsettled {
		switch {
		case e.inFlight():
		case !g.q.fifo && (e.deliveries > 0 || e.redriven):
			next = append(next, e)
		case !taken[e.key]:
			next, taken[e.key] = append(next, e), true
		}
	}
	return next
}

// onlyPrompt reports whether a batch has only messages that are entitled to go first. There are finitely many such batches,
// because each one settles, holds or fails a message.
func (g *apiGroup) onlyPrompt(batch []*entry) bool {
	seen := make(map[string]bool)
	for _, e := range batch {
		if g.q.fifo && seen[e.key] {
			continue
		}
		seen[e.key] = true
		if e.deliveries == 0 && !e.redriven || e.failures > promptFailures {
			return false
		}
	}
	return true
}

// checkProgress charges one poll to each message that was deliverable and is not in the batch.
func (s *service) checkProgress(g *apiGroup, deliverable, batch []*entry) {
	prompt := g.onlyPrompt(batch)
	for _, e := range g.unsettled {
		if e.inFlight() || !slices.Contains(deliverable, e) {
			e.waited = 0
			continue
		}
		if prompt {
			continue
		}
		if e.waited == 0 {
			e.mayWait = pollsPerMessage*len(g.unsettled) + sparePolls
		}
		if e.waited++; e.waited > e.mayWait {
			s.violated(progress, "%v: %v was deliverable during %d polls, which all returned other messages", g, e, e.waited)
		}
	}
}

// restartProgress restarts all bounds, as a new coordinator rebuilds its order.
func (s *service) restartProgress() {
	for _, g := range s.groups() {
		for _, e := range g.unsettled {
			e.waited = 0
		}
	}
}
