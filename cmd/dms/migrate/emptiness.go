package migrate

import (
	"sync"
	"time"
)

// CountLag is how long the message counts of Amazon SQS can take to include a message.
const CountLag = time.Minute

// emptiness tracks for how long all queues of a move have seemed empty: their receives return nothing, and their counts are zero.
// The queues share it, because a receive from one can move messages to another, its dead-letter queue.
type emptiness struct {
	mu    sync.Mutex
	busy  map[*queueMove]bool
	since time.Time // when the last busy queue became empty
}

func (e *emptiness) markBusy(q *queueMove) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.busy == nil {
		e.busy = make(map[*queueMove]bool)
	}
	e.busy[q] = true
}

// markIdle records that a queue seems empty, or that its move has ended.
func (e *emptiness) markIdle(q *queueMove) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.busy[q] {
		delete(e.busy, q)
		e.since = time.Now()
	}
}

// lasted returns for how long no queue has been busy. ok is false while one is.
func (e *emptiness) lasted() (d time.Duration, ok bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return time.Since(e.since), len(e.busy) == 0
}
