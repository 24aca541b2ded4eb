package project

import (
	"cmp"
	"context"
	"errors"
	"time"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/tenancy/streams"

	"github.com/nats-io/nats.go/jetstream"
)

// The names of queues. Two queues of a project never have the same.

// CheckNameFree returns an error if a queue has the name, or is just being made with it.
func (s *Project) CheckNameFree(ctx context.Context, name string) error {
	if err := s.CheckNoStreamHas(ctx, name); err != nil {
		return err
	}
	return s.checkUnclaimed(ctx, name)
}

// checkUnclaimed is CheckNameFree for queues that have ever slept.
func (s *Project) checkUnclaimed(ctx context.Context, name string) error {
	owner, err := s.OwnerOfName(ctx, name)
	if err != nil || owner == "" {
		return ToError(err)
	}
	return cmp.Or(ToError(s.ensureListed(ctx, owner)), NameTaken(name))
}

// CheckNoStreamHas is CheckNameFree for queues that were made with a stream and have not slept yet.
func (s *Project) CheckNoStreamHas(ctx context.Context, name string) error {
	for end := time.Now().Add(listedWithin); ; {
		taken, err := s.Names(ctx, layout.NameSubject(name))
		if err != nil || len(taken) == 0 {
			return ToError(err)
		}
		// A project that was deleted and made again may be one whose leader is behind, and
		// that lists a queue nobody has.
		asked, cancel := context.WithTimeout(ctx, streams.AttemptFor)
		_, err = s.Info(asked, taken[0], nil)
		cancel()
		if err == nil || time.Now().After(end) {
			return NameTaken(name)
		}
		if !streams.Sleep(ctx, streams.FirstPause) {
			return ToError(context.Cause(ctx))
		}
	}
}

// CountQueues returns how many queues there are at most.
func (s *Project) CountQueues(ctx context.Context) (int, error) {
	queues, err := s.Names(ctx, layout.QueuePrefixSubject)
	if err != nil {
		return 0, ToError(err)
	}
	slept, err := s.Slept(ctx)
	if err != nil {
		s.unclaimed.Store(nil)
		return 0, ToError(err)
	}
	all := make(map[dms.QueueID]bool, len(queues)+len(slept))
	for _, id := range slept {
		all[id] = true
	}
	var unclaimed []dms.QueueID
	for _, stream := range queues {
		if id, _ := layout.ParseStreamName(stream); !all[id] {
			all[id], unclaimed = true, append(unclaimed, id)
		}
	}
	s.unclaimed.Store(&unclaimed)
	return len(all), nil
}

// namesAtOnce is of how many queues one call has the names read.
const namesAtOnce = 16

// streamMayHave reports whether a queue of the last count may hold the name by its stream alone. A call has some of
// them read in the background that the node does not know yet.
func (s *Project) streamMayHave(name string) bool {
	unclaimed := s.unclaimed.Load()
	if unclaimed == nil {
		return true
	}
	var unknown []dms.QueueID
	for _, id := range *unclaimed {
		switch q, known := s.KnownQueue(id); {
		case known && q.Name == name:
			return true
		case !known && len(unknown) < namesAtOnce:
			unknown = append(unknown, id)
		}
	}
	if len(unknown) > 0 && s.readsNames.CompareAndSwap(false, true) {
		s.Spawn(func() {
			defer s.readsNames.Store(false)
			for _, id := range unknown {
				if _, err := s.Queue(s.Base, id); err != nil { // it is not tried again before the next count
					s.unclaimed.CompareAndSwap(unclaimed, nil)
					return
				}
			}
		})
	}
	return len(unknown) > 0
}

// FindByName returns the ID of the queue with a name, or QueueNotFound. It does not resume a hibernating queue.
func (s *Project) FindByName(ctx context.Context, name string) (dms.QueueID, error) {
	found, err := s.Names(ctx, layout.NameSubject(name))
	if err != nil {
		return "", ToError(err)
	}
	for _, stream := range found {
		if id, ok := layout.ParseStreamName(stream); ok {
			if _, err := s.PresentInfo(ctx, id); !Has(ToError(err), dms.QueueNotFound) {
				return id, ToError(err)
			}
		}
	}
	owner, err := s.OwnerOfName(ctx, name)
	if err == nil && owner == "" {
		return "", &dms.Error{Code: dms.QueueNotFound}
	}
	return owner, ToError(err)
}

// OwnerOfName is the queue with a name, if it has ever slept; otherwise it is "", and a stream may have the name.
func (s *Project) OwnerOfName(ctx context.Context, name string) (dms.QueueID, error) {
	owner, _, err := s.claimOf(ctx, name)
	if err != nil || owner == "" {
		return "", err
	}
	if _, _, err = s.ReadQueue(ctx, dms.QueueRef{Project: s.ID, Queue: owner}); Has(err, dms.QueueNotFound) {
		return "", nil // it was deleted
	}
	return owner, err
}

// claimOf reads which queue has claimed a name. That may be deleted.
func (s *Project) claimOf(ctx context.Context, name string) (owner dms.QueueID, revision uint64, err error) {
	value, revision, err := s.Records.Get(ctx, layout.NameKey(name))
	if err == nil && revision > 0 {
		err = s.Read("owner of the name "+name, value, &owner)
	}
	return owner, revision, err
}

// ReleaseName gives back the name of a deleted queue, if it had slept.
func (s *Project) ReleaseName(ctx context.Context, name string, id dms.QueueID) error {
	claimed, revision, err := s.claimOf(ctx, name)
	if err != nil || claimed != id {
		return err
	}
	// It is no purge, which would take away the name from a queue that has claimed it meanwhile.
	_, err = s.Records.Put(ctx, layout.NameKey(name), streams.JSON(""), revision, markedFor)
	if errors.Is(err, ErrConflict) {
		return nil
	}
	return err
}

// markedFor is much longer than it takes to make a stream, and than a count of queues holds.
const markedFor = 5 * time.Minute

// MarkName comes before a queue is made with its stream. The name has a record then until every count of queues has the stream, so
// MakeAsleep need not look for a new stream with a name that has none.
func (s *Project) MarkName(ctx context.Context, name string) error {
	for revision := uint64(0); ; {
		if _, err := s.Records.Put(ctx, layout.NameKey(name), streams.JSON(""), revision, markedFor); !errors.Is(err, ErrConflict) {
			return err
		}
		claimed, now, err := s.claimOf(ctx, name)
		if err != nil || claimed != "" { // that record stays, or is replaced by a mark
			return err
		}
		if now == revision && !streams.Sleep(ctx, streams.FirstPause) {
			return context.Cause(ctx)
		}
		revision = now
	}
}

// MakeAsleep makes a queue that has no stream until it is used. The queues must have been counted lately.
func (s *Project) MakeAsleep(ctx context.Context, q dms.Queue, first jetstream.StreamConfig) error {
	id, name := q.Ref.Queue, q.Name
	if s.streamMayHave(name) {
		if err := s.CheckNoStreamHas(ctx, name); err != nil {
			return err
		}
	}
	r := layout.Record{Stream: layout.Unused(id, first)}
	own, listed := write{layout.RecordKey(id), streams.JSON(r), 0}, write{layout.SleptKey(id), []byte("{}"), 0}
	var marked bool // perhaps for a stream that was made since the last count
	err := s.claimName(ctx, name, id, func(claim write) error {
		marked = marked || claim.revision > 0
		return s.Records.putTogether(ctx, own, claim, listed)
	})
	var taken []string
	if err == nil && marked {
		taken, err = s.Names(ctx, layout.NameSubject(name))
	}
	if len(taken) > 0 { // by a queue that was made with a stream
		return errors.Join(NameTaken(name), s.Records.Purge(ctx, layout.RecordKey(id), layout.SleptKey(id)), s.ReleaseName(ctx, name, id))
	}
	if err == nil {
		s.remember(q, &r)
	}
	return err
}

// ListSlept has Slept return a queue.
func (s *Project) ListSlept(ctx context.Context, id dms.QueueID) error {
	_, err := s.Records.Put(ctx, layout.SleptKey(id), []byte("{}"), 0, 0)
	if errors.Is(err, ErrConflict) {
		return nil // it does already
	}
	return err
}

// ensureListed lists a queue whose making was interrupted. Whoever makes it again hears that it exists, and must find it.
func (s *Project) ensureListed(ctx context.Context, id dms.QueueID) error {
	_, revision, err := s.Records.Get(ctx, layout.SleptKey(id))
	if err != nil || revision > 0 {
		return err
	}
	return s.ListSlept(ctx, id)
}

// ClaimName gives a name to a queue that is going to have no stream.
func (s *Project) ClaimName(ctx context.Context, name string, id dms.QueueID) error {
	return s.claimName(ctx, name, id, func(w write) error {
		_, err := s.Records.Put(ctx, w.key, w.value, w.revision, 0)
		return err
	})
}

// claimName has put write that a queue has a name, unless another queue has it.
func (s *Project) claimName(ctx context.Context, name string, id dms.QueueID, put func(write) error) error {
	for revision := uint64(0); ; { // most names are new
		if err := put(write{layout.NameKey(name), streams.JSON(id), revision}); !errors.Is(err, ErrConflict) {
			return err
		}
		claimed, now, err := s.claimOf(ctx, name)
		if err != nil || claimed == id {
			return err
		}
		if claimed != "" {
			if err := s.checkUnclaimed(ctx, name); err != nil {
				return err
			}
		}
		if now == revision && !streams.Sleep(ctx, streams.FirstPause) { // somebody else is just claiming it
			return context.Cause(ctx)
		}
		revision = now
	}
}

func NameTaken(name string) error {
	return dms.Errorf(dms.QueueExists, "a queue named %s already exists", name)
}
