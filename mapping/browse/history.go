package browse

import (
	"cmp"
	"context"
	"time"

	"dms/mapping/browse/proof"
	"dms/mapping/coordinator"
	"dms/mapping/domain"
	"dms/mapping/forward"
	"dms/mapping/groupstate"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/storage/jsclient"
)

// History returns the message with a sequence, and its state and outcome in every group.
func (s *Reader) History(ctx context.Context, q *store.Queue, seq uint64) (domain.History, error) {
	r, err := s.Store.FreshRecord(ctx, q)
	if err != nil {
		return domain.History{}, err
	}
	l := s.newLocator(q, r, domain.Locate{}, firstCursor())
	if err := l.findSequence(ctx, seq); err != nil {
		return domain.History{}, err
	}
	t := l.trace
	h := domain.History{Message: *t.describe()}
	for _, g := range r.Groups {
		one, err := s.historyOf(ctx, q, g, t)
		if err != nil {
			return domain.History{}, err
		}
		h.Groups = append(h.Groups, one)
	}
	return h, nil
}

// historyOf returns a message's history in one group, by combining the stored data in t with the queue coordinator's state.
func (s *Reader) historyOf(ctx context.Context, q *store.Queue, g schema.Group, t trace) (domain.GroupHistory, error) {
	h := groupHistory{s: s, q: q, g: g, t: t, ref: domain.GroupRef{QueueRef: q.Ref, Group: g.ID}}
	h.GroupHistory = domain.GroupHistory{Group: g.ID, Name: g.Name, Outcome: domain.OutcomeUnknown}
	switch t.presence {
	case domain.PresenceDelayed:
		h.Outcome = domain.OutcomePending
		return h.GroupHistory, nil
	case domain.PresenceCancelled:
		h.Outcome = domain.OutcomeCancelled
		return h.GroupHistory, nil
	}
	for _, step := range []func(context.Context) error{h.addProgress, h.addDeadLetter, h.addRedriven, h.deduce, h.addCopies} {
		if err := step(ctx); err != nil {
			return domain.GroupHistory{}, err
		}
	}
	if h.Outcome = h.named(h.Outcome); h.Redriven != nil {
		h.Redriven.Outcome = h.named(h.Redriven.Outcome)
	}
	return h.GroupHistory, nil
}

type groupHistory struct {
	domain.GroupHistory
	s        *Reader
	q        *store.Queue
	g        schema.Group
	ref      domain.GroupRef
	t        trace
	progress coordinator.Progress // the group's progress at this message; zero if the message's sequence is unknown
	deduced  bool                 // the outcome is proven, but not recorded
}

func (h *groupHistory) named(o domain.Outcome) domain.Outcome {
	switch {
	case o == domain.OutcomeAcknowledged && h.g.Target != nil:
		return domain.OutcomeDelivered
	case o == domain.OutcomeFiltered && h.g.Routing().Target.Unconfirmed(): // as an earlier version has counted it
		return domain.OutcomeSkipped
	}
	return o
}

func (h *groupHistory) addProgress(ctx context.Context) (err error) {
	seq := h.t.seq
	if seq == 0 {
		return nil
	}
	if h.progress, err = h.s.Coordinators.ProgressAt(ctx, h.q, h.ref, domain.Live, seq); err != nil {
		return err
	}
	p := h.progress
	if h.t.inQueue() {
		h.State, h.Until = progress{p, h.g}.state(seq, schema.SubjectTags(h.t.message.Subject))
	}
	if h.Failed = p.View(seq).Failures; h.Failed > 0 {
		h.LastError = p.Reason
	}
	done := p.Settled(seq) || p.Message.Done
	switch recorded := p.Message.First.Outcome; {
	case recorded != "" && (done || h.t.presence != domain.PresenceStored):
		h.Outcome = recorded
	case p.Gen == 0 && seq < max(h.g.Start, h.g.Since), h.t.presence == domain.PresenceConsumed && !p.Started: // the group started after this message
		h.Outcome, h.State = domain.OutcomeSkipped, h.stateOr(domain.Skipped)
	case h.State == domain.Unwanted && seq >= h.g.Start:
		h.Outcome = domain.OutcomeFiltered
	case done:
		h.Outcome = domain.OutcomeSettled
	case h.t.inQueue():
		h.Outcome = domain.OutcomePending
	}
	return nil
}

// stateOr returns s if the message's state is the default, Waiting, and the current state otherwise.
func (h *groupHistory) stateOr(s domain.State) domain.State {
	if h.State == domain.Waiting {
		return s
	}
	return h.State
}

// addDeadLetter adds the group's stored dead letter, if any. The outcome stays "dead-lettered" after it is acknowledged.
func (h *groupHistory) addDeadLetter(ctx context.Context) (err error) {
	if h.State == domain.Waiting { // ignore any dead letter from before a seek that made the message available again
		return nil
	}
	f, found := h.t.letters[h.g.ID]
	if !found && h.t.inQueue() && h.State != domain.Unwanted && h.State != domain.Skipped {
		subject := schema.DeadSubject(schema.GroupGeneration{GroupRef: h.ref, Gen: h.progress.Gen}, h.t.seq)
		f, err = h.s.Store.Account.Find(ctx, schema.DeadStream, map[string]any{"last_by_subj": subject})
		if found = err == nil; !found && !jsclient.Absent(err) {
			return err
		}
	} else if found && h.t.inQueue() && h.Outcome != domain.OutcomeDeadLettered && h.Outcome != domain.OutcomeSettled {
		return nil // the message was delivered again after a seek
	}
	if !found {
		return nil
	}
	letter, _ := schema.DeadLetterOf(f)
	dead, err := h.s.Coordinators.ProgressOf(ctx, h.q, h.ref, domain.Dead)
	if err != nil {
		return err
	}
	state := domain.Settled
	if !dead.Settled(f.Seq) {
		state, h.Dead, h.DeadSequence = domain.DeadLettered, &letter, f.Seq
	}
	if h.t.inQueue() {
		h.State = state
	}
	h.Outcome, h.Failed, h.Until = domain.OutcomeDeadLettered, max(h.Failed, letter.Deliveries), time.Time{}
	return nil
}

// addRedriven records the result of the latest redrive to this group. The copy may be gone: it is deleted soon after it is settled.
func (h *groupHistory) addRedriven(ctx context.Context) error {
	recorded := h.progress.Message.Redriven.Outcome
	f, stored := h.t.redriven[h.g.ID]
	switch {
	case stored:
		p, err := h.s.Coordinators.ProgressOf(ctx, h.q, h.ref, domain.Redriven)
		if err != nil {
			return err
		}
		h.Redriven = &domain.RedrivenHistory{Outcome: domain.OutcomePending}
		if h.Redriven.State, _ = (progress{Progress: p}).state(f.Seq, nil); p.Settled(f.Seq) {
			h.Redriven.Outcome = cmp.Or(recorded, domain.OutcomeSettled)
		}
	case recorded != "":
		h.Redriven = &domain.RedrivenHistory{Outcome: recorded}
	default:
		return nil
	}
	if h.unrecorded() {
		h.Outcome = domain.OutcomeDeadLettered
	}
	return nil
}

func (h *groupHistory) unrecorded() bool {
	return h.Outcome == domain.OutcomeSettled || h.Outcome == domain.OutcomeUnknown
}

// addCopies records where this group forwarded or dead-lettered the message, or else lists the possible queues as unconfirmed.
func (h *groupHistory) addCopies(ctx context.Context) (err error) {
	target, first, again := h.g.Routing().Target, h.progress.Message.First, h.progress.Message.Redriven
	id := h.t.id
	if h.t.inQueue() {
		id = schema.IDOf(h.t.message)
	}
	link := func(to **domain.MessageRef, d domain.Destination, id domain.MessageID, confirmed bool) {
		q, failed := h.s.Store.FindDestination(ctx, d)
		if err = cmp.Or(err, failed); q != nil {
			*to = &domain.MessageRef{Queue: q.Ref.Queue, Name: q.Name, ID: id, Confirmed: confirmed}
		}
	}
	follow := func(r coordinator.Result, id domain.MessageID) {
		if r.Outcome == domain.OutcomeAcknowledged {
			link(&h.Copy, domain.Destination{ID: r.Destination}, id, true)
		} else if h.Dead == nil {
			link(&h.DeadLetterCopy, domain.Destination{ID: r.Destination}, id, true)
		}
	}
	maybe := func(o domain.Outcome) bool { return h.unrecorded() || h.deduced && h.Outcome == o }
	switch {
	case (h.unrecorded() || h.deduced) && target != nil:
		if maybe(domain.OutcomeAcknowledged) {
			link(&h.Copy, target.Queue, id, false)
		}
		if maybe(domain.OutcomeDeadLettered) {
			link(&h.DeadLetterCopy, target.DeadLetter, id, false)
		}
	case maybe(domain.OutcomeDeadLettered) && h.g.SQS:
		link(&h.DeadLetterCopy, domain.Destination{ID: h.q.DeadQueue()}, id, false)
	case again.Destination != "":
		follow(again, id)
	case first.Outcome != h.Outcome:
	case target != nil && h.t.inQueue():
		follow(first, forward.CopyID(h.g.ID, first.Gen, domain.Live, h.t.message, first.Destination))
	default:
		follow(first, id)
	}
	return err
}

// deduce gives a settled message the outcome that the group's counts, dead letters and filter prove, if none is recorded.
func (h *groupHistory) deduce(ctx context.Context) error {
	p := h.progress
	if h.Outcome != domain.OutcomeSettled || !h.t.inQueue() || p.Message.Counters == nil {
		return nil
	}
	c := proof.Case{
		Seq: h.t.seq, Counters: *p.Message.Counters, Moved: p.Gen > 0, Origin: h.g.Since, Settled: p.Floor + p.Done,
		Consumed: h.t.presence == domain.PresenceConsumed, Routing: h.g.Routing(), NeverSet: h.g.Revision == 0,
		Selects:       func() (bool, error) { return h.selects(ctx) },
		HasAllLetters: func() (bool, error) { return h.hasAllLetters(ctx) },
	}
	if h.g.Freed == 0 { // a seek replaces Start
		c.Origin = max(h.g.Start, h.g.Since)
	}
	o, err := c.Outcome()
	if o != groupstate.Unknown {
		h.Outcome, h.deduced = proof.Name(o), true
	}
	return err
}

// selects evaluates the group's current filter on the message.
func (h *groupHistory) selects(ctx context.Context) (bool, error) {
	v, err := h.s.TestRouting(ctx, h.ref, h.q.Mode, h.g.Routing(), h.t.filterable())
	return v.Delivers(), err
}

// hasAllLetters compares the stored dead letters with the group's count, read last so that it includes all that were found.
func (h *groupHistory) hasAllLetters(ctx context.Context) (bool, error) {
	stored, err := h.s.Store.Account.CountToEnd(ctx, schema.DeadStream, schema.DeadFilter(h.ref), 1)
	if err != nil || stored == 0 {
		return false, err
	}
	p, err := h.s.Coordinators.ProgressAt(ctx, h.q, h.ref, domain.Live, h.t.seq)
	return err == nil && p.Gen == h.progress.Gen && p.Message.Letters == stored, err
}

// progress is a snapshot of a consumer group's progress in its queue.
type progress struct {
	coordinator.Progress
	g schema.Group
}

// state returns the group's state for a message with the tags, and its visibility deadline if in flight. It ignores dead letters.
func (p progress) state(seq uint64, tags []string) (domain.State, time.Time) {
	switch {
	case !schema.MatchesTags(p.g.MessageTags, p.g.Match, tags):
		return domain.Unwanted, time.Time{}
	case seq < p.g.Start:
		return domain.Skipped, time.Time{}
	case p.Settled(seq):
		return domain.Settled, time.Time{}
	case p.Told > 0 && seq > p.Told && seq <= p.Read:
		return domain.Delivered, time.Time{} // the coordinator's report was truncated, so the message may also be settled or waiting
	case p.View(seq).Until > 0:
		return domain.Leased, time.UnixMilli(p.View(seq).Until)
	}
	return domain.Waiting, time.Time{}
}
