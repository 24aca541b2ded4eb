package browse

import (
	"context"
	"fmt"

	"dms/mapping/coordinator"
	"dms/mapping/domain"
	"dms/mapping/filter"
	"dms/mapping/store"

	"golang.org/x/sync/semaphore"
)

// Reader reads the messages of one project on one node.
type Reader struct {
	Store        *store.Project
	Coordinators *coordinator.Manager
	Node         *coordinator.Node
	Slots        *semaphore.Weighted // limits the filter expressions that requests and jobs compile or evaluate at once
}

// inSearchSlot compiles or evaluates a filter, which can take a few hundred milliseconds, under the project's concurrency limit.
func inSearchSlot[T any](ctx context.Context, s *Reader, work func() (T, error)) (none T, err error) {
	if err := s.Slots.Acquire(ctx, 1); err != nil {
		return none, err
	}
	defer s.Slots.Release(1)
	return work()
}

// Compile validates and compiles the message filter of a peek or redrive.
func (s *Reader) Compile(ctx context.Context, search domain.Search) (*filter.Filter, error) {
	if search.Filter == "" {
		return filter.Compile(search)
	}
	wanted, err := inSearchSlot(ctx, s, func() (*filter.Filter, error) { return filter.Compile(search) })
	return wanted, store.ToError(err)
}

// Matches reports whether m matches the filter of a peek, redrive or purge. If the filter expression fails on m, the result
// is false and the failure is added to failures. An expression that exceeds its evaluation cost limit returns an error.
func (s *Reader) Matches(ctx context.Context, wanted *filter.Filter, m domain.Peeked, failures *domain.SearchFailures) (bool, error) {
	if !wanted.HasExpression() {
		return wanted.Matches(ctx, filterable(m))
	}
	v, err := inSearchSlot(ctx, s, func() (domain.Verdict, error) { return wanted.Evaluate(ctx, filterable(m), false) })
	if v.OverLimit {
		return false, filter.OverLimit(m.Sequence)
	}
	if v.Failed {
		failures.Add(domain.SearchFailures{Count: 1, First: fmt.Sprintf("message %d: %s", m.Sequence, v.Reason)})
	}
	return v.Matches, err
}

// TestRouting evaluates a group's filter or subscription on one message, and explains the result.
func (s *Reader) TestRouting(ctx context.Context, group domain.GroupRef, source domain.Mode, r domain.Routing, m filter.Message) (domain.Verdict, error) {
	return inSearchSlot(ctx, s, func() (domain.Verdict, error) { return s.Node.TestRouting(ctx, group, source, r, m) })
}

func filterable(m domain.Peeked) filter.Message {
	f := filter.Message{Sequence: m.Sequence, ID: string(m.ID), Sent: m.Sent, MessageTags: m.MessageTags, Payload: m.Payload}
	if m.Dead != nil {
		f.Reason = m.Dead.Reason
		f.Unnumbered = m.Sequence == 0 // it has failed in another system
	}
	return f
}
