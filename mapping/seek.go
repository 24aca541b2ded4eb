package mapping

import (
	"context"
	"time"

	"dms/mapping/coordinator"
	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

// MoveGroup seeks a consumer group to a new position. With dryRun it only reports the effect.
//
// A seek ends all deliveries: their receipt handles are rejected, and they are neither requeued nor counted as failed.
// Failure counts are reset, so every message is delivered as if for the first time. Dead letters are kept.
func (b *Broker) MoveGroup(ctx context.Context, ref domain.GroupRef, to domain.Position, dryRun bool) (domain.Move, error) {
	return b.seekGroup(ctx, ref, seek{Position: to, dryRun: dryRun})
}

type seek struct {
	domain.Position
	dryRun bool
	purge  bool // true if the seek purges the group's backlog; the group's message counters are then not reset
}

func (b *Broker) seekGroup(ctx context.Context, ref domain.GroupRef, to seek) (domain.Move, error) {
	if err := to.Validate(); err != nil {
		return domain.Move{}, err
	}
	return inQueue(ctx, b, ref.QueueRef, (*store.Project).ActiveQueue, func(s *session, q *store.Queue) (domain.Move, error) {
		m, err := s.seek(ctx, q, ref, to)
		return m, store.ToError(err)
	})
}

func (s *session) seek(ctx context.Context, q *store.Queue, ref domain.GroupRef, to seek) (domain.Move, error) {
	q.Invalidate()
	g, err := s.store.Group(ctx, q, ref.Group)
	if err != nil {
		return domain.Move{}, err
	}
	seq, err := s.sequenceOf(ctx, q, to.Position)
	if err != nil {
		return domain.Move{}, err
	}
	m, err := s.previewSeek(ctx, q, g, seq)
	if err != nil || to.dryRun {
		return m, err
	}
	if err := s.announceSeek(ctx, q, g); err != nil {
		return m, err
	}
	return m, s.seekTo(ctx, q, ref, seq, to.purge)
}

// sequenceOf resolves a position to the sequence of the first message to read.
func (s *session) sequenceOf(ctx context.Context, q *store.Queue, to domain.Position) (uint64, error) {
	info, err := s.visibleInfo(ctx, q)
	if err != nil {
		return 0, err
	}
	first, end := max(info.State.FirstSeq, 1), info.State.LastSeq+1
	switch to.To {
	case domain.AtBegin:
		return first, nil
	case domain.AtEnd:
		return end, nil
	case domain.AtSequence:
		if to.Sequence > end {
			return 0, errcode.Errorf(errcode.BadManageBody, "sequence must be at most %d, the one after the newest message", end)
		}
		return max(to.Sequence, first), nil
	}
	c, err := s.coordinators.ContentsOf(ctx, q)
	if err != nil {
		return 0, err
	}
	at, err := s.reader.VisibleAt(ctx, c, schema.StreamName(q.Ref.Queue), to.Time)
	return min(max(at, first), end), err
}

// previewSeek counts the messages that a seek would skip and redeliver.
func (s *session) previewSeek(ctx context.Context, q *store.Queue, g schema.Group, seq uint64) (domain.Move, error) {
	info, err := s.visibleInfo(ctx, q)
	if err != nil {
		return domain.Move{}, err
	}
	l, err := coordinator.Call(ctx, s.coordinators, q, coordinator.MethodProgress, coordinator.ProgressRequest{Group: g.ID, Kind: domain.Live, First: info.State.FirstSeq, Seq: seq, Exact: true})
	if err != nil {
		return domain.Move{}, err
	}
	if !l.Started {
		l.Floor = max(g.Start, 1) - 1
		l.Read = l.Floor
	}
	unread, err := s.countBetween(ctx, q, g, info.State, l.Read+1, seq)
	if err != nil {
		return domain.Move{}, err
	}
	read, err := s.countBetween(ctx, q, g, info.State, seq, l.Read+1)
	return domain.Move{
		From: max(l.Floor+1, info.State.FirstSeq), To: seq, Exact: true,
		Skipped: unread + int64(l.Known-l.Behind), Repeated: max(read-int64(l.Behind), 0),
	}, err
}

// countBetween counts the messages in [from, to) that match the group's tag filter.
func (s *session) countBetween(ctx context.Context, q *store.Queue, g schema.Group, state jetstream.StreamState, from, to uint64) (int64, error) {
	from, to = max(from, state.FirstSeq, 1), min(to, state.LastSeq+1)
	if from >= to {
		return 0, nil
	}
	if len(g.MessageTags) == 0 {
		c, err := s.coordinators.ContentsOf(ctx, q)
		return int64(c.CountBetween(from, to-1)), err
	}
	upper, err := s.coordinators.CountTagged(ctx, q, g, from)
	if err != nil {
		return 0, err
	}
	lower, err := s.coordinators.CountTagged(ctx, q, g, to)
	return int64(upper) - int64(lower), err
}

// seekTo seeks the group to a sequence. It also unlocks the group's tag filter, so the next consume request can set a new
// one. It writes the queue's record first, so that no request sets the filter before the seek.
func (s *session) seekTo(ctx context.Context, q *store.Queue, ref domain.GroupRef, seq uint64, purge bool) error {
	r, err := s.store.Change(ctx, q, func(r *schema.Record) error {
		g := r.Find(ref.Group)
		if g == nil {
			return errcode.Errorf(errcode.GroupNotFound, "the consumer group does not exist")
		}
		g.Used, g.Freed, g.Start = false, r.Restored.NextGeneration(g.Freed, time.Now()), seq
		return nil
	})
	if err != nil {
		return err
	}
	move := coordinator.MoveRequest{Group: ref.Group, Kind: domain.Live, Seq: seq, Gen: r.Find(ref.Group).Freed, Skip: purge}
	move.TagRevision = groupstate.TagRevisionOf(move.Gen, false)
	_, err = coordinator.Call(ctx, s.coordinators, q, coordinator.MethodMove, move)
	return err
}

// refreshCoordinator makes a queue's coordinator on this node, if any, drop deleted groups and apply changed settings.
func (s *session) refreshCoordinator(id domain.QueueID) {
	q, known := s.store.KnownQueue(id)
	h := s.coordinators.CoordinatorOf(id)
	if !known || h == nil {
		return
	}
	s.store.Spawn(func() {
		ctx, cancel := context.WithTimeout(s.store.Base, jsclient.FailoverTimeout)
		defer cancel()
		// An error can be ignored, because the next request also reads the queue's record.
		if r, err := s.store.FreshRecord(ctx, q); err == nil {
			h.ApplyRoutes(r)
			_ = h.ForgetDeleted(ctx, r)
			h.SettingsChanged()
		}
	})
}

// SkipMessage removes one message from a group's backlog without a receipt handle. Other groups are not affected.
func (b *Broker) SkipMessage(ctx context.Context, ref domain.GroupRef, seq uint64) error {
	return b.withdraw(ctx, ref, coordinator.WithdrawRequest{Group: ref.Group, Seq: seq})
}

// DeadLetterMessage dead-letters one message of a group's backlog. The reason defaults to that of its last failure.
func (b *Broker) DeadLetterMessage(ctx context.Context, ref domain.GroupRef, seq uint64, reason string) error {
	return b.withdraw(ctx, ref, coordinator.WithdrawRequest{Group: ref.Group, Seq: seq, DeadLetter: true, Reason: reason})
}

func (b *Broker) withdraw(ctx context.Context, ref domain.GroupRef, r coordinator.WithdrawRequest) error {
	return store.ToError(b.withGroup(ctx, ref, func(s *session, _ *store.Queue) error {
		q, err := s.store.ActiveQueue(ctx, ref.QueueRef)
		if err != nil {
			return err
		}
		record, err := s.store.FreshRecord(ctx, q)
		if err != nil {
			return err
		}
		g := record.Find(ref.Group)
		if r.DeadLetter && (g == nil || g.Target == nil) && !q.Settings(record).DeadLetters() { // reject the request: clients could neither count nor consume the dead letter
			return errcode.Errorf(errcode.BadManageBody, "dead-lettering is disabled for this queue: enable it, or skip the message")
		}
		found, err := s.locateLive(ctx, q, &r)
		if err == nil && !found {
			var copied uint64
			if copied, err = s.reader.FindRedriven(ctx, q, r.Group, r.Seq); copied > 0 {
				found, r.Kind, r.Start, r.Seq = true, domain.Redriven, 1, copied
			}
		}
		if err != nil {
			return err
		}
		if !found {
			return errcode.Errorf(errcode.MessageNotFound, "the consumer group's backlog has no message %d: it was settled, expired or was never sent", r.Seq)
		}
		if !r.DeadLetter {
			defer b.announceFreeing(ref.Project)()
		}
		err = b.Node.AwaitRoom(ctx, s.store.ID, func() error {
			_, err := coordinator.Call(ctx, s.coordinators, q, coordinator.MethodWithdraw, r)
			return err
		})
		if err == nil && r.Kind == domain.Redriven {
			// The coordinator deletes a redriven copy only after it has read up to it. A count starts that read; so does the next poll.
			_, _, _ = s.coordinators.Left(ctx, q, ref, domain.Redriven)
		}
		return err
	}))
}

// locateLive reports whether message r.Seq is in the queue and in the backlog of r.Group. If so, it completes r.
func (s *session) locateLive(ctx context.Context, q *store.Queue, r *coordinator.WithdrawRequest) (bool, error) {
	m, found, err := s.visibleMessage(ctx, q, r.Seq)
	if err != nil || !found {
		return false, err
	}
	g, err := s.store.Group(ctx, q, r.Group)
	if err != nil {
		return false, err
	}
	p, err := s.coordinators.ProgressOf(ctx, q, domain.GroupRef{QueueRef: q.Ref, Group: g.ID}, domain.Live)
	if err != nil || p.Settled(r.Seq) || !schema.MatchesTags(g.MessageTags, g.Match, schema.SubjectTags(m.Subject)) {
		return false, err
	}
	r.Kind, r.Gen, r.Start, r.Since = domain.Live, p.Gen, g.Start, g.Since
	return true, nil
}
