package mapping

import (
	"context"
	"errors"
	"time"

	"dms/mapping/coordinator"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

func (f *statsCollector) group(ctx context.Context, q *store.Queue, g schema.Group, stream *StreamStats, at coordinator.GroupSummary) (out domain.GroupStats, err error) {
	l, log := at.Live, stream.visible()
	if !l.Started {
		l.Floor = max(g.Start, 1) - 1
	}
	out = domain.GroupStats{ID: g.ID, Name: g.Name, Created: timeOrZero(g.Created), Floor: l.Floor, Outstanding: int64(l.Out), Waiting: int64(at.Waiting)}
	delivery := g.Routing().Delivery
	out.HasPolicy, out.Paused, out.PausedAt = delivery != domain.DeliveryPolicy{}, delivery.Paused, timeOrZero(g.PausedAt)
	if at.Totals != nil {
		out.Outcomes = at.Totals.Stats()
	}
	switch {
	case len(g.MessageTags) > 0:
		have := f.counted[g.ID]
		if now := (taggedCount{l, log.First, log.Last, have.available}); now != have || l.Out > 0 {
			if have.available, err = f.countTagged(ctx, q, g, l, log); err != nil {
				return out, store.ToError(err)
			}
			f.counted[g.ID] = taggedCount{l, log.First, log.Last, have.available}
		}
		out.Available = have.available
	case log.Messages > 0 && l.Floor < log.Last:
		out.Available = min(max(int64(log.Last-max(l.Floor, log.First-1))-int64(l.Done), 0), int64(log.Messages))
	}
	out.Oldest, err = f.oldest(ctx, q, g, out, stream)
	return out, err
}

func (f *statsCollector) addTarget(g schema.Group, a coordinator.Activity, out *domain.GroupStats) {
	t := g.Routing().Target
	if t == nil {
		return
	}
	_, held := f.s.b.Host.Projects.Suspended(f.s.store.ID)
	out.HasTarget, out.HTTPTarget = true, t.IsHTTP()
	out.Subscription, out.TargetQueue = t.IsSubscription(), t.Queue.Name
	out.Unconfirmed, out.Held, out.FailingSince = t.Unconfirmed(), held && t.IsHTTP(), timeOrZero(a.FailingSince)
	var status domain.TargetStatus
	f.s.recordMissingSecrets(t, &status)
	out.NeedsSecret = status.NeedsSecret || status.NeedsAuthorization
}

// countTagged counts a group's backlog by its tag filter. After acknowledgements out of order, it has to query the coordinator.
func (f *statsCollector) countTagged(ctx context.Context, q *store.Queue, g schema.Group, l coordinator.StateSummary, log *StreamStats) (int64, error) {
	if l.Done == 0 {
		n, err := f.s.coordinators.CountTagged(ctx, q, g, l.Floor+1)
		return int64(n), err
	}
	n, _, _, err := f.s.coordinators.Backlog(ctx, q, g, jetstream.StreamState{FirstSeq: log.First, LastSeq: log.Last, Msgs: log.Messages})
	return int64(n), err
}

func (f *statsCollector) deadLetters(ctx context.Context, q *store.Queue, g schema.Group, at coordinator.GroupSummary) (d deadLetterCounts, err error) {
	ref := domain.GroupRef{QueueRef: q.Ref, Group: g.ID}
	d.at = [2]coordinator.StateSummary{at.Dead, at.Redriven}
	created, err := f.s.store.Account.CountToEnd(ctx, schema.DeadStream, schema.DeadFilter(ref), 1)
	if err != nil {
		return d, err
	}
	d.total = int64(created)
	if d.waiting, err = f.leftIn(ctx, q, ref, domain.Dead, schema.DeadFilter(ref), at.Dead); err == nil && g.Redriven {
		d.redriven, err = f.leftIn(ctx, q, ref, domain.Redriven, schema.RedrivenFilter(ref), at.Redriven)
	}
	return d, err
}

func (f *statsCollector) leftIn(ctx context.Context, q *store.Queue, ref domain.GroupRef, kind domain.Kind, filter string, l coordinator.StateSummary) (int64, error) {
	if l.Done == 0 {
		n, err := f.s.store.Account.CountToEnd(ctx, schema.DeadStream, filter, l.Floor+1)
		return int64(n), err
	}
	n, _, err := f.s.coordinators.Left(ctx, q, ref, kind)
	return n, err
}

// oldest returns when the oldest message of the group's backlog was stored, or zero. While the group advances, the time is interpolated
// between the queue's first and last message. The message is read when the group stalls, and its age matters.
func (f *statsCollector) oldest(ctx context.Context, q *store.Queue, g schema.Group, now domain.GroupStats, log *StreamStats) (time.Time, error) {
	visible := log.visible()
	if log.RetainedRange.Removed > 0 {
		now.Floor = max(now.Floor, visible.First-1)
	}
	copied := now.Floor < log.RetainedRange.Removed
	before, seen := f.firsts[g.ID]
	h := firstUnsettled{floor: now.Floor}
	switch {
	case now.Available == 0 || visible.Messages == 0:
		f.firsts[g.ID] = h
		return time.Time{}, nil
	case now.Floor < log.First && !copied:
		h.known, h.at = true, time.UnixMilli(log.FirstAt)
	case seen && before.known && before.floor == now.Floor:
		h = before
	case copied:
		m, err := f.s.store.ReadCopy(ctx, q.Ref.Queue, now.Floor+1)
		if err != nil && !errors.Is(err, store.ErrNoCopy) {
			return time.Time{}, store.ToError(err)
		}
		h.known, h.at = err == nil, m.Stored
	case (!seen || before.floor == now.Floor) && f.ageReads > 0:
		f.ageReads--
		at, err := f.storedAt(ctx, q, g, now.Floor+1)
		if err != nil {
			return time.Time{}, err
		}
		h.known, h.at = !at.IsZero(), at
	default:
		span := float64(log.Last - log.First)
		part := 0.0
		if span > 0 {
			part = float64(min(now.Floor+1, log.Last)-log.First) / span
		}
		h.at = time.UnixMilli(log.FirstAt + int64(part*float64(log.LastAt-log.FirstAt)))
	}
	f.firsts[g.ID] = h
	return h.at, nil
}

// storedAt returns when the first message from a sequence on that matches the group's tags was stored, or zero.
func (f *statsCollector) storedAt(ctx context.Context, q *store.Queue, g schema.Group, from uint64) (first time.Time, err error) {
	filters := schema.TagFilters(q.Ref.Queue, g.MessageTags, g.Match)
	if len(filters) == 0 {
		filters = []string{">"}
	}
	for _, filter := range filters {
		m, err := f.s.store.Account.Find(ctx, schema.StreamName(q.Ref.Queue), map[string]any{"seq": from, "next_by_subj": filter})
		if jsclient.Absent(err) {
			continue
		}
		if err != nil {
			return time.Time{}, store.ToError(err)
		}
		if at := m.Stored; first.IsZero() || at.Before(first) {
			first = at
		}
	}
	return first, nil
}

// addActivity adds the counts of delayed and retrying messages and blocked keys. out must already include redriven messages.
func (f *statsCollector) addActivity(ctx context.Context, q *store.Queue, log *StreamStats, a coordinator.Activity, out *domain.GroupStats) (err error) {
	out.LastFailure = timeOrZero(a.LastFailure) // also without a backlog, or a delivery that has timed out would count as a long job
	if out.Available == 0 {
		return nil
	}
	var unreadDelayed uint64
	if time.Since(time.UnixMilli(log.LastAt)) < time.Duration(q.Delay.Load()) {
		if unreadDelayed, err = f.s.coordinators.UnreadDelayed(ctx, q, max(a.Read, out.Floor), log.Last); err != nil {
			return store.ToError(err)
		}
	}
	out.Delayed = min(int64(a.Delayed)+int64(unreadDelayed), out.Ready())
	out.Retrying, out.ExtendedAt = int64(a.Retrying), timeOrZero(a.ExtendedAt)
	out.BlockedKeys, out.BlockedSince = int64(a.BlockedKeys), timeOrZero(a.BlockedSince)
	out.HeldSince, out.UnattendedSince = timeOrZero(a.HeldSince), timeOrZero(a.UnattendedSince)
	out.Failing = domain.FailingMessages{Count: int64(a.Failing.Count), Since: timeOrZero(a.Failing.Since), Sequence: a.Failing.Seq, Attempts: a.Failing.Failures}
	if out.Ready() > 0 {
		out.Throttled = a.Throttled
	}
	out.KeysBusy = a.ClosedKeys > 0 && a.OpenKeys == 0 && (a.NoNewKeys || out.Available <= int64(a.Known)+int64(unreadDelayed))
	return nil
}

// timeOrZero converts Unix milliseconds to a time. It returns the zero time for 0, which means unknown.
func timeOrZero(millis int64) time.Time {
	if millis == 0 {
		return time.Time{}
	}
	return time.UnixMilli(millis)
}
