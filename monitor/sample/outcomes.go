package sample

import (
	"time"

	"dms/mapping/domain"
)

// LossWindow is how long a discarded or expired message counts as recent, and keeps its group from being healthy.
const LossWindow = 15 * time.Minute

// outcomeTrack turns a group's journaled counts into totals that only grow, and records its recent losses.
type outcomeTrack struct {
	known bool
	began bool // the group has been sampled, by this node or another
	// baselineUntil is set for an old group that was never sampled, as after a restore. If the group's first counts arrive before
	// that time, the losses among them do not count as recent.
	baselineUntil time.Time
	totals        [FilterErrors - OutcomeAcknowledged + 1]steadyTotal // in the order of their indexes
	losses        []loss                                              // oldest first, about one a minute
}

type loss struct {
	first, last        time.Time
	discarded, expired int64
}

func rawTotals(t domain.OutcomeTotals) [len(outcomeTrack{}.totals)]int64 {
	return [...]int64{t.Acknowledged, t.DeadLettered, t.Filtered, t.Discarded, t.Skipped, t.Expired, t.Unknown, t.FilterErrors}
}

func (o *outcomeTrack) total(place int) int64 { return o.totals[place-OutcomeAcknowledged].shown }

func (o *outcomeTrack) resume(at time.Time, r Row) {
	o.began = true
	for i := range o.totals {
		o.totals[i].shown, o.known = r.Value(OutcomeAcknowledged + i)
	}
	discarded, _ := r.Value(RecentlyDiscarded)
	expired, _ := r.Value(RecentlyExpired)
	o.addLoss(at, discarded, expired)
}

func (o *outcomeTrack) advance(at, created time.Time, now domain.OutcomeTotals) {
	if !o.began && !created.IsZero() && at.Sub(created) > LossWindow {
		o.baselineUntil = at.Add(LossWindow)
	}
	o.began = true
	for len(o.losses) > 0 && at.Sub(o.losses[0].last) >= LossWindow {
		o.losses = o.losses[1:]
	}
	if !now.Known {
		return
	}
	discarded, expired := o.total(OutcomeDiscarded), o.total(OutcomeExpired)
	for i, raw := range rawTotals(now) {
		o.totals[i].advance(at, raw)
	}
	if o.known || !at.Before(o.baselineUntil) {
		o.addLoss(at, o.total(OutcomeDiscarded)-discarded, o.total(OutcomeExpired)-expired)
	}
	o.known = true
}

func (o *outcomeTrack) addLoss(at time.Time, discarded, expired int64) {
	if discarded+expired == 0 {
		return
	}
	if n := len(o.losses); n == 0 || at.Sub(o.losses[n-1].first) >= time.Minute {
		o.losses = append(o.losses, loss{first: at})
	}
	l := &o.losses[len(o.losses)-1]
	l.last, l.discarded, l.expired = at, l.discarded+discarded, l.expired+expired
}

// left is the number of messages that have left the backlog with a known outcome.
func (o *outcomeTrack) left() (n int64) {
	for place := OutcomeAcknowledged; place < OutcomeUnknown; place++ {
		n += o.total(place)
	}
	return n
}

// fill leaves the values missing if no coordinator has reported outcomes yet.
func (o *outcomeTrack) fill(v []int64) {
	if !o.known {
		return
	}
	for i, t := range o.totals {
		v[OutcomeAcknowledged+i] = t.shown
	}
	v[RecentlyDiscarded], v[RecentlyExpired] = 0, 0
	for _, l := range o.losses {
		v[RecentlyDiscarded] += l.discarded
		v[RecentlyExpired] += l.expired
	}
}

// steadyTotal follows a count that can fall. After a crash it falls briefly, until the successor has repeated the unsaved work. After
// a restore or a rollback it starts over.
type steadyTotal struct {
	shown, offset int64
	lowest        int64 // the count's lowest value since it fell
	fell          time.Time
}

func (s *steadyTotal) advance(at time.Time, count int64) {
	switch {
	case count+s.offset >= s.shown:
	case s.fell.IsZero():
		s.fell, s.lowest = at, count
		return
	case at.Sub(s.fell) < Window:
		s.lowest = min(s.lowest, count)
		return
	default:
		s.offset = s.shown - min(s.lowest, count)
	}
	s.shown, s.fell = count+s.offset, time.Time{}
}

// setRates sets the group's rates between two points. Their difference is the growth of its backlog.
func setRates(v []int64, then, now point) {
	if span := now.at.Sub(then.at); span > 0 && then.counted && now.counted {
		perMinute := func(n int64) int64 { return int64(float64(max(n, 0))/span.Minutes() + 0.5) }
		out := now.left - then.left
		v[InPerMinute], v[OutPerMinute] = perMinute(out+now.available-then.available), perMinute(out)
	}
}
