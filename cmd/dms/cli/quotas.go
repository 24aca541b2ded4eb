package cli

import (
	"context"
	"fmt"
	"net/http"

	"dms/facade/api"

	"github.com/spf13/cobra"
)

const quotasPath = "/quotas?include_storage=true&include_topics=true"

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
			return v
		})
	}, "dms quota")
	cmd.Long = `Show the project's usage and quotas. Sends fail while the storage quota is used up.
An operator changes quotas with "dms project update".`
	return cmd
}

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
	v.add("State", stateOf(p))
	v.add("Storage", storage)
	v.add("Queues", queues)
	v.add("Topics", topics)
	v.add("Groups", fmt.Sprintf("at most %d per queue", p.Limits.GroupsPerQueue))
	v.add("Subscriptions", fmt.Sprintf("at most %d per topic", p.Limits.SubscriptionsPerTopic))
	if p.Limits.Alarms > 0 {
		v.add("Alarms", "at most "+number(p.Limits.Alarms))
	}
	v.add("Access key", api.Value(p.AccessKey).ID)
	v.add("Secret", api.Value(p.AccessKey).Secret)
	return v
}

func projectTable(projects []api.Project) [][]string {
	table := [][]string{{"ID", "NAME", "STORAGE", "QUEUES", "TOPICS", "STATE"}}
	for _, p := range projects {
		storage, queues, topics := usageCells(p)
		table = append(table, []string{string(p.ID), p.Name, storage, queues, topics, stateOf(p)})
	}
	return table
}
