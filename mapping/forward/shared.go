package forward

import (
	"context"
	"errors"
	"time"

	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/mapping/quota"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// Partners opens the queues of other projects.
type Partners interface {
	// WithSharedQueue calls f with a queue whose policy allows the delivery, and returns QueueNotFound if there is none.
	WithSharedQueue(ctx context.Context, d domain.Destination, delivery policy.Request, f func(*store.Project, Notifier, *store.Queue) error) error
}

// Both projects read these reasons, so they reveal nothing that a grant does not.
const (
	reasonNotShared = "the queue does not exist, or its policy does not allow this topic"
	reasonFull      = "the queue or its project is full"
	reasonFrozen    = "the queue's project is frozen or has moved"
	reasonRevoked   = "the topic's policy no longer allows the subscription, so its messages wait"
	reasonInactive  = "the topic's grant is not in effect for this subscription: set the topic's policy again, or subscribe again"
)

// deliverShared is Deliver for a subscribed queue of another project.
func (t *QueueTarget) deliverShared(ctx context.Context, b *Batch, s Selector, target *domain.GroupTarget) error {
	switch reason, err := t.checkSubscriber(ctx, target); {
	case err != nil:
		return err
	case reason != "":
		return b.refuse(reason)
	}
	err := t.storeShared(ctx, b, s, target, target.Queue, Delivered)
	if missing := store.Has(err, errcode.QueueNotFound); (missing || isFull(err)) && target.DeadLetter.Project != "" {
		reason := reasonFull
		if b.TargetMissing = missing; missing {
			reason = reasonNotShared
		}
		for i := range b.remaining {
			b.Reasons[i] = reason
		}
		err = t.storeShared(ctx, b, s, target, target.DeadLetter, Redirected)
	}
	switch {
	case err == nil:
		return nil
	case store.Has(err, errcode.QueueNotFound):
		return b.refuse(reasonNotShared)
	case store.Has(err, errcode.QuotaExceeded):
		return b.refuse(reasonFull)
	case errors.Is(err, quota.ErrQueueFull): // no measurement has confirmed it
		return errcode.Errorf(errcode.Unavailable, "%s", reasonFull)
	case errors.Is(err, tenancy.ErrFrozen):
		return b.refuse(reasonFrozen)
	}
	return errcode.Wrap(errcode.Unavailable, err) // which hides the other project's message
}

// checkSubscriber returns why the topic's policy would not allow the request that created the subscription, or "".
func (t *QueueTarget) checkSubscriber(ctx context.Context, target *domain.GroupTarget) (reason string, _ error) {
	if target.Subscriber == "" { // the topic's own project has created it
		return "", nil
	}
	r, err := policy.SubscriberRequest(target.Subscriber, time.Now())
	if err != nil {
		return "", err
	}
	p, d, err := t.Project.Decide(ctx, t.Source, &r, policy.Notified)
	switch {
	case err != nil || d.Allowed:
		return "", err
	case t.Project.Host.AccountOf == nil, d.Statement == "" && p.Offers(&r):
		return reasonInactive, nil
	}
	return reasonRevoked, nil
}

// storeShared is store in the account of the destination's project.
func (t *QueueTarget) storeShared(ctx context.Context, b *Batch, s Selector, target *domain.GroupTarget, d domain.Destination, result Result) error {
	accountOf := t.Project.Host.AccountOf
	if accountOf == nil { // no policy is enforced, so none grants
		return &errcode.Error{Code: errcode.QueueNotFound}
	}
	r := policy.Delivery(accountOf(t.Project.ID), t.Source.Name, time.Now())
	r.From = t.Project.ID
	return t.Partners.WithSharedQueue(ctx, d, r, func(p *store.Project, n Notifier, q *store.Queue) error {
		if target.CheckQueue(t.Source.Queue, q.Queue) != nil {
			return &errcode.Error{Code: errcode.QueueNotFound}
		}
		if err := p.Memory.AdmitSend(ctx); err != nil {
			return err
		}
		if result == Redirected {
			if err := markDeadLetterQueue(ctx, p, q); err != nil {
				return err
			}
		}
		other := QueueTarget{Project: p, Notifier: n, Source: t.Source, Group: t.Group, sender: r.Account}
		return other.store(ctx, b, s, q, result)
	})
}

func markDeadLetterQueue(ctx context.Context, p *store.Project, q *store.Queue) error {
	r, err := p.RecordOf(ctx, q)
	if err == nil && !r.SharedDeadLetters {
		_, err = p.Change(ctx, q, func(r *schema.Record) error {
			r.SharedDeadLetters = true
			return nil
		})
	}
	return err
}
