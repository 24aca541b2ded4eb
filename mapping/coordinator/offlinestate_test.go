package coordinator

import (
	"testing"

	"dms/mapping/coordinator/peer"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
)

func TestOnlySummariesOfALargeUnservedJournalAreKept(t *testing.T) {
	t.Parallel()
	for failed, kept := range map[uint64]bool{10: true, 1000: false} {
		r, at := &schema.Record{Groups: []schema.Group{{ID: domain.NewGroupID(), Start: 1}}}, Retained{First: 1}
		s := &OfflineState{Coordinator: newCoordinator(&Manager{Store: &store.Project{}, node: &Node{}}, &store.Queue{Queue: domain.Queue{Ref: domain.QueueRef{Queue: domain.NewQueueID()}}})}
		s.endedBy = peer.ErrElsewhere
		buf := s.group(r.Groups[0].ID).buffer(domain.Live)
		buf.Begin(0, 1)
		for seq := uint64(1); seq <= failed; seq++ {
			buf.Read(seq, 0, true, 0)
			buf.Lease(0, 1<<40+seq, 1, 2, []uint64{seq})
			buf.Fail(1<<40+seq, seq, 0, "")
		}
		for range 2 {
			if got := s.Statistics(r, at); len(got) != 1 || got[0].Activity.Known != int(failed) || s.Outdated(r, at) {
				t.Errorf("%d failures: the summaries are %+v; outdated: %v", failed, got, s.Outdated(r, at))
			}
		}
		more := &schema.Record{Groups: []schema.Group{{ID: domain.NewGroupID()}}}
		if len(s.groups) > 0 != kept || s.Outdated(r, Retained{First: 2}) == kept || s.Outdated(more, at) == kept {
			t.Errorf("%d failures: the state of %d groups is kept, or a change is misjudged", failed, len(s.groups))
		}
	}
}
