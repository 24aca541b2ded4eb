package store

import (
	"context"
	"errors"
	"time"

	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"
)

const (
	// rereadWait is how long requests wait for the reread of a record, counted from its start.
	rereadWait = 500 * time.Millisecond
	// rereadPause is the time after a failed reread in which the next one counts as its continuation.
	rereadPause = time.Second
)

var errReadAborted = errors.New("the read of the queue's metadata was aborted")

// A sharedRead runs in the background for all requests to one queue. Queue.mu guards it.
type sharedRead struct {
	started, ended time.Time // ended is zero while it runs
	done           chan struct{}
	err            error // also readable after done is closed
}

// startRead starts a sharedRead. The caller holds q.mu.
func (s *Project) startRead(q *Queue, read func(context.Context) error) *sharedRead {
	r := &sharedRead{started: time.Now(), done: make(chan struct{})}
	s.Spawn(func() {
		err := errReadAborted
		defer func() {
			q.mu.Lock()
			defer q.mu.Unlock()
			r.ended, r.err = time.Now(), err
			close(r.done)
		}()
		err = read(s.Base)
	})
	return r
}

func isOutage(err error) bool { return Has(err, errcode.Unavailable) || jsclient.IsTransient(err) }

// refreshSettings updates the settings cached in q if its record was invalidated. It keeps the last known ones while the record
// cannot be read in time, so that sends do not depend on the stream of records. It fails then only if it knows none.
func (s *Project) refreshSettings(ctx context.Context, q *Queue) error {
	_, err := s.tryRefresh(ctx, q)
	return err
}

// requireSettings is refreshSettings, but waits for the record instead of keeping the last known settings.
func (s *Project) requireSettings(ctx context.Context, q *Queue) error {
	stale, err := s.tryRefresh(ctx, q)
	if stale {
		domain.NotifyStreamWait(ctx)
		_, err = s.FreshRecord(ctx, q)
	}
	return err
}

// tryRefresh implements refreshSettings, and reports whether it has kept the last known settings.
func (s *Project) tryRefresh(ctx context.Context, q *Queue) (stale bool, _ error) {
	q.mu.Lock()
	wanted, known, current := q.version, q.wasRead, q.readVersion == q.version
	q.mu.Unlock()
	if !known {
		domain.NotifyStreamWait(ctx)
		_, err := s.FreshRecord(ctx, q)
		return false, err
	}
	for !current { // a read that began before the invalidation needs a second one
		r, wait := s.reread(q)
		if wait <= 0 {
			return true, nil
		}
		domain.NotifyStreamWait(ctx)
		select {
		case <-r.done:
		case <-time.After(wait):
			return true, nil
		case <-ctx.Done():
			return false, errcode.Wrap(errcode.Unavailable, context.Cause(ctx))
		}
		if isOutage(r.err) {
			return true, nil
		} else if r.err != nil {
			return false, r.err
		}
		q.mu.Lock()
		current = q.readVersion >= wanted
		q.mu.Unlock()
	}
	return false, nil
}

// MaxBytes returns the queue's limit, or 0 if it has none.
func (s *Project) MaxBytes(ctx context.Context, q *Queue) (int64, error) {
	err := s.refreshSettings(ctx, q)
	return q.maxBytes.Load(), err
}

// reread returns the running read of the queue's record, or starts one, and says how long a request may wait for it.
func (s *Project) reread(q *Queue) (*sharedRead, time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if last := q.reread; last == nil || !last.ended.IsZero() {
		q.reread = s.startRead(q, func(ctx context.Context) error {
			_, err := s.FreshRecord(ctx, q)
			return err
		})
		if last != nil && isOutage(last.err) && time.Since(last.ended) < rereadPause {
			q.reread.started = last.started
		}
	}
	return q.reread, rereadWait - time.Since(q.reread.started)
}
