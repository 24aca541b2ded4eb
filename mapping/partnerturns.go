package mapping

import (
	"context"
	"sync"

	"dms/tenancy"
	"dms/tenancy/storage/jsclient"
)

// partnerTurns lets each other project do one thing at a time, so that none can take all that they share. The zero value is ready.
type partnerTurns struct {
	mu    sync.Mutex
	turns map[tenancy.ProjectID]*partnerTurn
}

type partnerTurn struct {
	jsclient.Turn
	users int // holding or awaiting it; partnerTurns.mu guards it
}

// do calls f in the partner's turn.
func (p *partnerTurns) do(ctx context.Context, partner tenancy.ProjectID, f func() error) error {
	t := p.join(partner)
	defer p.leave(partner, t)
	if err := t.Take(ctx); err != nil {
		return err
	}
	defer t.End()
	return f()
}

func (p *partnerTurns) join(partner tenancy.ProjectID) *partnerTurn {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.turns == nil {
		p.turns = make(map[tenancy.ProjectID]*partnerTurn)
	}
	if p.turns[partner] == nil {
		p.turns[partner] = new(partnerTurn)
	}
	p.turns[partner].users++
	return p.turns[partner]
}

func (p *partnerTurns) leave(partner tenancy.ProjectID, t *partnerTurn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	t.users--
	if t.users == 0 {
		delete(p.turns, partner)
	}
}
