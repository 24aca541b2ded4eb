package mapping

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"dms/mapping/coordinator"
	"dms/mapping/coordinator/idle"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/tick"
)

// A poll on a hibernated queue waits here, without a stream or a coordinator. Every resumption changes the queue's record before it
// stores a message, and the notification of that change wakes the poll. See "Polls" in store/DESIGN.md.

const (
	// recordCheckEvery is how often a node with waiting polls checks for lost notifications. It takes two checks to find one.
	recordCheckEvery = time.Second
	// trustedFor is the wait from which a poll relies on these checks, and the age up to which the last one counts.
	trustedFor = 3 * recordCheckEvery
	// One in rereadOneIn empty polls rereads the record anyway, because a replaced leader may have served an outdated one.
	rereadOneIn = 8
)

// idlePolls is a project's waiting polls, with the state of the check for lost notifications.
type idlePolls struct {
	idle.Polls
	gaps    gapDetector
	checked atomic.Int64 // when the last check succeeded, in Unix milliseconds
}

// awaitResume waits until the queue's record changes or the poll ends. It reports whether the caller must try again.
func (s *session) awaitResume(ctx context.Context, q *store.Queue, ref domain.GroupRef, req domain.Receive, end time.Time) (retry bool, err error) {
	var consumer domain.GroupID
	if req.Kind == domain.Live {
		consumer = ref.Group
	}
	poll := s.idlePolls.Add(ref.Queue, consumer)
	defer poll.End()
	if poll.MustWatch {
		s.store.Spawn(s.watchRecords)
	}
	if frozen, _ := s.b.Host.Projects.Suspended(s.store.ID); frozen { // after Add, so that CloseProject misses no poll
		return false, coordinator.ErrFrozen
	}
	wait := time.Until(end)
	if !poll.Confirmed || wait <= 0 { // a short poll sees every send that was confirmed before it
		if r, err := s.store.FreshRecord(ctx, q); err != nil || !r.Stream.Hibernated() {
			return true, err
		}
		poll.Confirm()
	}
	if resumed, err := s.resumeForDeadLetters(ctx, q, ref, req.Kind); resumed || err != nil {
		return true, store.ToError(err)
	}
	timer := time.NewTimer(time.Until(end))
	defer timer.Stop()
	var readying chan struct{}
	if r := q.CachedRecord(); wait >= trustedFor && r != nil && r.Stream.NeverWoken() && s.b.Host.Capacity.PlentyOfStreams() {
		readying = s.b.readying
	}
	for waiting := true; waiting; {
		select {
		case readying <- struct{}{}:
			if readying = nil; s.makeReady(ctx, q, req.Until, end) {
				q.Invalidate()
				return true, nil
			}
		case <-poll.Changed:
			q.Invalidate()
			return true, nil
		case <-req.Until:
			return false, nil
		case <-s.store.Base.Done():
			return false, nil
		case <-ctx.Done():
			return false, emptyPollError(ctx)
		case <-timer.C:
			waiting = false
		}
	}
	trusted := wait >= trustedFor && time.Since(time.UnixMilli(s.idlePolls.checked.Load())) < trustedFor
	if wait <= 0 || trusted && rand.IntN(rereadOneIn) > 0 {
		return false, nil
	}
	r, err := s.store.FreshRecord(ctx, q) // without a quorum this fails, so that the client tries another node
	if err != nil || r.Stream.Hibernated() {
		return false, err
	}
	s.idlePolls.Wake(ref.Queue)
	return true, nil
}

// makeReady creates a new queue's stream ahead of its first message, which retries after a failure. It releases Broker.readying.
func (s *session) makeReady(ctx context.Context, q *store.Queue, until <-chan struct{}, end time.Time) bool {
	defer func() { <-s.b.readying }()
	if !s.b.Host.Capacity.PlentyOfStreams() {
		return false
	}
	ctx, cancel := context.WithDeadline(ctx, end)
	defer cancel()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	endPollAt(ctx, until, stop)
	done, err := s.store.Streams.Use(ctx, q.Ref.Queue)
	if err == nil {
		done()
	}
	return err == nil
}

// resumeForDeadLetters resumes a queue for its dead or redriven messages, which need no stream but only a coordinator delivers.
func (s *session) resumeForDeadLetters(ctx context.Context, q *store.Queue, ref domain.GroupRef, kind domain.Kind) (resumed bool, err error) {
	if kind == domain.Live {
		if g, err := s.store.Group(ctx, q, ref.Group); err != nil || !g.Redriven {
			return false, err
		}
		kind = domain.Redriven
	}
	if left, _, err := s.coordinators.Left(ctx, q, ref, kind); err != nil || left == 0 {
		return false, err
	}
	defer q.Invalidate()
	return true, s.store.Streams.CheckExists(ctx, ref.Queue)
}

// watchRecords wakes all polls if a notification may have been lost. It runs while any poll waits, and costs one request per check.
func (s *session) watchRecords() {
	for tick.Sleep(s.store.Base, recordCheckEvery) && s.idlePolls.KeepWatching() {
		ctx, cancel := context.WithTimeout(s.store.Base, trustedFor)
		info, err := s.store.Account.Info(ctx, schema.CtlStream, nil)
		if cancel(); err != nil {
			continue
		}
		// The first check has no earlier sequence to compare with.
		if first := s.idlePolls.checked.Swap(time.Now().UnixMilli()) == 0; s.idlePolls.gaps.missed(info.State.LastSeq) || first {
			s.idlePolls.WakeAll()
		}
	}
}

// consumersPerEntry keeps an entry of idleConsumers well below the size of a message between nodes.
const consumersPerEntry = 500

// idleConsumers reports the consumers of hibernated queues. Those have no stream, so the entries name the stream of records.
func (s *session) idleConsumers() (entries []StreamStats) {
	waiting := s.idlePolls.Consumers()
	for groups := range slices.Chunk(slices.Collect(maps.Keys(waiting)), consumersPerEntry) {
		entry := StreamStats{Project: s.store.ID, Name: schema.CtlStream}
		for _, id := range groups {
			entry.Groups = append(entry.Groups, coordinator.GroupSummary{ID: id, Waiting: waiting[id]})
		}
		entries = append(entries, entry)
	}
	return entries
}

// addIdleConsumers adds the consumers that idleConsumers has reported on any node to the statistics of their groups.
func addIdleConsumers(queues []domain.QueueStats, logs []StreamStats) {
	waiting := make(map[domain.GroupID]int64)
	for _, l := range logs {
		for _, g := range l.Groups {
			if l.Name == schema.CtlStream {
				waiting[g.ID] += int64(g.Waiting)
			}
		}
	}
	for _, q := range queues {
		for i := range q.Groups {
			q.Groups[i].Waiting += waiting[q.Groups[i].ID]
		}
	}
}
