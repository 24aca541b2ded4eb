package history

import "slices"

// keyOrder is K7 (e), for FIFO queues with group keys: a message is delivered only when every earlier
// one of its key is settled or precedes it in the same batch. Different keys may come in any order.
func (r *Run) keyOrder(g *groupRun) (out []Violation) {
	f := &fifo{run: r, group: g}
	f.prepare()
	unsettled := make(map[string][]*message) // by key
	for i := range int32(len(g.live)) {
		m := f.msg(i)
		if !f.delivered(i) {
			continue
		}
		key := r.groupKey(m)
		earlier := slices.DeleteFunc(unsettled[key], func(a *message) bool { return f.freed[a.number] <= m.start })
		for _, d := range g.live[i].given {
			ahead := func(e delivery) bool { return e.call == d.call && e.item < d.item }
			if at := slices.IndexFunc(earlier, func(a *message) bool {
				return f.precedes(a, m) && f.freed[a.number] > d.end && !slices.ContainsFunc(g.live[a.number].given, ahead)
			}); at >= 0 {
				out = append(out, f.out("(e) overtaken within its key", "unsettled at the delivery of", earlier[at], m, d.place))
			}
		}
		unsettled[key] = append(earlier, m)
	}
	return out
}

func (r *Run) groupKey(m *message) string {
	return r.calls[m.sends[0].call].Items[m.sends[0].item].GroupKey
}
