package membership

import (
	"sync"
	"time"
)

const (
	pressureValidFor = 3 * PollEvery
	// longestPressure exceeds every deduplication window. Pressure that outlasts it is not caused by senders, and must not
	// keep the whole cluster from accepting messages.
	longestPressure = 6 * time.Minute
)

// PeerUnderPressure reports whether another node is short of memory. A send costs memory on every replica, whichever node
// accepts it.
func (p *Tracker) PeerUnderPressure() bool { return p.pressure.active(time.Now()) }

// peerPressure tracks the nodes that report memory pressure.
type peerPressure struct {
	mu    sync.Mutex
	nodes map[string]pressurePeriod
}

type pressurePeriod struct{ first, last time.Time }

func (p *peerPressure) observe(node string, pressure bool, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !pressure {
		delete(p.nodes, node)
		return
	}
	if p.nodes == nil {
		p.nodes = make(map[string]pressurePeriod)
	}
	period, known := p.nodes[node]
	if period.last = now; !known {
		period.first = now
	}
	p.nodes[node] = period
}

func (p *peerPressure) active(now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, period := range p.nodes {
		if now.Sub(period.last) < pressureValidFor && now.Sub(period.first) < longestPressure {
			return true
		}
	}
	return false
}
