package quota

import (
	"context"
	"math"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/schema"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

// JetStream reports the size of a whole stream, but a queue's size is not that: its stream still holds consumed messages, and its delayed
// messages and dead letters share streams with other queues. The sizes of those messages have to be read. A measurement reads only
// while it cannot tell whether the queue is full, and keeps what it has read.

// Size is a range that contains the true number of bytes.
type Size struct{ Least, Most int64 }

func (s Size) uncertainty() int64 { return s.Most - s.Least }

// Streams is the part of *jsclient.Account that measures a queue.
type Streams interface {
	Info(ctx context.Context, stream string, request []byte) (jetstream.StreamInfo, error)
	Count(ctx context.Context, stream, filter string, from uint64) (uint64, error)
	ScanToEnd(ctx context.Context, stream, filter string, from uint64, batch, bytes int) ([]jsclient.Message, error)
}

// QueueStorage gives a measurement access to one queue.
type QueueStorage interface {
	Streams
	ID() domain.QueueID
	// State returns the state of the queue's own stream, which is empty while the queue hibernates.
	State(context.Context) (jetstream.StreamState, error)
	// Consumed returns the sequences in that stream whose messages are gone for all groups, although they may still be stored.
	Consumed(context.Context) (groupstate.SeqRanges, error)
	// MayUse reports whether the queue can have messages in one of the project's shared streams.
	MayUse(stream string) bool
	// FreeDeadLetters starts the deletion of acknowledged dead letters, if the queue deletes consumed messages.
	FreeDeadLetters(context.Context) error
	// Spawn runs f in the background, with a context that ends when the node stops using the project.
	Spawn(f func(context.Context))
}

const (
	// readTime is how long one measurement reads messages. The next one continues, so a write proceeds as soon as enough is known.
	readTime = 300 * time.Millisecond
	// One read, and so one block, has at most blockMessages and blockBytes, or a single larger message.
	blockMessages, blockBytes = 5000, 1 << 20
)

// effort says when a measurement stops reading one part of a queue.
type effort struct {
	tolerance int64 // the acceptable uncertainty in bytes
	deadline  time.Time
}

func (e effort) satisfiedBy(s Size) bool { return s.uncertainty() <= e.tolerance }

func (e effort) expired() bool { return time.Now().After(e.deadline) }

// queueSizes holds the message sizes that a queue's measurements have read.
type queueSizes struct {
	own                             ownIndex
	delayed, copies, dead, redriven sharedIndex
}

// measure returns a queue's size, and the kind of messages that uses most of it. It is only as precise as the limit requires.
func (x *queueSizes) measure(ctx context.Context, storage QueueStorage, limit int64) (size Size, mostly string, err error) {
	deadline := time.Now().Add(readTime)
	// The first pass adds up whole streams. After the last one, the five parts together are uncertain by at most 5% of the limit.
	for _, tolerance := range []int64{math.MaxInt64, limit / 2, limit / 100} {
		size, mostly, err = x.measureParts(ctx, storage, effort{tolerance, deadline})
		if err != nil || size.Most < fullLevel(limit) {
			return size, mostly, err
		}
		if size.uncertainty() <= limit/20 {
			break
		}
	}
	if storage.MayUse(schema.DeadStream) {
		err = storage.FreeDeadLetters(ctx)
	}
	return size, mostly, err
}

// measureParts adds up the places where a queue has messages. It visits them in the order in which messages move, so a message that
// moves meanwhile is counted twice rather than missed.
func (x *queueSizes) measureParts(ctx context.Context, storage QueueStorage, e effort) (total Size, mostly string, _ error) {
	id := storage.ID()
	shared := func(index *sharedIndex, stream, filter string) func() (Size, error) {
		return func() (Size, error) {
			if !storage.MayUse(stream) {
				return Size{}, nil
			}
			return index.measure(ctx, selection{storage, stream, filter}, e)
		}
	}
	var largest int64
	for _, part := range []struct {
		kind    string
		measure func() (Size, error)
	}{
		{"delayed messages", shared(&x.delayed, schema.DelayStream, schema.DelayFilter(id))},
		{"messages", func() (Size, error) { return x.own.measure(ctx, storage, e) }},
		{"messages", shared(&x.copies, schema.SpillStream, schema.CopiesFilter(id))},
		{"dead letters", shared(&x.dead, schema.DeadStream, schema.DeadQueueFilter(id))},
		{"redriven messages", shared(&x.redriven, schema.DeadStream, schema.RedrivenQueueFilter(id))},
	} {
		size, err := part.measure()
		if err != nil {
			return total, "", err
		}
		total = Size{total.Least + size.Least, total.Most + size.Most}
		if size.Least > largest {
			largest, mostly = size.Least, part.kind
		}
	}
	return total, mostly, nil
}

// A selection is the messages of a stream that match a subject filter.
type selection struct {
	streams        Streams
	stream, filter string
}

// read returns up to count messages, beginning at a sequence. It returns none only if the stream's leader has none.
func (s selection) read(ctx context.Context, from, count uint64) ([]jsclient.Message, error) {
	return s.streams.ScanToEnd(ctx, s.stream, s.filter, from, int(min(count, blockMessages)), blockBytes)
}
