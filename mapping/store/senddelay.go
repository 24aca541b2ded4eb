package store

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/panics"
	"dms/tenancy/storage/jsclient"
)

// A queue's delay decides which stream stores a message, and each stream deduplicates on its own. A retry with an Idempotency-Key
// must therefore be delayed if and only if its first attempt was, even if the queue's delay has changed. delayswitch.go covers simultaneous attempts.

// retryDelay is the delay of the messages that a retry adds to a delayed attempt, if the queue no longer has one.
const retryDelay = time.Second

// TakesQueueDelay reports whether a message names no delay of its own.
func TakesQueueDelay(m domain.Message) bool { return m.Delay == 0 && !m.NoDelay }

// OtherDelay returns a delay that selects the other stream.
func OtherDelay(delay time.Duration) time.Duration {
	if delay > 0 {
		return 0
	}
	return retryDelay
}

// SendDelay returns the delay for the messages of a request that name none. If the first message is one of them, publishing may
// return ErrOtherStream, and the caller must then try OtherDelay. Unless it fails, the caller must call done after publishing.
func (p *Publisher) SendDelay(ctx context.Context, q *Queue, req domain.Send) (delay time.Duration, done func(), err error) {
	first := slices.IndexFunc(req.Messages, TakesQueueDelay)
	if q.Mode == domain.FIFO || first < 0 {
		return 0, func() {}, nil
	}
	if err := p.project.refreshSettings(ctx, q); err != nil {
		return 0, nil, err
	}
	if req.Key == "" {
		return time.Duration(q.sendDelay.Load()), func() {}, nil
	}
	delay, done = p.beginKeyedSend(ctx, q)
	if first > 0 {
		delay, err = p.earlierDelay(ctx, q, req, delay)
	}
	if err != nil {
		done()
		return 0, nil, err
	}
	return delay, done, nil
}

// earlierDelay returns delay, or OtherDelay if an earlier attempt of the request has used that.
func (p *Publisher) earlierDelay(ctx context.Context, q *Queue, req domain.Send, delay time.Duration) (time.Duration, error) {
	claim, err := p.findKeyed(ctx, q, req.Key, 0, req.Messages[0].Delay)
	if err != nil || claim == 0 {
		return delay, err
	}
	if canShareID(req) { // without a delay, the last message has the only deduplication ID
		switch m, err := p.storedOrCopy(ctx, schema.StreamName(q.Ref.Queue), claim); {
		case jsclient.Code(err) == jsclient.CodeNoMessage: // publishing reports it
			return delay, nil
		case err != nil:
			return 0, ToError(err)
		case schema.IDOf(m) == MessageID(q.Ref, req.Key, 0):
			return max(delay, retryDelay), nil
		}
		return 0, nil
	}
	var found atomic.Bool
	lookups, ctx := panics.WithContext(ctx)
	lookups.SetLimit(ParallelReads)
	for i, m := range req.Messages {
		if !TakesQueueDelay(m) || found.Load() {
			continue
		}
		lookups.Go(func() error {
			at, err := p.findKeyed(ctx, q, req.Key, i, OtherDelay(delay))
			found.CompareAndSwap(false, at > 0)
			return err
		})
	}
	if err := lookups.Wait(); err != nil || found.Load() {
		return OtherDelay(delay), err
	}
	return delay, nil
}

// FindInOtherStream returns ErrOtherStream if the first message of a key is stored with OtherDelay. It stores nothing.
func (p *Publisher) FindInOtherStream(ctx context.Context, q *Queue, key string, delay time.Duration) error {
	if delay == 0 && !p.project.Delays.Load() {
		return nil
	}
	at, err := p.findKeyed(ctx, q, key, 0, OtherDelay(delay))
	if at > 0 {
		return ErrOtherStream
	}
	return err
}

// findKeyed is FindDuplicate for the message at an index of a request with an Idempotency-Key.
func (p *Publisher) findKeyed(ctx context.Context, q *Queue, key string, index int, delay time.Duration) (uint64, error) {
	return p.FindDuplicate(ctx, q, newIdempotent(q, domain.Message{Delay: delay}, MessageID(q.Ref, key, index), ""))
}
