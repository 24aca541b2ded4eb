package backup

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

const (
	// maxRounds limits the attempts of a backup. A new round starts when messages have moved to new or changed queues.
	maxRounds = 30
	// maxStreamReads limits how often one round of a backup reads the same stream.
	maxStreamReads = 100
)

// Stream describes one stream in a backup.
type Stream struct {
	Config          jetstream.StreamConfig
	First, Last     uint64    // message sequences; First is Last+1 if there are no messages
	Messages, Bytes uint64    // approximate, because the stream changes during the backup
	Started         time.Time // when the backup began to read the stream; for a queue, in the backup's final attempt
	Created         time.Time // when the stream was created or restored
	Exact           Exact     // set by Run.Changes, for the streams that all queues share
}

// ReadJobs returns a project's readable redrive jobs, except those that are true in skip.
type ReadJobs func(ctx context.Context, skip map[domain.JobID]bool) (map[domain.JobID]schema.Job, error)

// Run is the state of one running backup of a project.
type Run struct {
	store    *store.Project
	readJobs ReadJobs
	take     func(stream string, restart bool, all []jsclient.Message) error
	last     map[string]uint64  // the last sequence read, by stream
	copied   map[string]*Stream // metadata of the copied streams, by name
	gone     map[string]bool    // queue streams that were deleted during the backup

	// The fields below are reset for each round of the backup.
	queues      []string                          // names of the queue streams
	records     map[domain.QueueID]*schema.Record // the copied queue records; nil for an unreadable one
	recordsAsOf uint64                            // the backup includes the project's metadata up to this sequence of the metadata stream
	watch       *recordWatch
	watched     bool                  // watch had seen all later records when destinations was last called
	oldJobs     map[domain.JobID]bool // true for redrive jobs that finished before this round of the backup
}

// NewRun prepares one call of Full or Changes. take receives the messages; see mapping.TakeMessages.
func NewRun(p *store.Project, jobs ReadJobs, take func(string, bool, []jsclient.Message) error) *Run {
	return &Run{store: p, readJobs: jobs, take: take, last: make(map[string]uint64), copied: make(map[string]*Stream), gone: make(map[string]bool)}
}

// Full copies the whole project, except each queue stream's messages up to the sequence in have.
func (c *Run) Full(ctx context.Context, have map[string]uint64) ([]Stream, error) {
	maps.Copy(c.last, have)
	for _, name := range sharedStreams {
		if err := c.restart(name); err != nil {
			return nil, err
		}
	}
	if err := c.catchUp(ctx); err != nil { // this first pass copies most of the data
		return nil, err
	}
	return c.rounds(ctx)
}

// errQueuesChanged restarts a round: messages may have moved to a stream that the copied queue records do not describe.
var errQueuesChanged = errors.New("messages moved to new or changed queues")

func (c *Run) rounds(ctx context.Context) ([]Stream, error) {
	for range maxRounds {
		if all, err := c.round(ctx); !errors.Is(err, errQueuesChanged) {
			return all, err
		}
	}
	return nil, errcode.Errorf(errcode.Unavailable, "no consistent backup after %d attempts: %v during each", maxRounds, errQueuesChanged)
}

// restart discards the backup's copy of a stream, so that the stream is read from the beginning.
func (c *Run) restart(name string) error {
	delete(c.last, name)
	delete(c.copied, name)
	return c.take(name, true, nil)
}

// catchUp copies the new messages of all queues, and updates their first sequences.
func (c *Run) catchUp(ctx context.Context) error {
	names, err := c.store.Account.Names(ctx, schema.QueuePrefixSubject)
	if err != nil {
		return err
	}
	maps.DeleteFunc(c.copied, func(name string, _ *Stream) bool { return !slices.Contains(sharedStreams, name) })
	c.queues = nil
	for _, name := range names {
		switch _, err := c.readExisting(ctx, name); {
		case err == nil:
			c.queues = append(c.queues, name)
		case !streamIsGone(err):
			return err
		}
	}
	return nil
}

// A backup reads these project-wide streams in the listed order. Any of them may be created during the backup.
var (
	// stateStreams hold consumer-group progress and the project's metadata. Each round copies them in full.
	stateStreams = []string{schema.GroupsStream, schema.CtlStream}
	// sharedStreams hold messages of all queues. They can be large, so later rounds read only their new messages.
	sharedStreams = []string{schema.DelayStream, schema.SpillStream, schema.DeadStream, schema.AuditStream}
)

func (c *Run) round(ctx context.Context) (all []Stream, err error) {
	if c.watch, err = watchRecords(c.store.Account.Conn, c.store.Log); err != nil {
		return nil, err
	}
	defer c.watch.stop()
	if err := c.catchUp(ctx); err != nil {
		return nil, err
	}
	if err := c.recordOldJobs(ctx); err != nil {
		return nil, err
	}
	c.records, c.recordsAsOf = make(map[domain.QueueID]*schema.Record), 0
	for _, name := range stateStreams {
		if err := c.restart(name); err != nil {
			return nil, err
		}
		if _, err := c.read(ctx, name); err != nil {
			return nil, err
		}
	}
	unread := c.selectQueues()
	if err := c.follow(ctx, slices.Concat(unread, sharedStreams, c.queues)); err != nil {
		return nil, err
	}
	for _, name := range slices.Concat(stateStreams, sharedStreams, c.queues) {
		if one := c.copied[name]; one != nil {
			all = append(all, *one)
		}
	}
	return all, nil
}

// selectQueues makes the list of queue streams match the copied records, and returns those that are still unread.
func (c *Run) selectQueues() (unread []string) {
	c.queues = slices.DeleteFunc(c.queues, func(name string) bool {
		id, number, _ := schema.ParseNumberedStream(name)
		r := c.records[id]
		return r != nil && (number < r.Stream.Number || number == r.Stream.Number && r.Stream.Hibernated()) // the stream was deleted by hibernation
	})
	listed := make(map[string]bool, len(c.queues))
	for _, name := range c.queues {
		listed[name] = true
	}
	for id, r := range c.records {
		if r == nil || !usesStream(r) {
			continue
		}
		if name := schema.NumberedStream(id, r.Stream.Number); !listed[name] && !c.gone[name] {
			unread = append(unread, name)
		}
	}
	c.queues = append(c.queues, unread...)
	return unread
}

// follow copies the pending streams. If messages were removed before they were copied, it rereads their possible destinations.
func (c *Run) follow(ctx context.Context, pending []string) error {
	reads := make(map[string]int)
	for len(pending) > 0 {
		name := pending[0]
		pending = pending[1:]
		if reads[name]++; reads[name] > maxStreamReads {
			return errcode.Errorf(errcode.Unavailable, "messages move between queues faster than the backup can read them; use a faster connection or stop the redrive")
		}
		missed, err := c.read(ctx, name)
		if err != nil {
			return err
		}
		if !missed {
			continue
		}
		next, err := c.destinations(ctx, name)
		if err != nil {
			return err
		}
		for _, name := range next {
			if !slices.Contains(pending, name) {
				pending = append(pending, name)
			}
		}
	}
	return nil
}
