package mapping

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"dms/mapping/browse"
	"dms/mapping/coordinator"
	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/quota"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// This file implements a redrive step: store messages at their destination, then remove their dead letters.

// step moves one batch of a redrive job, and returns the number of messages moved. If it fails before the batch is stored at
// its destination, the job's progress is unchanged, and the next step retries with the same message IDs.
func (r *redrive) step(ctx context.Context) (moved int, err error) {
	ctx, cancel := context.WithTimeout(ctx, jobStep)
	defer cancel()
	r.ref = domain.GroupRef{QueueRef: domain.QueueRef{Project: r.s.store.ID, Queue: r.Queue}, Group: r.SourceGroup()}
	if err := r.countRemoved(ctx); err != nil {
		return 0, err
	}
	if r.Kind() == schema.MoveTask {
		return r.moveQueued(ctx)
	}
	if r.wanted == nil {
		if err := r.prepare(ctx); err != nil {
			r.wanted = nil
			return 0, err
		}
	}
	if r.complete() {
		return 0, nil
	}
	release, err := r.holdDeadLetters(ctx)
	if err != nil {
		return 0, err
	}
	started := len(r.unremoved) > 0 // some messages may exist both at their destination and as dead letters
	var redriven groupstate.SeqRanges
	if !started {
		before := r.Job
		if started, err = r.storeBatch(ctx, &redriven); err != nil {
			r.Job = before
			r.Moved += int64(len(r.unremoved)) // of the destinations that did not fail
		}
		moved = len(r.unremoved)
		if failed := r.recordRemoving(ctx, before, r.unremoved); failed != nil {
			release(true, nil, redriven)
			return moved, cmp.Or(err, failed)
		}
	}
	done, failed := r.remove(ctx, r.unremoved, true)
	if failed == nil {
		r.unremoved = nil
	}
	err = cmp.Or(err, failed)
	release(started && err != nil, done, redriven)
	return moved, err
}

// recordRemoving saves the progress before a batch, with those of its dead letters that are stored at their destination. A node that
// takes over repeats the batch, but cannot find the dead letters that have been removed.
func (r *redrive) recordRemoving(ctx context.Context, before schema.Job, stored []uint64) error {
	if len(stored) == 0 {
		return nil
	}
	reached := r.Job
	r.Job = before
	r.Removing = slices.Sorted(slices.Values(stored))
	err := r.save(ctx)
	if r.State == domain.JobCancelled {
		reached.State = r.State
	}
	r.Job = reached
	return err
}

// countRemoved counts the dead letters that the job's previous node has moved and removed after it last saved its counts.
func (r *redrive) countRemoved(ctx context.Context) error {
	uncounted := slices.DeleteFunc(slices.Clone(r.Removing), func(seq uint64) bool { return seq <= r.Through })
	if len(uncounted) > 0 {
		removed, err := r.findRemoved(ctx, uncounted[0])
		if err != nil {
			return err
		}
		for _, seq := range uncounted {
			if removed(seq) {
				r.Moved++
			}
		}
	}
	r.Removing = nil
	return nil
}

// findRemoved returns a function that reports whether a dead letter is gone. It covers the batch that begins at a sequence.
func (r *redrive) findRemoved(ctx context.Context, first uint64) (func(seq uint64) bool, error) {
	if r.Kind() == schema.GroupRedrive {
		left, err := r.s.store.Account.ScanToEnd(ctx, schema.DeadStream, schema.DeadFilter(r.ref), first, redriveBatch, browse.BatchBytes)
		return func(seq uint64) bool {
			return !slices.ContainsFunc(left, func(f jsclient.Message) bool { return f.Seq == seq })
		}, err
	}
	q, err := r.s.store.ActiveQueue(ctx, r.ref.QueueRef)
	if err != nil {
		return nil, err
	}
	progress, err := r.s.coordinators.ProgressFrom(ctx, q, r.ref, domain.Live, first)
	return progress.Settled, err
}

// remove removes dead letters that were moved, or are purged. It returns those that the end of the pause must settle.
func (r *redrive) remove(ctx context.Context, seqs []uint64, moved bool) (done groupstate.SeqRanges, err error) {
	switch {
	case len(seqs) == 0:
		return nil, nil
	case r.Request.Holder != nil:
		return nil, r.withdraw(ctx, seqs, moved)
	}
	for _, seq := range seqs {
		done.Add(seq, seq)
	}
	return done, r.s.store.Account.Remove(ctx, schema.DeadStream, seqs)
}

// complete reports whether the job has processed and removed all its dead letters.
func (r *redrive) complete() bool { return r.Through >= r.End && len(r.unremoved) == 0 }

// destination is where a job stores a dead letter: among the redriven messages of a group, or else in a queue.
type destination struct {
	queue   *store.Queue
	group   domain.GroupID
	format  domain.Subscription // set if the dead letter is a subscription's copy
	problem string              // set if the dead letter has no destination
}

// storeBatch stores the next dead letters at their destinations, and marks them for removal. started reports whether any may
// have been stored. For a redrive of a group's own dead letters to it, it adds the messages' new sequences to the set redriven.
func (r *redrive) storeBatch(ctx context.Context, redriven *groupstate.SeqRanges) (started bool, err error) {
	chosen, err := r.choose(ctx)
	switch {
	case err != nil || len(chosen) == 0:
		return false, err
	case r.ReturnsToSources():
		return r.storeInSources(ctx, chosen)
	case r.target != nil:
		return r.storeAt(ctx, destination{queue: r.target}, chosen, nil)
	}
	return r.storeAt(ctx, destination{queue: r.q, group: r.ref.Group}, chosen, func(stored groupstate.SeqRanges) error {
		*redriven = stored
		return nil
	})
}

// storeAt is storeBatch for one destination. If that is a group, it first passes the messages' new sequences to announce.
func (r *redrive) storeAt(ctx context.Context, to destination, letters []jsclient.Message, announce func(groupstate.SeqRanges) error) (started bool, err error) {
	out := make([]*store.Outgoing, len(letters))
	var size int64
	for i, f := range letters {
		out[i] = r.forDestination(to, f)
		size += int64(len(out[i].Message.Data)) + store.RecordOverhead
	}
	settle, err := r.s.store.Quota.ReserveMove(ctx, size)
	if half := len(letters) / 2; quota.NoSpace(err) && half > 0 && r.Request.Holder != nil { // each move lets the queue free some space
		if started, err = r.storeAt(ctx, to, letters[:half], announce); err == nil {
			_, err = r.storeAt(ctx, to, letters[half:], announce)
		}
		return started, err
	}
	if err != nil {
		return false, err
	}
	defer settle()
	results, err := r.store(ctx, to, out)
	if err != nil {
		return true, err
	}
	if to.group == "" {
		r.s.coordinators.NotifyStored(to.queue.Ref.Queue, results)
	} else if err := announce(sequencesOf(results)); err != nil {
		return true, err
	}
	for i, result := range results {
		if result.Stored {
			r.unremoved = append(r.unremoved, letters[i].Seq)
			continue
		}
		r.Moved--
		r.recordFailed(fmt.Sprintf("dead letter %d cannot be stored", letters[i].Seq))
		if own, ok := errors.AsType[*errcode.Error](result.Err); ok && own.Message != "" {
			r.Problem += ": " + own.Message
		}
	}
	return true, nil
}

func sequencesOf(results store.Results) (stored groupstate.SeqRanges) {
	for i, result := range results {
		if seq := results[i : i+1].LastSequence(); result.Stored && seq > 0 {
			stored.Add(seq, seq)
		}
	}
	return stored
}

// holdDeadLetters pauses delivery of the group's dead letters, and locks them against other jobs. release ends both, or with halfway renews
// them, so that the job can retry a partly moved batch.
func (r *redrive) holdDeadLetters(ctx context.Context) (release func(halfway bool, moved, redriven groupstate.SeqRanges), err error) {
	hold := coordinator.HoldRequest{Group: r.ref.Group, Job: r.id, For: jobStep + time.Second, Live: r.Request.Holder != nil}
	hold.Redriven = r.target == nil && !hold.Live
	for backoff := tick.NewBackoff(jsclient.FirstPause, jsclient.LongestPause); ; {
		held, err := coordinator.Call(ctx, r.s.coordinators, r.q, coordinator.MethodHold, hold)
		if err != nil {
			return nil, err
		}
		if held {
			break
		}
		if !backoff.Wait(ctx) {
			return nil, context.Cause(ctx)
		}
	}
	return func(halfway bool, moved, redriven groupstate.SeqRanges) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), jsclient.AttemptFor)
		defer cancel()
		if hold.Moved, hold.Stored = moved, redriven; !halfway {
			hold.For = 0
		}
		_, _ = coordinator.Call(ctx, r.s.coordinators, r.q, coordinator.MethodHold, hold) // if this request fails, the pause expires by itself
	}, nil
}

// store publishes messages at their destination. A message whose tags a queue has no room for gets that error as its result.
func (r *redrive) store(ctx context.Context, to destination, out []*store.Outgoing) (store.Results, error) {
	if to.group != "" {
		return r.s.store.Publisher.PublishRedriven(ctx, out)
	}
	results := make(store.Results, len(out))
	var fit []*store.Outgoing
	var indexes []int
	check := r.s.store.CheckBatch(to.queue)
	for i, o := range out {
		results[i].Err = check.MessageTags(ctx, schema.SubjectTags(o.Message.Subject))
		if results[i].Err == nil {
			fit, indexes = append(fit, o), append(indexes, i)
		}
	}
	if len(fit) == 0 {
		return results, nil
	}
	published, err := r.s.store.Publisher.Publish(ctx, to.queue, store.Batch{Messages: fit})
	for i, result := range published {
		results[indexes[i]] = result
	}
	return results, err
}

// forDestination converts a dead letter to the message to publish.
func (r *redrive) forDestination(to destination, f jsclient.Message) *store.Outgoing {
	id, own, past := redriveID(r.id, f.Seq), domain.MessageID(f.Header.Get(schema.HeaderID)), schema.LineageOf(f)
	if r.Request.Holder != nil {
		own = schema.IDOf(f)
	}
	if to.group == "" {
		m := domain.Message{Payload: f.Payload, MessageTags: schema.TagsOf(f.Payload), GroupKey: schema.GroupKeyOf(f.Payload), Trace: schema.TraceOf(f)}
		o := store.NewOutgoing(to.queue, m, id)
		past.Renamed(own).Put(o.Message.Header)
		return o
	}
	if format, ok := to.format.(domain.Reversible); ok {
		own, past = past.Previous()
		f.Payload = format.Original(f.Payload, own, schema.MarkedGroupKey(f))
	}
	letter, _ := schema.DeadLetterOf(f)
	o := &store.Outgoing{ID: id, Message: &nats.Msg{
		Subject: schema.RedrivenSubject(domain.GroupRef{QueueRef: to.queue.Ref, Group: to.group}, f.Seq),
		Data:    f.Payload,
		Header: nats.Header{
			jetstream.MsgIDHeader: {string(id)},
			schema.HeaderID:       {string(own)},
			schema.HeaderSource:   {strconv.FormatUint(letter.Sequence, 10)},
			schema.HeaderOrigin:   schema.OriginHeader(schema.OriginOf(f)),
		},
	}}
	if trace := schema.TraceOf(f); trace != "" {
		o.Message.Header[schema.HeaderTrace] = []string{trace}
	}
	past.Put(o.Message.Header)
	return o
}

// redriveID derives a message ID from the job and the dead letter's sequence, so that retries are deduplicated.
func redriveID(job domain.JobID, seq uint64) domain.MessageID {
	return store.DerivedID(fmt.Appendf(nil, "redrive\n%s\n%d", job, seq))
}

// markRedriven flags a group in the queue's record before its first redriven message is stored, so that the coordinator reads them.
func (s *session) markRedriven(ctx context.Context, q *store.Queue, ref domain.GroupRef) error {
	if err := s.store.PrepareDeadLetters(ctx, q.Retains()); err != nil {
		return err
	}
	g, err := s.store.Group(ctx, q, ref.Group)
	if err != nil || g.Redriven {
		return err
	}
	_, err = s.store.Change(ctx, q, func(r *schema.Record) error {
		g := r.Find(ref.Group)
		if g == nil {
			return errcode.Errorf(errcode.GroupNotFound, "the consumer group does not exist")
		}
		g.Redriven = true
		return nil
	})
	return err
}
