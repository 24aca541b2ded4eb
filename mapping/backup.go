package mapping

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/mapping/project"
	"dms/tenancy"
	"dms/tenancy/streams"

	"github.com/nats-io/nats.go/jetstream"
)

// A backup reads a project that is in use. It is complete because every move stores the message at its destination before it
// acknowledges or removes the original:
//
//   - The journals (the logs of consumer-group progress) are read first. Any message that they
//     record as finished reached its destination before all later reads.
//   - A message that was copied stays in the backup, even if it is removed afterwards.
//   - If messages were removed before they could be copied, every stream that they may have moved
//     to is read again.
//   - The queue records (settings and groups) are read after the journals, and determine which
//     queues the backup contains. A queue that is created or resumed later matters only as a
//     destination of removed messages.

const (
	// maxBackupRounds limits how many rounds (attempts) a backup makes. A new round starts when messages have moved to new
	// or changed queues.
	maxBackupRounds = 30
	// maxStreamReads limits how often one round of a backup reads the same stream.
	maxStreamReads = 100
)

// BackedUp describes one stream in a backup.
type BackedUp struct {
	Config      jetstream.StreamConfig
	First, Last uint64    // first and last message sequence; First is Last+1 if there are no messages
	Messages    uint64    // approximate, because the stream changes during the backup
	Bytes       uint64    // approximate, because the stream changes during the backup
	Begun       time.Time // when the backup began to read the stream; for a queue, in the backup's final attempt
	Created     time.Time // when the stream was created or restored
	Exact       ExactCopy // set by BackupChanges, for the streams that all queues share
}

// TakeMessages receives a stream's messages for a backup, in order. If anew is set, it must first discard all messages
// that it has received for that stream.
type TakeMessages func(stream string, anew bool, all []streams.Message) error

// Backup passes all of a project's data to the take callback, and returns a description of each stream. The map named
// have gives the last sequence that the caller already holds of each queue stream. The backup contains every message
// accepted before the call, unless the message has been consumed, purged or expired.
func (b *Broker) Backup(ctx context.Context, id tenancy.ProjectID, have map[string]uint64, take TakeMessages) (all []BackedUp, err error) {
	err = b.withBackupRun(ctx, id, take, func(c *backupRun) error {
		maps.Copy(c.last, have)
		for _, name := range sharedStreams {
			if err := c.restart(name); err != nil {
				return err
			}
		}
		if err := c.catchUp(ctx); err != nil { // this first pass copies most of the data
			return err
		}
		all, err = c.rounds(ctx)
		return err
	})
	return all, err
}

func (b *Broker) withBackupRun(ctx context.Context, id tenancy.ProjectID, take TakeMessages, f func(*backupRun) error) error {
	s, release, err := b.readingSession(ctx, id)
	if err != nil {
		return err
	}
	defer release()
	wait, cancel := context.WithTimeout(ctx, streams.HoldFor)
	defer cancel()
	if err := s.AwaitMigrated(wait); err != nil {
		return err
	}
	return project.ToError(f(&backupRun{
		session: s, take: take, last: make(map[string]uint64), copied: make(map[string]*BackedUp), gone: make(map[string]bool),
	}))
}

// backupRun is the state of one running backup of a project.
type backupRun struct {
	*session
	take   TakeMessages
	last   map[string]uint64    // the last sequence read, by stream
	copied map[string]*BackedUp // metadata of the copied streams, by name
	gone   map[string]bool      // queue streams that were deleted during the backup

	// The fields below are reset for each round of the backup.
	queues      []string                       // names of the queue streams
	records     map[dms.QueueID]*layout.Record // the copied queue records; nil for an unreadable one
	recordsAsOf uint64                         // the backup includes the project's metadata up to this sequence of the metadata stream
	watch       *recordWatch
	oldJobs     map[dms.JobID]bool // true for redrive jobs that finished before this round of the backup
}

// errQueuesChanged restarts a backup round: messages may have moved to a stream that the copied queue records do not
// describe.
var errQueuesChanged = errors.New("messages moved to new or changed queues")

func (c *backupRun) rounds(ctx context.Context) ([]BackedUp, error) {
	for range maxBackupRounds {
		if all, err := c.round(ctx); !errors.Is(err, errQueuesChanged) {
			return all, err
		}
	}
	return nil, dms.Errorf(dms.Unavailable, "no consistent backup after %d attempts: %v during each", maxBackupRounds, errQueuesChanged)
}

// restart discards the backup's copy of a stream, so that the stream is read from the beginning.
func (c *backupRun) restart(name string) error {
	delete(c.last, name)
	delete(c.copied, name)
	return c.take(name, true, nil)
}

// catchUp copies the new messages of all queues into the backup. It also updates the backup's record of each queue's
// first sequence.
func (c *backupRun) catchUp(ctx context.Context) error {
	names, err := c.Names(ctx, layout.QueuePrefixSubject)
	if err != nil {
		return err
	}
	maps.DeleteFunc(c.copied, func(name string, _ *BackedUp) bool { return !slices.Contains(sharedStreams, name) })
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
	// stateStreams names the streams that hold consumer-group progress and the project's metadata. Each round of a backup
	// copies them in full.
	stateStreams = []string{layout.GroupsStream, layout.CtlStream}
	// sharedStreams hold messages of all queues. They can be large, so later rounds of a backup read only their new
	// messages.
	sharedStreams = []string{layout.DelayStream, layout.AsideStream, layout.DeadStream, layout.AuditStream}
)

func (c *backupRun) round(ctx context.Context) (all []BackedUp, err error) {
	if c.watch, err = watchRecords(c.Conn, c.Log); err != nil {
		return nil, err
	}
	defer c.watch.stop()
	if err := c.catchUp(ctx); err != nil {
		return nil, err
	}
	if err := c.noteOldJobs(ctx); err != nil {
		return nil, err
	}
	c.records, c.recordsAsOf = make(map[dms.QueueID]*layout.Record), 0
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

// selectQueues updates the backup's list of queue streams to match the copied queue records. It returns the streams that
// are still unread. It lists forwarding queues first, because deleting such a queue before it is read can restart the
// backup.
func (c *backupRun) selectQueues() (unread []string) {
	c.queues = slices.DeleteFunc(c.queues, func(name string) bool {
		id, number, _ := layout.ParseNumberedStream(name)
		r := c.records[id]
		return r != nil && (number < r.Stream.Number || number == r.Stream.Number && r.Stream.Asleep()) // the stream was deleted by hibernation
	})
	listed := make(map[string]bool, len(c.queues))
	for _, name := range c.queues {
		listed[name] = true
	}
	for id, r := range c.records {
		if r == nil || !usesStream(r) {
			continue
		}
		if name := layout.NumberedStream(id, r.Stream.Number); !listed[name] && !c.gone[name] {
			unread = append(unread, name)
		}
	}
	var forwarding, others []string
	for _, name := range slices.Concat(c.queues, unread) {
		if id, _ := layout.ParseStreamName(name); c.records[id] != nil && c.records[id].Forwards() {
			forwarding = append(forwarding, name)
		} else {
			others = append(others, name)
		}
	}
	c.queues = append(forwarding, others...)
	return unread
}

// follow copies the streams named in pending into the backup. If messages were removed before they could be copied, it also
// rereads the streams that they may have moved to, until no stream is pending.
func (c *backupRun) follow(ctx context.Context, pending []string) error {
	reads := make(map[string]int)
	for len(pending) > 0 {
		name := pending[0]
		pending = pending[1:]
		if reads[name]++; reads[name] > maxStreamReads {
			return dms.Errorf(dms.Unavailable, "messages move between queues faster than the backup can read them; use a faster connection or stop the redrive")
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
