package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"dms/mapping/layout"
	"dms/tenancy"
	"dms/tenancy/streams"

	"github.com/klauspost/compress/s2"
	"github.com/nats-io/nats-server/v2/server/archive"
	"golang.org/x/sync/errgroup"
)

const (
	// restoredAtOnce is how many streams are restored at the same time, and restoreAttempts how often one is tried.
	restoredAtOnce  = 4
	restoreAttempts = 5
	// clocksApart is by how much the clocks of two nodes may differ.
	clocksApart = time.Minute
)

// Open reads what a backup consists of.
func Open(ctx context.Context, from Store) (*Index, error) {
	data, err := from.Read(ctx, indexName, 0, maxIndex)
	if errors.Is(err, ErrAbsent) {
		return nil, fmt.Errorf("%s has no finished backup", from)
	}
	if err != nil {
		return nil, err
	}
	return parseIndex(data)
}

// restoring is a project that is being restored.
type restoring struct {
	*Client
	from Store
	old  *Project
	id   tenancy.ProjectID // that it gets
	// later is by how much everything that expires is newer than it was, so that the time since the backup does not count.
	later time.Duration

	mu    sync.Mutex
	moved map[string]bool // ids of messages that were sent while the delayed ones were read, which may be among those
}

// Restore makes a project of a backup. With another id, its access keys, alarms and audit trail are left out, since they belong
// to the first one.
func (c *Client) Restore(ctx context.Context, from Store, p *Project, id tenancy.ProjectID) error {
	r := &restoring{Client: c, from: from, old: p, id: id, later: time.Since(p.Ended), moved: make(map[string]bool)}
	begin := Project{ID: id, Name: p.Name, Limits: p.Limits, BoundOnly: p.BoundOnly}
	if err := c.ask(ctx, "PUT", "/"+string(id), begin, &struct{}{}); err != nil {
		return fmt.Errorf("project %s: %w", id, err)
	}
	settings := p.Settings
	if id != p.ID {
		settings = nil
	}
	var delayed *Stream
	group, within := errgroup.WithContext(ctx)
	group.SetLimit(restoredAtOnce)
	for _, s := range p.Streams {
		switch {
		case s.Config.Name == layout.AuditStream && id != p.ID:
		case s.Config.Name == layout.DelayStream:
			delayed = s
		default:
			group.Go(func() error { return r.stream(within, s) })
		}
	}
	err := group.Wait()
	if err == nil && delayed != nil { // after the queues, when it is known what they have
		err = r.stream(ctx, delayed)
	}
	var end finished
	if err == nil {
		err = c.ask(ctx, "POST", "/"+string(id)+"/", slices.Clone(settings), &end)
	}
	if err != nil {
		return fmt.Errorf("project %s: %w", id, err)
	}
	c.Tell(fmt.Sprintf("project %s: %d streams are restored", id, len(p.Streams)))
	if end.Left > 0 {
		c.Tell(fmt.Sprintf("project %s: %d access keys and alarms are left out, since their secrets are sealed with the keys of another cluster", id, end.Left))
	}
	return nil
}

func (r *restoring) stream(ctx context.Context, s *Stream) error {
	for attempt := 1; ; attempt++ {
		err := r.send(ctx, s)
		if err == nil || errors.Is(err, errRefused) || attempt == restoreAttempts || !streams.Sleep(ctx, takePause) {
			return err
		}
		r.Tell(fmt.Sprintf("stream %s: %v; trying again", s.Config.Name, err))
	}
}

// send restores a stream once.
func (r *restoring) send(ctx context.Context, s *Stream) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	out, in := io.Pipe()
	written := make(chan error, 1)
	go func() { // ends when the request has ended, which closes out
		err := r.write(ctx, in, s)
		_ = in.CloseWithError(err) // which never fails
		written <- err
	}()
	answer, err := r.do(ctx, "PUT", "/"+string(r.id)+"/"+s.Config.Name, out)
	_ = out.Close() // which never fails
	cancel()
	if broken := <-written; broken != nil && !errors.Is(broken, io.ErrClosedPipe) && !errors.Is(broken, context.Canceled) {
		err = fmt.Errorf("%w: %w", errRefused, broken) // the backup itself cannot be read
	}
	if err != nil {
		return fmt.Errorf("stream %s: %w", s.Config.Name, err)
	}
	return answer.Body.Close()
}

// write writes what a node needs to restore a stream.
func (r *restoring) write(ctx context.Context, w io.Writer, s *Stream) error {
	head := *s
	head.Parts = nil
	if _, err := w.Write(append(streams.JSON(head), '\n')); err != nil {
		return err
	}
	zip := s2.NewWriter(w, s2.WriterConcurrency(1))
	out := archive.NewWriter(zip)
	state := streams.JSON(head.State())
	if err := writeEntry(out, archive.Header{Name: "state.json", PayloadSize: int64(len(state))}, state); err != nil {
		return err
	}
	last := s.First - 1
	for _, p := range s.Parts {
		part, err := r.from.Read(ctx, fileName(p.File), p.At, p.Size)
		if err != nil {
			return err
		}
		if sum(part) != p.Sum {
			return fmt.Errorf("%s in %s is damaged", fileName(p.File), r.from)
		}
		err = readPart(part, func(h archive.Header, data []byte) error {
			if h.Sequence <= last || h.Sequence > s.Last || !r.keeps(s, &h, data) {
				return nil
			}
			last = h.Sequence
			if s.Config.Name == layout.CtlStream {
				data = withoutUsers(&h, data)
			}
			return writeEntry(out, h, data)
		})
		if err != nil {
			return err
		}
	}
	if err := writeEntry(out, archive.Header{}); err != nil { // says that this was all
		return err
	}
	return zip.Close()
}

// withoutUsers takes out of the record of a queue which processes may use it. None of them is in the new cluster, and the queue
// could never sleep.
func withoutUsers(h *archive.Header, data []byte) []byte {
	var r layout.Record
	if !strings.HasPrefix(h.Name, layout.CtlPrefix+layout.RecordPrefix) || json.Unmarshal(data[h.HeaderSize:], &r) != nil || len(r.Stream.Users) == 0 {
		return data
	}
	r.Stream.Users = nil
	record := streams.JSON(r)
	h.PayloadSize = int64(len(record))
	return slices.Concat(data[:h.HeaderSize], record)
}

var idHeader = regexp.MustCompile(`\r\nNats-Msg-Id: ([^\r]*)\r\n`)

// keeps reports whether a message is to be restored, and changes its time if needed.
func (r *restoring) keeps(s *Stream, h *archive.Header, data []byte) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s.Config.Name == layout.DelayStream {
		return !r.moved[h.Name[strings.LastIndexByte(h.Name, '.')+1:]]
	}
	if _, isQueue := layout.ParseStreamName(s.Config.Name); isQueue && time.Unix(0, h.Timestamp).After(r.delayedRead()) {
		if found := idHeader.FindSubmatch(data[:h.HeaderSize]); found != nil {
			r.moved[string(bytes.Clone(found[1]))] = true
		}
	}
	if s.Config.MaxAge > 0 && s.Config.Name != layout.AuditStream {
		h.Timestamp += int64(r.later)
	}
	return true
}

// delayedRead is when the delayed messages began to be read, or before.
func (r *restoring) delayedRead() time.Time {
	for _, s := range r.old.Streams {
		if s.Config.Name == layout.DelayStream {
			return s.Begun.Add(-clocksApart)
		}
	}
	return r.old.Ended.Add(clocksApart)
}
