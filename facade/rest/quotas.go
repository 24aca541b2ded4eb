package rest

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"dms/facade/api"
	"dms/facade/middleware"
	"dms/facade/service"
	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/panics"
)

const (
	// originalMaxQueues is the highest queue quota of the original API.
	originalMaxQueues = 500

	usageReaders = 8
	usageTimeout = 20 * time.Second // for one page of projects
)

func (a *Adapter) showQuotas(c *middleware.Call) error {
	withStorage := c.Query.Flag("include_storage", false)
	withTopics := c.Query.Flag("include_topics", false)
	withLimits := c.Query.Flag("include_limits", false)
	withRates := c.Query.Flag("include_rates", false)
	if c.Query.Err != nil {
		return c.Query.Err
	}
	used, err := a.readUsage(c.Context(), c.Project.ID, withStorage)
	if err != nil {
		return err
	}
	var list api.Quotas
	limits := c.Project.Limits
	list.Quotas.Resources = []api.ResourceQuota{{
		Type: "queue", Quota: count(limits.Queues), Used: count(used.Queues), Min: 0, Max: count(max(originalMaxQueues, limits.Queues)),
	}}
	if withStorage {
		list.Quotas.Storage = &api.Quota{Quota: limits.StoredBytes, Used: used.StoredBytes}
	}
	if withTopics {
		list.Quotas.Topics = &api.TopicQuota{Quota: limits.AllowedTopics(), Used: used.Topics, SubscriptionsPerTopic: limits.SubscriptionLimit()}
	}
	if withLimits {
		alarms, _, err := a.Alarms.Alarms(c.Context(), c.Project.ID)
		if err != nil {
			return err
		}
		list.Quotas.Alarms = &api.Quota{Quota: int64(cmp.Or(limits.Alarms, a.Alarms.MaxAlarms())), Used: int64(len(alarms))}
		list.Quotas.Limits = &api.FixedLimits{
			SendBytes: domain.MaxMessageSize, MessagesPerSend: domain.MaxBatch, DelaySeconds: int64(domain.MaxDelay / time.Second),
			GroupsPerQueue: limits.GroupsPerQueue,
		}
	}
	if withRates {
		traffic, err := a.Stats.ProjectTraffic(c.Context(), c.Project.ID)
		if err != nil {
			return errcode.Wrap(errcode.Unavailable, err)
		}
		list.Quotas.Rates = &api.RateQuotas{
			RequestsPerSecond: limits.RequestsPerSecond, BytesPerSecond: limits.BytesPerSecond, Traffic: roundTraffic(traffic[c.Project.ID]),
		}
	}
	return c.JSON(http.StatusOK, list)
}

func (a *Adapter) readUsage(ctx context.Context, id tenancy.ProjectID, withStorage bool) (api.ProjectUsage, error) {
	queues, err := a.Broker.SelectQueues(ctx, id, domain.NamesOnly, service.Unlimited, anyQueue)
	topics := domain.CountTopics(queues)
	used := api.ProjectUsage{Queues: len(queues) - topics, Topics: topics}
	if err != nil || !withStorage {
		return used, err
	}
	if used.StoredBytes, err = a.StoredBytes(ctx, id); err != nil {
		return used, errcode.Wrap(errcode.Unavailable, err)
	}
	return used, nil
}

// addUsage fills in the usage of projects if the request asks for it. An unavailable project gets none, and does not fail the list.
func (a *Adapter) addUsage(c *middleware.Call, projects []api.Project) error {
	if !c.Query.Flag("include_usage", false) {
		return c.Query.Err
	}
	ctx, cancel := context.WithTimeout(c.Context(), usageTimeout)
	defer cancel()
	var readers panics.Group
	readers.SetLimit(usageReaders)
	for i := range projects {
		readers.Go(func() error {
			used, err := a.readUsage(ctx, projects[i].ID, true)
			if err == nil {
				projects[i].Usage = &used
			}
			return err
		})
	}
	if err := readers.Wait(); err != nil {
		a.Log.WarnContext(ctx, "failed to read the usage of a project", "err", err)
	}
	return c.Query.Err
}
