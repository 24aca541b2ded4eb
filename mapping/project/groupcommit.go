package project

import "time"

const (
	// minGroup is the minimum number of concurrent senders at which a batch waits for more sends.
	minGroup = 4
	// maxGroupWait limits how long a batch waits for more sends after a slow write, such as one during a failover.
	maxGroupWait = 10 * time.Millisecond
	// maxSkippedWaits limits how many batches are written without waiting after a wait that collected too few sends.
	maxSkippedWaits = 32
)

// groupCommit decides how long a batch waits for more sends.
//
// Clients that send again as soon as they get a response otherwise split into two alternating halves, and need twice the replicated
// writes. So a batch waits for the senders of the previous one, for at most as long as that one took. Clients that send at a fixed
// rate do not come back in time, and the batches then stop waiting for them.
type groupCommit struct {
	completed int       // requests in the previous batch
	behind    int       // requests that were waiting when the previous batch completed
	until     time.Time // deadline for writing the next batch
	penalty   int       // backoff in batches; grows when a wait collects too few sends, and shrinks otherwise
	skip      int       // remaining batches to write without waiting
}

// noteBatch records a stored batch that had room for all waiting requests.
func (g *groupCommit) noteBatch(answered, behind int, begun, ended time.Time) {
	g.completed, g.behind, g.until = answered, behind, ended.Add(min(ended.Sub(begun), maxGroupWait))
}

// plan returns how many requests the next batch expects, and how long it waits for them. It does not wait if wait is 0.
func (g *groupCommit) plan(present int, now time.Time) (expected int, wait time.Duration) {
	expected, wait = g.completed+g.behind, g.until.Sub(now)
	g.until = time.Time{}
	switch {
	case expected < minGroup || present >= expected || wait <= 0:
		return 0, 0
	case g.skip > 0:
		g.skip--
		return 0, 0
	}
	return expected, wait
}

// noteWait adjusts the backoff, given the number of requests present after a wait. The wait was worthwhile if three
// quarters of the previous batch's senders sent again.
func (g *groupCommit) noteWait(present int) {
	if 4*(present-g.behind) >= 3*g.completed {
		g.penalty = max(g.penalty-1, 0)
		return
	}
	g.skip, g.penalty = g.penalty, min(2*g.penalty+1, maxSkippedWaits)
}
