package mapping

import (
	"context"
	"time"

	"dms/mapping/dms"
	"dms/mapping/filter"
	"dms/mapping/layout"
	"dms/mapping/project"
)

// TestFilter evaluates a filter or subscription on one message, as a group of the queue would, and explains the result. It changes nothing.
func (b *Broker) TestFilter(ctx context.Context, ref dms.QueueRef, test dms.FilterTest) (v dms.Verdict, err error) {
	err = b.withRecord(ctx, ref, func(s *session, q *project.Queue, r *layout.Record) error {
		group, g := dms.GroupRef{QueueRef: ref, Group: test.Group}, r.Find(test.Group)
		switch {
		case g != nil:
			test.Routing = g.Routing()
		case test.Group != "":
			return dms.Errorf(dms.GroupNotFound, "the consumer group does not exist")
		default:
			if err := s.checkRouting(ctx, group, q.Mode, dms.Routing{}, test.Routing); err != nil {
				return err
			}
		}
		m, err := s.messageToTest(ctx, q, r, test)
		if err != nil {
			return err
		}
		if g != nil && !layout.MatchesLabels(g.Labels, g.Match, m.Labels) {
			v.Reason = "the group's tag filter does not select the message"
			return nil
		}
		v, err = inSearchSlot(ctx, s, func() (dms.Verdict, error) { return b.TestRouting(ctx, group, q.Mode, test.Routing, m) })
		return err
	})
	return v, project.ToError(err)
}

// messageToTest returns the message for a filter dry run: a stored one, or the caller's sample with the current time,
// no ID and sequence 0.
func (s *session) messageToTest(ctx context.Context, q *project.Queue, r *layout.Record, test dms.FilterTest) (filter.Message, error) {
	if test.Sequence == 0 && test.ID == "" {
		return filter.Message{Sent: time.Now(), Labels: test.Message.Labels, Payload: test.Message.Payload}, nil
	}
	l := s.newLocator(q, r, dms.Locate{ID: test.ID}, firstCursor())
	if test.ID == "" {
		err := l.findSequence(ctx, test.Sequence)
		return l.trace.filterable(), err
	}
	err := l.findID(ctx)
	switch {
	case err != nil, l.trace.message.Payload != nil:
	case l.unfinished:
		err = dms.Errorf(dms.MessageNotFound, "message %s is not among the newest %d: look it up by its ID, and test its sequence", test.ID, peekMessages)
	default:
		err = dms.Errorf(dms.MessageNotFound, "the queue does not store message %s: it has expired, was consumed or purged, or was sent to another queue", test.ID)
	}
	return l.trace.filterable(), err
}

// checkRouting validates a consumer group's new filter or SNS subscription. The limits on new filters apply only if the
// filter has changed.
func (s *session) checkRouting(ctx context.Context, group dms.GroupRef, source dms.Mode, old, next dms.Routing) error {
	if next.Filter != old.Filter {
		if _, err := s.compile(ctx, dms.Search{Filter: next.Filter}); err != nil {
			return err
		}
	}
	return s.b.CheckRouting(group, source, dms.Routing{Target: next.Target})
}

func errNoMessage(seq uint64) error {
	return dms.Errorf(dms.MessageNotFound, "the queue has no message %d: it has expired, was consumed or purged, or was never sent", seq)
}
