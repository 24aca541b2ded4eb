package store

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"
)

// storeInOrder implements SkipRejected and FailFollowing. It returns an error only if the queue does not exist.
func (p *Publisher) storeInOrder(ctx context.Context, q *Queue, out []*flight, strategy Strategy) error {
	p.storeOrderedAtOnce(ctx, q, out)
	for i, o := range out {
		if !o.isResolved() {
			o.result.Err = p.storeSequenced(ctx, q, o)
		}
		switch {
		case Has(o.result.Err, errcode.QueueNotFound):
			return o.result.Err
		case Has(o.result.Err, errcode.Unavailable), o.result.Err != nil && strategy == FailFollowing:
			for _, later := range out[i+1:] {
				later.result.Err = o.result.Err
			}
			return nil
		case o.result.Err == nil && strings.HasPrefix(string(o.deduplicationID()), schema.OncePrefix):
			if id := o.Message.Header.Get(schema.HeaderID); id != "" && o.isOriginal {
				o.result.ID = domain.MessageID(id)
			} else {
				o.result.ID, o.result.Err = p.DeduplicatedID(ctx, q, o.result.Sequence)
			}
		}
	}
	return nil
}

// storePrefix implements StopAtError, so that no message overtakes an earlier one that the caller will retry.
func (p *Publisher) storePrefix(ctx context.Context, q *Queue, out []*flight) error {
	p.storeOrderedAtOnce(ctx, q, out)
	for _, o := range out {
		if o.result.Stored {
			continue
		}
		if o.result.Err != nil {
			return o.result.Err
		}
		if err := p.storeSequenced(ctx, q, o); err != nil {
			return err
		}
	}
	return nil
}

// storeOrderedAtOnce stores as many ordered messages as it can without a round trip for each. If the atomic batch fails, a large request
// is probably a retry: the stored messages are looked up concurrently, and the others form a second atomic batch.
func (p *Publisher) storeOrderedAtOnce(ctx context.Context, q *Queue, out []*flight) {
	if len(out) < 2 {
		return
	}
	stored := p.tryAtomic(ctx, out)
	if stored || len(out) <= domain.MaxBatch {
		return
	}
	first, rest := out[0], out[1:]
	first.result.Err = p.storeSequenced(ctx, q, first) // which waits for a leader, and for a batch that is only slow
	if first.result.Err != nil {
		return
	}
	p.findStored(ctx, rest)
	if missing := slices.DeleteFunc(slices.Clone(rest), (*flight).isResolved); len(missing) > 1 {
		p.tryAtomic(ctx, missing)
	}
}

// tryAtomic makes one attempt to store the messages as an atomic batch, which fails if any is a duplicate. If the
// batch is applied after the timeout, deduplication prevents a retry from storing the messages twice.
func (p *Publisher) tryAtomic(ctx context.Context, out []*flight) (stored bool) {
	ctx, cancel := context.WithTimeout(ctx, p.project.Account.RTTEstimators.Sends.Limit(0, jsclient.FailoverTimeout))
	defer cancel()
	t := &atomicBatch{publisher: p, out: out}
	defer t.release()
	var last jsclient.Ack
	stored = t.publish(ctx, &last) == nil
	for i, o := range out {
		o.likelyDuplicate, o.isOriginal = !stored, stored
		if stored {
			o.result.Stored, o.result.Sequence = true, last.Sequence-uint64(len(out)-1-i)
		}
	}
	return stored
}

// storeSequenced stores one message and records its sequence.
func (p *Publisher) storeSequenced(ctx context.Context, q *Queue, o *flight) error {
	one := []*flight{o}
	defer stopListening(one)
	err := p.retrySend(ctx, q, func(ctx context.Context) error {
		p.storeEach(ctx, one)
		return unresolved(one)
	})
	o.result.Sequence = o.result.upTo
	return cmp.Or(err, o.result.Err)
}
