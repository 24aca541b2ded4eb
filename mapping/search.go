package mapping

import (
	"context"
	"fmt"

	"dms/mapping/dms"
	"dms/mapping/filter"
	"dms/mapping/internal/cores"
	"dms/mapping/project"
)

// searchSlots is how many expressions a project may compile or evaluate at once for requests and jobs on a node.
func searchSlots() int64 { return cores.Share(4) }

// inSearchSlot runs work, which compiles or evaluates a filter expression, under the project's concurrency limit. Such
// work can take a few hundred milliseconds.
func inSearchSlot[T any](ctx context.Context, s *session, work func() (T, error)) (none T, err error) {
	if err := s.searching.Acquire(ctx, 1); err != nil {
		return none, err
	}
	defer s.searching.Release(1)
	return work()
}

// compile validates and compiles a search.
func (s *session) compile(ctx context.Context, search dms.Search) (*filter.Filter, error) {
	if search.Filter == "" {
		return filter.Compile(search)
	}
	wanted, err := inSearchSlot(ctx, s, func() (*filter.Filter, error) { return filter.Compile(search) })
	return wanted, project.ToError(err)
}

// matches evaluates the search of a peek, redrive or purge. It does not select a message on which the expression fails, and notes
// it in failures. Exceeding the cost limit ends the search.
func (s *session) matches(ctx context.Context, wanted *filter.Filter, m dms.Peeked, failures *dms.SearchFailures) (bool, error) {
	if !wanted.HasExpression() {
		return wanted.Matches(ctx, filterable(m))
	}
	v, err := inSearchSlot(ctx, s, func() (dms.Verdict, error) { return wanted.Evaluate(ctx, filterable(m), false) })
	if v.OverLimit {
		return false, filter.OverLimit(m.Sequence)
	}
	if v.Failed {
		failures.Add(dms.SearchFailures{Count: 1, First: fmt.Sprintf("message %d: %s", m.Sequence, v.Reason)})
	}
	return v.Matches, err
}

func filterable(m dms.Peeked) filter.Message {
	f := filter.Message{Sequence: m.Sequence, ID: string(m.ID), Sent: m.Sent, Labels: m.Labels, Payload: m.Payload}
	if m.Dead != nil {
		f.Reason = m.Dead.Reason
	}
	return f
}
