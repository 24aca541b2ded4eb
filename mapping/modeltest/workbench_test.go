package modeltest

import (
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/tenancy/base/errcode"

	"pgregory.net/rapid"
)

// What operators of queues do between the calls of clients.

// peek looks at a queue, and compares with what must and may be there.
func (w *world) peek(t *rapid.T) {
	if len(w.ref.queues) == 0 {
		w.createQueue(t) // most actions are looks: without a queue few others could be done
		return
	}
	q := w.queue(t)
	p := domain.Peek{
		Source: rapid.SampledFrom([]domain.Source{domain.InQueue, domain.InQueue, domain.InBacklog, domain.InFlight, domain.InDead, domain.InDelay}).Draw(t, "source"),
		Newest: rapid.Bool().Draw(t, "newest"),
		Limit:  rapid.IntRange(1, 10).Draw(t, "limit"),
	}
	if p.Source.NeedsGroup() {
		if len(q.groups) == 0 {
			t.SkipNow()
		}
		p.Group = pick(t, "group", q.groups).Ref.Group
	}
	wanted := func(*refMessage) bool { return true }
	switch rapid.IntRange(0, 3).Draw(t, "search") {
	case 0:
		p.Search.MessageTags = []string{"a"}
		wanted = func(m *refMessage) bool { return slices.Contains(m.labels, "a") }
	case 1:
		p.Search.Filter = `body.endsWith("7")`
		wanted = func(m *refMessage) bool { return m.body[len(m.body)-1] == '7' }
	}
	b, i := w.node(t)
	from := time.Now()
	var got []string
	for {
		page, err := b.Peek(w.ctx, q.Ref, p)
		if w.codeOf(err) != "" {
			w.deviate("peek: %v", err)
			return
		}
		for _, m := range page.Messages {
			got = append(got, bodiesOf([]domain.Delivery{{Payload: m.Payload}})...)
		}
		if p.Cursor = page.Next; p.Cursor == "" {
			break
		}
	}
	w.note("node %d: peek %s %+v -> %v", i, q.Name, p, got)
	if w.looked != nil {
		w.looked.Add(1)
	}
	if p.Source != domain.InQueue {
		return
	}
	for _, m := range q.messages {
		has := slices.Contains(got, m.body)
		if must := wanted(m) && !from.Before(m.until); must && !has {
			w.deviate("peek %s: %s is missing", q.Name, m.body)
		}
		if may := wanted(m) && !time.Now().Before(m.from); has && !may {
			w.deviate("peek %s: %s is not wanted, or not there yet", q.Name, m.body)
		}
	}
}

// calm reports whether the reference knows for certain what the group holds, and nothing
// has died in it: what dies twice is beyond it.
func (g *refGroup) calm() bool {
	if len(g.deaths) > 0 {
		return false
	}
	for _, s := range g.states {
		if s.phase == dead || s.phase != settled && g.dies(s.fmax+1) {
			return false
		}
	}
	return true
}

// anew forgets what the group has done. Its handles are worth nothing any more.
func (w *world) anew(g *refGroup) {
	g.states, g.lanes, g.order = make(map[*refMessage]*refState), make(map[string]*line), nil
	w.handed = slices.DeleteFunc(w.handed, func(d *delivery) bool { return d.g == g && d.kind == domain.Live })
}

// move makes a group read everything again, or nothing of what there is.
func (w *world) move(t *rapid.T) {
	g := w.group(t)
	if w.shaky || !g.calm() || g.q.delaying(time.Now()) {
		t.SkipNow()
	}
	to := rapid.SampledFrom([]domain.PositionKind{domain.AtBegin, domain.AtEnd}).Draw(t, "to")
	b, i := w.node(t)
	m, err := b.MoveGroup(w.ctx, g.Ref, domain.Position{To: to}, false)
	w.note("node %d: move %s to %s -> %+v %v", i, g, to, m, err)
	if w.codeOf(err) != "" {
		w.deviate("move: %v", err)
		return
	}
	old := slices.DeleteFunc(slices.Clone(w.handed), func(d *delivery) bool {
		return d.g != g || d.kind != domain.Live || d.settled || time.Until(d.lo) < 5*time.Second
	})
	w.anew(g)
	g.used = false // the next consume fixes the labels
	if to == domain.AtEnd {
		for _, m := range g.q.messages {
			g.at(m).phase = settled
		}
	}
	// What was in flight a moment ago has no effect, through any node.
	for _, d := range old[:min(len(old), 1)] {
		b, i := w.node(t)
		_, err := b.Acknowledge(w.ctx, g.Ref, domain.Live, []domain.Ack{{Handle: d.handle, Success: true}})
		w.note("node %d: ack %s from before the move -> %v", i, d.m.body, err)
		if got := w.codeOf(err); got != errcode.HandleInvalid {
			w.deviate("a handle from before a move: %q, want %q", got, errcode.HandleInvalid)
		}
	}
}

// purge empties a queue.
func (w *world) purge(t *rapid.T) {
	q := w.queue(t)
	if w.shaky || q.delaying(time.Now()) || slices.ContainsFunc(q.groups, func(g *refGroup) bool { return !g.calm() }) {
		t.SkipNow()
	}
	for _, dryRun := range []bool{true, false} {
		b, i := w.node(t)
		n, err := b.Purge(w.ctx, q.Ref, domain.Purge{Source: domain.InQueue, DryRun: dryRun})
		w.note("node %d: purge %s (dry run %t) -> %d %v", i, q.Name, dryRun, n, err)
		if w.codeOf(err) != "" || n != int64(len(q.messages)) {
			w.deviate("purge %s (dry run %t): %d, %v, want %d", q.Name, dryRun, n, err, len(q.messages))
			return
		}
	}
	q.messages = nil
	clear(q.keys) // a repeated request cannot be compared with what is gone
	for _, g := range q.groups {
		w.anew(g)
	}
}
