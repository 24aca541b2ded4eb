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
		u := &OfflineState{Coordinator: newCoordinator(&Manager{Store: &store.Project{}, n: &Node{}}, &store.Queue{Queue: domain.Queue{Ref: domain.QueueRef{Queue: domain.NewQueueID()}}})}
		u.endedBy = peer.ErrElsewhere
		v := u.group(r.Groups[0].ID).buffer(domain.Live)
		v.Begin(0, 1)
		for seq := uint64(1); seq <= failed; seq++ {
			v.Read(seq, 0, true, 0)
			v.Lease(0, 1<<40+seq, 1, 2, []uint64{seq})
			v.Fail(1<<40+seq, seq, 0, "")
		}
		for range 2 {
			if got := u.Statistics(r, at); len(got) != 1 || got[0].Activity.Known != int(failed) || u.Outdated(r, at) {
				t.Errorf("%d failures: the summaries are %+v; outdated: %v", failed, got, u.Outdated(r, at))
			}
		}
		more := &schema.Record{Groups: []schema.Group{{ID: domain.NewGroupID()}}}
		if len(u.groups) > 0 != kept || u.Outdated(r, Retained{First: 2}) == kept || u.Outdated(more, at) == kept {
			t.Errorf("%d failures: the state of %d groups is kept, or a change is misjudged", failed, len(u.groups))
		}
	}
}
