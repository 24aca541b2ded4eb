package mapping

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"
	"uuid"

	"dms/mapping/coordinator"
	"dms/mapping/delay"
	"dms/mapping/domain"
	"dms/mapping/filter"
	"dms/mapping/groupstate"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/panics"
	"dms/tenancy/storage/jsclient"
)

// Purge removes the messages that exist when the call starts, and returns their number. A dry run only counts them.
//
// Purging a queue affects all groups; an in-flight message can still be acknowledged, but is not redelivered. Purging a backlog seeks that
// group to the end, and the queue keeps the messages. Both also remove redriven messages.
func (b *Broker) Purge(ctx context.Context, ref domain.QueueRef, p domain.Purge) (int64, error) {
	if p.Selective() || p.Holder != nil {
		purged, err := b.PurgeSelected(ctx, ref, p)
		return purged.Messages, err
	}
	if err := p.Validate(); err != nil {
		return 0, err
	}
	if !p.DryRun {
		defer b.announceFreeing(ref.Project)()
	}
	n, err := b.purgeSource(ctx, ref, p)
	if err != nil || p.Source != domain.InQueue && p.Source != domain.InBacklog {
		return n, err
	}
	redriven, err := b.purgeRedriven(ctx, ref, p)
	return n + redriven, store.ToError(err)
}

// PurgeSelected is Purge for a selection of dead letters, or for those in a dead-letter queue. It also counts those that it has to leave.
func (b *Broker) PurgeSelected(ctx context.Context, ref domain.QueueRef, p domain.Purge) (domain.Purged, error) {
	if err := p.Validate(); err != nil {
		return domain.Purged{}, err
	}
	if !p.DryRun {
		defer b.announceFreeing(ref.Project)()
	}
	find := (*store.Project).ActiveQueue
	if p.Holder != nil { // this must not resume a hibernating queue
		find = (*store.Project).ExistingQueue
	}
	s, q, release, err := b.openQueue(ctx, ref, find)
	if err != nil {
		return domain.Purged{}, err
	}
	defer release()
	return s.purgeSelected(ctx, q, p)
}

// CancelMessage removes one delayed message; see delay.Canceller.Cancel.
func (b *Broker) CancelMessage(ctx context.Context, ref domain.QueueRef, id domain.MessageID) error {
	return b.withQueue(ctx, ref, (*store.Project).CachedQueue, func(s *session, _ *store.Queue) error {
		return s.cancelError(ctx, ref, b.canceller.Cancel(ctx, s.store, ref.Queue, id))
	})
}

// cancelError reports a deleted queue rather than a missing message. A caller that has the queue's name then looks that up again,
// and finds the message in the recreated queue.
func (s *session) cancelError(ctx context.Context, ref domain.QueueRef, err error) error {
	if store.Has(err, errcode.MessageNotFound) || store.Has(err, errcode.TooLate) {
		if _, missing := s.store.ExistingQueue(ctx, ref); missing != nil {
			return missing
		}
	}
	return store.ToError(err)
}

// purgeSource implements Purge, but does not remove a group's redriven messages.
func (b *Broker) purgeSource(ctx context.Context, ref domain.QueueRef, p domain.Purge) (int64, error) {
	if p.Source == domain.InBacklog {
		m, err := b.seekGroup(ctx, domain.GroupRef{QueueRef: ref, Group: p.Group}, seek{domain.Position{To: domain.AtEnd}, p.DryRun, true})
		return m.Skipped, err
	}
	find := (*store.Project).ActiveQueue
	if p.Source == domain.InDelay && p.DryRun { // this must not resume a hibernating queue
		find = (*store.Project).ExistingQueue
	}
	s, q, release, err := b.openQueue(ctx, ref, find)
	if err != nil {
		return 0, err
	}
	defer release()
	if p.Source == domain.InQueue && q.Mode == domain.FIFO && !p.DryRun {
		if err := s.resetDeduplication(ctx, q); err != nil {
			return 0, err
		}
	}
	var n int64
	var last uint64
	switch p.Source {
	case domain.InDelay:
		return s.purgeDelayed(ctx, q, p.DryRun)
	case domain.InDead:
		n, last, err = s.purgeDead(ctx, q, p)
		if jsclient.NoStream(err) { // the stream was never created
			return 0, nil
		}
	default:
		n, last, err = s.purgeQueue(ctx, q, p.DryRun)
	}
	if err != nil || p.DryRun {
		return n, store.ToError(err)
	}
	if err := s.skipPurged(ctx, q, p, last); err != nil {
		s.store.Log.LogAttrs(ctx, slog.LevelWarn, "failed to notify the queue coordinator of a purge", slog.String("queue", string(ref.Queue)), slog.Any("err", err))
		return n, errPurgeIncomplete
	}
	return n, nil
}

var errPurgeIncomplete = errcode.Errorf(errcode.Unavailable, "the purge is incomplete, and some of its messages may still be delivered; repeat it")

// purgeDead removes the dead letters of one group or of all, and returns their number and the stream's last sequence.
func (s *session) purgeDead(ctx context.Context, q *store.Queue, p domain.Purge) (n int64, last uint64, err error) {
	filter := schema.DeadQueueFilter(q.Ref.Queue)
	if p.Group != "" {
		if _, err := s.store.Group(ctx, q, p.Group); err != nil {
			return 0, 0, err
		}
		filter = schema.DeadFilter(domain.GroupRef{QueueRef: q.Ref, Group: p.Group})
	}
	letters, err := s.countDeadLetters(ctx, q, p.Group)
	if err != nil {
		return 0, 0, store.ToError(err)
	}
	n, last, err = s.purgeUpTo(ctx, schema.DeadStream, filter, p.DryRun)
	return min(n, letters), last, err // the stream also holds acknowledged dead letters
}

// purgeDelayed removes a queue's delayed messages. It holds their mover meanwhile, which would deliver those that fall due.
func (s *session) purgeDelayed(ctx context.Context, q *store.Queue, dryRun bool) (int64, error) {
	began, filter := time.Now(), schema.DelayFilter(q.Ref.Queue)
	n, last, err := s.purgeUpTo(ctx, schema.DelayStream, filter, true)
	if jsclient.NoStream(err) { // the stream was never created
		return 0, nil
	}
	if err != nil || dryRun {
		return n, store.ToError(err)
	}
	// A client that disconnects must leave the mover neither held nor with purged messages in its memory.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), delay.HoldLimit)
	defer cancel()
	var hold string
	if n > 0 {
		hold = uuid.New().String()
		if _, err = coordinator.Call(ctx, s.coordinators, q, coordinator.MethodDelay, delay.Notice{Hold: hold}); err == nil {
			n, last, err = s.purgeUpTo(ctx, schema.DelayStream, filter, false)
		}
		if err != nil { // the hold expires
			return 0, store.ToError(err)
		}
	}
	if _, err := coordinator.Call(ctx, s.coordinators, q, coordinator.MethodDelay, delay.Notice{Hold: hold, Purged: true, PurgedTo: last}); err != nil {
		return n, err
	}
	if err := s.recordDelayPurge(ctx, q, began, last); err != nil {
		return n, err
	}
	return n, s.store.Tags.ForgetDelayedTags(ctx, q)
}

// recordDelayPurge tells later restores of a purge, unless a concurrent one has recorded a later sequence.
func (s *session) recordDelayPurge(ctx context.Context, q *store.Queue, began time.Time, last uint64) error {
	_, err := s.store.Change(ctx, q, func(r *schema.Record) error {
		if concurrent := r.DelayPurge.At >= began.Add(-coordinator.ClocksApart).UnixMilli(); !concurrent || last >= r.DelayPurge.Last {
			r.DelayPurge = schema.DelayPurge{Last: last, At: time.Now().UnixMilli()}
		}
		return nil
	})
	return err
}

// purgeSelected removes the selected dead letters that are not in flight. Like a redrive, it pauses their delivery meanwhile.
func (s *session) purgeSelected(ctx context.Context, q *store.Queue, p domain.Purge) (n domain.Purged, err error) {
	wanted, err := s.reader.Compile(ctx, p.Search())
	if err != nil {
		return n, err
	}
	if p.Group != "" || p.Holder != nil {
		return s.purgeMatching(ctx, domain.GroupRef{QueueRef: q.Ref, Group: p.Group}, p, wanted)
	}
	if len(p.Sequences) > 0 {
		return n, errcode.Errorf(errcode.BadManageBody, "sequences requires a group_id, unless the queue is a dead-letter queue")
	}
	record, err := s.store.FreshRecord(ctx, q)
	for i := 0; err == nil && i < len(record.Groups); i++ {
		var purged domain.Purged
		purged, err = s.purgeMatching(ctx, domain.GroupRef{QueueRef: q.Ref, Group: record.Groups[i].ID}, p, wanted)
		n.Messages += purged.Messages
		n.InFlight += purged.InFlight
	}
	return n, err
}

// purgeMatching is purgeSelected for one group, or for p.Holder.
func (s *session) purgeMatching(ctx context.Context, ref domain.GroupRef, p domain.Purge, wanted *filter.Filter) (n domain.Purged, err error) {
	r, err := s.openDeadLetters(ctx, ref, p.Holder, p.DryRun)
	if err != nil {
		return n, err
	}
	r.id, r.wanted = domain.JobID(uuid.New().String()), wanted
	r.Request.Redrive = domain.Redrive{Sequences: slices.Compact(slices.Sorted(slices.Values(p.Sequences))), Search: p.Search(), Holder: p.Holder}
	if err := r.measureChosen(ctx, p.IDs); err != nil {
		return n, store.ToError(err)
	}
	for r.Through < r.End {
		purged, err := r.purgeBatch(ctx, p)
		if err != nil {
			return n, store.ToError(err)
		}
		n.Messages += int64(purged)
	}
	n.InFlight = r.inFlight
	return n, nil
}

// purgeBatch removes and counts the next selected dead letters. It pauses their delivery, and times out before that pause expires.
func (r *redrive) purgeBatch(ctx context.Context, p domain.Purge) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, jobStep)
	defer cancel()
	var done groupstate.SeqRanges
	if !p.DryRun {
		release, err := r.holdDeadLetters(ctx)
		if err != nil {
			return 0, err
		}
		defer func() { release(false, done, nil) }()
	}
	chosen, err := r.choose(ctx)
	if err != nil || p.DryRun {
		return len(chosen), err
	}
	seqs := make([]uint64, len(chosen))
	for i, f := range chosen {
		seqs[i] = f.Seq
	}
	removed, err := r.remove(ctx, seqs, p.Acknowledge)
	if err != nil {
		return 0, err
	}
	done = removed
	return len(seqs), nil
}

func (s *session) countDeadLetters(ctx context.Context, q *store.Queue, group domain.GroupID) (n int64, err error) {
	r, err := s.store.FreshRecord(ctx, q)
	if err != nil {
		return 0, err
	}
	for _, g := range r.Groups {
		if group != "" && group != g.ID {
			continue
		}
		left, _, err := s.coordinators.Left(ctx, q, domain.GroupRef{QueueRef: q.Ref, Group: g.ID}, domain.Dead)
		if err != nil {
			return 0, err
		}
		n += left
	}
	return n, nil
}

// skipPurged makes the coordinator skip the purged messages. Otherwise it could still read them from a lagging replica.
func (s *session) skipPurged(ctx context.Context, q *store.Queue, p domain.Purge, last uint64) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), jsclient.FailoverTimeout)
	defer cancel()
	r, err := s.store.FreshRecord(ctx, q)
	if err != nil {
		return err
	}
	kind := domain.Live
	if p.Source == domain.InDead {
		kind = domain.Dead
	}
	var moves panics.Group // concurrent requests share a journal write
	moves.SetLimit(concurrentSkips)
	for _, g := range r.Groups {
		if p.Group != "" && p.Group != g.ID {
			continue
		}
		moves.Go(func() error {
			_, err := coordinator.Call(ctx, s.coordinators, q, coordinator.MethodMove, coordinator.MoveRequest{Group: g.ID, Kind: kind, Seq: last + 1, Purged: true})
			if store.Has(err, errcode.GroupNotFound) { // a deleted group receives nothing
				return nil
			}
			return err
		})
	}
	return moves.Wait()
}

const concurrentSkips = 32

// purgeUpTo removes the matching messages, unless count is set, and returns their number and the stream's last sequence. It counts first,
// because a purge that is retried after a lost response would report zero.
func (s *session) purgeUpTo(ctx context.Context, stream, filter string, count bool) (purged int64, last uint64, err error) {
	info, err := s.store.Account.Info(ctx, stream, nil)
	if err != nil {
		return 0, 0, err
	}
	n, err := s.store.Account.CountToEnd(ctx, stream, filter, 1)
	if err != nil {
		return 0, 0, err
	}
	if count || n == 0 {
		return int64(n), info.State.LastSeq, nil
	}
	if err := s.store.Account.Purge(ctx, stream, filter, info.State.LastSeq+1); err != nil {
		return 0, 0, fmt.Errorf("purge %s: %w", stream, err)
	}
	return int64(n), info.State.LastSeq, nil
}

// purgeRedriven removes the redriven messages of one group or of all, and returns how many of them were unsettled.
func (b *Broker) purgeRedriven(ctx context.Context, ref domain.QueueRef, p domain.Purge) (n int64, err error) {
	s, q, release, err := b.openQueue(ctx, ref, (*store.Project).CachedQueue)
	if err != nil {
		return 0, err
	}
	defer release()
	r, err := s.store.FreshRecord(ctx, q)
	if err != nil {
		return 0, err
	}
	for _, g := range r.Groups {
		if !g.Redriven || p.Group != "" && p.Group != g.ID {
			continue
		}
		group := domain.GroupRef{QueueRef: ref, Group: g.ID}
		left, _, err := s.coordinators.Left(ctx, q, group, domain.Redriven)
		if err != nil {
			return 0, err
		}
		if n += left; p.DryRun {
			continue
		}
		s.announceRedrivenPurge(ctx, q, g)
		_, last, err := s.purgeUpTo(ctx, schema.DeadStream, schema.RedrivenFilter(group), false)
		if err == nil {
			_, err = coordinator.Call(ctx, s.coordinators, q, coordinator.MethodMove, coordinator.MoveRequest{Group: g.ID, Kind: domain.Redriven, Seq: last + 1, Purged: true})
		}
		if err != nil && !jsclient.NoStream(err) {
			return 0, err
		}
	}
	return n, nil
}
