package mapping

import (
	"context"
	"time"

	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/mapping/schema"
	"dms/mapping/store"
)

// addSharing adds what access policies mean for a queue's subscriptions across projects. out must have all groups of r, in order.
func (f *statsCollector) addSharing(ctx context.Context, q *store.Queue, r *schema.Record, out *domain.QueueStats) error {
	if len(r.SharedTopics) == 0 && !r.DeliversToOtherProjects() {
		return nil
	}
	p, err := f.s.store.Policy(ctx, q, policy.LastKnown)
	if err != nil {
		return err
	}
	if accountOf := f.s.store.Host.AccountOf; accountOf != nil {
		out.Account = accountOf(q.Ref.Project)
	}
	now := time.Now()
	for i, g := range r.Groups {
		if t := g.Routing().Target; t != nil && t.Queue.Project != "" {
			stats := &out.Groups[i]
			stats.Subscriber, stats.Requested = t.Queue, t.Subscriber != ""
			stats.Redirects, stats.Suspended = t.DeadLetter.Name != "", p.Suspends(t, now)
		}
	}
	for _, arn := range r.SharedTopics {
		account, name := policy.SplitARN(arn)
		out.SharedTopics = append(out.SharedTopics, domain.SharedTopicRef{Account: account, Name: name, Denied: !p.AdmitsTopic(account, name, now)})
	}
	return nil
}
