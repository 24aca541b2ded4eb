package engine

import "time"

// A hung or partitioned server campaigns repeatedly, raising its Raft term each time. When it rejoins, that term forces
// the leaders of all its groups to step down. It cannot win the groups that were written to meanwhile, and no other
// replica would campaign for 4 to 9 s.
// Source: nats-server v2.15.3, server/raft.go, switchToCandidate and processAppendEntryResponse.

const (
	// listLedEvery is how often a server records the Raft groups that it leads while a peer is down. Once the peer has
	// rejoined, the server may already have lost the leadership of those groups.
	listLedEvery = time.Second
	// rejoinWindow is how long this server tries to win back lost Raft leaderships after a peer rejoins. It gives the
	// peer time to open its connections and receive a heartbeat.
	rejoinWindow = 5 * time.Second
)

// reelection starts elections in the Raft groups that this server led until a rejoining peer forced it to step down. The
// former leader has the longest log, so it can win.
type reelection struct {
	groups       func() (map[string]voter, error) // lists the Raft groups that this server leads
	led          map[string]voter
	listed       time.Time
	disconnected int       // number of disconnected peers at the last poll
	rejoinedAt   time.Time // when a peer last rejoined
}

// add records the Raft groups whose leadership this server has just won, because a disconnected peer may rejoin before the
// next periodic listing.
func (d *reelection) add(won []*leaderlessGroup) {
	for _, v := range won {
		if d.led == nil {
			d.led = make(map[string]voter)
		}
		d.led[v.group] = v.node
	}
}

// poll records which Raft groups this server leads while peers are disconnected. After a peer rejoins, it starts elections
// in the groups that this server has lost. Without a majority it resets its state: this server is partitioned, and other
// servers may have taken over.
func (d *reelection) poll(now time.Time, majority bool, disconnected int) {
	if !majority {
		*d = reelection{groups: d.groups}
		return
	}
	if disconnected < d.disconnected {
		d.rejoinedAt = now
	}
	d.disconnected = disconnected
	switch {
	case now.Sub(d.rejoinedAt) < rejoinWindow:
		for _, node := range d.led {
			if view, ok := node.view(); ok && view.denied() {
				node.campaign(view)
			}
		}
	case disconnected == 0:
		d.led = nil
	case now.Sub(d.listed) >= listLedEvery:
		d.led, _ = d.groups() // runFailover logs the error, which means an incompatible nats-server
		d.listed = now
	}
}
