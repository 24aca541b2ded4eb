package journal

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/panics"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"
)

const (
	// missingPageWait is how long a read is retried while a page is missing.
	missingPageWait = 5 * time.Second
	// readPages and readBytes limit one read request.
	readPages = 250
	readBytes = 2 << 20
)

var errMissingPage = errors.New("a page of the journal is missing")

// LastPage reads the last page of a queue's journal from the stream's leader. The sequence is 0 if there is none.
func LastPage(ctx context.Context, p *store.Project, queue domain.QueueID) (last Page, seq uint64, err error) {
	m, err := p.Account.Find(ctx, schema.GroupsStream, map[string]any{"last_by_subj": subjectOf(queue)})
	if jsclient.Absent(err) {
		return Page{}, 0, nil
	}
	if err != nil {
		return Page{}, 0, err
	}
	err = p.Read("journal of queue "+string(queue), m.Payload, &last)
	return last, m.Seq, err
}

// Read returns the pages since the latest snapshot, and the sequence of the last one, without claiming the journal. It
// returns no pages if that sequence equals known. It starts again if a replica lags or a coordinator writes meanwhile.
func Read(ctx context.Context, p *store.Project, queue domain.QueueID, known uint64) (pages []Page, seq uint64, err error) {
	for end := time.Now().Add(missingPageWait); ; {
		var last Page
		if last, seq, err = LastPage(ctx, p, queue); err != nil || seq == known || seq == 0 {
			return nil, seq, err
		}
		pages, err = newReader(p, queue, last.snapshotSeq(seq), seq).readAll(ctx)
		retry := errors.Is(err, errMissingPage) || errors.Is(err, ErrFenced)
		if !retry || time.Now().After(end) || !tick.Sleep(ctx, jsclient.FirstPause) {
			return pages, seq, err
		}
	}
}

// source is the stream that holds the journals.
type source interface {
	// Scan reads from the nearest replica, which responds even if it lags or is corrupt.
	Scan(ctx context.Context, stream, filter string, from uint64, batch, bytes int) ([]jsclient.Message, error)
	// Next reads one message from the leader.
	Next(ctx context.Context, stream, filter string, from uint64) (*jsclient.Message, error)
}

// reader reads a journal once, from a snapshot up to a known page.
type reader struct {
	source    source
	onCorrupt func()
	subject   string
	end       uint64 // sequence of the last page to read

	pages []Page
	last  uint64 // sequence of the last page in pages
	next  uint64 // where the next read starts
	size  size
}

func newReader(p *store.Project, queue domain.QueueID, snapshot, end uint64) *reader {
	return &reader{source: p.Account, onCorrupt: p.Host.Cluster.SuspectCorruption, subject: subjectOf(queue), end: end, next: max(snapshot, 1)}
}

// readAll reads from the nearest replica, and from the leader where that lacks a page. A page after the end yields ErrFenced.
func (r *reader) readAll(ctx context.Context) ([]Page, error) {
	for r.last < r.end {
		batch, err := r.source.Scan(ctx, schema.GroupsStream, r.subject, r.next, readPages, readBytes)
		if err != nil {
			return nil, err
		}
		if err = r.add(batch...); len(batch) == 0 || errors.Is(err, errMissingPage) {
			if err = r.addFromLeader(ctx); err == nil && len(batch) > 0 {
				r.onCorrupt() // the replica has later pages, so it is not merely lagging
			}
		}
		if err != nil {
			return nil, err
		}
	}
	return r.pages, nil
}

func (r *reader) addFromLeader(ctx context.Context) error {
	m, err := r.source.Next(ctx, schema.GroupsStream, r.subject, r.next)
	if err != nil {
		return err
	}
	if m == nil {
		return fmt.Errorf("%w: after %d of %d", errMissingPage, r.last, r.end)
	}
	return r.add(*m)
}

// add appends pages up to the first gap.
func (r *reader) add(batch ...jsclient.Message) error {
	for _, m := range batch {
		if m.Seq > r.end {
			return ErrFenced
		}
		var p Page
		if err := json.Unmarshal(m.Payload, &p); err != nil {
			return fmt.Errorf("journal %s: page %d: %w", r.subject, m.Seq, err)
		}
		switch {
		case p.Snapshot && p.Part == 0:
			r.pages, r.size = nil, size{}
		case !p.follows(m.Seq, r.last):
			return fmt.Errorf("%w: %d does not follow %d", errMissingPage, m.Seq, r.last)
		}
		if p.Snapshot {
			r.size.snapshot += len(m.Payload)
		} else {
			r.size.growth += len(m.Payload)
		}
		r.pages, r.last, r.next = append(r.pages, p), m.Seq, m.Seq+1
	}
	return nil
}

// listConcurrency is how many last pages are read at once. Concurrent reads share system calls and wakeups.
const listConcurrency = 16

// Queues returns the project's queues that have a journal, and the last sequence of the journals' stream.
func Queues(ctx context.Context, p *store.Project) (ids []domain.QueueID, end uint64, err error) {
	info, err := p.Account.Info(ctx, schema.GroupsStream, jsclient.JSON(map[string]any{"subjects_filter": schema.JournalPrefix + "*"}))
	if jsclient.NoStream(err) {
		return nil, 0, nil
	}
	for subject := range info.State.Subjects {
		if id, err := domain.ParseQueueID(schema.Hyphenate(strings.TrimPrefix(subject, schema.JournalPrefix))); err == nil {
			ids = append(ids, id)
		}
	}
	return ids, info.State.LastSeq, err
}

// WithPendingWork returns the queues whose last page has Pending set. With an error, it returns those found so far.
func WithPendingWork(ctx context.Context, p *store.Project, ids []domain.QueueID) ([]domain.QueueID, error) {
	pending := make([]domain.QueueID, len(ids))
	readers, ctx := panics.WithContext(ctx)
	readers.SetLimit(listConcurrency)
	for i, id := range ids {
		readers.Go(func() error {
			last, _, err := LastPage(ctx, p, id)
			if err == nil && last.Pending {
				pending[i] = id
			}
			if store.Unreadable(err) {
				return nil
			}
			return err
		})
	}
	err := readers.Wait()
	return slices.DeleteFunc(pending, func(id domain.QueueID) bool { return id == "" }), err
}
