package mapping

import (
	"context"
	"time"

	"dms/mapping/dms"
	"dms/mapping/home"
	"dms/mapping/layout"
	"dms/mapping/project"
	"dms/tenancy/streams"
)

// progress is how far a group has come in its queue, at one moment.
type progress struct {
	home.Progress
	g layout.Group
}

func (s *session) progressOf(ctx context.Context, q *project.Queue, g layout.Group) (progress, error) {
	c, err := s.ProgressOf(ctx, q, dms.GroupRef{QueueRef: q.Ref, Group: g.ID}, dms.Live)
	return progress{c, g}, err
}

// state is what has become of a message with these labels, dead letters apart.
func (p progress) state(seq uint64, labels []string) (dms.State, time.Time) {
	switch {
	case !layout.MatchesLabels(p.g.Labels, p.g.Match, labels):
		return dms.Unwanted, time.Time{}
	case seq < p.g.Start:
		return dms.Skipped, time.Time{}
	case p.Settled(seq):
		return dms.Settled, time.Time{}
	case p.Told > 0 && seq > p.Told && seq <= p.Read:
		return dms.Delivered, time.Time{} // or settled, or waiting
	case p.View(seq).Until > 0:
		return dms.Leased, time.UnixMilli(p.View(seq).Until)
	}
	return dms.Waiting, time.Time{}
}

// Message returns one message of the queue and what has become of it for every group.
func (b *Broker) Message(ctx context.Context, ref dms.QueueRef, seq uint64) (dms.History, error) {
	s, release, err := b.session(ctx, ref.Project)
	if err != nil {
		return dms.History{}, err
	}
	defer release()
	q, err := s.AwakeQueue(ctx, ref)
	if err != nil {
		return dms.History{}, err
	}
	h, err := s.history(ctx, q, seq)
	return h, project.ToError(err)
}

func (s *session) history(ctx context.Context, q *project.Queue, seq uint64) (dms.History, error) {
	f, found, err := s.visibleMessage(ctx, q, seq)
	if err == nil && !found {
		return dms.History{}, dms.Errorf(dms.MessageNotFound, "the queue has no message %d: it has expired, was consumed or purged, or was never sent", seq)
	}
	if err != nil {
		return dms.History{}, err
	}
	var h dms.History
	h.Message, _ = inQueue(f)
	r, err := s.FreshRecord(ctx, q)
	if err != nil {
		return dms.History{}, err
	}
	for _, g := range r.Groups {
		one, err := s.historyOf(ctx, q, g, h.Message)
		if err != nil {
			return dms.History{}, err
		}
		h.Groups = append(h.Groups, one)
	}
	return h, nil
}

func (s *session) historyOf(ctx context.Context, q *project.Queue, g layout.Group, m dms.Peeked) (dms.GroupHistory, error) {
	one := dms.GroupHistory{Group: g.ID, Name: g.Name}
	p, err := s.progressOf(ctx, q, g)
	if err != nil {
		return one, err
	}
	if one.State, one.Until = p.state(m.Sequence, m.Labels); one.State == dms.Unwanted || one.State == dms.Skipped {
		return one, nil
	}
	at := layout.GroupGeneration{GroupRef: dms.GroupRef{QueueRef: q.Ref, Group: g.ID}, Gen: p.Gen}
	one.Failed = p.View(m.Sequence).Failures
	if one.Failed > 0 {
		failed, err := home.Ask(ctx, s.Homes, q, home.ToTellProgress, home.ProgressRequest{Group: g.ID, Kind: dms.Live, Seq: m.Sequence})
		if err != nil {
			return one, err
		}
		one.LastError = failed.Reason
	}
	if one.State == dms.Waiting {
		return one, nil
	}
	f, err := s.Find(ctx, layout.DeadStream, map[string]any{"last_by_subj": layout.DeadSubject(at, m.Sequence)})
	if streams.Absent(err) {
		return one, nil
	}
	if err != nil {
		return one, err
	}
	l, _ := layout.DeadLetterOf(f)
	one.Failed = max(one.Failed, l.Deliveries)
	c, err := s.ProgressOf(ctx, q, at.GroupRef, dms.Dead)
	if err != nil || c.Settled(f.Seq) { // it was acknowledged as a dead letter
		one.State, one.Until = dms.Settled, time.Time{}
		return one, err
	}
	one.State, one.Dead, one.Until = dms.Buried, &l, time.Time{}
	return one, nil
}
