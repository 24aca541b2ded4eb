package cli

import (
	"context"
	"fmt"
	"net/http"

	"dms/facade/api"
	"dms/tenancy/base/ratelimit"

	"github.com/spf13/cobra"
)

const quotasPath = "/quotas?include_storage=true&include_topics=true&include_limits=true&include_rates=true"

func newQuota() *cobra.Command {
	cmd := call("quota", "Show the project's usage and quotas", func(s *session, _ []string) error {
		return showView(s, http.MethodGet, quotasPath, nil, func(all api.Quotas) (v view) {
			q, topics := all.Quotas, api.Value(all.Quotas.Topics)
			v.add("Storage", storageText(api.Value(q.Storage)))
			for _, queues := range q.Resources {
				v.add("Queues", fmt.Sprintf("%d of %d", queues.Used, queues.Quota))
			}
			v.add("Topics", fmt.Sprintf("%d of %d", topics.Used, topics.Quota))
			v.add("Subscriptions", fmt.Sprintf("at most %d per topic", topics.SubscriptionsPerTopic))
			if q.Alarms != nil {
				v.add("Alarms", fmt.Sprintf("%d of %d", q.Alarms.Used, q.Alarms.Quota))
			}
			if r := q.Rates; r != nil {
				addRates(&v, r.RequestsPerSecond, r.BytesPerSecond, r.Traffic)
			}
			return v
		})
	}, "dms quota")
	cmd.Long = `Show the project's usage and quotas. Sends fail while the storage quota is used up.
Sends beyond a rate quota are rejected with an error that SDKs retry; consumers are exempt.
An operator changes quotas with "dms project update".`
	return cmd
}

// addRates adds a project's rate quotas, where 0 means none, with its traffic.
func addRates(v *view, requests int, bytes int64, t ratelimit.Traffic) {
	sends, sent := perSecond(t.Sends)+" per second", byteSize(int64(t.SentBytes))+" per second"
	if requests > 0 {
		sends += ", at most " + number(requests)
	}
	if bytes > 0 {
		sent += ", at most " + byteSize(bytes)
	}
	v.add("Sends", sends)
	v.add("Sent data", sent)
	if t.RecentlyRejected > 0 {
		v.add("Rejected", fmt.Sprintf("%s requests in the last 15 minutes, %s of them by the rate quotas; now %s per second",
			number(t.RecentlyRejected), number(t.RecentlyRateLimited), perSecond(t.Rejected)))
	}
}

func perSecond(rate float64) string { return rateCell(&rate) }

func storageText(q api.Quota) string {
	return fmt.Sprintf("%s of %s (%d%%)", byteSize(q.Used), byteSize(q.Quota), percentUsed(q))
}

func percentUsed(q api.Quota) int { return int(100 * float64(q.Used) / float64(max(q.Quota, 1))) }

func (s *session) storageQuota(ctx context.Context) (api.Quota, error) {
	var all api.Quotas
	err := s.Call(ctx, http.MethodGet, quotasPath, nil, &all)
	return api.Value(all.Quotas.Storage), err
}

// usageCells returns the cells for storage, queues and topics. Where the usage is unknown, they give the quotas alone.
func usageCells(p api.Project) (storage, queues, topics string) {
	l, u := p.Limits, p.Usage
	if u == nil {
		return "at most " + byteSize(l.StoredBytes), "at most " + number(l.Queues), "at most " + number(l.Topics)
	}
	return storageText(api.Quota{Quota: l.StoredBytes, Used: u.StoredBytes}), fmt.Sprintf("%d of %d", u.Queues, l.Queues), fmt.Sprintf("%d of %d", u.Topics, l.Topics)
}

func describeProject(p api.Project) (v view) {
	storage, queues, topics := usageCells(p)
	v.add("Name", p.Name)
	v.add("ID", string(p.ID))
	v.add("Account", p.Account)
	v.add("State", stateOf(p))
	if p.Health != nil {
		v.add("Health", healthCell(p))
	}
	v.add("Storage", storage)
	v.add("Queues", queues)
	v.add("Topics", topics)
	v.add("Groups", fmt.Sprintf("at most %d per queue", p.Limits.GroupsPerQueue))
	v.add("Subscriptions", fmt.Sprintf("at most %d per topic", p.Limits.SubscriptionsPerTopic))
	if p.Limits.Alarms > 0 {
		v.add("Alarms", "at most "+number(p.Limits.Alarms))
	}
	if l := p.Limits; p.Traffic != nil {
		addRates(&v, l.RequestsPerSecond, l.BytesPerSecond, *p.Traffic)
	} else if l.RequestsPerSecond > 0 || l.BytesPerSecond > 0 {
		v.add("Rate quota", rateQuotaCell(l))
	}
	v.add("Access key", api.Value(p.AccessKey).ID)
	v.add("Secret", api.Value(p.AccessKey).Secret)
	return v
}
