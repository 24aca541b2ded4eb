package coordinator

import (
	"context"
	"slices"
	"time"

	"dms/mapping/groupstate"
	"dms/mapping/quota"
	"dms/mapping/schema"
	"dms/tenancy/base/panics"
	"dms/tenancy/storage/jsclient"
)

// JetStream can purge only a prefix of a stream cheaply, so one unsettled message pins all later ones. The coordinator copies
// such messages to schema.SpillStream, and then removes the prefix that holds them.

const (
	// maxCopies is the limit for one queue.
	maxCopies = 10_000
	// A prefix needs this many settled messages for each copy; when space is tight, one is enough.
	settledPerCopy = 9
	// Unless space is tight, a prefix must free 1/quotaShare of the quota, or enoughBytes.
	quotaShare  = 16
	enoughBytes = 64 << 20
	// A round copies copyAtOnce messages at a time, until it has used copyBytes or copyTime.
	copyAtOnce = 8
	copyBytes  = 8 << 20
	copyTime   = 2 * time.Second
	// copyRetry is the pause after the stream could not be prepared.
	copyRetry = 10 * time.Second
)

type copied struct {
	seqs    groupstate.SeqRanges // confirmed by a quorum
	expired groupstate.SeqRanges // no replica has these any more
	epoch   string
}

// longestPrefix returns the end and the settled count of the longest prefix up to last with ratio settled messages per copy, or zeros.
func (retained RetainedRange) longestPrefix(settled groupstate.SeqRanges, last, ratio uint64) (end, freed uint64) {
	var done uint64
	for _, run := range settled.Within(retained.Removed+1, last) {
		done += run[1] - run[0] + 1
		copies := run[1] - retained.Removed - done
		if retained.Count+copies > maxCopies {
			break
		}
		if copies > 0 && done >= ratio*copies {
			end, freed = run[1], done
		}
	}
	return end, freed
}

// spill copies unsettled messages if that frees enough space. It reports whether unsettled messages pin settled ones.
func (c *Coordinator) spill(ctx context.Context) (pinned bool, err error) {
	state, settled, retained := &c.space.remover, c.settledByAll(), c.currentRetained()
	if len(settled) == 0 {
		return false, nil
	}
	// Messages that were overtaken only since the previous round are probably about to be settled.
	last := state.lastSettled
	state.lastSettled = settled[len(settled)-1][1]
	if end, _ := retained.longestPrefix(settled, last, 1); end == 0 {
		return last != state.lastSettled, nil
	}
	end, err := c.choosePrefix(ctx, retained, settled, last)
	if end == 0 || err != nil || time.Now().Before(state.nextCopy) {
		return true, err
	}
	var spilled copied
	if spilled.epoch, err = c.store.PrepareCopies(ctx); err != nil {
		state.nextCopy = time.Now().Add(copyRetry)
		c.locked(func() { c.space.cannotCopy = !jsclient.IsTransient(err) })
		return true, err
	}
	c.locked(func() { c.space.unlisted, c.space.sweepDue = true, true })
	failed := c.copyMessages(ctx, settled.Gaps(retained.Removed+1, end), &spilled)
	c.locked(func() { c.space.cannotCopy = quota.NoSpace(failed) && len(spilled.seqs) == 0 })
	if err := c.removeSettled(ctx, settled, spilled); err != nil {
		return true, err
	}
	return true, failed
}

// choosePrefix returns the end of the prefix to remove, or 0 if none is worth its copies.
func (c *Coordinator) choosePrefix(ctx context.Context, retained RetainedRange, settled groupstate.SeqRanges, last uint64) (uint64, error) {
	r, err := c.store.RecordOf(ctx, c.Queue)
	if err != nil {
		return 0, err
	}
	var started bool
	c.locked(func() { started = c.allStarted(r) })
	if !started {
		return 0, nil
	}
	limit, tight, err := c.store.Quota.Pressure(ctx)
	if err != nil {
		return 0, err
	}
	if tight {
		end, _ := retained.longestPrefix(settled, last, 1)
		return end, nil
	}
	state := &c.space.remover
	end, freed := retained.longestPrefix(settled, last, settledPerCopy)
	if end > 0 && end != state.measured {
		info, err := c.store.Streams.StreamInfo(ctx, c.Queue.Ref.Queue, nil)
		if err != nil {
			return 0, err
		}
		state.measured, state.meanSize = end, info.State.Bytes/max(info.State.Msgs, 1)
	}
	if freed*state.meanSize < uint64(min(limit/quotaShare, enoughBytes)) {
		return 0, nil
	}
	return end, nil
}

// copyMessages copies as many of the messages as one round may, in order. The result is valid even after an error.
func (c *Coordinator) copyMessages(ctx context.Context, wanted groupstate.SeqRanges, into *copied) error {
	size, began := 0, time.Now()
	for seqs := range slices.Chunk(slices.Collect(wanted.All()), copyAtOnce) {
		got, err := c.manager.readMessages(ctx, schema.StreamName(c.Queue.Ref.Queue), ">", seqs)
		if err == nil {
			got, err = c.store.AddMissing(ctx, c.Queue.Ref, seqs, got)
		}
		if err != nil {
			return err
		}
		for _, seq := range seqs {
			if !hasSeq(got, seq) {
				into.expired.Add(seq, seq)
			}
		}
		stored := make([]bool, len(got))
		var stores panics.Group
		for i, m := range got {
			if slices.Contains(seqs, m.Seq) { // a read also returns neighbours
				stores.Go(func() error {
					err := c.store.StoreCopy(ctx, c.Queue.Ref.Queue, m)
					stored[i] = err == nil
					return err
				})
			}
		}
		err = stores.Wait()
		for i, m := range got {
			if stored[i] {
				into.seqs.Add(m.Seq, m.Seq)
				size += len(m.Payload)
			}
		}
		if err != nil || size >= copyBytes || time.Since(began) > copyTime {
			return err
		}
	}
	return nil
}
