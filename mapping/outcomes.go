package mapping

import (
	"context"

	"dms/mapping/coordinator"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

// addOutcomes sets the outcome counts of groups, which must be in the order of r.Groups. It does not resume a hibernating queue.
func (s *session) addOutcomes(ctx context.Context, q *store.Queue, r *schema.Record, state jetstream.StreamState, groups []domain.Group) error {
	at := coordinator.Retained{First: state.FirstSeq, Last: state.LastSeq}
	redriven := make(map[domain.GroupID]int64)
	for i, g := range r.Groups {
		if !g.Redriven {
			continue
		}
		left, _, err := s.coordinators.Left(ctx, q, groups[i].Ref, domain.Redriven)
		if err != nil {
			return store.ToError(err)
		}
		redriven[g.ID] = left
	}
	if len(redriven) > 0 {
		info, err := s.store.Account.Info(ctx, schema.DeadStream, nil)
		if err != nil && !jsclient.NoStream(err) {
			return store.ToError(err)
		}
		at.DeadFirst = info.State.FirstSeq
	}
	all, err := s.coordinators.Outcomes(ctx, q, r, at)
	for i, g := range r.Groups {
		o := all[g.ID]
		o.Redriven.Backlog = redriven[g.ID]
		groups[i].Outcomes = &o
	}
	return store.ToError(err)
}

// recordOrigin records the sequence at which a new group's outcome counts begin. The caller must set g.Start first.
func (s *session) recordOrigin(ctx context.Context, q *store.Queue, wanted domain.NewGroup, g *schema.Group) {
	if g.DefaultStart = g.Target != nil && wanted.Position == nil && !q.IsTopic(); g.Start > 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, jsclient.AttemptFor)
	defer cancel()
	// A group can be created while the stream has no leader. Messages missing from its front then get the outcome "unknown".
	info, err := s.store.Streams.PresentInfo(ctx, q.Ref.Queue)
	if err == nil {
		info.State, err = s.coordinators.VisibleState(ctx, q, info.State)
	}
	if err == nil {
		g.Since = max(info.State.FirstSeq, 1)
	}
}

func (s *session) announcePurge(ctx context.Context, q *store.Queue, state jetstream.StreamState) error {
	r, err := s.store.FreshRecord(ctx, q)
	if err == nil {
		s.coordinators.AnnounceRemoval(ctx, q, r.Groups, coordinator.Removal{Kind: domain.Live, First: state.FirstSeq, Through: state.LastSeq})
	}
	return err
}

func (s *session) announceRedrivenPurge(ctx context.Context, q *store.Queue, g schema.Group) {
	if info, err := s.store.Account.Info(ctx, schema.DeadStream, nil); err == nil { // on an error, the purge itself will fail too
		s.coordinators.AnnounceRemoval(ctx, q, []schema.Group{g}, coordinator.Removal{Kind: domain.Redriven, First: info.State.FirstSeq, Through: info.State.LastSeq})
	}
}

// announceSeek makes the coordinator count the group's expired messages before a seek skips them.
func (s *session) announceSeek(ctx context.Context, q *store.Queue, g schema.Group) error {
	info, err := s.visibleInfo(ctx, q)
	if err == nil {
		s.coordinators.AnnounceRemoval(ctx, q, []schema.Group{g}, coordinator.Removal{Kind: domain.Live, First: info.State.FirstSeq})
	}
	return err
}
