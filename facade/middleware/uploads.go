package middleware

import (
	"context"
	"net/netip"
	"sync"
	"time"
)

const (
	// uploadsDivisor is the part of the node's memory budget for pending uploads. minUploads has room for the largest body.
	uploadsDivisor = 16
	minUploads     = 24 << 20
	// stalledAfter is how long an upload may take for a chunk before it counts as stalled.
	stalledAfter = time.Second
	// closingWait is how long an upload waits for closed ones to release their memory.
	closingWait = 3 * time.Second
)

// uploads limits the memory of request bodies from their first byte until a project is charged for them. It makes room by closing
// other uploads, because rejecting new ones would let slow clients exclude prompt ones.
type uploads struct {
	total     int64
	perSource int64 // 0 means no limit

	mu       sync.Mutex
	open     map[*upload]struct{}
	bySource map[netip.Prefix]int64 // body bytes of open uploads
	held     int64                  // by open uploads
	closing  int64                  // by closed uploads that have not ended yet
	released chan struct{}          // closed when an upload ends; nil while none waits
}

// upload is one pending request body. uploads.mu guards the fields from stopReading on.
type upload struct {
	source   netip.Prefix // the zero value is exempt from the limit per address
	declared int64        // Content-Length, or -1
	overhead int64        // memory of the request without its body
	cancel   context.CancelFunc

	stopReading     func() // nil once the body has arrived
	bytes           int64
	advanced        time.Time // when it began its latest chunk
	closed, stalled bool
}

func newUploads(budget, perSource int64) *uploads {
	return &uploads{
		total: max(budget/uploadsDivisor, minUploads), perSource: perSource,
		open: make(map[*upload]struct{}), bySource: make(map[netip.Prefix]int64),
	}
}

// grow makes room for the next chunk of an upload, and reports whether the upload may continue. The first chunk never waits. An
// upload above a limit is admitted alone, because no retry could succeed otherwise. The caller must call end.
func (s *uploads) grow(ctx context.Context, u *upload, chunk int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if u.closed {
		return false
	}
	first := u.bytes == 0
	if first {
		s.open[u] = struct{}{}
		s.held += u.overhead
	}
	u.bytes, u.advanced = u.bytes+chunk, time.Now()
	s.held += chunk
	s.bySource[u.source] += chunk
	for s.perSource > 0 && u.source.IsValid() && s.bySource[u.source] > s.perSource && s.closeSlowest(u, true) {
	}
	for s.held > s.total && s.closeSlowest(u, false) {
	}
	return first || s.awaitClosing(ctx, u)
}

// awaitClosing waits until closed uploads have released the memory above the total. It releases mu meanwhile.
func (s *uploads) awaitClosing(ctx context.Context, u *upload) bool {
	for deadline := u.advanced.Add(closingWait); !u.closed && s.closing > 0 && s.held+s.closing > s.total; u.advanced = time.Now() {
		if ctx.Err() != nil || !time.Now().Before(deadline) {
			s.close(u)
			break
		}
		if s.released == nil {
			s.released = make(chan struct{})
		}
		released := s.released
		s.mu.Unlock()
		select {
		case <-released:
		case <-ctx.Done():
		case <-time.After(time.Until(deadline)):
		}
		s.mu.Lock()
	}
	return !u.closed
}

// closeSlowest closes one upload other than the growing one, and returns false if there is none.
func (s *uploads) closeSlowest(growing *upload, sameSource bool) bool {
	var slowest *upload
	cutoff := growing.advanced.Add(-stalledAfter)
	for u := range s.open {
		if u != growing && (!sameSource || u.source == growing.source) && (slowest == nil || u.slowerThan(slowest, cutoff)) {
			slowest = u
		}
	}
	if slowest == nil {
		return false
	}
	slowest.stalled = slowest.advanced.Before(cutoff)
	s.close(slowest)
	return true
}

// slowerThan orders uploads by how long they have stalled. Of two that have advanced since the cutoff, the larger one is slower:
// a short pause says nothing about a client.
func (u *upload) slowerThan(other *upload, cutoff time.Time) bool {
	size, otherSize := max(u.declared, u.bytes), max(other.declared, other.bytes)
	if u.advanced.Before(cutoff) || other.advanced.Before(cutoff) || size == otherSize {
		return u.advanced.Before(other.advanced)
	}
	return size > otherSize
}

func (s *uploads) close(u *upload) {
	s.remove(u)
	s.closing += u.overhead + u.bytes
	u.closed = true
	u.cancel()
	if u.stopReading != nil {
		u.stopReading()
	}
}

func (s *uploads) remove(u *upload) {
	delete(s.open, u)
	s.held -= u.overhead + u.bytes
	if s.bySource[u.source] -= u.bytes; s.bySource[u.source] == 0 {
		delete(s.bySource, u.source)
	}
}

// finishReading reports whether the upload is still open. Closing it no longer affects its connection.
func (s *uploads) finishReading(u *upload) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	u.stopReading = nil
	return !u.closed
}

// end stops counting an upload, and reports whether it was still open.
func (s *uploads) end(u *upload) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if u.closed {
		s.closing -= u.overhead + u.bytes
	} else {
		s.remove(u)
	}
	if s.released != nil {
		close(s.released)
		s.released = nil
	}
	return !u.closed
}
