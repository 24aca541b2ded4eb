package policy

import (
	"time"

	"dms/mapping/domain"
)

// Suspends reports whether the policy of a queue or topic makes the messages for one of its targets wait. t may be nil.
func (p *Policy) Suspends(t *domain.GroupTarget, now time.Time) bool {
	switch {
	case t == nil:
		return false
	case t.Subscriber != "":
		r, err := SubscriberRequest(t.Subscriber, now)
		return err != nil || !p.Evaluate(&r).Allowed
	case p == nil || p.IsTopic():
		return false
	}
	r := Delivery(p.Account, p.Name, now)
	r.Action = Receive
	return !p.Evaluate(&r).Allowed
}

// AdmitsTopic reports whether the policy of a queue lets a topic of another account deliver to it.
func (p *Policy) AdmitsTopic(account, topic string, now time.Time) bool {
	if p == nil || p.grantees[account] == "" {
		return false
	}
	r := Delivery(account, domain.TopicPrefix+topic, now)
	r.From = p.grantees[account]
	return p.Evaluate(&r).Allowed
}
