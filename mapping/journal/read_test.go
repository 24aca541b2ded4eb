package journal

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"testing"

	"dms/tenancy/storage/jsclient"
)

// laggingSource has a complete leader, and a replica with only some of the pages.
type laggingSource struct {
	pages   []jsclient.Message
	replica int // a bit for each page, the first one lowest
}

func (s laggingSource) Scan(_ context.Context, _, _ string, from uint64, _, _ int) (got []jsclient.Message, _ error) {
	for i, m := range s.pages {
		if m.Seq >= from && s.replica>>i&1 == 1 {
			got = append(got, m)
		}
	}
	return got, nil
}

func (s laggingSource) Next(_ context.Context, _, _ string, from uint64) (*jsclient.Message, error) {
	if i := slices.IndexFunc(s.pages, func(m jsclient.Message) bool { return m.Seq >= from }); i >= 0 {
		return &s.pages[i], nil
	}
	return nil, nil
}

func TestPagesMissingOnReplicaAreReadFromLeader(t *testing.T) {
	want := []Page{{Snapshot: true, After: 1}, {Snapshot: true, Part: 1}, {After: 3, From: 2}, {Part: 1, From: 2}, {After: 5, From: 2}}
	var stored []jsclient.Message
	for i, p := range want {
		stored = append(stored, jsclient.Message{Seq: uint64(2 + i), Payload: jsclient.JSON(p)})
	}
	for replica := range 1 << len(stored) {
		corrupt := false
		r := reader{source: laggingSource{stored, replica}, onCorrupt: func() { corrupt = true }, next: 2, end: 6}
		if got, err := r.readAll(t.Context()); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("replica with pages %05b: read %d pages: %v", replica, len(got), err)
		}
		if onlyLags := replica&(replica+1) == 0; corrupt == onlyLags {
			t.Errorf("replica with pages %05b: reported as corrupt: %t", replica, corrupt)
		}
	}
	r := reader{source: laggingSource{pages: slices.Delete(stored, 2, 3)}, next: 2, end: 6}
	if _, err := r.readAll(t.Context()); !errors.Is(err, errMissingPage) {
		t.Errorf("with a page missing on the leader, got %v", err)
	}
}
