package rest

import (
	"math"

	"dms/mapping/domain"
	"dms/monitor/sample"
)

// accountItem divides a group's messages into its backlog and their outcomes.
type accountItem struct {
	Messages     int64  `json:"messages"`
	Backlog      int64  `json:"backlog"`
	Acknowledged *int64 `json:"acknowledged"`
	DeadLettered *int64 `json:"dead_lettered"`
	Filtered     *int64 `json:"filtered"`
	Discarded    *int64 `json:"discarded"`
	Skipped      *int64 `json:"skipped"`
	Expired      *int64 `json:"expired"`
	Unknown      int64  `json:"unknown"`
	Complete     bool   `json:"complete"`
}

type outcomesItem struct {
	accountItem
	Redriven     accountItem `json:"redriven"`
	FilterErrors int64       `json:"filter_errors"`
}

func newOutcomesItem(o *domain.GroupOutcomes) *outcomesItem {
	if o == nil {
		return nil
	}
	return &outcomesItem{newAccountItem(o.Account), newAccountItem(o.Redriven), o.FilterErrors}
}

func newAccountItem(a domain.Account) accountItem {
	known := func(n int64) *int64 {
		if n == 0 && a.Incomplete {
			return nil
		}
		return &n
	}
	return accountItem{
		Messages: a.Backlog + a.Sum(), Backlog: a.Backlog, Acknowledged: known(a.Acknowledged), DeadLettered: known(a.DeadLettered),
		Filtered: known(a.Filtered), Discarded: known(a.Discarded), Skipped: known(a.Skipped), Expired: known(a.Expired),
		Unknown: a.Unknown, Complete: !a.Incomplete,
	}
}

// groupFlow shows a group's health, whether it loses messages, and why its backlog grows or shrinks.
type groupFlow struct {
	Health    string   `json:"health"`
	Discarded *int64   `json:"recently_discarded"`
	Expired   *int64   `json:"recently_expired"`
	In        *float64 `json:"in_per_second"`
	Out       *float64 `json:"out_per_second"`

	HealthReason   string     `json:"health_reason"`
	HealthSince    *timestamp `json:"health_since"`
	NeedsAttention bool       `json:"needs_attention"`
}

func newGroupFlow(h sample.Health, latest sample.Row) groupFlow {
	value := func(column int) *int64 {
		if n, ok := latest.Value(column); ok {
			return &n
		}
		return nil
	}
	perSecond := func(column int) *float64 {
		if n := value(column); n != nil {
			return new(math.Round(float64(*n)/60*100) / 100)
		}
		return nil
	}
	return groupFlow{
		Health: h.Value, HealthReason: h.Reason, HealthSince: timestampOrNil(h.Since), NeedsAttention: h.NeedsAttention(),
		Discarded: value(sample.RecentlyDiscarded), Expired: value(sample.RecentlyExpired),
		In: perSecond(sample.InPerMinute), Out: perSecond(sample.OutPerMinute),
	}
}
