package quota

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"dms/tenancy/base/errcode"
	"dms/tenancy/base/textfile"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"
)

const (
	// A write starts a measurement in the background after queueRefreshAge, and waits for one after maxUsageAge.
	queueRefreshAge = 2 * time.Second
	// maxFullPause limits the pause between the measurements of a full queue, which every rejection needs.
	maxFullPause = 250 * time.Millisecond
)

var (
	errQueueUnmeasured = errcode.Errorf(errcode.Unavailable, "the queue's size is still being measured for its max_bytes; nothing was stored, retry the request")
	errAborted         = errors.New("the measurement of the queue was aborted")
)

// Queue keeps one queue within its max_bytes on this node. The zero value is ready for use.
type Queue struct {
	admitting jsclient.Turn // held by the write that is being decided, so that small writes cannot starve a large one
	sizes     queueSizes    // used only by the running measurement

	mu            sync.Mutex
	last, running *queueMeasurement // nil if there is none
	unmeasured    int64             // see queueUsage
	inFlight      int64
	writeEnded    chan struct{} // if set, it is closed when the next write ends
}

// queueMeasurement includes every write that was confirmed before it began. Its fields are final once done is closed.
type queueMeasurement struct {
	size         Size
	mostly       string // the kind of messages that uses most of the size
	began, ended time.Time
	err          error
	done         chan struct{}
}

// QueueWrite is a request for storage in a queue.
type QueueWrite struct {
	Limit int64 // the queue's max_bytes
	Nodes int
	Bytes int64
	// Indivisible admits a write even if it is larger than the limit. Nobody could split a target's batch, so it would wait forever.
	Indivisible bool
}

// Admit reserves room for a write until the caller calls settle. A QuotaExceeded error wraps ErrQueueFull.
func (q *Queue) Admit(ctx context.Context, storage QueueStorage, w QueueWrite) (settle func(), err error) {
	if w.Bytes > w.Limit && !w.Indivisible {
		return nil, queueFull("the request is larger than its max_bytes of " + textfile.FormatBytes(w.Limit))
	}
	arrived := time.Now()
	if q.admitting.TryTake() { // most writes need no timer
		q.mu.Lock()
		if decideQueue(q.usage(w, arrived), w.Bytes) == admit {
			settle = q.count(storage, w)
		}
		q.mu.Unlock()
		q.admitting.End()
	}
	if settle != nil {
		return settle, nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, jsclient.FailoverTimeout, errQueueUnmeasured)
	defer cancel()
	return q.awaitDecision(ctx, storage, w, arrived)
}

// awaitDecision measures and waits until the write is admitted or rejected.
func (q *Queue) awaitDecision(ctx context.Context, storage QueueStorage, w QueueWrite, arrived time.Time) (settle func(), err error) {
	if err := q.admitting.Take(ctx); err != nil {
		return nil, err
	}
	defer q.admitting.End()
	q.mu.Lock()
	defer q.mu.Unlock()
	for err == nil {
		switch decideQueue(q.usage(w, arrived), w.Bytes) {
		case admit:
			return q.count(storage, w), nil
		case reject:
			limit := textfile.FormatBytes(w.Limit)
			err = queueFull(fmt.Sprintf("it has reached its limit of %s, mostly with %s; free space, or raise its max_bytes", limit, q.last.mostly))
		case wait:
			q.writeEnded = make(chan struct{})
			err = q.awaitUnlocked(ctx, q.writeEnded)
		default:
			m := q.startMeasurement(storage, w.Limit)
			err = q.awaitUnlocked(ctx, m.done)
			if err == nil {
				err = m.err
			}
		}
	}
	return nil, err
}

func queueFull(detail string) error {
	return &errcode.Error{Code: errcode.QuotaExceeded, Message: "the destination queue is full", Private: detail, Err: ErrQueueFull}
}

// awaitUnlocked releases q.mu, which the caller holds, until the channel is closed.
func (q *Queue) awaitUnlocked(ctx context.Context, done <-chan struct{}) error {
	q.mu.Unlock()
	defer q.mu.Lock()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return errQueueUnmeasured
	}
}

// usage returns the snapshot for a write. The caller holds q.mu.
func (q *Queue) usage(w QueueWrite, arrived time.Time) queueUsage {
	u := queueUsage{limit: w.Limit, nodes: int64(w.Nodes), unmeasured: q.unmeasured, inFlight: q.inFlight}
	if m := q.last; m != nil {
		u.size, u.recent, u.measuredNow = m.size, arrived.Sub(m.began) < maxUsageAge, !m.began.Before(arrived)
	}
	return u
}

// count records an admitted write. It starts the next measurement early enough that later writes need not wait. The caller holds q.mu.
func (q *Queue) count(storage QueueStorage, w QueueWrite) (settle func()) {
	now := time.Now()
	u := q.usage(w, now)
	if u.unmeasured-u.inFlight > u.share()/2 || now.Sub(q.last.ended) > queueRefreshAge {
		q.startMeasurement(storage, w.Limit)
	}
	q.unmeasured += w.Bytes
	q.inFlight += w.Bytes
	return func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.inFlight -= w.Bytes
		if q.writeEnded != nil {
			close(q.writeEnded)
			q.writeEnded = nil
		}
	}
}

// startMeasurement returns the running measurement, or starts one. The caller holds q.mu.
func (q *Queue) startMeasurement(storage QueueStorage, limit int64) *queueMeasurement {
	if q.running != nil {
		return q.running
	}
	var notBefore time.Time
	if last := q.last; last != nil && last.size.Least >= fullLevel(limit) && q.unmeasured == 0 {
		notBefore = last.ended.Add(min(pauseFactor*last.ended.Sub(last.began), maxFullPause))
	}
	m := &queueMeasurement{done: make(chan struct{}), err: errAborted}
	q.running = m
	storage.Spawn(func(ctx context.Context) {
		var included int64
		defer func() { q.finishMeasurement(m, included) }() // also after a panic
		tick.Sleep(ctx, time.Until(notBefore))
		q.mu.Lock()
		m.began, included = time.Now(), q.unmeasured-q.inFlight
		q.mu.Unlock()
		ctx, cancel := context.WithTimeout(ctx, jsclient.FailoverTimeout)
		defer cancel()
		m.size, m.mostly, m.err = q.sizes.measure(ctx, storage, limit)
	})
	return m
}

// finishMeasurement publishes a measurement. included is the part of q.unmeasured whose writes had ended when it began.
func (q *Queue) finishMeasurement(m *queueMeasurement, included int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	m.ended = time.Now()
	if m.err == nil {
		q.last = m
		q.unmeasured -= included
	}
	q.running = nil
	close(m.done)
}
