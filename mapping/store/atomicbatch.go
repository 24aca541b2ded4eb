package store

import (
	"context"
	"errors"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
)

// atomicBatch stores messages as one JetStream atomic batch: all of them or none.
type atomicBatch struct {
	publisher *Publisher
	out       []*flight
	call      *jsclient.Call  // receives JetStream's response to the batch; nil until the first publish
	oneByOne  bool            // the batch was rejected as a duplicate, so each message is published and confirmed individually
	id        *schema.BatchID // the batch ID from which the message IDs are computed; nil if the messages carry their own IDs
	attempts  int
}

// store makes one attempt. Deduplication IDs stay the same, so the rejection of a retry as a duplicate proves that the batch is stored.
func (b *atomicBatch) store(ctx context.Context) {
	if b.oneByOne {
		b.storeOneByOne(ctx)
		return
	}
	if b.out[0].result.Stored || b.out[0].result.Err != nil {
		return
	}
	last, err := b.submit(ctx)
	switch {
	case err == nil && !last.Duplicate:
		for _, o := range b.out {
			o.result.Stored, o.result.upTo = true, last.Sequence
		}
	case err == nil, jsclient.Code(err) == jsclient.CodeBatchDuplicate:
		// JetStream confirms each stored message as a duplicate, and stores, in order, any that was not in the earlier batch.
		b.oneByOne = true
		b.storeOneByOne(ctx)
	case mayBeStored(ctx, err), isOutdated(err, b.out...):
		for _, o := range b.out {
			o.last = err
		}
	default:
		for _, o := range b.out {
			o.result.Err = ToError(err)
		}
	}
}

// storeOneByOne publishes each message individually. With an Idempotency-Key, the first message claims the key, so the others wait for it.
// If it fails, they get its error and are not published.
func (b *atomicBatch) storeOneByOne(ctx context.Context) {
	if first := b.out[0]; first.fingerprint != "" && !first.result.Stored {
		if b.publisher.storeEach(ctx, b.out[:1]); !first.result.Stored {
			for _, o := range b.out {
				o.result.Err, o.last = first.result.Err, first.last
			}
			return
		}
	}
	b.publisher.storeEach(ctx, b.out)
}

// submit publishes the batch and waits for the acknowledgement. A batch of more than domain.MaxBatch messages is published again only if
// the leader does not know its last deduplication ID, because a repeat would overload a leader that is merely slow.
func (b *atomicBatch) submit(ctx context.Context) (ack jsclient.Ack, err error) {
	if b.call != nil && len(b.out) > domain.MaxBatch {
		last := b.out[len(b.out)-1]
		at, err := b.publisher.lookupDeduplicationID(ctx, last.Message.Subject, last.deduplicationID())
		switch {
		case errors.Is(err, nats.ErrNoResponders):
			return ack, err
		case err != nil: // the batch is still being stored, or its state is unknown; wait for the response to an earlier attempt
			err = b.call.Committed(ctx, &ack)
			return ack, err
		case at > 0:
			return jsclient.Ack{Sequence: at, Duplicate: true}, nil
		}
	}
	err = b.publish(ctx, &ack)
	return ack, err
}

// publish publishes the batch, and waits for the response to any attempt. That describes the last message; into may be nil.
func (b *atomicBatch) publish(ctx context.Context, into any) error {
	if b.call == nil {
		b.call = b.publisher.project.Account.Calls.Expect()
	}
	all := make([]*nats.Msg, len(b.out))
	for i, o := range b.out {
		all[i] = o.Message
	}
	if err := b.put(all); err != nil {
		return err
	}
	return b.call.Committed(ctx, into)
}

func (b *atomicBatch) put(all []*nats.Msg) error {
	if b.id == nil {
		return b.call.PutTogether(all)
	}
	b.attempts++
	return b.call.PutBatch(b.id.Header(b.attempts), all)
}

func (b *atomicBatch) release() {
	if b.call != nil {
		b.call.Cancel()
	}
}
