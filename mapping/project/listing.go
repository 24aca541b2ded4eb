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

// Listed is a queue with its record, which is nil if it cannot be read. If it has no stream either, its id is its name.
type Listed struct {
	dms.Queue // as it was made, with the number of its messages
	Record    *layout.Record
	LastSeq   uint64 // of its stream
}

// List reads all queues, newest first. It asks the leader of each stream. The list of JetStream would take
// seconds while one stream has no leader, perhaps because it is just being made.
func (s *Project) List(ctx context.Context) ([]Listed, error) {
	names, err := s.Names(ctx, layout.QueuePrefixSubject)
	if err != nil {
		return nil, ToError(err)
	}
	infos, err := s.Infos(ctx, names)
	if err != nil {
		return nil, ToError(err)
	}
	slept, err := s.Slept(ctx) // after the names: one that falls asleep meanwhile is in either list
	if err != nil {
		return nil, ToError(err)
	}
	present := make(map[dms.QueueID]*jetstream.StreamInfo, len(infos)+len(slept)) // nil: it has no stream
	numbers := make(map[dms.QueueID]uint32)
	for _, id := range slept {
		present[id] = nil
	}
	for i, info := range infos {
		id, number, ok := layout.ParseNumberedStream(names[i])
		_, hasSlept := present[id]
		if !ok || info.Config.Name == "" || number > 0 && !hasSlept || number < numbers[id] {
			continue // deleted since it was named, or about to be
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
			continue // the others can be listed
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

// listed returns a queue whose stream has this info, or that has none.
func (s *Project) listed(ctx context.Context, ref dms.QueueRef, info *jetstream.StreamInfo, r *layout.Record) (q dms.Queue, last uint64, err error) {
	var state jetstream.StreamState
	switch {
	case info != nil:
		q, state, err = parseInfo(ref, *info)
		err = s.Host.Unreadable.Met("stream of queue "+string(ref.Queue), err)
	case r != nil && r.Stream.Asleep():
		var asleep jetstream.StreamInfo
		if asleep, err = infoAsleep(r); err == nil {
			q, state, err = parseInfo(ref, asleep)
		}
	case r == nil: // it has no other name now, and can be deleted
		q = dms.Queue{Ref: ref, NewQueue: dms.NewQueue{Name: string(ref.Queue), Mode: dms.Normal}}
	default: // woken or deleted meanwhile
		q, state, err = s.ReadQueue(ctx, ref)
	}
	q.Messages = int64(state.Msgs)
	return q, state.LastSeq, ToError(err)
}

// ListQueues is List without records.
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

// Slept returns the queues that have slept. They may have a stream again, or be deleted.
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

// AwaitListed waits until the list of the cluster's leader has a stream that was made, or lacks one that was deleted. The
// members of the stream answer before that. Until then the leader says that a new stream is not there, or that the name
// of a deleted one is taken.
func (s *Project) AwaitListed(ctx context.Context, stream, subject string, exists bool) {
	ctx, cancel := context.WithTimeout(ctx, listedWithin)
	defer cancel()
	for backoff := streams.NewBackoff(streams.FirstPause, streams.LongestPause); ; { // each question is more work for it
		names, err := s.Names(ctx, subject)
		if err != nil || slices.Contains(names, stream) == exists {
			return // what cannot be asked is for the next request to meet
		}
		if !backoff.Wait(ctx) {
			return
		}
	}
}

// AwaitDeleted waits until no member answers for a stream that was deleted. One that does not know yet may still lead it
// for a moment.
func (s *Project) AwaitDeleted(ctx context.Context, stream string) {
	ctx, cancel := context.WithTimeout(ctx, listedWithin)
	defer cancel()
	for {
		if _, err := s.Info(ctx, stream, nil); err != nil || !streams.Sleep(ctx, streams.FirstPause) {
			return
		}
	}
}

// listedWithin is how long the cluster's leader may take to list what it has decided. It carries out the decisions for
// all projects one after the other.
const listedWithin = 10 * time.Second
