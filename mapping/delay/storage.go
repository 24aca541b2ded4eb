package delay

import (
	"context"
	"log/slog"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	// batchSize and batchBytes limit the messages that are moved at once.
	batchSize, batchBytes = domain.MaxBulkSend, 4 << 20
	// maxDeletes limits those of them that are deleted singly, because all other writes to the delay stream wait for that.
	maxDeletes = 100
	// readSize and readBytes limit one read. They are large, because JetStream counts all subjects of the stream for each read.
	readSize  = 10_000
	readBytes = 2 << 20
	// maxBulkRead is the most messages for which one read replaces a read of each slot.
	maxBulkRead = 500
	// clockSkew is how much the clocks of two nodes may differ.
	clockSkew = time.Hour
	// maxWalk is the longest past that is read hour by hour.
	maxWalk = 8 * 24 * time.Hour
	// arrivalWindow is how long a message may still be in transit to the delay stream after its Notice.
	arrivalWindow = time.Minute
)

// Storage is the part of *store.Project that this package uses.
type Storage interface {
	Info(ctx context.Context, stream string, request []byte) (jetstream.StreamInfo, error)
	Count(ctx context.Context, stream, filter string, from uint64) (uint64, error)
	Next(ctx context.Context, stream, filter string, from uint64) (*jsclient.Message, error)
	ScanToEnd(ctx context.Context, stream, filter string, from uint64, batch, bytes int) ([]jsclient.Message, error)
	Publish(context.Context, *store.Queue, store.Batch) (store.Results, error)
	// Append stores an entry in the delay stream under a deduplication ID, and returns its sequence.
	Append(ctx context.Context, m *nats.Msg, id string) (uint64, error)
	Remove(ctx context.Context, stream string, seqs []uint64) error
	Purge(ctx context.Context, stream, filter string, before uint64) error
}

// StorageOf returns the Storage of a connected project.
func StorageOf(p *store.Project) Storage { return projectStorage{p.Account, p} }

type projectStorage struct {
	*jsclient.Account
	project *store.Project
}

func (s projectStorage) Publish(ctx context.Context, q *store.Queue, b store.Batch) (store.Results, error) {
	return s.project.Publisher.Publish(ctx, q, b)
}

func (s projectStorage) Append(ctx context.Context, m *nats.Msg, id string) (uint64, error) {
	ack, err := s.Account.Publish(ctx, m, id)
	return ack.Sequence, err
}

// Logger logs warnings that a tenant can cause at any rate.
type Logger interface {
	Warn(ctx context.Context, text string, attrs ...slog.Attr)
}

// scan calls found for each delayed message that matches the filter, starting at from, and returns the last sequence. The
// leader confirms the end: a slot is read once, so a message that a replica lacks would be left behind.
func scan(ctx context.Context, s Storage, log Logger, filter string, from uint64, found func(*schema.DueMessage)) (last uint64, err error) {
	for last = from - 1; ; {
		got, err := s.ScanToEnd(ctx, schema.DelayStream, filter, last+1, readSize, readBytes)
		if jsclient.NoStream(err) {
			return last, nil
		}
		if err != nil || len(got) == 0 {
			return last, err
		}
		for _, m := range got {
			last = m.Seq
			d, err := schema.NewDueMessage(m)
			if err != nil {
				log.Warn(ctx, "failed to read a delayed message", store.ErrAttr(err))
				continue
			}
			found(d)
		}
	}
}

// earliestDue returns the hour before which no message that matches the filter is due, given when the oldest one was stored. If that
// is long ago, listing the subjects is cheaper than reading every hour since.
func earliestDue(ctx context.Context, s Storage, filter string, stored time.Time) (time.Time, error) {
	if time.Since(stored) < maxWalk {
		return stored.Add(-clockSkew).Truncate(schema.SlotHour), nil
	}
	info, err := s.Info(ctx, schema.DelayStream, jsclient.JSON(map[string]string{"subjects_filter": filter}))
	first := time.Now().Add(-clockSkew).Truncate(schema.SlotHour)
	for subject := range info.State.Subjects { // a partial list has the first ones
		if hour := schema.HourOfDelayed(subject); hour.Before(first) {
			first = hour
		}
	}
	return first, err
}
