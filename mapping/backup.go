package mapping

import (
	"cmp"
	"context"
	"errors"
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
// settles or removes the source:
//
//  1. The journals are read first. Whatever they record as settled had reached its destination before any later read.
//  2. A message that was copied stays in the backup, even if it is removed afterwards.
//  3. If messages were removed before they could be copied, every stream that they can have moved to is read again.

const (
	// copyRounds limits how often a backup restarts from the journals because queues have changed.
	copyRounds = 10
	// copyReads limits how often a round reads one stream.
	copyReads = 100
)

// BackedUp is a stream as a backup has it.
type BackedUp struct {
	Config      jetstream.StreamConfig
	First, Last uint64    // sequences; First is Last+1 if there are no messages
	Messages    uint64    // approximate
	Bytes       uint64    // approximate
	Begun       time.Time // when the final round began to read the stream
	Created     time.Time // when the stream was created or restored
}

// TakeMessages takes messages of a stream for a backup, in their order. With anew, what it took of the stream before does not
// count.
type TakeMessages func(stream string, anew bool, all []streams.Message) error

// Backup passes everything that a project stores to take. For queue streams, have gives the last sequence that the caller already
// holds. The backup contains every message that was accepted before the call and has not been consumed, purged or expired.
func (b *Broker) Backup(ctx context.Context, id tenancy.ProjectID, have map[string]uint64, take TakeMessages) ([]BackedUp, error) {
	s, release, err := b.session(ctx, id)
	if err != nil {
		return nil, err
	}
	defer release()
	wait, cancel := context.WithTimeout(ctx, streams.HoldFor)
	defer cancel()
	if err := s.AwaitMigrated(wait); err != nil {
		return nil, err
	}
	c := &copying{session: s, take: take, last: have}
	if c.last == nil {
		c.last = make(map[string]uint64)
	}
	all, err := c.run(ctx)
	return all, project.ToError(err)
}

// copying is one backup of a project.
type copying struct {
	*session
	take TakeMessages
	last map[string]uint64 // the last sequence read, by stream

	// State of the current round.
	queues  []string                       // queue streams
	copied  map[string]*BackedUp           // by stream
	records map[dms.QueueID]*layout.Record // as copied
	oldJobs map[dms.JobID]bool             // finished before the round
}

// errQueuesChanged restarts the round: the copied records no longer describe the streams that hold the messages.
var errQueuesChanged = errors.New("queues were created, changed, hibernated or resumed")

func (c *copying) run(ctx context.Context) ([]BackedUp, error) {
	if err := c.catchUp(ctx); err != nil { // the bulk of the data
		return nil, err
	}
	for range copyRounds {
		if all, err := c.round(ctx); !errors.Is(err, errQueuesChanged) {
			return all, err
		}
	}
	return nil, dms.Errorf(dms.Unavailable, "no consistent backup after %d attempts: %v during each", copyRounds, errQueuesChanged)
}

// catchUp copies the new messages of all queues, and starts each queue at its current first sequence.
func (c *copying) catchUp(ctx context.Context) (err error) {
	if c.queues, err = c.Names(ctx, layout.QueuePrefixSubject); err != nil {
		return err
	}
	c.copied = make(map[string]*BackedUp)
	for _, name := range c.queues {
		if _, err := c.read(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

// serviceStreams are the streams other than queues, in reading order. Any of them may be created during the backup.
var serviceStreams = []string{layout.GroupsStream, layout.CtlStream, layout.AuditStream, layout.DelayStream, layout.AsideStream, layout.DeadStream}

func (c *copying) round(ctx context.Context) (all []BackedUp, err error) {
	if err := c.catchUp(ctx); err != nil {
		return nil, err
	}
	if err := c.noteOldJobs(ctx); err != nil {
		return nil, err
	}
	c.records = make(map[dms.QueueID]*layout.Record)
	for _, name := range serviceStreams {
		if err := c.take(name, true, nil); err != nil {
			return nil, err
		}
		delete(c.last, name)
	}
	names := slices.Concat(serviceStreams, c.queues)
	if err := c.follow(ctx, slices.Clone(names)); err != nil {
		return nil, err
	}
	for _, name := range names {
		if one := c.copied[name]; one != nil {
			all = append(all, *one)
		}
	}
	return all, c.checkSleep(ctx)
}

// follow reads the pending streams, and then the destinations of messages that it missed, until none is left.
func (c *copying) follow(ctx context.Context, pending []string) error {
	reads := make(map[string]int)
	for len(pending) > 0 {
		name := pending[0]
		pending = pending[1:]
		if reads[name]++; reads[name] > copyReads {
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

// checkSleep returns errQueuesChanged if a queue has hibernated or resumed during the round.
func (c *copying) checkSleep(ctx context.Context) error {
	now, err := c.Names(ctx, layout.QueuePrefixSubject)
	if err != nil {
		return err
	}
	for _, name := range now {
		if _, number, _ := layout.ParseNumberedStream(name); number > 0 && !slices.Contains(c.queues, name) {
			return errQueuesChanged
		}
	}
	for _, name := range c.queues {
		id, isQueue := layout.ParseStreamName(name)
		if !isQueue || slices.Contains(now, name) {
			continue
		}
		if _, _, err := c.ReadQueue(ctx, dms.QueueRef{Project: c.ID, Queue: id}); !project.Has(err, dms.QueueNotFound) {
			return cmp.Or(err, errQueuesChanged)
		}
	}
	return nil
}
