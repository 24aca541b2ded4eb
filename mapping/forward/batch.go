package forward

import (
	"context"
	"sync/atomic"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/schema"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"
)

type Result uint8

const (
	Undelivered   Result = iota // it returns to the group, and counts no failure
	Delivered                   // the target has it
	Filtered                    // it does not match the filter
	Undeliverable               // it becomes a dead letter of the group
	Redirected                  // the subscription's dead-letter queue has it
	Discarded                   // it waited for another project, and its own project or topic was nearly full
)

// Outcome returns the outcome with which a message is settled. It does not apply to Undelivered and Undeliverable.
func (r Result) Outcome() groupstate.Outcome {
	return [...]groupstate.Outcome{Delivered: groupstate.Acknowledged, Filtered: groupstate.Filtered, Redirected: groupstate.DeadLettered, Discarded: groupstate.Discarded}[r]
}

// A Batch is the messages of one lease, with a result for each.
type Batch struct {
	ID       uint64 // of the lease
	Kind     domain.Kind
	Gen      uint32 // of the group
	Messages []jsclient.Message

	Results       []Result
	Reasons       []string       // why a message did not reach the target; never contains message content
	TargetMissing bool           // the target queue does not exist
	Destination   domain.QueueID // the queue in which copies were stored, unless it is in another project
	Refusal       *errcode.Error // why another project takes none of the remaining messages

	letter *schema.DeadLetter    // the facts of the only message, if an HTTP target has given up on it
	signed []domain.Subscription // renders each message after SignBatch; nil for unsigned copies
}

// NewBatch returns a batch whose messages are all Undelivered.
func NewBatch(id uint64, kind domain.Kind, gen uint32, messages []jsclient.Message) *Batch {
	return &Batch{ID: id, Kind: kind, Gen: gen, Messages: messages, Results: make([]Result, len(messages)), Reasons: make([]string, len(messages))}
}

// remaining yields the Undelivered messages.
func (b *Batch) remaining(yield func(int, jsclient.Message) bool) {
	for i, m := range b.Messages {
		if b.Results[i] == Undelivered && !yield(i, m) {
			return
		}
	}
}

// shorten keeps the first n messages. The others return to the group when the lease ends.
func (b *Batch) shorten(n int) {
	b.Messages, b.Results, b.Reasons = b.Messages[:n], b.Results[:n], b.Reasons[:n]
}

func (b *Batch) reject(i int, reason string) { b.Results[i], b.Reasons[i] = Undeliverable, reason }

// rejectRemaining makes dead letters of the Undelivered messages, which must have their reasons.
func (b *Batch) rejectRemaining() {
	for i := range b.remaining {
		b.Results[i] = Undeliverable
	}
}

// refuse lets the Undelivered messages wait for another project, and returns the error that both projects see.
func (b *Batch) refuse(reason string) error {
	b.Refusal = errcode.Errorf(errcode.Unavailable, "%s", reason)
	return b.Refusal
}

// Discard gives up the refused messages up to sequence last. limit names the limit that is nearly reached.
func (b *Batch) Discard(last uint64, limit string) {
	reason := b.Refusal.Message + "; the oldest messages are discarded while more than 90% of " + limit + " is used"
	for i, m := range b.remaining {
		if m.Seq <= last {
			b.Results[i], b.Reasons[i] = Discarded, reason
			b.Refusal.Message = reason
		}
	}
}

func (b *Batch) payloadBytes() (n int64) {
	for _, m := range b.Messages {
		n += int64(len(m.Payload))
	}
	return n
}

// Copies returns the number of messages that were stored in a queue, and the size of their payloads.
func (b *Batch) Copies() (n, bytes int) {
	for i, r := range b.Results {
		if r == Delivered || r == Redirected {
			n, bytes = n+1, bytes+len(b.Messages[i].Payload)
		}
	}
	return n, bytes
}

// Totals are the routing counters of a node since it started. They are safe for concurrent use.
type Totals struct {
	FailedAttempts, TooCostly                    atomic.Int64
	delivered, filtered, discarded, deadLettered atomic.Int64
}

// Count adds the results of a settled batch to the totals and to the status of its target.
func (t *Totals) Count(b *Batch, status *domain.TargetStatus, now time.Time) {
	for i, r := range b.Results {
		if t.Add(r, 1, status); r == Delivered {
			status.LastSuccess = now
		}
		if r != Undelivered && b.Reasons[i] != "" {
			status.LastError, status.LastErrorAt = b.Reasons[i], now
		}
	}
}

// Add counts n messages with one result.
func (t *Totals) Add(r Result, n int64, status *domain.TargetStatus) {
	switch r {
	case Undeliverable, Redirected:
		status.DeadLettered += n
		t.deadLettered.Add(n)
	case Delivered:
		status.Delivered += n
		t.delivered.Add(n)
	case Filtered:
		status.Filtered += n
		t.filtered.Add(n)
	case Discarded:
		status.Discarded += n
		t.discarded.Add(n)
	}
}

func (t *Totals) Snapshot() domain.RoutingTotals {
	return domain.RoutingTotals{
		Delivered: t.delivered.Load(), Filtered: t.filtered.Load(), Discarded: t.discarded.Load(), DeadLettered: t.deadLettered.Load(),
		FailedAttempts: t.FailedAttempts.Load(), TooCostly: t.TooCostly.Load(),
	}
}

// signingSubscription is a domain.Subscription whose copies have a signature.
type signingSubscription interface {
	// Signer may wait for a key. Its function returns the subscription that renders the given message. All errors are transient.
	Signer(ctx context.Context, topic map[string]string) (func(domain.Published) (domain.Subscription, error), error)
}

// SignBatch signs the remaining messages if the subscription requires it. topic is the Queue.SQS of their queue. Signatures cost
// as much CPU as filters, so it uses the slots, and shortens the batch, as FilterBatch does.
func (s *Slots) SignBatch(ctx context.Context, by Selector, b *Batch, topic map[string]string) error {
	subscription, ok := by.subscription.(signingSubscription)
	if !ok {
		return nil
	}
	defer s.lendNodeSlot(b.payloadBytes())()
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	sign, err := subscription.Signer(ctx, topic)
	if err != nil {
		return err
	}
	b.signed = make([]domain.Subscription, len(b.Messages))
	started := time.Now()
	for i, m := range b.remaining {
		if err := s.filter.Acquire(ctx, 1); err != nil {
			return err
		}
		func() {
			defer s.filter.Release(1)
			b.signed[i], err = sign(Published(m, b.Kind))
		}()
		if err != nil || time.Since(started) >= maxFilterTime {
			b.shorten(i + 1)
			break
		}
	}
	return err
}
