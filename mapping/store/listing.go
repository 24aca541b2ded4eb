package store

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/panics"
	"dms/tenancy/base/stored"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

// Listed is a queue in a listing. Record is nil if it is unreadable; without a stream the queue's ID then stands for its name.
// With domain.NamesOnly, Record may also be nil because it was not needed. Listings share it, so it must not be modified.
type Listed struct {
	domain.Queue // the attributes that the queue was created with; with domain.WithCounts also the number of stored messages
	Record       *schema.Record
	LastSeq      uint64 // last sequence of the queue's stream; only with domain.WithCounts
}

// List returns all queues, newest first.
func (c *Catalog) List(ctx context.Context, detail domain.Detail) ([]Listed, error) {
	return c.list(ctx, detail, false)
}

// ListUncached is List with counts, and reads every record from the leader. It is for callers that would lose data by an outdated one.
func (c *Catalog) ListUncached(ctx context.Context) ([]Listed, error) {
	return c.list(ctx, domain.WithCounts, true)
}

func (c *Catalog) list(ctx context.Context, detail domain.Detail, uncached bool) ([]Listed, error) {
	all, err := c.readCatalog(ctx)
	if err != nil {
		return nil, ToError(err)
	}
	all.uncached = uncached
	queues, err := c.describe(ctx, all, slices.Collect(maps.Keys(all.queues)), detail)
	slices.SortFunc(queues, func(a, b Listed) int { return domain.NewestFirst(a.Queue, b.Queue) })
	return queues, err
}

// A description collects the parts of one queue's listing.
type description struct {
	cachedListing
	ref domain.QueueRef
	catalogEntry
	info *jetstream.StreamInfo // of the queue's newest stream; nil if it has none, or if none was queried
}

// describe returns those of the queues that exist, in the order of ids. It reads only what the detail needs and the cache lacks.
func (c *Catalog) describe(ctx context.Context, all catalog, ids []domain.QueueID, detail domain.Detail) ([]Listed, error) {
	parts := make([]description, len(ids))
	for i, cached := range c.cache.lookup(all, ids, time.Now()) {
		if all.uncached {
			cached.record = nil
		}
		if cached.created == nil {
			if q, known := c.project.KnownQueue(ids[i]); known {
				cached.created = &q.Queue
				c.cache.setCreated(cached.entry, q.Queue)
			}
		}
		parts[i] = description{cachedListing: cached, ref: domain.QueueRef{Project: c.project.ID, Queue: ids[i]}, catalogEntry: all.queues[ids[i]]}
	}
	parts = slices.DeleteFunc(parts, func(d description) bool { return !d.hibernated && !d.hasStream() })
	if err := c.addInfos(ctx, parts, detail); err != nil {
		return nil, ToError(err)
	}
	if err := c.addRecords(ctx, all, parts, detail); err != nil {
		return nil, ToError(err)
	}
	queues := make([]Listed, 0, len(parts))
	for _, d := range parts {
		q, err := c.listed(ctx, d, detail)
		if Has(err, errcode.QueueNotFound) || Unreadable(err) {
			continue // skip a deleted or undecodable queue, and list the others
		}
		if err != nil {
			return nil, err
		}
		queues = append(queues, q)
	}
	return queues, nil
}

// addInfos queries each stream's leader, because JetStream's listing takes seconds while a stream has none.
func (c *Catalog) addInfos(ctx context.Context, parts []description, detail domain.Detail) error {
	var streams []string
	var owners []*description
	for i := range parts {
		if d := &parts[i]; d.created == nil || detail == domain.WithCounts {
			for _, stream := range d.streams {
				streams, owners = append(streams, stream), append(owners, d)
			}
			d.streams = nil // until a leader confirms one
		}
	}
	infos, err := c.project.Account.Infos(ctx, streams)
	if err != nil {
		return err
	}
	numberOf := func(stream string) uint32 {
		_, number, _ := schema.ParseNumberedStream(stream)
		return number
	}
	for i, info := range infos {
		// A stream that has vanished since the catalog was read may belong to a queue that has just hibernated. Its record decides.
		d, number := owners[i], numberOf(streams[i])
		if info.Config.Name != "" && (number == 0 || d.hibernated) && (d.info == nil || number >= numberOf(d.streams[0])) {
			d.info, d.streams = info, streams[i:i+1]
		}
	}
	return nil
}

// addRecords reads the missing records concurrently. The name of a queue with a stream needs none.
func (c *Catalog) addRecords(ctx context.Context, all catalog, parts []description, detail domain.Detail) error {
	readers, ctx := panics.WithContext(ctx)
	readers.SetLimit(maxConcurrentReads)
	for i := range parts {
		d := &parts[i]
		if d.record != nil || detail == domain.NamesOnly && len(d.streams) > 0 {
			continue
		}
		readers.Go(func() error {
			r, err := c.project.Records.read(ctx, d.ref.Queue)
			if err != nil && !Unreadable(err) {
				return err
			}
			d.record = r.Record
			c.cache.setRecord(d.entry, r, all, time.Now())
			return nil
		})
	}
	return readers.Wait()
}

// listed puts a queue's listing together, and caches the attributes that it was created with.
func (c *Catalog) listed(ctx context.Context, d description, detail domain.Detail) (_ Listed, err error) {
	var q domain.Queue
	var state jetstream.StreamState
	switch hibernates := d.record != nil && d.record.Stream.Hibernated(); {
	case d.info != nil:
		q, state, err = parseInfo(d.ref, *d.info)
		err = c.project.Host.Unreadable.Met("stream of queue "+string(d.ref.Queue), err)
	case d.created != nil && detail != domain.WithCounts && (hibernates || len(d.streams) > 0):
		return Listed{Queue: *d.created, Record: d.record}, nil
	case hibernates:
		var info jetstream.StreamInfo
		if info, err = hibernatedInfo(d.record); err == nil {
			q, state, err = parseInfo(d.ref, info)
		}
	case d.record == nil: // the name is unknown; list the queue under its ID so that it can be deleted
		return Listed{Queue: domain.Queue{Ref: d.ref, NewQueue: domain.NewQueue{Name: string(d.ref.Queue), Mode: domain.Normal}}}, nil
	default: // the queue got a new stream, or was deleted, after the streams were listed
		q, state, err = c.ReadQueue(ctx, d.ref)
	}
	if err != nil {
		return Listed{}, ToError(err)
	}
	c.cache.setCreated(d.entry, q)
	if detail != domain.WithCounts {
		return Listed{Queue: q, Record: d.record}, nil
	}
	q.Messages = int64(state.Msgs)
	return Listed{q, d.record, state.LastSeq}, nil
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
