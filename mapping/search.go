package mapping

import (
	"context"
	"runtime"

	"dms/mapping/dms"
	"dms/mapping/filter"
)

// searchSlots is how many search expressions a project may evaluate at once on a node.
func searchSlots() int64 { return int64(max(1, runtime.GOMAXPROCS(0)/4)) }

// matches evaluates the search of a peek, redrive or purge. An expression can take tens of milliseconds per message, so the searches
// of a project take turns.
func (s *session) matches(ctx context.Context, wanted *filter.Filter, m dms.Peeked) (bool, error) {
	if wanted.HasExpression() {
		if err := s.searching.Acquire(ctx, 1); err != nil {
			return false, err
		}
		defer s.searching.Release(1)
	}
	return wanted.Matches(ctx, filterable(m))
}

func filterable(m dms.Peeked) filter.Message {
	f := filter.Message{Sequence: m.Sequence, ID: string(m.ID), Sent: m.Sent, Labels: m.Labels, Payload: m.Payload}
	if m.Dead != nil {
		f.Reason = m.Dead.Reason
	}
	return f
}
