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
func (p *Progress) detail(views []groupstate.View, runs groupstate.SeqRanges) {
	if len(views) > MaxViews {
		views = views[:MaxViews]
		p.Told = views[MaxViews-1].Seq
	}
	if len(runs) > MaxViews {
		runs = runs[:MaxViews]
		if last := runs[MaxViews-1][1]; p.Told == 0 || last < p.Told {
			p.Told = last
		}
	}
	p.Views, p.Ranges = views, runs
}

func (c *Coordinator) progress(request ProgressRequest, respond func(Progress, error)) {
	c.stopIfFenced()
	g := c.group(request.Group)
	buf := g.buffer(request.Kind)
	reply := func() {
		out := Progress{
			Started: buf.Started(), Gen: buf.Gen(), Floor: buf.Floor(), Done: buf.DoneFrom(request.First), Read: buf.ReadFrom() - 1, Waiting: g.waitingConsumers(),
		}
		out.Known, out.Out = buf.KnownFrom(request.First)
		if g.forSQS { // SQS reports hidden messages as in flight
			g.applySettings(buf)
			delayed, retrying := buf.Hidden(time.Now().UnixMilli())
			out.Out, out.Delayed = out.Out+delayed+retrying, delayed
		}
		out.Behind, _ = buf.KnownFrom(max(request.First, request.Seq))
		if request.Exact {
			out.Read, out.Known, out.Behind = buf.Scanned(), out.Known+buf.ShedFrom(request.First), out.Behind+buf.ShedFrom(max(request.First, request.Seq))
		}
		out.Reason, out.Message = buf.ReasonOf(request.Seq), buf.messageOutcome(request.Seq)
		if request.Detail {
			views, runs := buf.Views()
			out.detail(slices.DeleteFunc(views, func(m groupstate.View) bool { return m.Seq < request.From }),
				slices.DeleteFunc(runs, func(r groupstate.Run) bool { return r[1] < request.From }))
		}
		respond(out, nil)
	}
	if !request.Exact || !buf.Started() || buf.Scanned() >= buf.LastKnown() {
		reply()
		return
	}
	buf.ahead.upTo = buf.LastKnown()
	buf.ahead.whenIdle = append(buf.ahead.whenIdle, reply)
	g.startReading(buf)
}

func (p Progress) Settled(seq uint64) bool { return seq <= p.Floor || p.Ranges.Has(seq) }

// Covers reports whether Settled and View know the message, which they do not beyond the end of a truncated result.
func (p Progress) Covers(seq uint64) bool { return p.Told == 0 || seq <= p.Told }

// View describes a message that is in flight or has failed. It is empty for other messages.
func (p Progress) View(seq uint64) groupstate.View {
	i, ok := slices.BinarySearchFunc(p.Views, seq, func(v groupstate.View, seq uint64) int { return cmp.Compare(v.Seq, seq) })
	if !ok {
		return groupstate.View{}
	}
	return p.Views[i]
}

// ProgressOf returns a group's detailed progress with one kind of message.
func (m *Manager) ProgressOf(ctx context.Context, q *store.Queue, ref domain.GroupRef, kind domain.Kind) (Progress, error) {
	return m.ProgressAt(ctx, q, ref, kind, 0)
}

// ProgressAt returns a group's detailed progress with one kind of message, and the outcome and the last failure of message seq.
func (m *Manager) ProgressAt(ctx context.Context, q *store.Queue, ref domain.GroupRef, kind domain.Kind, seq uint64) (Progress, error) {
	return m.requestProgress(ctx, q, ProgressRequest{Group: ref.Group, Kind: kind, Seq: seq, Detail: true})
}

// ProgressFrom returns a group's detailed progress with the messages from a sequence on. It reaches those that a truncated
// result does not cover.
func (m *Manager) ProgressFrom(ctx context.Context, q *store.Queue, ref domain.GroupRef, kind domain.Kind, from uint64) (Progress, error) {
	return m.requestProgress(ctx, q, ProgressRequest{Group: ref.Group, Kind: kind, From: from, Detail: true})
}

func (m *Manager) requestProgress(ctx context.Context, q *store.Queue, request ProgressRequest) (Progress, error) {
	p, err := Call(idle.Passive(ctx), m, q, MethodProgress, request)
	if errors.Is(err, idle.ErrHibernated) {
		p, err = m.progressInJournal(ctx, q, request)
	}
	if err != nil {
		return Progress{}, err
	}
	if !p.Started && request.Kind == domain.Live {
		g, err := m.Store.Group(ctx, q, request.Group)
		if err != nil {
			return Progress{}, err
		}
		p.Floor = max(g.Start, 1) - 1
	}
	return p, nil
}

// progressInJournal responds for a hibernated queue. The request must not be Exact.
func (m *Manager) progressInJournal(ctx context.Context, q *store.Queue, request ProgressRequest) (p Progress, err error) {
	offline, err := m.ReadOfflineState(ctx, q, nil)
	if err == nil {
		whileOpen((*Coordinator).progress)(offline.Coordinator, request, func(got Progress, failed error) { p, err = got, failed })
	}
	return p, err
}

// Backlog counts the group's unsettled messages, those of them that are in flight or hidden, and those that a FIFO delay hides.
func (m *Manager) Backlog(ctx context.Context, q *store.Queue, g schema.Group, state jetstream.StreamState) (available, outstanding, delayed uint64, err error) {
	p, err := Call(ctx, m, q, MethodProgress, ProgressRequest{Group: g.ID, Kind: domain.Live, First: state.FirstSeq, Exact: len(g.MessageTags) > 0})
	if err != nil {
		return 0, 0, 0, err
	}
	if !p.Started {
		p.Floor = max(g.Start, 1) - 1
		p.Read = p.Floor
	}
	if len(g.MessageTags) > 0 {
		n, err := m.CountTagged(ctx, q, g, p.Read+1)
		return uint64(p.Known) + n, uint64(p.Out), uint64(p.Delayed), err
	}
	if state.Msgs > 0 && p.Floor < state.LastSeq {
		all := state.LastSeq - max(p.Floor, state.FirstSeq-1)
		available = all - min(p.Done, all)
		if hasCopies := state.Msgs <= state.LastSeq-state.FirstSeq; hasCopies && !p.Started {
			c, err := m.ContentsOf(ctx, q)
			if err != nil {
				return 0, 0, 0, err
			}
			available = c.CountBetween(max(p.Floor+1, state.FirstSeq), state.LastSeq)
		}
	}
	if g.SQS && available > 0 {
		delayed, err = m.UnreadDelayed(ctx, q, p.Read, state.LastSeq)
	}
	outstanding = min(uint64(p.Out)+delayed, available)
	return available, outstanding, min(uint64(p.Delayed)+delayed, outstanding), err
}

// UnreadDelayed counts the messages after read, up to last, that are still hidden by the delay of a FIFO queue.
func (m *Manager) UnreadDelayed(ctx context.Context, q *store.Queue, read, last uint64) (uint64, error) {
	delay := time.Duration(q.Delay.Load())
	if delay == 0 || read >= last {
		return 0, nil
	}
	since := time.Now().Add(-delay).UTC().Format(time.RFC3339Nano)
	first, err := m.Store.Account.Find(ctx, schema.StreamName(q.Ref.Queue), map[string]any{"start_time": since, "next_by_subj": ">"})
	if jsclient.Absent(err) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	visible := max(read, first.Seq-1)
	if schema.Undelayed(first) {
		if visible, err = m.lastUndelayed(ctx, q, visible, last); err != nil {
			return 0, err
		}
	}
	return last - min(last, visible), nil
}

// lastUndelayed returns the end of the run of undelayed messages that follows a sequence, by bisection up to last. It assumes
// that they precede the others, as the messages of a migration do.
func (m *Manager) lastUndelayed(ctx context.Context, q *store.Queue, after, last uint64) (uint64, error) {
	for after < last {
		middle := after + (last-after+1)/2
		msg, err := m.Store.Account.Get(ctx, schema.StreamName(q.Ref.Queue), middle)
		switch {
		case jsclient.Absent(err), err == nil && schema.Undelayed(msg):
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
func (m *Manager) Left(ctx context.Context, q *store.Queue, ref domain.GroupRef, kind domain.Kind) (left, outstanding int64, err error) {
	filter := schema.DeadFilter(ref)
	if kind == domain.Redriven {
		filter = schema.RedrivenFilter(ref)
	}
	if r, err := m.Store.RecordOf(ctx, q); err == nil && r.Stream.Hibernated() && m.CoordinatorOf(q.Ref.Queue) == nil {
		return m.leftInJournal(ctx, q, ref.Group, kind)
	}
	p, err := Call(ctx, m, q, MethodProgress, ProgressRequest{Group: ref.Group, Kind: kind, Exact: true})
	if err != nil {
		return 0, 0, err
	}
	n, err := m.Store.Account.CountToEnd(ctx, schema.DeadStream, filter, p.Read+1)
	return int64(n) + int64(p.Known), int64(p.Out), err
}

// leftInJournal counts a group's unsettled messages of one kind, and those of them that are in flight, by reading the journal.
// It is for a hibernating queue, which starting a coordinator would resume.
func (m *Manager) leftInJournal(ctx context.Context, q *store.Queue, group domain.GroupID, kind domain.Kind) (left, inFlight int64, err error) {
	offline, err := m.ReadOfflineState(ctx, q, nil)
	if err != nil {
		return 0, 0, err
	}
	buf := offline.group(group).buffer(kind)
	p := Progress{Floor: buf.Floor()}
	_, p.Ranges = buf.Views()
	from := p.Floor + 1
	for _, settled := range p.Ranges {
		for from < settled[0] {
			got, err := m.Store.Account.ScanToEnd(ctx, buf.stream, buf.filter, from, messagesPerRead, domain.MaxMessageSize)
			if err != nil || len(got) == 0 {
				return left, int64(buf.Out()), err
			}
			for _, msg := range got {
				if from = msg.Seq + 1; !p.Settled(msg.Seq) {
					left++
				}
			}
		}
		from = max(from, settled[1]+1)
	}
	n, err := m.Store.Account.CountToEnd(ctx, buf.stream, buf.filter, from)
	return left + int64(n), int64(buf.Out()), err
}
