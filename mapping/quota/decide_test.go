package quota

import "testing"

func TestProjectDecisions(t *testing.T) {
	const limit, mib = 1000 << 20, 1 << 20 // the reserve is 100 MiB
	send := projectWrite{kind: plainSend, bytes: 10 * mib}
	full := projectUsage{reported: limit, refreshed: true, measured: limit}
	with := func(u projectUsage, change func(*projectUsage)) projectUsage {
		change(&u)
		return u
	}
	for name, c := range map[string]struct {
		usage projectUsage
		write projectWrite
		want  decision
	}{
		"room on all nodes":              {projectUsage{recent: true, reported: 970 * mib}, send, admit},
		"an old report":                  {projectUsage{}, send, refresh},
		"no room in a cached report":     {projectUsage{recent: true, reported: 971 * mib}, send, refresh},
		"room on only one node":          {projectUsage{refreshed: true, reported: 971 * mib}, send, measure},
		"the same with a claim":          {projectUsage{refreshed: true, reported: 971 * mib}, projectWrite{kind: claimedSend, bytes: 10 * mib}, admit},
		"the claims of others":           {projectUsage{refreshed: true, claimed: 980 * mib}, send, measure},
		"unreported sends of each node":  {projectUsage{refreshed: true, unreported: 330 * mib}, send, measure},
		"larger than the quota":          {projectUsage{refreshed: true}, projectWrite{bytes: limit + 1}, reject},
		"an estimate never rejects":      {projectUsage{refreshed: true, reported: 2 * limit}, send, reclaim},
		"measured room, sends in flight": {projectUsage{refreshed: true, measuredNow: true, unreported: 400 * mib}, send, wait},
		"measured full, nothing freed":   {with(full, func(u *projectUsage) { u.measuredNow = true }), send, reclaim},
		"measured full":                  {with(full, func(u *projectUsage) { u.measuredNow, u.reclaimed = true, true }), send, reject},
		"measured full a moment ago":     {with(full, func(u *projectUsage) { u.reusable, u.reclaimed = true, true }), send, reject},
		"measured full long ago":         {with(full, func(u *projectUsage) { u.reclaimed = true }), send, reclaim},
		"space is being freed":           {with(full, func(u *projectUsage) { u.measuredNow, u.reclaimed, u.freeing = true, true, true }), send, wait},
		"a dead letter uses the reserve": {full, projectWrite{reserveWrite, 10 * mib, deadLetterEighths}, admit},
		"but only its part":              {full, projectWrite{reserveWrite, 30 * mib, deadLetterEighths}, reclaim},
		"a part is already reserved":     {with(full, func(u *projectUsage) { u.unreported = limit }), projectWrite{seriesPart, mib, deadLetterEighths}, admit},
	} {
		c.usage.limit, c.usage.nodes = limit, 3
		if got := decideProject(c.usage, c.write); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestQueueDecisions(t *testing.T) {
	exactly := func(n int64) Size { return Size{n, n} }
	for name, c := range map[string]struct {
		usage queueUsage // of a limit of 3000 on three nodes, so the share is 100
		bytes int64
		want  decision
	}{
		"never measured":                   {queueUsage{}, 1, measure},
		"within the share":                 {queueUsage{recent: true, unmeasured: 60}, 40, admit},
		"beyond the share":                 {queueUsage{recent: true, unmeasured: 60}, 41, measure},
		"the share is in flight":           {queueUsage{recent: true, unmeasured: 60, inFlight: 60}, 41, wait},
		"one write may exceed the share":   {queueUsage{recent: true}, 2000, admit},
		"any write below 90%":              {queueUsage{recent: true, size: exactly(2699)}, 3000, admit},
		"above 90%, and it fits":           {queueUsage{recent: true, size: exactly(2700)}, 300, admit},
		"above 90%, and it does not fit":   {queueUsage{measuredNow: true, size: exactly(2700)}, 301, reject},
		"full before the write arrived":    {queueUsage{recent: true, size: exactly(3000)}, 1, measure},
		"full, with a write in flight":     {queueUsage{recent: true, size: exactly(3000), unmeasured: 5, inFlight: 5}, 1, measure},
		"an upper bound never rejects":     {queueUsage{measuredNow: true, size: Size{2699, 1e9}}, 1, measure},
		"a lower bound never admits":       {queueUsage{measuredNow: true, size: Size{0, 3000}}, 1, measure},
		"both bounds are above the limit":  {queueUsage{measuredNow: true, size: Size{3000, 1e9}}, 1, reject},
		"only a write in flight fills it":  {queueUsage{measuredNow: true, size: exactly(2000), unmeasured: 1000, inFlight: 1000}, 1, wait},
		"that write has ended, and counts": {queueUsage{measuredNow: true, size: exactly(2000), unmeasured: 1000}, 1, measure},
	} {
		c.usage.limit, c.usage.nodes = 3000, 3
		if got := decideQueue(c.usage, c.bytes); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}
