package consumers

import (
	"cmp"
	"slices"
	"time"

	"dms/mapping/domain"
)

// Consumers lists who consumes from a group through this node, in no order.
func (m *Memory) Consumers(ref domain.GroupRef) domain.Consumers {
	now := time.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	out := domain.Consumers{Since: latest(m.started, m.lost, now.Add(-Remembered)), Complete: true}
	g := m.groups[ref]
	if g == nil {
		return out
	}
	out.Since, out.Complete = latest(out.Since, g.lost), !now.Before(g.blind)
	for _, c := range g.callers {
		one := domain.Consumer{Caller: c.Caller, Waiting: c.waiting, Polled: c.polled, Acked: c.acked}
		one.UserAgent = c.userAgent
		for _, h := range c.held {
			if n, until := h.inFlight(now); n > 0 {
				add(&one, domain.Consumer{InFlight: n, Since: h.since, Until: time.UnixMilli(until)})
			}
		}
		out.Consumers = append(out.Consumers, one)
	}
	return out
}

// Merge combines the lists of all nodes. The most recently active consumer comes first. If a node has not
// responded, the result is not complete.
func Merge(told []domain.Consumers, nodes int) domain.Consumers {
	out := domain.Consumers{Complete: len(told) >= nodes}
	all := make(map[domain.Caller]*domain.Consumer)
	for _, t := range told {
		out.Since, out.Complete = latest(out.Since, t.Since), out.Complete && t.Complete
		for _, c := range t.Consumers {
			if known := all[keyOf(c.Caller)]; known != nil {
				add(known, c)
			} else {
				all[keyOf(c.Caller)] = &c
			}
		}
	}
	for _, c := range all {
		out.Consumers = append(out.Consumers, *c)
	}
	slices.SortFunc(out.Consumers, func(a, b domain.Consumer) int {
		return cmp.Or(latest(b.Polled, b.Acked).Compare(latest(a.Polled, a.Acked)),
			cmp.Compare(a.Actor.Subject, b.Actor.Subject), cmp.Compare(a.Address, b.Address))
	})
	return out
}

// add adds the numbers of another list to those of the same caller.
func add(known *domain.Consumer, c domain.Consumer) {
	if c.Polled.After(known.Polled) {
		known.UserAgent = c.UserAgent
	}
	known.Waiting += c.Waiting
	known.InFlight += c.InFlight
	known.Polled, known.Acked, known.Until = latest(known.Polled, c.Polled), latest(known.Acked, c.Acked), latest(known.Until, c.Until)
	if known.Since.IsZero() || !c.Since.IsZero() && c.Since.Before(known.Since) {
		known.Since = c.Since
	}
}

func latest(times ...time.Time) (last time.Time) {
	for _, t := range times {
		if t.After(last) {
			last = t
		}
	}
	return last
}
