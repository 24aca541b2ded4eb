package home

import (
	"context"
	"strconv"

	"dms/mapping/layout"
	"dms/mapping/project"
	"dms/tenancy/streams"
)

// Delayed messages wait in a stream of their own. Their subjects say in which slot of 10 s they are due, so that the home of
// their queue reads only what is due soon. It then moves them into the queue (movedelayed.go).

// PrepareDelay makes that stream, and tells the home of the queue that a delayed message will come. The journal has that
// before the message is stored. So a home looks for the message even if all nodes have stopped meanwhile.
func (s *Homes) PrepareDelay(ctx context.Context, q *project.Queue) error {
	if err := s.DelayStore.Ensure(ctx); err != nil {
		return err
	}
	s.Delays.Store(true)
	if !s.n.Serving() {
		return nil // nodes of an earlier version move it
	}
	_, err := Ask(ctx, s, q, ToDelay, DelayRequest{})
	return err
}

// TellDelayed tells the home of the queue when the first of the stored messages is due.
func (s *Homes) TellDelayed(q *project.Queue, later []*project.Outgoing) {
	if !s.n.Serving() {
		return
	}
	d := DelayRequest{}
	for _, o := range later {
		at, _ := strconv.ParseInt(o.Message.Header.Get(layout.HeaderDue), 10, 64) // a question has none
		if at > 0 && (d.Due == 0 || at < d.Due) {
			d.Due = at
		}
	}
	s.Spawn(func() {
		ctx, cancel := context.WithTimeout(s.Base, streams.HoldFor)
		defer cancel()
		if _, err := Ask(ctx, s, q, ToDelay, d); err != nil {
			s.LimitedLog.Warn(ctx, "failed to notify the queue coordinator; delayed messages may be delivered late", project.ErrAttr(err))
		}
	})
}

// readDelayed passes on the delayed messages that match, from a sequence on, and returns the last sequence. The leader says
// that there are no more: a slot is read once, so what a replica lacks would stay behind.
func (s *Homes) readDelayed(ctx context.Context, filter string, from uint64, found func(*layout.DueMessage)) (last uint64, err error) {
	for last = from - 1; ; {
		got, err := s.ScanToEnd(ctx, layout.DelayStream, filter, last+1, dueAtOnce, dueRead)
		if streams.NoStream(err) {
			return last, nil
		}
		if err != nil || len(got) == 0 {
			return last, err
		}
		for _, f := range got {
			last = f.Seq
			d, err := layout.NewDueMessage(f)
			if err != nil {
				s.LimitedLog.Warn(ctx, "failed to read a delayed message", project.ErrAttr(err))
				continue
			}
			found(d)
		}
	}
}
