package forward

import (
	"context"
	"fmt"
	"time"

	"dms/mapping/policy"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
)

// denial returns why the policy of q denies an action to the target, or "". It confirms a denial with the current policy.
func (t *QueueTarget) denial(ctx context.Context, q *store.Queue, action policy.Action, count int) (string, error) {
	p, err := t.Project.Policy(ctx, q, policy.ForOwner(action))
	if err != nil || !p.MayDeny(action) {
		return "", err
	}
	r := policy.Delivery(p.Account, t.Source.Name, time.Now())
	r.Action = action
	p, d, err := t.Project.Decide(ctx, q, &r, policy.ForOwner(action))
	if err != nil || d.Allowed {
		return "", err
	}
	if t.Project.Host.Denied != nil {
		t.Project.Host.Denied(p.ActionName(action), count)
	}
	// The reason names no queue, because its readers may not be allowed to know the other one.
	return fmt.Sprintf("statement %q denies %s", d.Statement, p.ActionName(action)), nil
}

// CheckSource returns an error while the policy of the source queue denies that the target receives its messages, which then wait.
// A topic's policy decides only who may subscribe. It is safe for concurrent use.
func (t *QueueTarget) CheckSource(ctx context.Context) error {
	if t.Source.IsTopic() {
		return nil
	}
	reason, err := t.denial(ctx, t.Source, policy.Receive, 1)
	if reason != "" {
		return errcode.Errorf(errcode.AccessDenied, "the queue's policy holds back its messages: %s", reason)
	}
	return err
}

// admit reports whether the policy of a queue lets the target store the remaining messages there. If not, it sets their reasons.
func (t *QueueTarget) admit(ctx context.Context, b *Batch, to *store.Queue) (bool, error) {
	count := 0
	for range b.remaining {
		count++
	}
	reason, err := t.denial(ctx, to, policy.Send, count)
	if reason == "" {
		return err == nil, err
	}
	for i := range b.remaining {
		b.Reasons[i] = "the target queue's policy rejects the message: " + reason
	}
	return false, nil
}
