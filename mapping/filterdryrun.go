package mapping

import (
	"context"
	"time"

	"dms/mapping/dms"
	"dms/mapping/filter"
	"dms/mapping/home"
	"dms/mapping/layout"
	"dms/mapping/project"
	"dms/tenancy/streams"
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
		m, err := s.messageToTest(ctx, q, test)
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
func (s *session) messageToTest(ctx context.Context, q *project.Queue, test dms.FilterTest) (filter.Message, error) {
	if test.Sequence == 0 {
		return filter.Message{Sent: time.Now(), Labels: test.Message.Labels, Payload: test.Message.Payload}, nil
	}
	m, found, err := s.visibleMessage(ctx, q, test.Sequence)
	if err == nil && !found || streams.NoStream(err) { // a hibernating queue is empty
		err = errNoMessage(test.Sequence)
	}
	return home.Filterable(m), err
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
