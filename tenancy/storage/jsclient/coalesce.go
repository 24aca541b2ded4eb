package jsclient

import (
	"bytes"
	"cmp"
	"iter"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
)

// While a follower lags, all nodes release their writes at the same instants; see deploy/engine/DESIGN.md, "Lagging followers".

const (
	// coalesceExpiry is how long a call of CoalesceWrites stays in effect, in case the stream's leader fails.
	coalesceExpiry = 2 * time.Second
	// maxCoalescedBytes limits the messages that one client holds back. Larger amounts fill whole Raft log entries anyway.
	maxCoalescedBytes = 1 << 20
)

// coalescer delays writes, and keeps their order within each stream.
type coalescer struct {
	longest atomic.Int64 // the longest period in streams; 0 if there is none

	mu      sync.Mutex
	streams map[string]*coalescedStream
	bytes   int
}

type coalescedStream struct {
	period  time.Duration
	expiry  *time.Timer
	release *time.Timer // runs while calls is not empty
	calls   []*Call     // whose writes are held, in order; a call whose write was withdrawn stays listed
}

// heldWrite is a message or an atomic batch that waits for the next release.
type heldWrite struct {
	messages []*nats.Msg
	bytes    int
}

// CoalesceWrites makes the client send its writes to a stream only at multiples of period on the wall clock. Each write waits for
// at most one period. The effect ends after two seconds, or with a period of 0.
func (w *Client) CoalesceWrites(stream string, period time.Duration) {
	g := &w.coalesced
	g.mu.Lock()
	defer g.mu.Unlock()
	s := g.streams[stream]
	switch {
	case s != nil && period > 0:
		s.period = period
		s.expiry.Reset(coalesceExpiry)
	case s != nil:
		s.expiry.Stop()
		g.flush(s)
		delete(g.streams, stream)
	case period > 0 && w.leaders.streamOf != nil:
		if g.streams == nil {
			g.streams = make(map[string]*coalescedStream)
		}
		g.streams[stream] = &coalescedStream{period: period, expiry: time.AfterFunc(coalesceExpiry, func() { w.CoalesceWrites(stream, 0) })}
	}
	var longest time.Duration
	for _, s := range g.streams {
		longest = max(longest, s.period)
	}
	g.longest.Store(int64(longest))
}

// delay returns the longest time for which a write is held back now. g may be nil.
func (g *coalescer) delay() time.Duration {
	if g == nil {
		return 0
	}
	return time.Duration(g.longest.Load())
}

// attemptLimit is the function attemptLimit, extended by the time that writes are held back.
func (g *coalescer) attemptLimit(number int, left time.Duration) time.Duration {
	limit := attemptLimit(number, left)
	return max(limit, min(limit+2*g.delay(), left-lastAttempt))
}

// hold keeps a copy of a call's messages for the next release, replacing its earlier ones. If it returns false, the caller sends them.
func (g *coalescer) hold(c *Call, messages iter.Seq[*nats.Msg], subject string) bool {
	if g.delay() == 0 || c.Immediate || c.client.Conn.IsClosed() {
		return false
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	s := g.streams[cmp.Or(streamDeletedFrom(subject), c.client.leaders.streamOf(subject))]
	if s == nil {
		return false
	}
	listed := g.drop(c)
	if listed {
		c.puts-- // the replaced write gets no reply
	}
	var write heldWrite
	for m := range messages {
		if write.bytes += m.Size(); g.bytes+write.bytes > maxCoalescedBytes {
			g.flush(s)
			return false
		}
		header := make(nats.Header, len(m.Header))
		for name, values := range m.Header {
			header[name] = slices.Clone(values)
		}
		write.messages = append(write.messages, &nats.Msg{Subject: m.Subject, Reply: m.Reply, Header: header, Data: bytes.Clone(m.Data)})
	}
	c.held.Store(&write)
	g.bytes += write.bytes
	if len(s.calls) == 0 {
		now := time.Now()
		s.release = time.AfterFunc(now.Truncate(s.period).Add(s.period).Sub(now), func() {
			g.mu.Lock()
			defer g.mu.Unlock()
			g.flush(s)
		})
	}
	if !listed {
		s.calls = append(s.calls, c)
	}
	return true
}

// streamDeletedFrom returns the stream of a delete or purge request, or "". Like a message, those create a Raft log entry.
func streamDeletedFrom(subject string) string {
	for _, prefix := range [...]string{msgDeletePrefix, purgePrefix} {
		if stream, ok := strings.CutPrefix(subject, prefix); ok {
			return stream
		}
	}
	return ""
}

// withdraw discards the write that a call has given up, so that it cannot follow the caller's later requests.
func (g *coalescer) withdraw(c *Call) {
	if c.held.Load() != nil {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.drop(c)
	}
}

// drop removes a call's held write, and reports whether it had one. The caller holds g.mu.
func (g *coalescer) drop(c *Call) bool {
	write := c.held.Swap(nil)
	if write != nil {
		g.bytes -= write.bytes
	}
	return write != nil
}

// flush sends the held writes of a stream. The caller holds g.mu.
func (g *coalescer) flush(s *coalescedStream) {
	if len(s.calls) > 0 {
		s.release.Stop()
	}
	for _, c := range s.calls {
		if write := c.held.Load(); write != nil {
			for _, m := range write.messages {
				_ = c.client.publish(m) // the writer gets no reply, and retries as it does for any lost message
			}
			g.drop(c)
		}
	}
	s.calls = nil
}
