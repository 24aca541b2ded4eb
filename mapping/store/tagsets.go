package store

import (
	"context"
	"sync/atomic"
	"time"

	"dms/mapping/schema"
	"dms/tenancy/storage/jsclient"
)

// tagSets caches the distinct combinations of tags on a queue's messages. Their number is limited, because each is a stream
// subject, and JetStream needs memory for every subject.
type tagSets struct {
	lock      jsclient.Turn // mutex with a cancellable wait; guards the fields from known to delayedRead
	known     map[string]struct{}
	refreshed time.Time // when the tag combinations in use were last read from the queue's stream
	spare     int       // how many new tag combinations this node may accept before it queries the stream again

	delayed     delayedTagSets // cached list of the tag combinations that the queue's delayed messages use
	delayedRead time.Time

	size   atomic.Int64 // number of cached tag combinations, len(known); readable without the lock
	counts tagCounts    // cached message counts per tag filter; guarded by its own mutex
}

const (
	// Reading a queue's tag sets is expensive. For tagSetsTTL after a read, a node therefore accepts new ones without another, up to
	// 1/tagSetShares of the remaining allowance.
	tagSetShares = 16
	tagSetsTTL   = time.Second
)

// drop evicts a queue's cached tag combinations, unless there are only a few or a send is using them.
func (l *tagSets) drop() {
	if l.size.Load() > smallRecord/tagSetCost && l.lock.TryTake() {
		defer l.lock.End()
		l.known, l.spare = nil, 0
		l.size.Store(0)
	}
}

// admitTagSet fails if subject is a new tag set beyond schema.MaxTagSets. The subjects of pending messages count too.
func (t *Tags) admitTagSet(ctx context.Context, q *Queue, subject string, pending []string) error {
	end := time.Now().Add(jsclient.FailoverTimeout) // start the timeout before waiting for the lock; earlier lock holders time out sooner
	if err := q.tagSets.lock.Take(ctx); err != nil {
		return err
	}
	defer q.tagSets.lock.End()
	defer func() { q.tagSets.size.Store(int64(len(q.tagSets.known))) }()
	if _, ok := q.tagSets.known[subject]; ok {
		return nil
	}
	if q.tagSets.spare > 0 && time.Since(q.tagSets.refreshed) < tagSetsTTL {
		q.tagSets.spare--
		q.tagSets.known[subject] = struct{}{}
		return nil
	}
	ctx, cancel := context.WithDeadline(ctx, end)
	defer cancel()
	known := setOf(pending)
	if err := t.addStoredSubjects(ctx, q, known); err != nil {
		return err
	}
	full := func() bool { _, ok := known[subject]; return !ok && len(known) >= schema.MaxTagSets }
	stored := len(known)
	if err := t.addDelayedSubjects(ctx, q, known); err != nil {
		return err
	}
	if full() && stored < schema.MaxTagSets {
		// The registered combinations outlive their delayed messages, so count the messages. Read the queue last, because they move there.
		known = setOf(pending)
		if err := t.scanDelayedSubjects(ctx, q, known, schema.MaxTagSets); err != nil {
			return err
		}
		if err := t.addStoredSubjects(ctx, q, known); err != nil {
			return err
		}
	}
	if full() {
		return errTooManyTagSets()
	}
	known[subject] = struct{}{}
	q.tagSets.known, q.tagSets.refreshed, q.tagSets.spare = known, time.Now(), (schema.MaxTagSets-len(known))/tagSetShares
	return nil
}

// addStoredSubjects adds the subjects of the messages in q's stream to the given set.
func (t *Tags) addStoredSubjects(ctx context.Context, q *Queue, subjects map[string]struct{}) error {
	request := jsclient.JSON(map[string]string{"subjects_filter": schema.QueueSubjects(q.Ref.Queue)})
	info, err := t.project.Streams.StreamInfo(ctx, q.Ref.Queue, request)
	if err != nil {
		return ToError(err)
	}
	for subject := range info.State.Subjects {
		subjects[subject] = struct{}{}
	}
	return nil
}

func setOf(subjects []string) map[string]struct{} {
	set := make(map[string]struct{}, len(subjects)+1)
	for _, subject := range subjects {
		set[subject] = struct{}{}
	}
	return set
}
