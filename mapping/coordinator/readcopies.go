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
func (h *Coordinator) readCopy(ctx context.Context, seq uint64) (jsclient.Message, bool, error) {
	for attempt := 0; ; attempt++ {
		m, missing := h.s.Store.ReadCopy(ctx, h.Q.Ref.Queue, seq)
		if !errors.Is(missing, store.ErrNoCopy) {
			return m, missing == nil, missing
		}
		if e, err := h.journaledRetained(ctx, true); err != nil || !e.Copies.Has(seq) {
			return m, false, err
		}
		if attempt > otherLeaders {
			return m, false, errcode.Wrap(errcode.Unavailable, missing)
		}
		wait, cancel := context.WithTimeout(ctx, electionTime)
		if attempt > 0 {
			h.s.Store.Host.Cluster.SuspectCorruption()
			_ = h.s.Store.Account.StepDown(wait, schema.SpillStream) // the next read shows whether it worked
		}
		<-wait.Done()
		cancel()
	}
}

// readSequential reads the next messages of a group state, starting at from. The caller does not hold h.mu.
func (h *Coordinator) readSequential(ctx context.Context, v *readBuffer, from uint64, limit int) ([]jsclient.Message, error) {
	if v.kind != domain.Live {
		return h.s.readFrom(ctx, h.Q.Ref, v, from, limit)
	}
	for e := h.currentRetained(); ; {
		got, err := copyReader(h.readCopy).scan(ctx, e.Copies.Within(from, e.Removed), limit)
		if err != nil || len(got) > 0 {
			return got, err
		}
		from = max(from, e.Removed+1)
		got, err = h.s.readFrom(ctx, h.Q.Ref, v, from, limit)
		if e = h.currentRetained(); err != nil || e.Copies.Count(from) == 0 {
			return got, err
		}
	}
}

// readLive reads messages of the queue by sequence. It omits those that have expired or were purged, and may add neighbours.
func (h *Coordinator) readLive(ctx context.Context, seqs []uint64) (got []jsclient.Message, err error) {
	e := h.currentRetained()
	if inStream := slices.DeleteFunc(slices.Clone(seqs), func(seq uint64) bool { return seq <= e.Removed }); len(inStream) > 0 {
		if got, err = h.s.readMessages(ctx, schema.StreamName(h.Q.Ref.Queue), ">", inStream); err != nil {
			return nil, err
		}
		if got, err = h.s.Store.AddMissing(ctx, h.Q.Ref, inStream, got); err != nil {
			return nil, err
		}
		e = h.currentRetained()
	}
	for _, seq := range seqs {
		if !e.Copies.Has(seq) || hasSeq(got, seq) {
			continue
		}
		m, found, err := h.readCopy(ctx, seq)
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
func (h *Coordinator) firstSeq(ctx context.Context) (uint64, error) {
	first, err := h.s.Store.FirstSeq(ctx, h.Q.Ref)
	if err != nil {
		return 0, err
	}
	return h.currentRetained().firstSeq(first), nil
}

// expireCopies removes the copies whose originals are older than the queue's retention period.
func (h *Coordinator) expireCopies(ctx context.Context) error {
	e, state := h.currentRetained(), &h.space.remover
	if e.Count == 0 {
		return nil
	}
	if state.oldest != e.First {
		m, found, err := h.readCopy(ctx, e.First)
		if !found {
			return err
		}
		state.oldest, state.oldestAt = m.Seq, m.Stored
	}
	if time.Since(state.oldestAt) <= time.Duration(h.Q.KeptFor.Load()) {
		return nil
	}
	info, err := h.s.Store.StreamInfo(ctx, h.Q.Ref.Queue, nil) // the cached retention may be out of date
	if err != nil {
		return err
	}
	last, _, err := copyReader(h.readCopy).search(ctx, e.Copies, time.Now().Add(-info.Config.MaxAge))
	if err != nil {
		return err
	}
	h.removeIfServing(last, groupstate.Expired)
	return nil
}
