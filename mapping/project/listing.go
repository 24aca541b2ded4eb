package project

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/tenancy/stored"
	"dms/tenancy/streams"

	"github.com/nats-io/nats.go/jetstream"
)

// Listed is an entry of a queue listing. Record is nil if it cannot be decoded. If the queue has no stream either, its
// ID is used as its name.
type Listed struct {
	dms.Queue // creation-time attributes, and the current message count
	Record    *layout.Record
	LastSeq   uint64 // last sequence of the queue's stream
}

// List returns all queues, newest first. It queries each stream's leader, because JetStream's own listing takes seconds
// while any stream has no leader, for example during its creation.
func (s *Project) List(ctx context.Context) ([]Listed, error) {
	names, err := s.Names(ctx, layout.QueuePrefixSubject)
	if err != nil {
		return nil, ToError(err)
	}
	infos, err := s.Infos(ctx, names)
	if err != nil {
		return nil, ToError(err)
	}
	slept, err := s.Slept(ctx) // read after the stream names, so a queue that hibernates meanwhile is in at least one list
	if err != nil {
		return nil, ToError(err)
	}
	present := make(map[dms.QueueID]*jetstream.StreamInfo, len(infos)+len(slept)) // nil for a queue without a stream
	numbers := make(map[dms.QueueID]uint32)
	for _, id := range slept {
		present[id] = nil
	}
	for i, info := range infos {
		id, number, ok := layout.ParseNumberedStream(names[i])
		_, hasSlept := present[id]
		if !ok || info.Config.Name == "" || number > 0 && !hasSlept || number < numbers[id] {
			continue // the stream was deleted after the names were read, or is about to be
		}
		present[id], numbers[id] = info, number
	}
	ids := slices.Collect(maps.Keys(present))
	records, err := s.Records.OfEach(ctx, ids)
	if err != nil {
		return nil, ToError(err)
	}
	queues := make([]Listed, 0, len(ids))
	for i, id := range ids {
		q, last, err := s.listed(ctx, dms.QueueRef{Project: s.ID, Queue: id}, present[id], records[i])
		if Has(err, dms.QueueNotFound) || Unreadable(err) {
			continue // list the remaining queues
		}
		if err != nil {
			return nil, err
		}
		queues = append(queues, Listed{q, records[i], last})
	}
	slices.SortFunc(queues, func(a, b Listed) int {
		return cmp.Or(b.Created.Compare(a.Created), strings.Compare(a.Name, b.Name))
	})
	return queues, nil
}

// listed returns a queue's listing entry and last sequence. info is nil if the queue has no stream.
func (s *Project) listed(ctx context.Context, ref dms.QueueRef, info *jetstream.StreamInfo, r *layout.Record) (q dms.Queue, last uint64, err error) {
	var state jetstream.StreamState
	switch {
	case info != nil:
		q, state, err = parseInfo(ref, *info)
		err = s.Host.Unreadable.Met("stream of queue "+string(ref.Queue), err)
	case r != nil && r.Stream.Asleep():
		var asleep jetstream.StreamInfo
		if asleep, err = hibernatedInfo(r); err == nil {
			q, state, err = parseInfo(ref, asleep)
		}
	case r == nil: // the name is unknown; list the queue under its ID so that it can be deleted
		q = dms.Queue{Ref: ref, NewQueue: dms.NewQueue{Name: string(ref.Queue), Mode: dms.Normal}}
	default: // the queue was resumed or deleted meanwhile
		q, state, err = s.ReadQueue(ctx, ref)
	}
	q.Messages = int64(state.Msgs)
	return q, state.LastSeq, ToError(err)
}

// ListQueues returns all queues, newest first, without their records.
func (s *Project) ListQueues(ctx context.Context) ([]dms.Queue, error) {
	all, err := s.List(ctx)
	queues := make([]dms.Queue, len(all))
	for i, q := range all {
		queues[i] = q.Queue
	}
	return queues, err
}

// ReadQueue asks JetStream for the queue's attributes and the state of its stream.
func (s *Project) ReadQueue(ctx context.Context, ref dms.QueueRef) (dms.Queue, jetstream.StreamState, error) {
	info, err := s.PresentInfo(ctx, ref.Queue)
	if err != nil {
		return dms.Queue{}, jetstream.StreamState{}, ToError(err)
	}
	return parseInfo(ref, info)
}

func parseInfo(ref dms.QueueRef, info jetstream.StreamInfo) (dms.Queue, jetstream.StreamState, error) {
	q, err := layout.ParseQueueConfig(ref, info.Config)
	if err != nil {
		err = fmt.Errorf("%w: %w", stored.ErrUnreadable, err)
	}
	return q, info.State, ToError(err)
}

// Slept returns the queues that have ever hibernated. Some may since have been resumed or deleted.
func (s *Project) Slept(ctx context.Context) (ids []dms.QueueID, err error) {
	info, err := s.Info(ctx, layout.CtlStream, streams.JSON(map[string]any{"subjects_filter": layout.CtlPrefix + layout.SleptPrefix + "*"}))
	if streams.NoStream(err) {
		return nil, nil
	}
	for subject := range info.State.Subjects {
		if id, ok := layout.ParseSleptSubject(subject); ok {
			ids = append(ids, id)
		}
	}
	return ids, err
}

// AwaitListed waits until the JetStream meta leader's stream list reflects a creation (exists is true) or a deletion.
// The stream's replicas respond earlier. Until then, the meta leader reports a new stream as missing, or a deleted
// stream's name as taken.
func (s *Project) AwaitListed(ctx context.Context, stream, subject string, exists bool) {
	ctx, cancel := context.WithTimeout(ctx, listingTimeout)
	defer cancel()
	for backoff := streams.NewBackoff(streams.FirstPause, streams.LongestPause); ; { // back off, because each request adds load on the meta leader
		names, err := s.Names(ctx, subject)
		if err != nil || slices.Contains(names, stream) == exists {
			return // best effort: the next request will report a persistent error
		}
		if !backoff.Wait(ctx) {
			return
		}
	}
}

// AwaitDeleted waits until no server responds for a deleted stream. A server that has not applied the deletion may
// briefly remain the stream's leader.
func (s *Project) AwaitDeleted(ctx context.Context, stream string) {
	ctx, cancel := context.WithTimeout(ctx, listingTimeout)
	defer cancel()
	for {
		if _, err := s.Info(ctx, stream, nil); err != nil || !streams.Sleep(ctx, streams.FirstPause) {
			return
		}
	}
}

// listingTimeout is how long the JetStream meta leader may take to list a stream creation or deletion. It applies the
// changes of all projects sequentially.
const listingTimeout = 10 * time.Second
