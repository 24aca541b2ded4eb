package store

import (
	"sync"

	"dms/mapping/domain"
)

// Result is the outcome of publishing one message. If the message is neither stored nor has an error, the call has failed as a whole,
// and the message may still be stored.
type Result struct {
	// ID is the message ID for the client. For a repeated message, it is the ID of the stored one.
	ID     domain.MessageID
	Stored bool  // a quorum has the message
	Err    error // why the message was rejected, or was not tried
	// Sequence is the message's sequence in the queue. Only the strategies that keep an order set it.
	Sequence uint64

	delayed bool       // the message is in the stream of delayed messages
	upTo    uint64     // the sequence of the message, or of the last one in its atomic batch; 0 if unknown
	batch   *sync.Once // shared by the requests that were stored in one atomic batch, or nil
}

// Results has the outcomes of a batch's messages, in their order.
type Results []Result

// LastSequence returns an upper bound on the sequences of the messages that were stored in the queue, or 0 if none is known.
func (all Results) LastSequence() (last uint64) {
	for _, r := range all {
		if r.delayed {
			continue
		}
		seq := max(r.Sequence, r.upTo)
		if r.Stored && seq == 0 {
			return 0
		}
		last = max(last, seq)
	}
	return last
}

// OncePerBatch calls f once for all requests that were stored in one atomic batch with this one. Every caller waits until f has returned.
func (all Results) OncePerBatch(f func()) {
	if len(all) > 0 && all[0].batch != nil {
		all[0].batch.Do(f)
		return
	}
	f()
}
