package store

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/stored"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

// Listed is a queue in a listing. Record is nil if it is unreadable; without a stream the queue's ID then stands for its name.
type Listed struct {
	domain.Queue // the attributes that the queue was created with, and its current message count
	Record       *schema.Record
	LastSeq      uint64 // last sequence of the queue's stream
}

// List returns all queues, newest first. It queries each leader, because JetStream's listing takes seconds while a stream has none.
func (c *Catalog) List(ctx context.Context) ([]Listed, error) {
	all, err := c.readCatalog(ctx)
	if err != nil {
		return nil, ToError(err)
	}
	return c.describeSome(ctx, all, slices.Collect(maps.Keys(all)))
}

// describe returns the queues that have one of the named streams or have ever hibernated, newest first.
func (c *Catalog) describe(ctx context.Context, names []string, infos []*jetstream.StreamInfo, hibernated []domain.QueueID) ([]Listed, error) {
	present := make(map[domain.QueueID]*jetstream.StreamInfo, len(infos)+len(hibernated)) // the value is nil for a queue without a stream
	numbers := make(map[domain.QueueID]uint32)
	for _, id := range hibernated {
		present[id] = nil
	}
	for i, info := range infos {
		id, number, ok := schema.ParseNumberedStream(names[i])
		_, hasSlept := present[id]
		if !ok || info.Config.Name == "" || number > 0 && !hasSlept || number < numbers[id] {
			continue // the stream was deleted after the names were read, or is about to be
		}
		present[id], numbers[id] = info, number
	}
	ids := slices.Collect(maps.Keys(present))
	records, err := c.project.Records.OfEach(ctx, ids)
	if err != nil {
		return nil, ToError(err)
	}
	queues := make([]Listed, 0, len(ids))
	for i, id := range ids {
		q, last, err := c.listed(ctx, domain.QueueRef{Project: c.project.ID, Queue: id}, present[id], records[i])
		if Has(err, errcode.QueueNotFound) || Unreadable(err) {
			continue // skip a deleted or undecodable queue, and list the others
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

// listed returns a queue for a listing, and its last sequence. info is nil without a stream, and r if the record is unreadable.
func (c *Catalog) listed(ctx context.Context, ref domain.QueueRef, info *jetstream.StreamInfo, r *schema.Record) (q domain.Queue, last uint64, err error) {
	var state jetstream.StreamState
	switch {
	case info != nil:
		q, state, err = parseInfo(ref, *info)
		err = c.project.Host.Unreadable.Met("stream of queue "+string(ref.Queue), err)
	case r != nil && r.Stream.Hibernated():
		var hibernated jetstream.StreamInfo
		if hibernated, err = hibernatedInfo(r); err == nil {
			q, state, err = parseInfo(ref, hibernated)
		}
	case r == nil: // the name is unknown; list the queue under its ID so that it can be deleted
		q = domain.Queue{Ref: ref, NewQueue: domain.NewQueue{Name: string(ref.Queue), Mode: domain.Normal}}
	default: // the queue got a new stream, or was deleted, after the streams were listed
		q, state, err = c.ReadQueue(ctx, ref)
	}
	q.Messages = int64(state.Msgs)
	return q, state.LastSeq, ToError(err)
}

func (c *Catalog) ReadQueue(ctx context.Context, ref domain.QueueRef) (domain.Queue, jetstream.StreamState, error) {
	info, err := c.project.Streams.PresentInfo(ctx, ref.Queue)
	if err != nil {
		return domain.Queue{}, jetstream.StreamState{}, ToError(err)
	}
	return parseInfo(ref, info)
}

func parseInfo(ref domain.QueueRef, info jetstream.StreamInfo) (domain.Queue, jetstream.StreamState, error) {
	q, err := schema.ParseQueueConfig(ref, info.Config)
	if err != nil {
		err = fmt.Errorf("%w: %w", stored.ErrUnreadable, err)
	}
	return q, info.State, ToError(err)
}

// Hibernated returns the queues that have ever hibernated. Some may since have resumed or been deleted.
func (c *Catalog) Hibernated(ctx context.Context) (ids []domain.QueueID, err error) {
	info, err := c.project.Account.Info(ctx, schema.CtlStream, jsclient.JSON(map[string]any{"subjects_filter": schema.CtlPrefix + schema.HibernatedPrefix + "*"}))
	if jsclient.NoStream(err) {
		return nil, nil
	}
	for subject := range info.State.Subjects {
		if id, ok := schema.ParseHibernatedSubject(subject); ok {
			ids = append(ids, id)
		}
	}
	return ids, err
}

// AwaitListed waits until the stream is listed under subject, or unless exists until it is not. The meta leader can lag behind the
// replicas, and report a new stream as missing or a deleted name as taken. It gives up silently after an error or listingTimeout.
func (c *Catalog) AwaitListed(ctx context.Context, stream, subject string, exists bool) {
	ctx, cancel := context.WithTimeout(ctx, listingTimeout)
	defer cancel()
	for backoff := tick.NewBackoff(jsclient.FirstPause, jsclient.LongestPause); ; { // back off, because each request adds load to the JetStream meta leader
		names, err := c.project.Account.Names(ctx, subject)
		if err != nil || slices.Contains(names, stream) == exists {
			return // best effort: the next request will report a persistent error
		}
		if !backoff.Wait(ctx) {
			return
		}
	}
}

// AwaitDeleted waits until no server responds for a deleted stream. One that has not applied the deletion may briefly lead it.
func (c *Catalog) AwaitDeleted(ctx context.Context, stream string) {
	ctx, cancel := context.WithTimeout(ctx, listingTimeout)
	defer cancel()
	for {
		if _, err := c.project.Account.Info(ctx, stream, nil); err != nil || !tick.Sleep(ctx, jsclient.FirstPause) {
			return
		}
	}
}

// listingTimeout is how long a stream's creation or deletion may take to be listed. One server applies those of all projects in turn.
const listingTimeout = 10 * time.Second
