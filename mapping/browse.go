package mapping

import (
	"context"

	"dms/mapping/browse"
	"dms/mapping/cores"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
)

// searchSlots is how many filters a project's requests and jobs may compile or evaluate at once on a node.
func searchSlots() int64 { return cores.Share(4) }

// Peek returns messages without consuming them. It reads them directly from a replica, not through a consumer group.
func (b *Broker) Peek(ctx context.Context, ref domain.QueueRef, p domain.Peek) (domain.Page, error) {
	if err := p.Validate(); err != nil {
		return domain.Page{}, err
	}
	return inSession(ctx, b.session, ref.Project, func(s *session) (domain.Page, error) {
		wanted, err := s.reader.Compile(ctx, p.Search)
		if err != nil {
			return domain.Page{}, err
		}
		q, err := s.store.Queue(ctx, ref.Queue)
		if err != nil {
			return domain.Page{}, err
		}
		page, err := s.reader.Peek(ctx, q, p, wanted)
		for _, m := range page.Messages {
			s.addNames(ctx, q, m.Dead)
		}
		return page, store.ToError(err)
	})
}

// addNames completes a dead letter that a group of q stores. It accepts nil, and the dead letters of a dead-letter queue.
func (s *session) addNames(ctx context.Context, q *store.Queue, l *domain.DeadLetter) {
	if l == nil || l.Queue != q.Ref.Queue || l.QueueName != "" {
		return
	}
	l.QueueName = q.Name
	if r, err := s.store.RecordOf(ctx, q); err == nil && r.Find(l.Group) != nil { // the ID identifies the group in any case
		l.GroupName = r.Find(l.Group).Name
	}
}

// addAllNames is addNames for a message, which can be nil, and its histories.
func (s *session) addAllNames(ctx context.Context, q *store.Queue, m *domain.Peeked, groups []domain.GroupHistory) {
	if m != nil {
		s.addNames(ctx, q, m.Dead)
	}
	for _, g := range groups {
		s.addNames(ctx, q, g.Dead)
	}
}

// Locate finds a message by its ID, and returns its outcome in each group. There is no index: it scans the queue, its
// delayed messages, its dead letters and its redriven messages, each newest first and within the cost limits of Peek.
func (b *Broker) Locate(ctx context.Context, ref domain.QueueRef, req domain.Locate) (found domain.Location, err error) {
	if _, err := domain.ParseMessageID(string(req.ID)); err != nil {
		return domain.Location{}, err
	}
	cursor, err := browse.ParseLocateCursor(ref.Queue, req)
	if err != nil {
		return domain.Location{}, err
	}
	err = b.withRecord(ctx, ref, func(s *session, q *store.Queue, r *schema.Record) (err error) {
		found, err = s.reader.Locate(ctx, q, r, req, cursor)
		s.addAllNames(ctx, q, found.Message, found.Groups)
		return err
	})
	return found, store.ToError(err)
}

// Message returns one message of the queue, with its state and outcome in every group.
func (b *Broker) Message(ctx context.Context, ref domain.QueueRef, seq uint64) (domain.History, error) {
	return inQueue(ctx, b, ref, (*store.Project).ExistingQueue, func(s *session, q *store.Queue) (domain.History, error) {
		h, err := s.reader.History(ctx, q, seq)
		s.addAllNames(ctx, q, &h.Message, h.Groups)
		return h, store.ToError(err)
	})
}

// DeadLetterCauses counts by cause the unacknowledged dead letters of a group ("" for all) and of the holders, oldest first.
func (b *Broker) DeadLetterCauses(ctx context.Context, ref domain.QueueRef, group domain.GroupID, holders ...domain.Holder) (domain.Causes, error) {
	return inQueue(ctx, b, ref, (*store.Project).CachedQueue, func(s *session, q *store.Queue) (domain.Causes, error) {
		causes, err := s.reader.CountCauses(ctx, q, group, domain.MaxCauseLetters, holders...)
		return causes, store.ToError(err)
	})
}

// TestFilter evaluates a filter or subscription on one message, as a group of the queue would, and explains the result. It changes nothing.
func (b *Broker) TestFilter(ctx context.Context, ref domain.QueueRef, test domain.FilterTest) (v domain.Verdict, err error) {
	err = b.withRecord(ctx, ref, func(s *session, q *store.Queue, r *schema.Record) error {
		group, g := domain.GroupRef{QueueRef: ref, Group: test.Group}, r.Find(test.Group)
		switch {
		case g != nil:
			test.Routing = g.Routing()
		case test.Group != "":
			return errcode.Errorf(errcode.GroupNotFound, "the consumer group does not exist")
		default:
			if err := s.checkRouting(ctx, group, q.Mode, domain.Routing{}, test.Routing); err != nil {
				return err
			}
		}
		m, err := s.reader.MessageToTest(ctx, q, r, test)
		if err != nil {
			return err
		}
		if g != nil && !schema.MatchesTags(g.MessageTags, g.Match, m.MessageTags) {
			v.Reason = "the group's tag filter does not select the message"
			return nil
		}
		v, err = s.reader.TestRouting(ctx, group, q.Mode, test.Routing, m)
		return err
	})
	return v, store.ToError(err)
}

// checkRouting validates a group's filter or SNS subscription. The limits on new filters apply only to a changed filter.
func (s *session) checkRouting(ctx context.Context, group domain.GroupRef, source domain.Mode, old, next domain.Routing) error {
	if next.Filter != old.Filter {
		if _, err := s.reader.Compile(ctx, domain.Search{Filter: next.Filter}); err != nil {
			return err
		}
	}
	return s.b.CheckRouting(group, source, domain.Routing{Target: next.Target})
}
