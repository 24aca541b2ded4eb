package modeltest

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

// acknowledged takes the outcome of an acknowledgement.
func (g *refGroup) acknowledged(kind domain.Kind, items []item, from, until time.Time, n int, got errcode.Code) error {
	bad, either := g.refusals(kind, items, from, until)
	switch {
	case len(bad) > 0:
		if bad[got] || either && got == errcode.HandleInvalid {
			return nil
		}
		return fmt.Errorf("acknowledge: settled %d, error %q, want one of %v", n, got, bad)
	case either && got == errcode.HandleInvalid:
		return nil
	case got != "":
		return fmt.Errorf("acknowledge: error %q, want none", got)
	}
	var want int
	if kind == domain.Live && g.q.Mode == domain.Normal {
		want = g.settleNormal(items)
	} else {
		want = g.settleInTurn(items)
	}
	if n != want {
		return fmt.Errorf("acknowledge: settled %d, want %d", n, want)
	}
	return nil
}

// refusals are the errors one of which must come, and whether HandleInvalid may.
func (g *refGroup) refusals(kind domain.Kind, items []item, from, until time.Time) (bad map[errcode.Code]bool, either bool) {
	bad = make(map[errcode.Code]bool)
	for i, it := range items {
		d := it.d
		if d == nil {
			bad[errcode.HandleInvalid] = true
			continue
		}
		if d.g != g && g.r.wrong != "takes foreign handles" {
			bad[errcode.HandleOfOther] = true
		}
		if d.kind != kind {
			bad[errcode.HandleOfOtherKind] = true
		}
		inLine := kind == domain.Dead || g.q.Mode == domain.FIFO
		outstanding := inLine && slices.Contains(d.line().lease, d)
		switch {
		case from.After(d.hi), d.failed,
			slices.ContainsFunc(items[:i], func(o item) bool { return o.d == d }),
			inLine && !d.settled && !outstanding,
			inLine && d.settled && !it.success:
			bad[errcode.HandleInvalid] = true
		case !until.Before(d.lo), d.settled && !it.success:
			either = true
		}
	}
	return bad, either
}

// settleNormal applies the prefix rule: places ascend without a gap within a request.
func (g *refGroup) settleNormal(items []item) int {
	next := make(map[int]int)
	n := 0
	for ; n < len(items) && items[n].success; n++ {
		d := items[n].d
		if want, ok := next[d.batch]; ok && d.place != want && g.r.wrong != "allows gaps" {
			break
		}
		next[d.batch] = d.place + 1
		d.settled = true
		g.at(d.m).phase = settled
	}
	for i, it := range items[n:] {
		if it.d.settled {
			continue // it stays so
		}
		s := g.at(it.d.m)
		if g.r.wrong == "settles behind a failure" && i > 0 && it.success {
			s.phase = settled
			continue
		}
		it.d.failed = g.r.wrong != "takes used handles"
		it.d.told = !it.success
		if s.phase != leased || s.d != it.d {
			continue
		}
		s.phase = free
		if it.charged(g.r.wrong) || it.success && g.r.wrong == "charges the innocent" {
			g.charge(it.d.m)
		}
	}
	return n
}

// line is where the message stands that was handed out in order.
func (d *delivery) line() *line {
	if d.kind == domain.Dead {
		return &d.g.dead
	}
	return d.g.lane(d.m)
}

// settleInTurn settles from the front of what is leased of each key; anything else ends the batch
// with all of its keys.
func (g *refGroup) settleInTurn(items []item) int {
	for n, it := range items {
		if it.d.settled {
			continue
		}
		l := it.d.line()
		if it.success && (l.lease[0] == it.d || g.r.wrong == "allows gaps") {
			l.settle(g, it.d)
			continue
		}
		turn := it.d == l.lease[0]
		out := g.leased(items[n:])
		for _, d := range out {
			d.line().end(g)
		}
		// Failures of what stands behind a message left out charge nobody.
		if turn {
			g.chargeAll(out, items[n:])
		}
		return n
	}
	return len(items)
}

// leased is what is outstanding of the batches that the items are of.
func (g *refGroup) leased(items []item) (out []*delivery) {
	lines := []*line{&g.dead}
	for _, key := range slices.Sorted(maps.Keys(g.lanes)) {
		lines = append(lines, g.lanes[key])
	}
	for _, l := range lines {
		for _, d := range l.lease {
			if slices.ContainsFunc(items, func(it item) bool { return !it.d.settled && it.d.batch == d.batch }) {
				out = append(out, d)
			}
		}
	}
	return out
}

// chargeAll counts the failures that the caller told of deliveries of a lease, in its order.
func (g *refGroup) chargeAll(out []*delivery, items []item) {
	for _, d := range out {
		d.told = slices.ContainsFunc(items, func(it item) bool { return it.d == d && !it.success })
		if d.kind == domain.Live && slices.ContainsFunc(items, func(it item) bool { return it.d == d && it.charged(g.r.wrong) }) {
			g.charge(d.m)
		}
	}
}

// acknowledgedEach takes the outcome of an acknowledgement whose entries count by themselves.
func (g *refGroup) acknowledgedEach(kind domain.Kind, items []item, from, until time.Time, got []errcode.Code) error {
	if len(got) != len(items) {
		return fmt.Errorf("acknowledge each: %d outcomes, want %d", len(got), len(items))
	}
	var good []item
	for i, it := range items {
		bad, either := g.refusals(kind, items[i:i+1], from, until)
		again := it.d != nil && it.d.told && !it.success
		if again && !from.After(it.d.hi) {
			delete(bad, errcode.HandleInvalid)
			either = either || !until.Before(it.d.lo) // it may have expired
		}
		if it.d != nil && slices.ContainsFunc(items[:i], func(o item) bool { return o.d == it.d }) {
			bad[errcode.HandleInvalid] = true
		}
		switch code := got[i]; {
		case bad[code], either && code == errcode.HandleInvalid:
		case len(bad) > 0:
			return fmt.Errorf("acknowledge each: entry %d: error %q, want one of %v", i, code, bad)
		case code != "":
			return fmt.Errorf("acknowledge each: entry %d: error %q, want none", i, code)
		case again: // counts once
		default:
			good = append(good, it)
		}
	}
	if g.r.wrong == "lets a failure stop the others" {
		if i := slices.IndexFunc(good, func(it item) bool { return !it.success }); i >= 0 {
			good = good[:i+1]
		}
	}
	if kind == domain.Live && g.q.Mode == domain.Normal {
		for _, it := range good {
			g.settleAlone(it)
		}
		return nil
	}
	out := g.leased(good)
	for _, it := range good {
		switch {
		case it.d.settled:
		case it.success:
			it.d.line().settle(g, it.d)
		default:
			it.d.failed = true
			l := it.d.line()
			l.lease = without(l.lease, it.d)
			if it.d.kind == domain.Live {
				g.at(it.d.m).phase = free
			}
		}
	}
	g.chargeAll(out, good)
	return nil
}

// settleAlone settles or fails one delivery of a NORMAL queue.
func (g *refGroup) settleAlone(it item) {
	s := g.at(it.d.m)
	switch {
	case it.success:
		it.d.settled, s.phase = true, settled
	case s.phase == leased && s.d == it.d:
		s.phase = free
		if it.charged(g.r.wrong) {
			g.charge(it.d.m)
		}
		fallthrough
	default:
		it.d.failed, it.d.told = true, true
	}
}

// settle takes one outstanding delivery as done.
func (l *line) settle(g *refGroup, d *delivery) {
	d.settled = true
	l.lease = without(l.lease, d)
	l.known = slices.DeleteFunc(l.known, func(m *refMessage) bool { return m == d.m })
	if d.kind == domain.Dead {
		g.at(d.m).deadDone = true
	} else {
		g.at(d.m).phase = settled
	}
}

func without(all []*delivery, d *delivery) []*delivery {
	return slices.DeleteFunc(slices.Clone(all), func(o *delivery) bool { return o == d })
}
