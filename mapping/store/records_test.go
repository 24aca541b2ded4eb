package store

import (
	"context"
	"errors"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"
)

// A stale leader returns outdated records until it steps down. That must not make an existing group appear missing.
func TestStaleRecordDoesNotHideAGroup(t *testing.T) {
	s, q := open(t, domain.NewQueue{Mode: domain.Normal})
	first, second := schema.NewGroup("first", time.Now()), schema.NewGroup("second", time.Now())
	add := func(g schema.Group) {
		t.Helper()
		if _, err := s.Change(t.Context(), q, func(r *schema.Record) error {
			return r.AddGroupsWithin([]schema.Group{g}, tenancy.Limits{GroupsPerQueue: 2})
		}); err != nil {
			t.Fatal(err)
		}
	}
	add(first)
	before, err := s.Account.Find(t.Context(), schema.CtlStream, map[string]any{"last_by_subj": schema.CtlPrefix + schema.RecordKey(q.Ref.Queue)})
	if err != nil {
		t.Fatal(err)
	}
	add(second)
	old := 0 // number of stale responses still to return
	s.Records.find = func(ctx context.Context, stream string, request map[string]any) (jsclient.Message, error) {
		if old--; old >= 0 {
			return before, nil
		}
		return s.Account.Find(ctx, stream, request)
	}

	old = 2
	if got, err := s.Group(t.Context(), q, second.ID); err != nil || got.Name != second.Name {
		t.Errorf("the second group: %+v, %v", got, err)
	}
	old = 2
	if _, err := s.Change(t.Context(), q, func(r *schema.Record) error { return r.LockTags(second.ID, nil, domain.AnyTag) }); err != nil {
		t.Errorf("its labels are not fixed: %v", err)
	}
	if _, err := s.Group(t.Context(), q, domain.NewGroupID()); !errors.Is(err, &errcode.Error{Code: errcode.GroupNotFound}) {
		t.Errorf("a group that was never made: %v", err)
	}
}
