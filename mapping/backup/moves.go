package backup

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"
)

// destinations returns the streams to which messages may have moved from the named stream during this backup round.
func (c *Run) destinations(ctx context.Context, name string) (next []string, err error) {
	switch name {
	case schema.AuditStream:
		return nil, nil
	case schema.DelayStream:
		return c.queues, nil
	}
	records, err := c.store.Account.Info(ctx, schema.CtlStream, nil)
	if err != nil && !jsclient.NoStream(err) {
		return nil, err
	}
	c.watched = c.watch.await(ctx, c.recordsAsOf, records.State.LastSeq)
	var sources []string
	switch name {
	case schema.DeadStream:
		return c.jobDestinations(ctx, func(j schema.Job) bool { return !j.Request.Queued })
	case schema.SpillStream:
		sources = c.queues
	default:
		sources, next = []string{name}, []string{schema.SpillStream}
	}
	var ids []domain.QueueID
	for _, source := range sources {
		id, _ := schema.ParseStreamName(source)
		targets, err := c.receivingStreams(ctx, id)
		if err != nil {
			return nil, err
		}
		ids, next = append(ids, id), append(next, targets...)
	}
	targets, err := c.jobDestinations(ctx, func(j schema.Job) bool { return j.Request.Queued && slices.Contains(ids, j.Queue) })
	return append(next, targets...), err
}

// receivingStreams returns the streams that receive a queue's dead letters and forwarded messages. It fails with errQueuesChanged if the
// copied groups and settings are outdated, because they determine whether a restore finds those messages.
func (c *Run) receivingStreams(ctx context.Context, id domain.QueueID) ([]string, error) {
	q, err := c.store.ExistingQueue(ctx, domain.QueueRef{Project: c.store.ID, Queue: id})
	var record *schema.Record
	if err == nil {
		record, err = c.store.FreshRecord(ctx, q)
	}
	deleted := store.Has(err, errcode.QueueNotFound)
	if err != nil && !deleted && !store.Unreadable(err) {
		return nil, err
	}
	history := c.watch.history(id)
	switch {
	case store.Unreadable(err) || history.unreadable || deleted && (!c.watched || history.name == ""):
		return c.allStreams(ctx)
	case !deleted && c.routesChanged(q, record):
		return nil, errQueuesChanged
	case !deleted:
		history.addRecord(id, record)
		history.addPolicy(q.SQS)
	}
	next, err := c.queueStreams(ctx, history.receivers...)
	if history.targets {
		next = append(next, schema.DelayStream)
	}
	return append(next, schema.DeadStream), err
}

// routesChanged reports whether a queue's groups, routing or SQS attributes have changed since its record was copied.
func (c *Run) routesChanged(q *store.Queue, record *schema.Record) bool {
	copied, then, now := cmp.Or(c.records[q.Ref.Queue], &schema.Record{}), q.Queue, q.Queue
	copied.Attributes.Apply(&then)
	record.Attributes.Apply(&now)
	return !maps.Equal(then.SQS, now.SQS) || slices.ContainsFunc(record.Groups, func(g schema.Group) bool {
		old := copied.Find(g.ID)
		return old == nil || old.Redriven != g.Redriven || old.Revision != g.Revision
	})
}

// queueStreams returns the streams that may have received the queues' messages, including deleted ones, whose messages moved on.
func (c *Run) queueStreams(ctx context.Context, queues ...domain.Destination) ([]string, error) {
	if len(queues) > 0 && !c.watched {
		return c.allStreams(ctx)
	}
	names := c.watch.streamsOf(queues)
	return names, c.checkListed(names)
}

// allStreams is queueStreams for messages that may have moved anywhere.
func (c *Run) allStreams(ctx context.Context) ([]string, error) {
	names, err := c.store.Account.Names(ctx, schema.QueuePrefixSubject)
	return append(names, schema.DelayStream, schema.DeadStream), cmp.Or(err, c.checkListed(names))
}

// returnStreams is allStreams for a job that may redrive messages to any group. A restored group reads them only if its copied record
// says that it has some.
func (c *Run) returnStreams(ctx context.Context) ([]string, error) {
	all, err := c.store.Catalog.ListUncached(ctx)
	if err != nil {
		return nil, err
	}
	for _, q := range all {
		copied := cmp.Or(c.records[q.Ref.Queue], &schema.Record{})
		if q.Record != nil && slices.ContainsFunc(q.Record.Groups, func(g schema.Group) bool {
			return g.Redriven && (copied.Find(g.ID) == nil || !copied.Find(g.ID).Redriven)
		}) {
			return nil, errQueuesChanged
		}
	}
	return c.allStreams(ctx)
}

// checkListed fails if the copied records lack one of the queue streams.
func (c *Run) checkListed(names []string) error {
	if slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(c.queues, name) }) {
		return errQueuesChanged
	}
	return nil
}

// jobDestinations returns the streams to which the selected redrive jobs can have written during this round.
func (c *Run) jobDestinations(ctx context.Context, selected func(schema.Job) bool) (next []string, err error) {
	jobs, err := c.readJobs(ctx, c.oldJobs)
	if err != nil {
		return nil, err
	}
	for _, j := range jobs {
		var targets []string
		switch {
		case !selected(j):
		case j.Request.Target == domain.ToGroup:
			targets, err = c.receivingStreams(ctx, j.Queue)
		case j.Request.Target == domain.ToQueue:
			targets, err = c.queueStreams(ctx, domain.Destination{ID: j.Queue})
		case j.Request.Other != "":
			targets, err = c.queueStreams(ctx, domain.Destination{ID: j.Request.Other})
		case j.Request.Holder != nil:
			targets, err = c.returnStreams(ctx)
		default:
			targets, err = c.allStreams(ctx)
		}
		if err != nil {
			return nil, err
		}
		next = append(next, targets...)
	}
	return next, nil
}

// jobGracePeriod is how long an ended redrive job can move messages: a cancelled one finishes its batch, and clocks differ.
const jobGracePeriod = time.Minute

// recordOldJobs marks the jobs that can no longer move messages, so that this backup round ignores them.
func (c *Run) recordOldJobs(ctx context.Context) error {
	c.oldJobs = make(map[domain.JobID]bool)
	jobs, err := c.readJobs(ctx, c.oldJobs)
	for id, j := range jobs {
		c.oldJobs[id] = j.Ended() && time.Since(time.UnixMilli(j.Updated)) > jobGracePeriod
	}
	return err
}
