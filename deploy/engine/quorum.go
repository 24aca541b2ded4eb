package engine

import "time"

// A follower that is behind hears of that from its leader's next entry, and what it then catches up with counts for no quorum until
// it has confirmed one more. When the other follower has died, writers wait and there is no next entry. So each of these steps would
// wait a second for a heartbeat.
// Source: nats-server v2.15.3, server/raft.go, processAppendEntry.

// quorumWatch has leaders send heartbeats whose entries lack a quorum, after a member has died.
type quorumWatch struct {
	groups func() (map[string]voter, error) // in which the member leads
	died   time.Time
	looked time.Time
	led    map[string]voter
	waits  map[string]uint64 // by group: for which entry at the last look
}

// quorumFor is for how long after a death. A follower asks again for lost entries after 2 s.
const quorumFor = 5 * time.Second

func (q *quorumWatch) look(now time.Time, died bool) {
	if died {
		q.died, q.waits = now, make(map[string]uint64)
		q.led, _ = q.groups() // succession tells when the engine is another one
	}
	if now.Sub(q.died) >= quorumFor {
		q.led, q.waits = nil, nil
	}
	if !died && now.Sub(q.looked) < routesEvery {
		return // under load an entry takes that long
	}
	q.looked = now
	for group, node := range q.led {
		view, ok := node.look()
		if !ok {
			continue
		}
		if view.waitsFor > 0 && view.waitsFor == q.waits[group] {
			node.heartbeat()
		}
		q.waits[group] = view.waitsFor
	}
}
