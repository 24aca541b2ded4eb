package coordinator

import (
	"context"
	"errors"
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"
)

// Reads of a queue through its RetainedRange. The retained range changes before the stream is purged, so checking it again after a read
// of the stream tells a copied message from an expired one.

const (
	// copiesPerRead limits one sequential read, which costs a request for each copy.
	copiesPerRead = 50
	// A missing copy is looked for on this many more leaders, each of which gets electionTime to take over.
	otherLeaders = 4
	electionTime = time.Second
)

// copyReader reads one copy. It returns false if the message is no longer in the queue.
type copyReader func(ctx context.Context, seq uint64) (jsclient.Message, bool, error)

// scan reads the first of the copies. It returns none only if all are gone.
func (read copyReader) scan(ctx context.Context, copies groupstate.SeqRanges, maxCount int) (got []jsclient.Message, err error) {
	for seq := range copies.All() {
		m, found, err := read(ctx, seq)
		if err != nil {
			return nil, err
		}
		if found {
			got = append(got, m)
		}
		if len(got) >= min(maxCount, copiesPerRead) || sizeOf(got) >= domain.MaxMessageSize {
			break
		}
	}
	return got, nil
}

// search returns the last copy whose original was stored before the time, and the first of the others; 0 means none.
func (read copyReader) search(ctx context.Context, copies groupstate.SeqRanges, at time.Time) (before, from uint64, err error) {
	for seqs := slices.Collect(copies.All()); len(seqs) > 0; {
		i := len(seqs) / 2
		switch m, found, err := read(ctx, seqs[i]); {
		case err != nil:
			return 0, 0, err
		case !found:
			seqs = slices.Delete(seqs, i, i+1)
		case m.Stored.Before(at):
			before, seqs = seqs[i], seqs[i+1:]
		default:
			from, seqs = seqs[i], seqs[:i]
		}
	}
	return before, from, nil
}

// readCopy is a copyReader. A copy that the journal lists is never taken for expired: a replica that lacks it is corrupt.
func (c *Coordinator) readCopy(ctx context.Context, seq uint64) (jsclient.Message, bool, error) {
	for attempt := 0; ; attempt++ {
		m, missing := c.store.ReadCopy(ctx, c.Queue.Ref.Queue, seq)
		if !errors.Is(missing, store.ErrNoCopy) {
			return m, missing == nil, missing
		}
		if retained, err := c.journaledRetained(ctx, true); err != nil || !retained.Copies.Has(seq) {
			return m, false, err
		}
		if attempt > otherLeaders {
			return m, false, errcode.Wrap(errcode.Unavailable, missing)
		}
		wait, cancel := context.WithTimeout(ctx, electionTime)
		if attempt > 0 {
			c.store.Host.Cluster.SuspectCorruption()
			_ = c.store.Account.StepDown(wait, schema.SpillStream) // the next read shows whether it worked
		}
		<-wait.Done()
		cancel()
	}
}

// readSequential reads the next messages of a group state, starting at from. The caller does not hold Coordinator.mu.
func (c *Coordinator) readSequential(ctx context.Context, buf *readBuffer, from uint64, limit int) ([]jsclient.Message, error) {
	if buf.kind != domain.Live {
		return c.manager.readFrom(ctx, c.Queue.Ref, buf, from, limit)
	}
	for retained := c.currentRetained(); ; {
		got, err := copyReader(c.readCopy).scan(ctx, retained.Copies.Within(from, retained.Removed), limit)
		if err != nil || len(got) > 0 {
			return got, err
		}
		from = max(from, retained.Removed+1)
		got, err = c.manager.readFrom(ctx, c.Queue.Ref, buf, from, limit)
		if retained = c.currentRetained(); err != nil || retained.Copies.Count(from) == 0 {
			return got, err
		}
	}
}

// readLive reads messages of the queue by sequence. It omits those that have expired or were purged, and may add neighbours.
func (c *Coordinator) readLive(ctx context.Context, seqs []uint64) (got []jsclient.Message, err error) {
	retained := c.currentRetained()
	if inStream := slices.DeleteFunc(slices.Clone(seqs), func(seq uint64) bool { return seq <= retained.Removed }); len(inStream) > 0 {
		if got, err = c.manager.readMessages(ctx, schema.StreamName(c.Queue.Ref.Queue), ">", inStream); err != nil {
			return nil, err
		}
		if got, err = c.store.AddMissing(ctx, c.Queue.Ref, inStream, got); err != nil {
			return nil, err
		}
		retained = c.currentRetained()
	}
	for _, seq := range seqs {
		if !retained.Copies.Has(seq) || hasSeq(got, seq) {
			continue
		}
		m, found, err := c.readCopy(ctx, seq)
		if err != nil {
			return nil, err
		}
		if found {
			got = append(got, m)
		}
	}
	return got, nil
}

// firstSeq returns the sequence of the queue's first message, which may be a copy.
func (c *Coordinator) firstSeq(ctx context.Context) (uint64, error) {
	first, err := c.store.FirstSeq(ctx, c.Queue.Ref)
	if err != nil {
		return 0, err
	}
	return c.currentRetained().firstSeq(first), nil
}

// expireCopies removes the copies whose originals are older than the queue's retention period.
func (c *Coordinator) expireCopies(ctx context.Context) error {
	retained, state := c.currentRetained(), &c.space.remover
	if retained.Count == 0 {
		return nil
	}
	if state.oldest != retained.First {
		m, found, err := c.readCopy(ctx, retained.First)
		if !found {
			return err
		}
		state.oldest, state.oldestAt = m.Seq, m.Stored
	}
	if time.Since(state.oldestAt) <= time.Duration(c.Queue.KeptFor.Load()) {
		return nil
	}
	info, err := c.store.Streams.StreamInfo(ctx, c.Queue.Ref.Queue, nil) // the cached retention may be out of date
	if err != nil {
		return err
	}
	last, _, err := copyReader(c.readCopy).search(ctx, retained.Copies, time.Now().Add(-info.Config.MaxAge))
	if err != nil {
		return err
	}
	c.removeIfServing(last, groupstate.Expired)
	return nil
}
