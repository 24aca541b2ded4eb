package trail

import (
	"context"
	"strconv"
	"sync/atomic"
	"time"

	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// The stream's leader announces each stored record, so nodes that write alternately need not read the end of the chain.
// Announcements are only a hint: one may be lost, and a write after a stale end is rejected.

const (
	// announcedTo is among the subjects that accounts of all versions may listen to, and that only the engine can write to.
	announcedTo = "_INBOX.audit"
	// announcementHolds is for how long a stored record shows that another one can be stored.
	announcementHolds = 100 * time.Millisecond
	// announcementsKept is how many records other nodes may store before a node learns that its own was rejected.
	announcementsKept = 16
)

type announcement struct {
	sequence uint64
	data     []byte
	header   nats.Header
	heard    time.Time
}

func (a *announcement) writer() string { return a.header.Get(writerHeader) }

type announcements struct {
	conn   *nats.Conn
	last   atomic.Pointer[announcement]
	latest atomic.Pointer[announcement]                    // the same, but never cleared: it identifies the writer
	kept   [announcementsKept]atomic.Pointer[announcement] // by sequence, in turn
	more   chan struct{}                                   // holds a value when last has changed
}

// listen listens until the connection is closed.
func listen(conn *nats.Conn) (*announcements, error) {
	a := &announcements{conn: conn, more: make(chan struct{}, 1)}
	a.forget()
	_, err := conn.Subscribe(announcedTo, a.hear)
	return a, err
}

func (a *announcements) forget() {
	a.last.Store(&announcement{})
	for i := range a.kept {
		a.kept[i].Store(nil)
	}
}

// recordAt returns the record at a sequence, if it is among those that were announced last.
func (a *announcements) recordAt(sequence uint64) (m jsclient.Message, ok bool) {
	if one := a.kept[sequence%announcementsKept].Load(); one != nil && one.sequence == sequence {
		return jsclient.Message{Seq: sequence, Header: one.header, Payload: one.data}, true
	}
	return m, false
}

func (a *announcements) hear(m *nats.Msg) {
	sequence, err := strconv.ParseUint(m.Header.Get(jetstream.SequenceHeader), 10, 64)
	if err != nil {
		return
	}
	one := &announcement{sequence, m.Data, m.Header, time.Now()}
	a.kept[sequence%announcementsKept].Store(one)
	a.latest.Store(one)
	a.last.Store(one)
	select {
	case a.more <- struct{}{}:
	default:
	}
}

// await reports whether a record behind a sequence is announced in time.
func (a *announcements) await(ctx context.Context, after uint64, within time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	for a.last.Load().sequence <= after {
		select {
		case <-a.more:
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// justStored reports whether any node has stored a record a moment ago. It needs no lock.
func (l *projectTrail) justStored() bool {
	a := l.announced.Load()
	return a != nil && !a.conn.IsClosed() && time.Since(a.last.Load().heard) < announcementHolds
}

// followAnnouncements moves the end to the record that was announced last.
func (l *projectTrail) followAnnouncements() {
	if last := l.announced.Load().last.Load(); last.sequence > l.end.sequence {
		l.end = l.endAt(last.sequence, last.data)
	}
}
