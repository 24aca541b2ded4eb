package engine

import "time"

const (
	// routesEvery is the pause between two looks at the routes to other members.
	routesEvery = 50 * time.Millisecond
	// urgentEvery is that pause while a member may just have died, and while the first elections are under way.
	urgentEvery = 15 * time.Millisecond
	// goneFor is at how many looks in a row there has to be no route to a member before it counts as
	// dead. Looks are counted, and not time, since the process itself may have been stopped.
	goneFor = 3
	// restartedFor is for how many looks a member counts as dead that was started anew so quickly that
	// no look missed it. It cannot lead again that soon.
	restartedFor = 5
	// After a pause of blindFor between two looks nothing is known of the others any more: they may
	// have closed their routes. Those are made anew one after the other, which takes settleFor.
	blindFor  = mostPings * pingRoutes
	settleFor = 2 * time.Second

	// pingRoutes is the pause between two questions over a route whether the other end is there. Who
	// has not answered two of them when the third is due has hung or is cut off, and loses the route:
	// after 2.7 s at most. The server's own values are 30 s and 2.
	pingRoutes = 900 * time.Millisecond
	mostPings  = 2
)

// neighbours tells which other members have died, by the routes to them. Their kernel closes the
// routes of those that end, and ours those of whom no answer comes: pingRoutes.
//
// Only a member with routes to a majority knows that. Who is cut off has lost all others, and takes
// none for dead: not then, and not while they come back one after the other.
type neighbours struct {
	size   int // of the cluster
	looked time.Time
	blind  time.Time             // when it last had no majority
	known  map[string]*neighbour // by Raft ID
}

type neighbour struct {
	name   string
	life   string // another one after each start
	missed int    // looks in a row
	// A life that ended unnoticed, and for how many looks the member counts as dead for it.
	ended string
	left  int
}

// route is to another member; life is the ID of its server, which is another one after each start.
type route struct{ name, life string }

// look takes the routes there are, one to each member. It returns the names of those that have
// died since the look before, and whether the member has been in touch with a majority for a while.
func (n *neighbours) look(now time.Time, routes []route) (died []string, majority bool) {
	paused := now.Sub(n.looked) > blindFor
	n.looked = now
	if paused || 2*(1+len(routes)) <= n.size {
		n.blind = now
	}
	if now.Sub(n.blind) < settleFor {
		n.known = make(map[string]*neighbour)
		return nil, false
	}
	seen := make(map[string]bool)
	for _, r := range routes {
		id := raftID(r.name)
		seen[id] = true
		b := n.known[id]
		if b == nil {
			b = &neighbour{name: r.name, life: r.life}
			n.known[id] = b
		}
		b.left = max(b.left-1, 0)
		if b.life != r.life {
			if b.missed < goneFor {
				b.ended, b.left = b.life, restartedFor
				died = append(died, b.name)
			}
			b.life = r.life
		}
		b.missed = 0
	}
	for id, b := range n.known {
		if seen[id] {
			continue
		}
		if b.missed++; b.missed == goneFor {
			died = append(died, b.name)
		}
	}
	return died, true
}

// inDoubt reports whether a member has no route, and does not count as dead yet.
func (n *neighbours) inDoubt() bool {
	for _, b := range n.known {
		if b.missed > 0 && b.missed < goneFor {
			return true
		}
	}
	return false
}

// away counts the members that it has had a route to, and has none now.
func (n *neighbours) away() (count int) {
	for _, b := range n.known {
		if b.missed > 0 {
			count++
		}
	}
	return count
}

// dead reports whether the member counts as dead, and which of its lives it is in or, if it is
// dead, was.
func (n *neighbours) dead(id string) (life string, dead bool) {
	b := n.known[id]
	switch {
	case b == nil:
		return "", false
	case b.left > 0:
		return b.ended, true
	}
	return b.life, b.missed >= goneFor
}
