package forward

import (
	"context"
	"time"

	"dms/mapping/dms"
)

// signingSubscription is a dms.Subscription whose copies have a signature.
type signingSubscription interface {
	// Signer may wait for a key. Its function returns the subscription that renders the given message. All errors are transient.
	Signer(ctx context.Context, topic map[string]string) (func(dms.Published) (dms.Subscription, error), error)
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
	b.signed = make([]dms.Subscription, len(b.Messages))
	begun := time.Now()
	for i, m := range b.remaining {
		if err := s.filter.Acquire(ctx, 1); err != nil {
			return err
		}
		func() {
			defer s.filter.Release(1)
			b.signed[i], err = sign(Published(m, b.Kind))
		}()
		if err != nil || time.Since(begun) >= maxFilterTime {
			b.shorten(i + 1)
			break
		}
	}
	return err
}
