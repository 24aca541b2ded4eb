package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"dms/deploy/backup/backupstore"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/storage/jsclient"
)

// Verified is a project of a backup, or one of its queues, whose data has passed verification.
type Verified struct {
	load    partLoader
	project *Project
	streams []*Stream // to restore, with exact bounds and sizes
	only    *savedQueue
	queues  map[domain.QueueID]*savedQueue
	delayed delayedIndex
	// cancelled is complete after indexDelayed.
	cancelled cancellations
	// announced holds the notices of Preview, which the restore does not repeat.
	announced []string
	// preloaded lists the streams that the destination of a move already has.
	preloaded []*Stream
}

type savedQueue struct {
	id     domain.QueueID
	name   string
	stream *Stream // without parts if the queue was hibernating
	record schema.Record
	// draining means that an SQS move task is taking messages from the queue.
	draining bool
}

// Verify checks the checksums and decodes every message of a project, or only of what the named queue needs.
func Verify(ctx context.Context, from backupstore.Store, p *Project, queue string, notify func(string)) (*Verified, error) {
	return verify(ctx, from, p, queue, nil, notify)
}

// verify reads only the tails of preloaded streams.
func verify(ctx context.Context, from backupstore.Store, p *Project, queue string, preloaded []*Stream, notify func(string)) (*Verified, error) {
	if p.Encrypted != nil {
		return nil, fmt.Errorf("project %s: %w", p.ID, ErrNoKey)
	}
	v := &Verified{load: p.loader(from), project: p, queues: make(map[domain.QueueID]*savedQueue), preloaded: preloaded}
	for _, s := range p.Streams {
		v.streams = append(v.streams, tailOf(new(*s), preloaded))
	}
	err := v.findQueues(ctx)
	if err == nil && queue != "" {
		err = v.selectQueue(queue)
	}
	if err == nil {
		err = v.indexDelayed(ctx)
	}
	progress := newProgress(notify, fmt.Sprintf("project %s: verified", p.ID), v.streams)
	for _, s := range v.streams {
		if err == nil {
			err = v.measure(ctx, s, progress)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("project %s: %w", p.ID, err)
	}
	return v, nil
}

// Bytes returns the storage that the data needs, without the audit trail.
func (v *Verified) Bytes() (total int64) {
	for _, s := range v.streams {
		if s.Config.Name != schema.AuditStream {
			total += int64(cmp.Or(s.whole, s).Bytes)
		}
	}
	return total
}

func (v *Verified) stream(name string) *Stream {
	if i := slices.IndexFunc(v.streams, func(s *Stream) bool { return s.Config.Name == name }); i >= 0 {
		return v.streams[i]
	}
	return &Stream{}
}

func (v *Verified) findQueues(ctx context.Context) error {
	records, draining := make(map[domain.QueueID]schema.Record), make(map[domain.QueueID]bool)
	err := v.each(ctx, v.stream(schema.CtlStream), func(int64) {}, func(m jsclient.Message) error {
		var r schema.Record
		if id, ok := schema.QueueOfRecord(m.Subject); ok && json.Unmarshal(m.Payload, &r) == nil {
			records[id] = r
		} else if id, ok := drainedQueue(m); ok {
			draining[id] = true
		}
		return nil
	})
	add := func(s *Stream) {
		if id, ok := schema.ParseStreamName(s.Config.Name); ok {
			q, _ := schema.ParseQueueConfig(domain.QueueRef{}, s.Config) // an unreadable queue has no name
			v.queues[id] = &savedQueue{id: id, name: q.Name, stream: s, record: records[id], draining: draining[id]}
		}
	}
	for _, r := range records {
		if config, err := r.Stream.NextConfig(); err == nil {
			add(&Stream{Config: config, First: config.FirstSeq, Last: config.FirstSeq - 1})
		}
	}
	for _, s := range v.streams {
		add(s)
	}
	return err
}

func (v *Verified) queuesByName() map[string]*savedQueue {
	all := make(map[string]*savedQueue)
	for _, q := range v.queues {
		if _, number, _ := schema.ParseNumberedStream(q.stream.Config.Name); number > q.record.Stream.Number && !q.record.Stream.Hibernated() {
			continue // left by an unfinished restore
		}
		all[q.name] = q
	}
	return all
}

// selectQueue narrows the streams to that of one queue, followed by the shared ones in the order in which a node needs them.
func (v *Verified) selectQueue(name string) error {
	queues := v.queuesByName()
	if v.only = queues[name]; v.only == nil {
		return errNoQueue(name, slices.Sorted(maps.Keys(queues)))
	}
	v.streams = []*Stream{v.only.stream, v.stream(schema.GroupsStream), v.stream(schema.DeadStream), v.stream(schema.SpillStream), v.stream(schema.DelayStream)}
	return nil
}

func errNoQueue(name string, present []string) error {
	return fmt.Errorf("the backup has no queue %q; it has %q", name, present)
}

const (
	// storedOverhead is the size of a JetStream record without subject, header and payload.
	storedOverhead = 34
	// clocksApart is the largest expected clock difference between nodes.
	clocksApart = time.Minute
)

// measure verifies a stream and sets its exact size. A queue is made to start after its last gap. Backups of earlier versions have
// gaps where a purge overtook the copy, and consumers would stop at them.
func (v *Verified) measure(ctx context.Context, s *Stream, progress *progress) error {
	id, isQueue := schema.ParseStreamName(s.Config.Name)
	var moved []*delayedEntry
	s.First, s.Messages, s.Bytes = max(s.First, 1), 0, 0
	var skipped uint64
	expect := func(seq uint64) {
		if isQueue && seq != s.First+s.Messages {
			skipped += seq - s.First
			s.First, s.Messages, s.Bytes = seq, 0, 0
			moved = nil
		}
	}
	err := v.each(ctx, s, progress.add, func(m jsclient.Message) error {
		expect(m.Seq)
		s.Messages++
		v.recordTime(&m, time.Now()) // its headers need space
		s.Bytes += uint64(storedOverhead + len(m.Subject) + len(m.StoredHeader()) + len(m.Payload))
		if isQueue {
			moved = append(moved, v.delayed.sourcesOf(m)...)
		}
		return nil
	})
	if err != nil && isQueue {
		return fmt.Errorf("queue %q: %w", v.queues[id].name, err)
	}
	if expect(s.Last + 1); skipped > 0 {
		progress.notify(fmt.Sprintf("warning: queue %q: skipping %s removed from it while the backup ran", v.queues[id].name,
			counted(skipped, "message that was", "messages that were")))
	}
	for _, e := range moved {
		e.moved = true
	}
	return err
}

// restores reports whether a message of a stream belongs to the selection, and still existed at the backup time.
func (v *Verified) restores(s *Stream, m jsclient.Message) bool {
	return (v.only == nil || schema.QueueInSubject(m.Subject) == v.only.id) && !v.wasWithdrawn(s, m)
}

// each is eachStored for the messages to restore.
func (v *Verified) each(ctx context.Context, s *Stream, read func(int64), f func(jsclient.Message) error) error {
	return v.eachStored(ctx, s, read, func(m jsclient.Message) error {
		if !v.restores(s, m) {
			return nil
		}
		return f(m)
	})
}

// eachStored calls f with the messages of a stream, and read with the size of each part.
func (v *Verified) eachStored(ctx context.Context, s *Stream, read func(int64), f func(jsclient.Message) error) error {
	next := s.First
	for _, p := range s.Parts {
		if err := ctx.Err(); err != nil {
			return err
		}
		part, err := v.load(ctx, p)
		if err != nil {
			return err
		}
		err = readPart(part, func(m jsclient.Message) error {
			if m.Seq < next || m.Seq > s.Last {
				return nil
			}
			next = m.Seq + 1
			return f(m)
		})
		if err != nil {
			return err
		}
		read(p.Size)
	}
	return nil
}
