package store

import (
	"slices"

	"dms/mapping/domain"
)

// Strategy says how the messages of a batch are stored, and what happens to those that follow a failed one.
type Strategy int

const (
	// Independent messages do not wait for each other. A FIFO queue stores the undelayed ones atomically.
	Independent Strategy = iota
	// Together is Independent after one attempt to store many messages atomically, which is faster. They must not be delayed.
	Together

	// The next three store undelayed messages in order, and return their sequences. After a retryable failure, none of them stores
	// a later message, because that would overtake the retry.

	// SkipRejected continues after a message that is rejected for good.
	SkipRejected
	// FailFollowing gives a rejected message's error to all later ones.
	FailFollowing
	// StopAtError returns the first error of any kind as that of the whole batch.
	StopAtError

	// The last three need the preparation of NewBatch.

	// keyed stores a request with an Idempotency-Key. Its first message claims the key, and each message has a deduplication ID.
	keyed
	// sharedID stores the messages as one atomic batch with a single deduplication ID, which saves memory on every replica.
	sharedID
	// bulk is sharedID for more than domain.MaxBatch messages. Their IDs derive from the ID of the batch, and need no header.
	bulk
)

// Batch holds messages for one queue, ready to be published.
type Batch struct {
	Messages []*Outgoing
	Strategy Strategy

	bulkID *bulkID // set for the strategy bulk
}

// strategyOf chooses how to store a send request. fingerprint is empty without an Idempotency-Key.
func strategyOf(req domain.Send, fingerprint string) Strategy {
	shareable := canShareID(req)
	switch {
	case shareable && len(req.Messages) > domain.MaxBatch:
		return bulk
	case shareable:
		return sharedID
	case fingerprint != "":
		return keyed
	case req.InOrder && req.Strict:
		return FailFollowing
	case req.InOrder:
		return SkipRejected
	}
	return Independent
}

// NewBatch prepares the messages of a send request. fingerprint identifies the request's content, and is empty without an
// Idempotency-Key.
func NewBatch(q *Queue, req domain.Send, fingerprint string) Batch {
	strategy := strategyOf(req, fingerprint)
	if strategy == bulk {
		return newBulk(q, req, fingerprint)
	}
	b := Batch{Messages: make([]*Outgoing, len(req.Messages)), Strategy: strategy}
	for i, m := range req.Messages {
		id := MessageID(q.Ref, req.Key, i)
		if fingerprint == "" {
			b.Messages[i] = NewOutgoing(q, m, id)
		} else {
			b.Messages[i] = newIdempotent(q, m, id, fingerprint)
		}
	}
	return b
}

// Delayed returns the messages that go to the stream of delayed messages.
func (b Batch) Delayed() []*Outgoing {
	if !slices.ContainsFunc(b.Messages, func(o *Outgoing) bool { return o.Delayed }) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(b.Messages), func(o *Outgoing) bool { return !o.Delayed })
}
