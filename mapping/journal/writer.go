package journal

import (
	"context"
	"errors"
	"strconv"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	// ExclusiveFor is how long after the start of a successful write no other coordinator serves, because TakeOver waits that long.
	ExclusiveFor = 100 * time.Millisecond

	// timePerPage extends the timeout of a write for each of its pages.
	timePerPage = 50 * time.Millisecond
	// A snapshot is due when the pages since the last one exceed both minGrowth bytes and four times its size. This
	// bounds the time that a successor needs to read them.
	minGrowth = 32 << 10
	// A snapshot is also due when a journal spans more than maxSpread sequences of the shared stream, because
	// JetStream keeps a file as long as one of its messages remains.
	maxSpread = 50_000
)

// ErrFenced means that another coordinator has written to the journal.
var ErrFenced = errors.New("another node has taken over as queue coordinator")

// A Writer appends to the journal of one queue for one coordinator. Only ID is safe for concurrent use.
type Writer struct {
	project *store.Project
	queue   domain.QueueID
	id      string
	claimed time.Time // when Claim began

	last     uint64 // sequence of the latest page
	number   uint64 // its Page.Number
	snapshot uint64 // sequence of the latest snapshot
	size     size
	reasons  int // bytes of failure reasons since that snapshot
}

// size is the length of a journal in bytes.
type size struct{ snapshot, growth int }

// NewWriter returns a writer whose pages name the node. The instance distinguishes it from the node's other writers.
func NewWriter(p *store.Project, queue domain.QueueID, node, instance string) *Writer {
	return &Writer{project: p, queue: queue, id: node + "." + instance}
}

// ID is the Page.Writer of this writer's pages.
func (w *Writer) ID() string { return w.id }

// Claim fences the previous coordinator by appending a page after last, which is stored at seq. It returns ErrFenced if
// that is not the last page any more.
func (w *Writer) Claim(ctx context.Context, last Page, seq uint64) error {
	w.last, w.snapshot, w.claimed = seq, last.snapshotSeq(seq), time.Now()
	last.RetainedRange.Copies = nil
	return w.put(ctx, []Page{{Pending: last.Pending, RetainedRange: last.RetainedRange}}, false)
}

// TakeOver returns all pages since the latest snapshot. It must follow Claim, because the previous coordinator can write until then. If
// that may still be serving, TakeOver also waits until it can no longer deliver ahead of the journal: ExclusiveFor since the claim, because
// its last write began earlier.
func (w *Writer) TakeOver(ctx context.Context, predecessorMayServe bool) ([]Page, error) {
	pages, err := w.awaitPages(ctx)
	if err == nil && predecessorMayServe && !tick.Sleep(ctx, ExclusiveFor-time.Since(w.claimed)) {
		err = context.Cause(ctx)
	}
	return pages, err
}

// awaitPages reads the journal, and retries while a page is missing on both the nearest replica and the leader.
func (w *Writer) awaitPages(ctx context.Context) ([]Page, error) {
	for end := time.Now().Add(missingPageWait); ; {
		r := newReader(w.project, w.queue, w.snapshot, w.last)
		pages, err := r.readAll(ctx)
		if w.size = r.size; !errors.Is(err, errMissingPage) {
			return pages, err
		}
		if time.Now().After(end) {
			w.project.Host.Cluster.SuspectCorruption()
			return nil, errcode.Wrap(errcode.Unavailable, err)
		}
		if !tick.Sleep(ctx, jsclient.FirstPause) {
			return nil, context.Cause(ctx)
		}
	}
}

// Write stores the operations atomically, in pages that have the other fields of header. It may remove their failure reasons.
func (w *Writer) Write(ctx context.Context, lines map[string][]groupstate.Op, header Page) error {
	reserved, before := w.limitReasons(lines, header.Snapshot), w.size.growth
	if err := w.put(ctx, splitPages(lines, header), header.Snapshot); err != nil {
		return err
	}
	written := w.size.growth - before
	if header.Snapshot {
		written = w.size.snapshot
	}
	w.project.Quota.CountJournal(max(written-reserved, 0))
	return nil
}

// HasGrown reports whether any page follows the latest snapshot.
func (w *Writer) HasGrown() bool { return w.size.growth > 0 }

// SnapshotDue reports whether the next write should be a snapshot, which is sooner while the project's journals are large.
func (w *Writer) SnapshotDue() bool {
	s := w.size
	if s.growth > max(minGrowth/8, s.snapshot/2) && w.project.Quota.JournalsTight() {
		return true
	}
	return s.growth > max(minGrowth, 4*s.snapshot) || s.growth > 0 && w.last-w.snapshot > maxSpread
}

// put stores pages atomically.
func (w *Writer) put(ctx context.Context, pages []Page, snapshot bool) error {
	bytes, subject := 0, subjectOf(w.queue)
	all := make([]*nats.Msg, len(pages))
	for i := range pages {
		p := &pages[i]
		w.number++
		p.Writer, p.Number = w.id, w.number
		if i == 0 {
			p.After = w.last
		}
		if !snapshot {
			p.From = w.snapshot
		}
		all[i] = &nats.Msg{Subject: subject, Data: jsclient.JSON(p), Header: nats.Header{}}
		bytes += len(all[i].Data)
	}
	all[0].Header.Set(jetstream.ExpectedLastSubjSeqHeader, strconv.FormatUint(w.last, 10))
	if snapshot {
		all[0].Header.Set(jetstream.MsgRollup, jetstream.MsgRollupSubject)
	}
	seq, err := w.store(ctx, all)
	if err != nil {
		return err
	}
	w.last = seq
	if snapshot {
		w.snapshot, w.size = seq+1-uint64(len(pages)), size{snapshot: bytes}
	} else {
		w.size.growth += bytes
	}
	return nil
}

// store retries until the messages are known to be stored, or the writer is known to be fenced. Every attempt expects the
// same previous sequence, so nothing is stored twice.
func (w *Writer) store(ctx context.Context, all []*nats.Msg) (uint64, error) {
	c := w.project.Account.Calls.Expect()
	defer c.Cancel()
	for backoff := tick.NewBackoff(jsclient.FirstPause/4, 2*jsclient.FirstPause); ; { // retries add load to slow storage
		ack, err := w.publish(ctx, c, all)
		switch {
		case err == nil:
			return ack.Sequence, nil
		case ctx.Err() != nil:
			return 0, context.Cause(ctx)
		case !jsclient.WrongSequence(err):
			w.project.LimitedLog.Warn(ctx, "failed to write the consumer-group journal; retrying", store.ErrAttr(err))
		default:
			// Either another node has written, or an earlier attempt was stored or is about to be.
			last, seq, err := LastPage(ctx, w.project, w.queue)
			if err == nil && last.Writer == w.id && last.Number == w.number {
				return seq, nil
			}
			if err == nil && seq > w.last {
				return 0, ErrFenced
			}
			if err == nil && seq == 0 && w.last > 0 {
				// A journal is deleted with its queue.
				if err := w.project.Streams.CheckExists(ctx, w.queue); err != nil {
					return 0, err
				}
			}
		}
		if !backoff.Wait(ctx) {
			return 0, context.Cause(ctx)
		}
	}
}

// publish makes one attempt, and waits for the reply to this or an earlier attempt.
func (w *Writer) publish(ctx context.Context, c *jsclient.Call, all []*nats.Msg) (ack jsclient.Ack, err error) {
	if len(all) > 1 { // a batch takes much longer than a single page, and an early retry would slow it further
		ctx, cancel := context.WithTimeout(ctx, jsclient.AttemptFor+time.Duration(len(all))*timePerPage)
		defer cancel()
		if err = c.PutTogether(all); err == nil {
			err = c.Committed(ctx, &ack)
		}
		if err != nil {
			tick.Sleep(ctx, jsclient.LongestPause)
		}
		return ack, err
	}
	err = w.project.Account.RTTEstimators.Writes.RetryDuringElection(ctx, func(ctx context.Context) error {
		if err := c.Put(all[0]); err != nil {
			return err
		}
		return c.Committed(ctx, &ack)
	})
	return ack, err
}
