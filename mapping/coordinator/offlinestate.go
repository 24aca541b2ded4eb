package coordinator

import (
	"context"
	"slices"
	"time"

	"dms/mapping/journal"
	"dms/mapping/schema"
	"dms/mapping/store"
)

// The node that samples a project caches the journals of its queues without a coordinator, but only the summaries of large ones.

const (
	// maxOfflineStateBytes is how many bytes of group state are kept for such a queue.
	maxOfflineStateBytes = 32 << 10
	// summaryTTL is how long summaries are reused although some of their messages are delayed or in flight.
	summaryTTL = time.Minute
)

// OfflineState is the journaled state of a queue that has no coordinator.
type OfflineState struct {
	*Coordinator
	seq  uint64         // of the last page
	kept *keptSummaries // nil while the state is kept
}

// ReadOfflineState reads the journal of a queue without a coordinator. It returns known, which may be nil, if that is still current.
func (m *Manager) ReadOfflineState(ctx context.Context, q *store.Queue, known *OfflineState) (*OfflineState, error) {
	var knownSeq uint64
	if known != nil {
		knownSeq = known.seq
	}
	pages, seq, err := journal.Read(ctx, m.Store, q.Ref.Queue, knownSeq)
	if err != nil {
		return nil, err
	}
	if known != nil && seq == knownSeq {
		return known, nil
	}
	s := &OfflineState{Coordinator: newCoordinator(m, q), seq: seq}
	if err := s.apply(pages); err != nil {
		return nil, err
	}
	return s, nil
}

// keptSummaries replace the state of an OfflineState's groups.
type keptSummaries struct {
	all   []GroupSummary
	at    Retained
	taken time.Time
}

// Statistics returns the summaries of the record's groups. The journal must not be Outdated.
func (s *OfflineState) Statistics(r *schema.Record, at Retained) []GroupSummary {
	if s.kept != nil {
		return s.kept.all
	}
	s.OpenTallies(r)
	all := s.SummariesOf(at)
	s.mu.Lock()
	defer s.unlock()
	var bytes int64
	for _, g := range s.groups {
		for _, buf := range g.buffers {
			bytes += buf.Footprint()
		}
	}
	if bytes > maxOfflineStateBytes {
		s.kept = &keptSummaries{all, at, time.Now()}
		clear(s.groups)
		clear(s.changed)
	}
	return all
}

// Outdated reports whether Statistics needs the journal to be read again, even if the journal has not changed.
func (s *OfflineState) Outdated(r *schema.Record, at Retained) bool {
	k := s.kept
	if k == nil {
		return false
	}
	changed := func(summary GroupSummary) bool {
		return summary.Redriven.Started && at.DeadFirst != k.at.DeadFirst || summary.Activity.Delayed+summary.Live.Out > 0 && time.Since(k.taken) > summaryTTL
	}
	missing := func(g schema.Group) bool {
		return !slices.ContainsFunc(k.all, func(summary GroupSummary) bool { return summary.ID == g.ID })
	}
	return at.First != k.at.First || slices.ContainsFunc(k.all, changed) || slices.ContainsFunc(r.Groups, missing)
}
