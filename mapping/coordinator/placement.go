package coordinator

import (
	"time"

	"dms/tenancy/storage/jsclient"
)

// A consumer on another node sends every message over the network to its coordinator. The feed of a busy group therefore moves the
// consumer to the coordinator's node. A quiet group would save less than the move costs, because every node applies each creation.

const (
	// busyLoad is the load within one feedTick from which a group is busy, in bytes.
	busyLoad = 1 << 20
	// messageLoad is the fixed cost of a message on the network, as the size of a payload that costs as much.
	messageLoad = 2 << 10
	// After a move that fails or does not last, the next one waits for a pause that doubles.
	firstMovePause   = feedTick
	longestMovePause = 32 * feedTick
)

// placement decides when a feed moves its consumer to this node. Coordinator.mu guards it.
type placement struct {
	load      int  // what the consumer has delivered in the current feedTick
	here      bool // the consumer is known to be on this node
	notBefore time.Time
	pause     time.Duration
}

func (p *placement) recordDelivered(messages []jsclient.Message) {
	p.load += sizeOf(messages) + len(messages)*messageLoad
}

func (p *placement) wantsMove(now time.Time) bool {
	return !p.here && p.load >= busyLoad && !now.Before(p.notBefore)
}

func (p *placement) recordMove(here bool, now time.Time) {
	if p.here = here; !here {
		p.postpone(now)
	}
}

// recordReplaced records that the consumer has failed, and is created on a random node. If it has failed on this node, the
// replica here may be slow or corrupt, so the consumer must not return at once.
func (p *placement) recordReplaced(now time.Time) {
	if p.here {
		p.here = false
		p.postpone(now)
	}
}

func (p *placement) postpone(now time.Time) {
	p.pause = min(max(2*p.pause, firstMovePause), longestMovePause)
	p.notBefore = now.Add(p.pause)
}
