package engine

import "time"

// A hung or partitioned server raises its term with each campaign, which deposes the leaders of all its groups when it rejoins. It cannot
// win those that were written to meanwhile, and no other replica would campaign for 4 to 9 s.
// Source: nats-server v2.15.4, server/raft.go, switchToCandidate and processAppendEntryResponse.

const (
	// listLedEvery is how often a server lists the groups that it leads while a peer is down. After the rejoin, it may be too late.
	listLedEvery = time.Second
	// rejoinWindow is how long lost leaderships are won back. It lets the peer open its routes and receive a heartbeat.
	rejoinWindow = 5 * time.Second
)

// reelection campaigns in the groups that this server led until a rejoining peer deposed it. It has the longest log, so it can win.
type reelection struct {
	groups       func() (map[string]voter, error) // lists the Raft groups that this server leads
	led          map[string]voter
	listed       time.Time
	disconnected int       // number of disconnected peers at the last poll
	rejoinedAt   time.Time // when a peer last rejoined
}

// add records groups that were just won, because a peer may rejoin before the next listing.
func (d *reelection) add(won []*leaderlessGroup) {
	for _, v := range won {
		if d.led == nil {
			d.led = make(map[string]voter)
		}
		d.led[v.group] = v.node
	}
}

// poll lists the led groups while peers are disconnected, and campaigns in the lost ones after a rejoin. Without a majority it resets its
// state, because other servers may have taken over.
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
