package coordinator

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"dms/mapping/coordinator/idle"
	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

type ProgressRequest struct {
	Group  domain.GroupID `json:"group"`
	Kind   domain.Kind    `json:"kind"`
	First  uint64         `json:"first,omitempty"`  // the first sequence of the stream
	Seq    uint64         `json:"place,omitempty"`  // for Behind, Reason and Message
	Exact  bool           `json:"exact,omitempty"`  // read until the group state knows every unsettled message up to Read
	Detail bool           `json:"detail,omitempty"` // include Views and Ranges
	From   uint64         `json:"from,omitempty"`   // leave out the Views and Ranges before this sequence
}

// Progress is a group's progress with one kind of message.
type Progress struct {
	Started bool                 `json:"begun,omitempty"` // false if the group has never polled
	Gen     uint32               `json:"gen,omitempty"`
	Floor   uint64               `json:"floor,omitempty"`
	Done    uint64               `json:"done,omitempty"`   // number of settled sequences above the floor
	Known   int                  `json:"known,omitempty"`  // unsettled messages up to Read
	Behind  int                  `json:"behind,omitempty"` // those of them at or after the requested sequence
	Reason  string               `json:"reason,omitempty"` // of the last failure of the requested sequence
	Read    uint64               `json:"read,omitempty"`
	Out     int                  `json:"out,omitempty"`
	Delayed int                  `json:"delayed,omitempty"` // those of Out that the delay of a FIFO queue hides
	Waiting int                  `json:"waiting,omitempty"` // polls
	Views   []groupstate.View    `json:"views,omitempty"`
	Ranges  groupstate.SeqRanges `json:"runs,omitempty"`
	Told    uint64               `json:"told,omitempty"` // Views and Ranges are complete up to this sequence; 0 if they are not truncated

	Message MessageOutcome `json:"message,omitzero"` // of the requested sequence
}

// MaxViews limits the views and the runs in a Progress.
const MaxViews = 10_000

// detail adds views and runs, up to MaxViews of each.
func (l *Progress) detail(views []groupstate.View, runs groupstate.SeqRanges) {
	if len(views) > MaxViews {
		views = views[:MaxViews]
		l.Told = views[MaxViews-1].Seq
	}
	if len(runs) > MaxViews {
		runs = runs[:MaxViews]
		if last := runs[MaxViews-1][1]; l.Told == 0 || last < l.Told {
			l.Told = last
		}
	}
	l.Views, l.Ranges = views, runs
}

func (h *Coordinator) progress(l ProgressRequest, respond func(Progress, error)) {
	h.stopIfFenced()
	g := h.group(l.Group)
	v := g.buffer(l.Kind)
	reply := func() {
		out := Progress{
			Started: v.Started(), Gen: v.Gen(), Floor: v.Floor(), Done: v.DoneFrom(l.First), Read: v.ReadFrom() - 1, Waiting: g.waitingConsumers(),
		}
		out.Known, out.Out = v.KnownFrom(l.First)
		if g.forSQS { // SQS reports hidden messages as in flight
			g.applySettings(v)
			delayed, retrying := v.Hidden(time.Now().UnixMilli())
			out.Out, out.Delayed = out.Out+delayed+retrying, delayed
		}
		out.Behind, _ = v.KnownFrom(max(l.First, l.Seq))
		if l.Exact {
			out.Read, out.Known, out.Behind = v.Scanned(), out.Known+v.ShedFrom(l.First), out.Behind+v.ShedFrom(max(l.First, l.Seq))
		}
		out.Reason, out.Message = v.ReasonOf(l.Seq), v.messageOutcome(l.Seq)
		if l.Detail {
			views, runs := v.Views()
			out.detail(slices.DeleteFunc(views, func(m groupstate.View) bool { return m.Seq < l.From }),
				slices.DeleteFunc(runs, func(r groupstate.Run) bool { return r[1] < l.From }))
		}
		respond(out, nil)
	}
	if !l.Exact || !v.Started() || v.Scanned() >= v.LastKnown() {
		reply()
		return
	}
	v.upTo = v.LastKnown()
	v.whenIdle = append(v.whenIdle, reply)
	g.startReading(v)
}

func (c Progress) Settled(seq uint64) bool { return seq <= c.Floor || c.Ranges.Has(seq) }

// Covers reports whether Settled and View know the message, which they do not beyond the end of a truncated result.
func (c Progress) Covers(seq uint64) bool { return c.Told == 0 || seq <= c.Told }

// View describes a message that is in flight or has failed. It is empty for other messages.
func (c Progress) View(seq uint64) groupstate.View {
	i, ok := slices.BinarySearchFunc(c.Views, seq, func(v groupstate.View, seq uint64) int { return cmp.Compare(v.Seq, seq) })
	if !ok {
		return groupstate.View{}
	}
	return c.Views[i]
}

// ProgressOf returns a group's detailed progress with one kind of message.
func (s *Manager) ProgressOf(ctx context.Context, q *store.Queue, ref domain.GroupRef, kind domain.Kind) (Progress, error) {
	return s.ProgressAt(ctx, q, ref, kind, 0)
}

// ProgressAt is ProgressOf with the outcome and the last failure of one message.
func (s *Manager) ProgressAt(ctx context.Context, q *store.Queue, ref domain.GroupRef, kind domain.Kind, seq uint64) (Progress, error) {
	return s.requestProgress(ctx, q, ProgressRequest{Group: ref.Group, Kind: kind, Seq: seq, Detail: true})
}

// ProgressFrom is ProgressOf for the messages from a sequence on. It reaches those that a truncated result does not cover.
func (s *Manager) ProgressFrom(ctx context.Context, q *store.Queue, ref domain.GroupRef, kind domain.Kind, from uint64) (Progress, error) {
	return s.requestProgress(ctx, q, ProgressRequest{Group: ref.Group, Kind: kind, From: from, Detail: true})
}

func (s *Manager) requestProgress(ctx context.Context, q *store.Queue, request ProgressRequest) (Progress, error) {
	l, err := Call(idle.Passive(ctx), s, q, MethodProgress, request)
	if errors.Is(err, idle.ErrHibernated) {
		l, err = s.progressInJournal(ctx, q, request)
	}
	if err != nil {
		return Progress{}, err
	}
	if !l.Started && request.Kind == domain.Live {
		g, err := s.Store.Group(ctx, q, request.Group)
		if err != nil {
			return Progress{}, err
		}
		l.Floor = max(g.Start, 1) - 1
	}
	return l, nil
}

// progressInJournal responds for a hibernated queue. The request must not be Exact.
func (s *Manager) progressInJournal(ctx context.Context, q *store.Queue, request ProgressRequest) (p Progress, err error) {
	offline, err := s.ReadOfflineState(ctx, q, nil)
	if err == nil {
		whileOpen((*Coordinator).progress)(offline.Coordinator, request, func(got Progress, failed error) { p, err = got, failed })
	}
	return p, err
}

// Backlog counts the group's unsettled messages, those of them that are in flight or hidden, and those that a FIFO delay hides.
func (s *Manager) Backlog(ctx context.Context, q *store.Queue, g schema.Group, state jetstream.StreamState) (available, outstanding, delayed uint64, err error) {
	l, err := Call(ctx, s, q, MethodProgress, ProgressRequest{Group: g.ID, Kind: domain.Live, First: state.FirstSeq, Exact: len(g.MessageTags) > 0})
	if err != nil {
		return 0, 0, 0, err
	}
	if !l.Started {
		l.Floor = max(g.Start, 1) - 1
		l.Read = l.Floor
	}
	if len(g.MessageTags) > 0 {
		n, err := s.CountTagged(ctx, q, g, l.Read+1)
		return uint64(l.Known) + n, uint64(l.Out), uint64(l.Delayed), err
	}
	if state.Msgs > 0 && l.Floor < state.LastSeq {
		all := state.LastSeq - max(l.Floor, state.FirstSeq-1)
		available = all - min(l.Done, all)
		if hasCopies := state.Msgs <= state.LastSeq-state.FirstSeq; hasCopies && !l.Started {
			c, err := s.ContentsOf(ctx, q)
			if err != nil {
				return 0, 0, 0, err
			}
			available = c.CountBetween(max(l.Floor+1, state.FirstSeq), state.LastSeq)
		}
	}
	if g.SQS && available > 0 {
		delayed, err = s.UnreadDelayed(ctx, q, l.Read, state.LastSeq)
	}
	outstanding = min(uint64(l.Out)+delayed, available)
	return available, outstanding, min(uint64(l.Delayed)+delayed, outstanding), err
}

// UnreadDelayed counts the messages after read, up to last, that are still hidden by the delay of a FIFO queue.
func (s *Manager) UnreadDelayed(ctx context.Context, q *store.Queue, read, last uint64) (uint64, error) {
	delay := time.Duration(q.Delay.Load())
	if delay == 0 || read >= last {
		return 0, nil
	}
	since := time.Now().Add(-delay).UTC().Format(time.RFC3339Nano)
	first, err := s.Store.Account.Find(ctx, schema.StreamName(q.Ref.Queue), map[string]any{"start_time": since, "next_by_subj": ">"})
	if jsclient.Absent(err) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	visible := max(read, first.Seq-1)
	if schema.Undelayed(first) {
		if visible, err = s.lastUndelayed(ctx, q, visible, last); err != nil {
			return 0, err
		}
	}
	return last - min(last, visible), nil
}

// lastUndelayed returns the end of the run of undelayed messages that follows a sequence, by bisection up to last. It assumes
// that they precede the others, as the messages of a migration do.
func (s *Manager) lastUndelayed(ctx context.Context, q *store.Queue, after, last uint64) (uint64, error) {
	for after < last {
		middle := after + (last-after+1)/2
		m, err := s.Store.Account.Get(ctx, schema.StreamName(q.Ref.Queue), middle)
		switch {
		case jsclient.Absent(err), err == nil && schema.Undelayed(m):
			after = middle
		case err != nil:
			return 0, err
		default:
			last = middle - 1
		}
	}
	return after, nil
}

// Left counts the group's unsettled dead letters or redriven messages, and those of them that are in flight.
func (s *Manager) Left(ctx context.Context, q *store.Queue, ref domain.GroupRef, kind domain.Kind) (left, outstanding int64, err error) {
	filter := schema.DeadFilter(ref)
	if kind == domain.Redriven {
		filter = schema.RedrivenFilter(ref)
	}
	if r, err := s.Store.RecordOf(ctx, q); err == nil && r.Stream.Hibernated() && s.CoordinatorOf(q.Ref.Queue) == nil {
		return s.leftInJournal(ctx, q, ref.Group, kind)
	}
	l, err := Call(ctx, s, q, MethodProgress, ProgressRequest{Group: ref.Group, Kind: kind, Exact: true})
	if err != nil {
		return 0, 0, err
	}
	n, err := s.Store.Account.CountToEnd(ctx, schema.DeadStream, filter, l.Read+1)
	return int64(n) + int64(l.Known), int64(l.Out), err
}

// leftInJournal is Left for a hibernating queue, which starting a coordinator would resume.
func (s *Manager) leftInJournal(ctx context.Context, q *store.Queue, group domain.GroupID, kind domain.Kind) (left, inFlight int64, err error) {
	offline, err := s.ReadOfflineState(ctx, q, nil)
	if err != nil {
		return 0, 0, err
	}
	v := offline.group(group).buffer(kind)
	p := Progress{Floor: v.Floor()}
	_, p.Ranges = v.Views()
	from := p.Floor + 1
	for _, settled := range p.Ranges {
		for from < settled[0] {
			got, err := s.Store.Account.ScanToEnd(ctx, v.stream, v.filter, from, readAhead, domain.MaxMessageSize)
			if err != nil || len(got) == 0 {
				return left, int64(v.Out()), err
			}
			for _, m := range got {
				if from = m.Seq + 1; !p.Settled(m.Seq) {
					left++
				}
			}
		}
		from = max(from, settled[1]+1)
	}
	n, err := s.Store.Account.CountToEnd(ctx, v.stream, v.filter, from)
	return left + int64(n), int64(v.Out()), err
}
