package store

import "time"

const (
	// minGroup is the number of concurrent send requests that a queue needs before a write waits for more to join its batch.
	minGroup = 4
	// maxGroupWait caps the delay, which is otherwise as long as the previous write took. That can be long during a failover.
	maxGroupWait = 10 * time.Millisecond
	// maxSkippedWaits limits how many consecutive batches skip the wait after one that has collected too few sends.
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

// recordBatch records the write of a batch that was not full, with the numbers of requests in it and waiting behind it.
func (g *groupCommit) recordBatch(answered, behind int, started, ended time.Time) {
	g.completed, g.behind, g.until = answered, behind, ended.Add(min(ended.Sub(started), maxGroupWait))
}

// plan returns how many requests the next batch should wait for, and for how long at most; 0 means not at all.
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

// recordWait takes the number of requests at the end of a wait. The wait was worthwhile if three quarters of the previous batch's senders
// sent again. Otherwise a growing number of batches skip it.
func (g *groupCommit) recordWait(present int) {
	if 4*(present-g.behind) >= 3*g.completed {
		g.penalty = max(g.penalty-1, 0)
		return
	}
	g.skip, g.penalty = g.penalty, min(2*g.penalty+1, maxSkippedWaits)
}
