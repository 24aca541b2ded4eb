package rest

import (
	"math"
	"net/http"

	"dms/facade/api"
	"dms/facade/apierror"
	"dms/facade/middleware"
	"dms/facade/service"
	"dms/facade/service/snstopic"
	"dms/mapping/domain"
	"dms/monitor/sample"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// groupHistories leaves out the references to queues that the caller may not see.
func groupHistories(c *middleware.Call, all []domain.GroupHistory) []api.GroupHistory {
	visible := func(r *domain.MessageRef) *api.MessageRef {
		if r == nil || r.ID == "" || !c.MayObserve(r.Queue) {
			return nil
		}
		return &api.MessageRef{Queue: string(r.Queue), Name: r.Name, ID: string(r.ID), Confirmed: r.Confirmed}
	}
	return convert(all, func(g domain.GroupHistory) api.GroupHistory {
		item := api.GroupHistory{
			Group: string(g.Group), Name: g.Name, State: string(g.State), Outcome: string(g.Outcome), Until: timestamp(g.Until), Failures: g.Failed,
			LastError: g.LastError, Dead: newDeadItem(g.Dead), DeadSequence: g.DeadSequence, Copy: visible(g.Copy), DeadLetterCopy: visible(g.DeadLetterCopy),
		}
		if r := g.Redriven; r != nil {
			item.Redriven = &api.Redriven{State: string(r.State), Outcome: string(r.Outcome)}
		}
		return item
	})
}

// explain adds why groups filtered out or skipped a message. Reasons can quote it, so the caller must be allowed to test filters.
func (a *Adapter) explain(c *middleware.Call, seq uint64, groups []api.GroupHistory) error {
	for i := range groups {
		g, outcome := &groups[i], domain.Outcome(groups[i].Outcome)
		if outcome == domain.OutcomeSkipped && g.State == string(domain.Skipped) {
			g.Reason = "the group starts after this message"
			continue
		}
		if outcome != domain.OutcomeFiltered && outcome != domain.OutcomeSkipped {
			continue
		}
		v, err := a.Broker.TestFilter(c.Context(), c.Queue, domain.FilterTest{Group: domain.GroupID(g.Group), Sequence: seq})
		switch {
		case apierror.Is(err, errcode.MessageNotFound), apierror.Is(err, errcode.GroupNotFound): // it was deleted just now
		case err != nil:
			return err
		case outcome == domain.OutcomeSkipped && v.Reason != snstopic.ReasonUnconfirmed:
		case v.Delivers():
			g.Reason = "the filter has changed; the current one matches the message"
		default:
			g.Reason = v.Reason
		}
	}
	return nil
}

// locateMessage finds a message by its ID. Only a caller that may inspect the queue gets its contents, because a consumer could not
// otherwise read a settled message.
func (a *Adapter) locateMessage(c *middleware.Call) error {
	if err := c.CheckData(middleware.ReadsContents, c.Queue.Queue, "finding a message"); err != nil {
		return err
	}
	c.Info.Inspects = true
	id, err := parseMessageID(c.Item)
	c.Query.Reject(err)
	req := domain.Locate{ID: id, Cursor: c.Query.Single("cursor")}
	explain := c.Query.Flag("explain", false)
	if c.Query.Err != nil {
		return c.Query.Err
	}
	req.MayRead = c.MayRead
	release, err := a.gate.ReserveMemory(c, tenancy.MemoryResponses, middleware.ScanMemory)
	if err != nil {
		return err
	}
	defer release()
	found, err := a.Broker.Locate(c.Context(), c.Queue, req)
	if err != nil {
		return err
	}
	if service.CheckContents(c, found.Groups) != nil {
		found.Message = nil
	}
	item := api.Location{Status: string(found.Presence), Sequence: found.Sequence, Groups: groupHistories(c, found.Groups), Scanned: found.Scanned, Next: found.Next}
	if found.Message != nil {
		item.Due = timestamp(found.Message.Due)
	}
	if explain && found.Message != nil && found.Sequence > 0 {
		if err := a.explain(c, found.Sequence, item.Groups); err != nil {
			return err
		}
	}
	body := mustJSON(item)
	if found.Message != nil && c.May(tenancy.Inspect, c.Queue.Queue) {
		body = append(a.appendPeeked(c, append(body[:len(body)-1], `,"message":`...), *found.Message), '}')
	}
	_ = middleware.WriteJSON(c.Writer, http.StatusOK, body)
	return nil
}

func newOutcomesItem(o *domain.GroupOutcomes) *api.Outcomes {
	if o == nil {
		return nil
	}
	return &api.Outcomes{Account: newAccountItem(o.Account), Redriven: newAccountItem(o.Redriven), FilterErrors: o.FilterErrors}
}

func newAccountItem(a domain.Account) api.Account {
	known := func(n int64) *int64 {
		if n == 0 && a.Incomplete {
			return nil
		}
		return &n
	}
	return api.Account{
		Messages: a.Backlog + a.Sum(), Backlog: a.Backlog, Acknowledged: known(a.Acknowledged), DeadLettered: known(a.DeadLettered),
		Filtered: known(a.Filtered), Discarded: known(a.Discarded), Skipped: known(a.Skipped), Expired: known(a.Expired),
		Unknown: a.Unknown, Complete: !a.Incomplete,
	}
}

func newGroupFlow(h sample.Health, latest sample.Row) api.GroupFlow {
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
	return api.GroupFlow{
		Health: h.Value, HealthReason: h.Reason, HealthSince: timestampOrNil(h.Since), NeedsAttention: h.NeedsAttention(),
		Discarded: value(sample.RecentlyDiscarded), Expired: value(sample.RecentlyExpired),
		In: perSecond(sample.InPerMinute), Out: perSecond(sample.OutPerMinute),
	}
}
