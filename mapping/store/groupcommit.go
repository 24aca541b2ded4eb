package store

import "time"

const (
	// minGroup is the number of concurrent send requests that a queue needs before a write waits for more to join its batch.
	minGroup = 4
	// maxGroupWait caps how long a write is delayed so that more sends can join its batch. The delay is otherwise as long as
	// the previous write took, which can be long during a failover.
	maxGroupWait = 10 * time.Millisecond
	// maxSkippedWaits limits how many consecutive batches skip the wait for more sends. Batches skip that wait after an earlier
	// wait has collected too few sends.
	maxSkippedWaits = 32
)

// groupCommit decides how long to delay a write so that more send requests can join its batch.
//
// Without a delay, clients that send again as soon as they get a response split into two alternating halves, which doubles
// the replicated writes. A batch therefore waits for the senders of the previous batch, for at most as long as the previous
// write took. Clients that send at a fixed rate do not send again that soon, and batches then stop waiting for them.
type groupCommit struct {
	completed int       // number of send requests that the previous batch stored
	behind    int       // number of send requests that were waiting when the previous batch completed
	until     time.Time // latest time until which the next batch may wait for more sends
	penalty   int       // next value of skip; grows whenever a wait collects too few sends
	skip      int       // number of upcoming batches to write without waiting for more sends
}

// recordBatch records a completed write of a batch that was not full, in order to plan the next one. answered is the number of
// send requests in the batch, behind is the number that are waiting now, and started and ended are the times of the write.
func (g *groupCommit) recordBatch(answered, behind int, started, ended time.Time) {
	g.completed, g.behind, g.until = answered, behind, ended.Add(min(ended.Sub(started), maxGroupWait))
}

// plan returns how many send requests the next batch should wait for, and for how long at most. present is the number that
// have already arrived. A wait of 0 means that the batch should be written at once.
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

// recordWait records the result of a batch's wait for more send requests. present is the number of requests at the end of the
// wait. The wait was worthwhile if three quarters of the previous batch's senders sent again. If it was not, a growing
// number of later batches skip the wait.
func (g *groupCommit) recordWait(present int) {
	if 4*(present-g.behind) >= 3*g.completed {
		g.penalty = max(g.penalty-1, 0)
		return
	}
	g.skip, g.penalty = g.penalty, min(2*g.penalty+1, maxSkippedWaits)
}
