package mapping

import (
	"context"
	"time"

	"dms/mapping/domain"
	"dms/mapping/store"
	"dms/tenancy/storage/jsclient"
)

// failedCount caches how many messages in the backlog of a dead-letter queue have failed elsewhere.
type failedCount struct {
	at        backlogState
	failed    int64
	onlyThose bool // no other message was found
	notBefore time.Time
}

type backlogState struct {
	floor, last uint64
	available   int64
}

// countFailed returns how many messages in the backlog of a dead-letter queue are dead letters. That is all of them, unless the queue
// has a dead-letter queue itself: it then has consumers, and can have producers too. Only its oldest messages are read.
func (f *statsCollector) countFailed(ctx context.Context, q domain.QueueStats, g domain.GroupStats) int64 {
	id := q.Ref.Queue
	if g.Available == 0 || f.settings[id].DeadQueueID() == "" {
		delete(f.failed, id)
		return g.Available
	}
	have, known := f.failed[id]
	now, begin := backlogState{g.Floor, q.Last, g.Available}, time.Now()
	if have.at != now && !begin.Before(have.notBefore) {
		ctx, cancel := context.WithTimeout(ctx, jsclient.AttemptFor)
		defer cancel()
		failed, others, err := f.s.reader.CountFailed(ctx, id)
		if err == nil {
			have, known = failedCount{at: now, failed: failed, onlyThose: failed > 0 && others == 0}, true
			have.notBefore = time.Now().Add(countPauseFactor * time.Since(begin))
			f.failed[id] = have
		} else {
			f.s.store.LimitedLog.Warn(ctx, "failed to count the dead letters of a dead-letter queue; reporting the previous count", store.ErrAttr(err))
		}
	}
	if !known || have.onlyThose {
		return g.Available
	}
	return min(have.failed, g.Available)
}
