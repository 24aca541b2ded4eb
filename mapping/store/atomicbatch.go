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
	s        *Project
	out      []*Outgoing
	call     *jsclient.Call  // receives JetStream's response to the batch; nil until the first publish
	oneByOne bool            // the batch was rejected as a duplicate, so each message is published and confirmed individually
	id       *schema.BatchID // the batch ID from which the message IDs are computed; nil if the messages carry their own IDs
	attempts int
}

// store makes one attempt. Deduplication IDs stay the same, so the rejection of a retry as a duplicate proves that the batch is stored.
func (t *atomicBatch) store(ctx context.Context) {
	if t.oneByOne {
		t.storeOneByOne(ctx)
		return
	}
	if t.out[0].Stored || t.out[0].Err != nil {
		return
	}
	last, err := t.submit(ctx)
	switch {
	case err == nil && !last.Duplicate:
		for _, o := range t.out {
			o.Stored, o.storedBy = true, last.Sequence
		}
	case err == nil, jsclient.Code(err) == jsclient.CodeBatchDuplicate:
		// JetStream confirms each stored message as a duplicate, and stores, in order, any that was not in the earlier batch.
		t.oneByOne = true
		t.storeOneByOne(ctx)
	case mayBeStored(ctx, err), isOutdated(err, t.out...):
		for _, o := range t.out {
			o.Last = err
		}
	default:
		for _, o := range t.out {
			o.Err = ToError(err)
		}
	}
}

// storeOneByOne publishes each message individually. With an Idempotency-Key, the first message claims the key, so the others wait for it.
// If it fails, they get its error and are not published.
func (t *atomicBatch) storeOneByOne(ctx context.Context) {
	if first := t.out[0]; first.fingerprint != "" && !first.Stored {
		if t.s.StoreEach(ctx, t.out[:1]); !first.Stored {
			for _, o := range t.out {
				o.Err, o.Last = first.Err, first.Last
			}
			return
		}
	}
	t.s.StoreEach(ctx, t.out)
}

// submit publishes the batch and waits for the acknowledgement. A batch of more than domain.MaxBatch messages is published again only if
// the leader does not know its last deduplication ID, because a repeat would overload a leader that is merely slow.
func (t *atomicBatch) submit(ctx context.Context) (ack jsclient.Ack, err error) {
	if t.call != nil && len(t.out) > domain.MaxBatch {
		last := t.out[len(t.out)-1]
		at, err := t.s.lookupDeduplicationID(ctx, last.Message.Subject, last.deduplicationID())
		switch {
		case errors.Is(err, nats.ErrNoResponders):
			return ack, err
		case err != nil: // the batch is still being stored, or its state is unknown; wait for the response to an earlier attempt
			err = t.call.Committed(ctx, &ack)
			return ack, err
		case at > 0:
			return jsclient.Ack{Sequence: at, Duplicate: true}, nil
		}
	}
	err = t.publish(ctx, &ack)
	return ack, err
}

// publish publishes the batch, and waits for the response to any attempt. That describes the last message; into may be nil.
func (t *atomicBatch) publish(ctx context.Context, into any) error {
	if t.call == nil {
		t.call = t.s.Account.Calls.Expect()
	}
	all := make([]*nats.Msg, len(t.out))
	for i, o := range t.out {
		all[i] = o.Message
	}
	if err := t.put(all); err != nil {
		return err
	}
	return t.call.Committed(ctx, into)
}

func (t *atomicBatch) put(all []*nats.Msg) error {
	if t.id == nil {
		return t.call.PutTogether(all)
	}
	t.attempts++
	return t.call.PutBatch(t.id.Header(t.attempts), all)
}

func (t *atomicBatch) release() {
	if t.call != nil {
		t.call.Cancel()
	}
}
