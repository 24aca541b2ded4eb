package project

import (
	"context"

	"dms/mapping/layout"
	"dms/tenancy/streams"

	"github.com/nats-io/nats.go"
)

// atomicBatch stores messages as one atomic batch of JetStream: all of them or none.
type atomicBatch struct {
	s        *Project
	out      []*Outgoing
	call     *streams.Call   // once it was published
	oneByOne bool            // the batch was stored before, and each message is asked for
	id       *layout.BatchID // set if the IDs of the messages derive from it
	attempts int
}

// store makes one attempt. The ids of the messages stay what they are, so a batch that is
// repeated after a lost answer is refused as a duplicate, which means that it is stored.
func (t *atomicBatch) store(ctx context.Context) {
	if t.oneByOne {
		t.storeOneByOne(ctx)
		return
	}
	if t.out[0].Stored || t.out[0].Err != nil {
		return
	}
	var last streams.Ack
	err := t.publish(ctx, &last)
	switch {
	case err == nil:
		for _, o := range t.out {
			o.Stored, o.storedBy = true, last.Sequence
		}
	case streams.Code(err) == streams.CodeBatchDuplicate:
		// One by one, in order, a stored message is answered as a duplicate, and
		// one that was not part of the earlier batch is stored now.
		t.oneByOne = true
		t.storeOneByOne(ctx)
	case mayBeStored(ctx, err), isOutdated(err):
		for _, o := range t.out {
			o.Last = err
		}
	default:
		for _, o := range t.out {
			o.Err = ToError(err)
		}
	}
}

// storeOneByOne tries to store each message by itself. In a request with an Idempotency-Key the first message
// decides: until it is stored, the others are not sent, and have its error.
func (t *atomicBatch) storeOneByOne(ctx context.Context) {
	if first := t.out[0]; first.request != "" && !first.Stored {
		if t.s.StoreEach(ctx, t.out[:1]); !first.Stored {
			for _, o := range t.out {
				o.Err, o.Last = first.Err, first.Last
			}
			return
		}
	}
	t.s.StoreEach(ctx, t.out)
}

// publish publishes the batch, for the first time or again, and waits for an answer to any of these attempts. The answer,
// which is about the last message, is decoded unless into is nil.
func (t *atomicBatch) publish(ctx context.Context, into any) error {
	if t.call == nil {
		t.call = t.s.Calls.Expect()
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

// forget stops waiting for an answer.
func (t *atomicBatch) forget() {
	if t.call != nil {
		t.call.Forget()
	}
}
