package mapping

import (
	"context"
	"slices"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
)

// GroupNamed finds the consumer group that has one of the names. Unless uncached is set, it may find a group that was deleted.
func (b *Broker) GroupNamed(ctx context.Context, ref domain.QueueRef, uncached bool, names ...string) (id domain.GroupID, err error) {
	search := func(r *schema.Record) error {
		for _, name := range names {
			if i := slices.IndexFunc(r.Groups, func(g schema.Group) bool { return g.Name == name }); i >= 0 {
				id = r.Groups[i].ID
				return nil
			}
		}
		return &errcode.Error{Code: errcode.GroupNotFound}
	}
	if !uncached {
		r, err := inSession(ctx, b.session, ref.Project, func(s *session) (*schema.Record, error) {
			_, r, err := s.store.QueueAndRecord(ctx, ref.Queue)
			return r, err
		})
		if err != nil || search(r) == nil {
			return id, err
		}
	}
	err = b.withRecord(ctx, ref, func(_ *session, _ *store.Queue, r *schema.Record) error { return search(r) })
	return id, err
}
