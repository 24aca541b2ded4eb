package mapping

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"dms/mapping/domain"
	"dms/mapping/quota"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// SQS uses dead-letter queues instead of per-group dead letters. A move task is a job that empties such a queue: it
// receives messages as a client would, stores them at their destination, and deletes them.

// MoveQueued starts a move task. If to is empty, messages return to their source queues, but only to those that the caller in ctx manages.
// rate is in messages per second; 0 means no limit.
func (b *Broker) MoveQueued(ctx context.Context, from domain.QueueRef, to domain.QueueID, name string, rate int) (domain.Job, error) {
	s, release, err := b.session(ctx, from.Project)
	if err != nil {
		return domain.Job{}, err
	}
	defer release()
	group, err := b.CreateSQSGroup(ctx, from)
	if err != nil {
		return domain.Job{}, err
	}
	mode, counts, err := b.backlogOf(ctx, domain.GroupRef{QueueRef: from, Group: group})
	if err != nil {
		return domain.Job{}, err
	}
	now := time.Now().UnixMilli()
	j := schema.Job{Queue: from.Queue, Group: group, State: domain.JobRunning, Owner: b.Node.Name(), End: 1, Created: now}
	j.Request.Redrive = domain.Redrive{Target: domain.ToSources, Other: to, OtherName: name, Rate: rate, Queued: true}
	if to != "" {
		j.Request.Target = domain.ToOther
	}
	if caller, ok := tenancy.FromContext(ctx); ok && to == "" && !caller.Can(tenancy.Manage, from.Project) {
		queues, err := s.store.Catalog.List(ctx, domain.NamesOnly)
		if err != nil {
			return domain.Job{}, store.ToError(err)
		}
		for _, q := range queues {
			if caller.CanOnNamed(tenancy.Manage, from.Project, string(q.Ref.Queue), func() string { return q.Name }) {
				j.Request.Permitted = append(j.Request.Permitted, q.Ref.Queue)
			}
		}
		if len(j.Request.Permitted) == 0 {
			return domain.Job{}, &errcode.Error{Code: errcode.AccessDenied}
		}
	}
	// In a FIFO queue, in-flight messages must be moved before later ones with their key, so the total includes them.
	if j.Total = counts.Available; mode != domain.FIFO {
		j.Total -= counts.OutstandingNow
	}
	return s.startJob(ctx, j)
}

func (b *Broker) backlogOf(ctx context.Context, ref domain.GroupRef) (domain.Mode, domain.Counters, error) {
	q, groups, err := b.Groups(ctx, ref.QueueRef, domain.GroupView{Counters: true})
	if err != nil {
		return "", domain.Counters{}, err
	}
	i := slices.IndexFunc(groups, func(g domain.Group) bool { return g.Ref == ref })
	if i < 0 {
		return "", domain.Counters{}, &errcode.Error{Code: errcode.GroupNotFound}
	}
	return q.Mode, groups[i].Counters, nil
}

const (
	// moveAckWait is the visibility timeout of a message that is being moved.
	moveAckWait = 30 * time.Second
	// movePoll is how long an SQS move task waits for a message before it checks why none arrives.
	movePoll = 2 * time.Second
	// maxUnroutable is how many messages without a destination an SQS move task skips before it gives up.
	maxUnroutable = 1000
	// maxUnconfirmed limits moveTask.unconfirmed. Further messages may count as skipped instead of moved.
	maxUnconfirmed = 1000
	// maxQuotaWait is how long a move task waits for free quota before it fails.
	maxQuotaWait = 30 * time.Second
)

// moveTask is the in-memory state of a move task, which a node rebuilds after a takeover.
type moveTask struct {
	// unroutable has a requeue function for each sequence without a destination. These stay in flight, to reach those behind them.
	unroutable map[uint64]func()
	heldSince  time.Time // lower bound on when the unroutable messages were received
	overQuota  time.Time // when the storage quota began to block the task; zero while the task is not blocked
	waiting    string    // why the last step found nothing to move
	// unconfirmed lists copied messages whose deletion returned an error. Unless they are received again, they count as moved.
	unconfirmed []uint64
}

// release requeues the messages that the move task holds in flight. Call it before their visibility timeout expires. An
// expiry counts as a receive and could dead-letter them, although the task's creator may lack permission to consume them.
func (t *moveTask) release() {
	for _, release := range t.unroutable {
		release()
	}
}

// moveQueued runs one step of an SQS move task. Moved messages are counted even if a later batch of the step fails.
func (r *redrive) moveQueued(ctx context.Context) (moved int, err error) {
	if len(r.task.unroutable) == 0 || time.Since(r.task.heldSince) > moveAckWait/2 {
		r.task.release()
		r.task.unroutable, r.task.heldSince, r.Failed = make(map[uint64]func()), time.Now(), 0
	}
	r.task.waiting = ""
	limit := int64(redriveBatch)
	if rate := int64(r.Request.Rate); rate > 0 {
		limit = min(limit, rate)
	}
	before, end := r.Moved, time.Now().Add(jobStep/2)
	for found := true; found && err == nil && r.leftToMove() > 0 && r.Moved-before < limit && time.Now().Before(end); {
		found, err = r.moveSome(ctx, int(min(domain.MaxBulkReceive, limit-(r.Moved-before), r.leftToMove())))
		if err == nil && !found {
			err = r.checkRemaining(ctx)
		}
	}
	moved = int(r.Moved - before)
	if moved == 0 && store.Has(err, errcode.QuotaExceeded) {
		return 0, r.awaitQuota()
	}
	r.task.overQuota = time.Time{}
	if store.Has(err, errcode.BadMessageTag) { // the destination has reached its limit of distinct tag sets
		r.State = domain.JobFailed
		r.task.release()
		return moved, err
	}
	if moved == 0 && err != nil { // after partial progress, the next step reports the error if it persists
		return 0, err
	}
	if r.leftToMove() <= 0 || r.Failed >= maxUnroutable {
		r.finishMove()
	}
	return moved, nil
}

func (r *redrive) leftToMove() int64 { return r.Total - r.Moved - r.Skipped - r.Failed }

// awaitQuota returns QuotaExceeded, and fails the task once the quota has blocked it for maxQuotaWait.
func (r *redrive) awaitQuota() error {
	if r.task.overQuota.IsZero() {
		r.task.overQuota = time.Now()
	}
	if time.Since(r.task.overQuota) >= maxQuotaWait {
		r.State = domain.JobFailed
	}
	return errcode.Errorf(errcode.QuotaExceeded, domain.ProblemOverQuota)
}

// checkRemaining follows an empty poll. It counts the messages that the task can no longer receive as moved, skipped or failed.
func (r *redrive) checkRemaining(ctx context.Context) error {
	mode, counts, err := r.s.b.backlogOf(ctx, r.ref)
	switch {
	case err != nil:
		return err
	case counts.Available <= r.Failed: // the remaining messages were deleted by other consumers, purged or expired
		r.Moved += min(int64(len(r.task.unconfirmed)), r.leftToMove())
		r.task.unconfirmed = nil
		r.Skipped += r.leftToMove()
	case mode == domain.FIFO && r.Failed > 0 && counts.OutstandingNow <= r.Failed: // the remaining messages are blocked by unroutable ones with the same key
		r.Failed += r.leftToMove()
	default:
		r.task.waiting = "waiting for messages that another consumer has in flight"
	}
	return nil
}

// finishMove ends an SQS move task, and requeues the messages that it could not move.
func (r *redrive) finishMove() {
	r.Through = r.End
	if r.Failed > 0 {
		r.State = domain.JobFailed
	}
	r.task.release()
}

// moveSome receives and moves one batch. It reports whether any messages were received.
func (r *redrive) moveSome(ctx context.Context, limit int) (found bool, err error) {
	batch, err := r.s.b.receive(ctx, r.ref, domain.Receive{Kind: domain.Live, Max: limit, Wait: movePoll, AckWait: moveAckWait, Meta: true, IgnorePolicy: true})
	if err != nil || len(batch.Deliveries) == 0 {
		return false, err
	}
	release := sync.OnceFunc(batch.Return) // affects only the messages that are still in flight
	for rest := batch.Deliveries; len(rest) > 0; {
		d, n := rest[0], 1
		target, err := r.destinationOf(ctx, d)
		if store.Has(err, errcode.QueueNotFound) && r.Request.Other == "" {
			r.task.unroutable[d.Meta.Sequence] = release
			r.Failed = int64(len(r.task.unroutable))
			r.Problem = fmt.Sprintf("message %s has no source queue that the task may use: start a task with a destination", d.Meta.ID)
			rest = rest[1:]
			continue
		}
		for n < len(rest) && (r.Request.Other != "" || rest[n].Meta.DeadFrom == d.Meta.DeadFrom) {
			n++
		}
		if err == nil {
			n, err = r.moveTo(ctx, target, rest[:n])
		}
		if err != nil {
			release()
			return true, err
		}
		rest = rest[n:]
	}
	return true, nil
}

// moveTo moves the first n messages to their destination. Without an error, n is at least 1.
func (r *redrive) moveTo(ctx context.Context, target *store.Queue, all []domain.Delivery) (n int, err error) {
	n, err = r.storeMoved(ctx, target, all)
	stored := make([]uint64, n)
	for i, d := range all[:n] {
		stored[i] = d.Meta.Sequence
	}
	unrecorded := r.recordRemoving(ctx, r.Job, stored) // the deletion must follow in any case, or a freeze could duplicate them
	return n, cmp.Or(r.deleteMoved(ctx, all[:n]), err, unrecorded)
}

// deleteMoved deletes messages that are stored at their destination, and counts them.
func (r *redrive) deleteMoved(ctx context.Context, moved []domain.Delivery) (first error) {
	if len(moved) == 0 {
		return nil
	}
	uses := make([]domain.HandleUse, len(moved))
	for i, d := range moved {
		uses[i] = domain.HandleUse{Handle: d.Handle, Delete: true}
	}
	rejected, failed := r.s.b.UseHandles(context.WithValue(ctx, endsTransfer{}, true), r.ref, uses)
	for i, d := range moved {
		err := failed
		if err == nil {
			err = rejected[i]
		}
		r.task.unconfirmed = slices.DeleteFunc(r.task.unconfirmed, func(seq uint64) bool { return seq == d.Meta.Sequence })
		if first = cmp.Or(first, err); err == nil {
			delete(r.task.unroutable, d.Meta.Sequence) // the message may have been unroutable until its source queue was recreated
			r.Moved, r.Failed = r.Moved+1, int64(len(r.task.unroutable))
		} else if len(r.task.unconfirmed) < maxUnconfirmed {
			r.task.unconfirmed = append(r.task.unconfirmed, d.Meta.Sequence)
		}
	}
	return first
}

// destinationOf returns the queue that a message moves to, or QueueNotFound if there is none that the task may use.
func (r *redrive) destinationOf(ctx context.Context, d domain.Delivery) (_ *store.Queue, err error) {
	id := r.Request.Other
	if id == "" && d.Meta.DeadFrom != "" {
		if id, err = r.s.store.Catalog.FindByName(ctx, d.Meta.DeadFrom); err != nil {
			return nil, err
		}
	}
	if permitted := r.Request.Permitted; id == "" || len(permitted) > 0 && !slices.Contains(permitted, id) {
		return nil, &errcode.Error{Code: errcode.QueueNotFound}
	}
	return r.s.store.ActiveQueue(ctx, domain.QueueRef{Project: r.s.store.ID, Queue: id})
}

// storeMoved stores the first n messages at their destination, in order and under deterministic IDs that deduplicate retries.
// Without an error, n is at least 1.
func (r *redrive) storeMoved(ctx context.Context, target *store.Queue, all []domain.Delivery) (n int, err error) {
	var out []*store.Outgoing
	var size int64
	check := r.s.store.CheckBatch(target)
	for _, d := range all {
		m := domain.Message{Payload: d.Payload, MessageTags: schema.TagsOf(d.Payload), GroupKey: schema.GroupKeyOf(d.Payload), Trace: d.Trace}
		if err = check.MessageTags(ctx, m.MessageTags); err != nil {
			break // the earlier messages can still move
		}
		// The sequence alone does not identify a message, because a restored queue reuses sequences.
		o := store.NewOutgoing(target, m, store.DerivedID(fmt.Appendf(nil, "move\n%s\n%d\n%d", r.id, d.Meta.Sequence, d.Meta.Sent.UnixNano())))
		schema.Lineage{FormerIDs: d.Meta.FormerIDs, Sender: d.Meta.Sender}.Renamed(d.Meta.ID).Put(o.Message.Header)
		out, size = append(out, o), size+int64(len(m.Payload))+store.RecordOverhead
	}
	if len(out) == 0 {
		return 0, err
	}
	settle, err := r.s.store.Quota.ReserveMove(ctx, size)
	if quota.NoSpace(err) && len(out) > 1 {
		return r.storeMoved(ctx, target, all[:len(out)/2])
	}
	if err != nil {
		return 0, err
	}
	defer settle()
	results, err := r.s.store.Publisher.Publish(ctx, target, store.Batch{Messages: out, Strategy: store.StopAtError})
	for n < len(results) && results[n].Stored {
		n++
	}
	r.s.coordinators.NotifyStored(target.Ref.Queue, results)
	return n, err
}
