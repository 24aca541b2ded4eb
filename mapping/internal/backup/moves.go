package backup

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/mapping/project"
	"dms/tenancy/streams"
)

// destinations returns the streams to which messages may have moved from the named stream during this backup round.
func (c *Run) destinations(ctx context.Context, name string) (next []string, err error) {
	var sources []string
	switch name {
	case layout.AuditStream:
		return nil, nil
	case layout.DelayStream:
		return c.queues, nil
	case layout.DeadStream:
		return c.jobDestinations(ctx, func(j layout.Job) bool { return !j.Request.Queued })
	case layout.AsideStream:
		sources = c.queues
	default:
		sources, next = []string{name}, []string{layout.AsideStream}
	}
	var ids []dms.QueueID
	for _, source := range sources {
		id, _ := layout.ParseStreamName(source)
		targets, err := c.receivingStreams(ctx, id)
		if err != nil {
			return nil, err
		}
		ids, next = append(ids, id), append(next, targets...)
	}
	targets, err := c.jobDestinations(ctx, func(j layout.Job) bool { return j.Request.Queued && slices.Contains(ids, j.Queue) })
	return append(next, targets...), err
}

// receivingStreams returns the streams that receive a queue's dead letters and forwarded messages. The queue's groups and
// settings determine where those messages go, and whether a restore finds them. If the backup's copy of these groups and
// settings is outdated, the error is errQueuesChanged.
func (c *Run) receivingStreams(ctx context.Context, id dms.QueueID) ([]string, error) {
	q, err := c.ExistingQueue(ctx, dms.QueueRef{Project: c.ID, Queue: id})
	var record *layout.Record
	if err == nil {
		record, err = c.FreshRecord(ctx, q)
	}
	deleted := project.Has(err, dms.QueueNotFound)
	if err != nil && !deleted && !project.Unreadable(err) {
		return nil, err
	}
	history, complete, failed := c.history(ctx, id)
	switch {
	case failed != nil:
		return nil, failed
	case project.Unreadable(err) || deleted && (!complete || !history.configured):
		next, err := c.queueStreams(ctx, "")
		return append(next, layout.DelayStream, layout.DeadStream), err
	case !deleted && c.routesChanged(q, record):
		return nil, errQueuesChanged
	case !deleted:
		history.addRecord(record)
		history.addPolicy(q.SQS)
	}
	if history.targets {
		next, err := c.targetStreams(ctx, id)
		return append(next, layout.DeadStream), err
	}
	var next []string
	for _, dead := range history.deadQueues {
		names, err := c.queueStreams(ctx, dead)
		if err != nil {
			return nil, err
		}
		next = append(next, names...)
	}
	return append(next, layout.DeadStream), nil
}

// routesChanged reports whether a queue's groups, routing or SQS attributes have changed since the backup copied its
// record.
func (c *Run) routesChanged(q *project.Queue, record *layout.Record) bool {
	copied, then, now := cmp.Or(c.records[q.Ref.Queue], &layout.Record{}), q.Queue, q.Queue
	copied.Attributes.Apply(&then)
	record.Attributes.Apply(&now)
	return !maps.Equal(then.SQS, now.SQS) || slices.ContainsFunc(record.Groups, func(g layout.Group) bool {
		old := copied.Find(g.ID)
		return old == nil || old.Redriven != g.Redriven || old.Revision != g.Revision
	})
}

// history returns the settings that a queue has had during this backup round, and whether they include all changes since the
// backup copied the queue records.
func (c *Run) history(ctx context.Context, id dms.QueueID) (h queueHistory, complete bool, err error) {
	records, err := c.Info(ctx, layout.CtlStream, nil)
	if err != nil && !streams.NoStream(err) {
		return h, false, err
	}
	h, complete = c.watch.history(ctx, id, c.recordsAsOf, records.State.LastSeq)
	return h, complete, nil
}

// targetStreams returns every stream that may hold messages forwarded from source. That includes all other queues, because a
// forwarding consumer group may refer to its target queue by name.
func (c *Run) targetStreams(ctx context.Context, source dms.QueueID) ([]string, error) {
	names, err := c.queueStreams(ctx, "")
	names = slices.DeleteFunc(names, func(name string) bool {
		id, _ := layout.ParseStreamName(name)
		return id == source || c.copied[name] != nil && layout.IsTopicStream(c.copied[name].Config)
	})
	return append([]string{layout.DelayStream}, names...), err
}

// queueStreams returns the streams in which a backup must look for messages that moved to the given queue. An empty id
// means all queues.
func (c *Run) queueStreams(ctx context.Context, id dms.QueueID) ([]string, error) {
	subject := layout.QueuePrefixSubject
	if id != "" {
		subject = layout.QueueSubjects(id)
	}
	names, err := c.Names(ctx, subject)
	switch {
	case err != nil:
		return nil, err
	case slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(c.queues, name) }):
		return nil, errQueuesChanged
	case len(names) > 0 || id == "":
		return names, nil
	}
	// The queue has no stream now, but it may have had one during the backup and forwarded the messages.
	for _, name := range c.queues {
		if owner, _ := layout.ParseStreamName(name); owner == id {
			return []string{name}, nil
		}
	}
	history, complete, err := c.history(ctx, id)
	if err == nil && (history.hadStream || !complete) {
		err = errQueuesChanged
	}
	return nil, err
}

// jobDestinations returns the streams to which the selected redrive jobs can have written during the current round of the
// backup.
func (c *Run) jobDestinations(ctx context.Context, selected func(layout.Job) bool) (next []string, err error) {
	jobs, err := c.readJobs(ctx, c.oldJobs)
	if err != nil {
		return nil, err
	}
	for _, j := range jobs {
		var targets []string
		switch {
		case !selected(j):
		case j.Request.Target == dms.ToGroup:
			targets, err = c.receivingStreams(ctx, j.Queue)
		case j.Request.Target == dms.ToQueue:
			targets, err = c.queueStreams(ctx, j.Queue)
		default:
			targets, err = c.queueStreams(ctx, j.Request.Other)
		}
		if err != nil {
			return nil, err
		}
		next = append(next, targets...)
	}
	return next, nil
}

// jobGracePeriod is how long a redrive job can still move messages after it has ended: a cancelled job finishes its current
// batch, and the nodes' clocks may differ.
const jobGracePeriod = time.Minute

// noteOldJobs marks the jobs that can no longer move messages, so that this backup round ignores them.
func (c *Run) noteOldJobs(ctx context.Context) error {
	c.oldJobs = make(map[dms.JobID]bool)
	jobs, err := c.readJobs(ctx, c.oldJobs)
	for id, j := range jobs {
		c.oldJobs[id] = j.Ended() && time.Since(time.UnixMilli(j.Updated)) > jobGracePeriod
	}
	return err
}
