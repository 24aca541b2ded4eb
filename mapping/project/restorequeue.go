package project

import (
	"cmp"
	"context"
	"errors"
	"math"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/tenancy/streams"
)

// A queue is restored under a new ID that no client can see, and then published by one atomic write. A marker record holds the ID
// in between, so that the next restore of the name can remove what a crashed one has left.

// ErrRestoreReplaced means that another restore of the same queue name has started.
var ErrRestoreReplaced = dms.Errorf(dms.QueueExists, "another restore of this queue has started")

// errUsedEarly means that a node, for example of version 0.4.0, wrote the queue's record before the restore was
// complete.
var errUsedEarly = dms.Errorf(dms.Unavailable, "a node opened the queue before its restore was complete; repeat the restore")

// MarkRestore records that a queue is being restored under the ID, and returns the marker's revision. It discards an unfinished
// restore of the name.
func (s *Project) MarkRestore(ctx context.Context, name string, id dms.QueueID) (revision uint64, err error) {
	value, revision, err := s.Records.Get(ctx, layout.RestoringKey(name))
	var unfinished dms.QueueID
	if err == nil && revision > 0 {
		err = s.Read("restore of queue "+name, value, &unfinished)
	}
	if err == nil && unfinished != "" {
		revision, err = s.DiscardRestore(ctx, name, unfinished, revision)
	}
	if err != nil {
		return 0, err
	}
	return s.putMarker(ctx, name, id, revision)
}

func (s *Project) putMarker(ctx context.Context, name string, id dms.QueueID, revision uint64) (uint64, error) {
	revision, err := s.Records.Put(ctx, layout.RestoringKey(name), streams.JSON(id), revision, 0)
	if errors.Is(err, ErrConflict) {
		return 0, ErrRestoreReplaced
	}
	return revision, err
}

// DiscardRestore deletes the data of an unfinished restore whose marker record is still at the given revision, and
// returns the new revision. It rewrites the marker first, which guarantees that the restore has not completed and never
// will.
func (s *Project) DiscardRestore(ctx context.Context, name string, id dms.QueueID, revision uint64) (uint64, error) {
	revision, err := s.putMarker(ctx, name, id, revision)
	if err != nil {
		return 0, err
	}
	return revision, s.DeleteUnpublished(ctx, id)
}

// DeleteUnpublished deletes the data of a queue whose restore was abandoned before the queue became visible.
func (s *Project) DeleteUnpublished(ctx context.Context, id dms.QueueID) error {
	return errors.Join(
		s.RemoveStreams(ctx, id, math.MaxUint32),
		s.Purge(ctx, layout.GroupsStream, layout.JournalPrefix+layout.QueueToken(id), 0),
		s.Purge(ctx, layout.DeadStream, layout.DeadQueueFilter(id), 0),
		s.Purge(ctx, layout.DeadStream, layout.RedrivenQueueFilter(id), 0),
		s.Purge(ctx, layout.DelayStream, layout.DelayFilter(id), 0),
		s.Purge(ctx, layout.AsideStream, layout.CopiesFilter(id), 0),
	)
}

// PublishRestore makes a restored queue visible, if its name is free and its marker is still at the revision.
func (s *Project) PublishRestore(ctx context.Context, name string, id dms.QueueID, r *layout.Record, revision uint64) error {
	if err := s.CheckNoStreamHas(ctx, name); err != nil {
		return err
	}
	return s.claimName(ctx, name, id, func(claim write) error {
		_, marker, err := s.Records.Get(ctx, layout.RestoringKey(name))
		if err != nil {
			return err
		}
		if marker > revision {
			return ErrRestoreReplaced
		}
		if _, used, err := s.Records.Get(ctx, layout.RecordKey(id)); err != nil || used > 0 {
			return cmp.Or[error](err, errUsedEarly)
		}
		return s.Records.putAtomic(ctx, claim, write{layout.RecordKey(id), streams.JSON(r), 0},
			write{layout.SleptKey(id), []byte("{}"), 0}, write{layout.RestoringKey(name), streams.JSON(""), revision})
	})
}
