package engine

import "time"

// A member that hangs or is cut off asks for votes in vain, each time in a higher term. When it is back, that term deposes the leaders of
// all its groups. It cannot lead those that were written to meanwhile, and nobody else would ask for votes for 4 to 9 s.
// Source: nats-server v2.15.3, server/raft.go, switchToCandidate and processAppendEntryResponse.

const (
	// listLedEvery is how often the groups that a member leads are listed while another one is away. It is too late when that one is back.
	listLedEvery = time.Second
	// deposedWithin is how long its routes and a heartbeat or roll call may take.
	deposedWithin = 5 * time.Second
)

// deposedWatch has the member ask for votes where it led until another one came back. Its Raft log is the longest.
type deposedWatch struct {
	groups func() (map[string]voter, error) // in which the member leads
	led    map[string]voter
	listed time.Time
	away   int       // members at the last look
	back   time.Time // when one came last
}

// add takes groups that the member has won since the list was made. Who was taken for dead may be back before the next one.
func (d *deposedWatch) add(won []*vacancy) {
	for _, v := range won {
		if d.led == nil {
			d.led = make(map[string]voter)
		}
		d.led[v.group] = v.node
	}
}

// look takes how many members are away. Without a majority this one is away itself, and others may lead in its place.
func (d *deposedWatch) look(now time.Time, majority bool, away int) {
	if !majority {
		*d = deposedWatch{groups: d.groups}
		return
	}
	if away < d.away {
		d.back = now
	}
	d.away = away
	switch {
	case now.Sub(d.back) < deposedWithin:
		for _, node := range d.led {
			if view, ok := node.look(); ok && view.denied() {
				node.campaign(view)
			}
		}
	case away == 0:
		d.led = nil
	case now.Sub(d.listed) >= listLedEvery:
		d.led, _ = d.groups() // succession tells when the engine is another one
		d.listed = now
	}
}
