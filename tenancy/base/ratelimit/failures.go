package ratelimit

import (
	"maps"
	"net/netip"
	"sync"
	"time"
)

const (
	// maxSources is how many addresses with failures are kept. While there are more, failures of
	// new addresses are not counted, so that no caller is rejected for the failures of others.
	maxSources = 1 << 16
	// burstSeconds is how many seconds' worth of failures may come at once, because users mistype
	// and programs repeat requests.
	burstSeconds = 5
	// sweepEvery is the least time between two searches for entries that can be removed. It keeps
	// the searches cheap however many requests there are.
	sweepEvery = time.Second
)

// Failures counts failed credentials by address. It is safe for concurrent use.
type Failures struct {
	perSecond, burst float64

	mu      sync.Mutex
	sources map[netip.Prefix]debt
	swept   time.Time // when old failures were last removed
}

// debt grows with failures and shrinks with time.
type debt struct {
	level float64
	at    time.Time
}

// NewFailures allows perSecond failures a second for each address, and five seconds' worth at once. 0
// means no limit.
func NewFailures(perSecond int) *Failures {
	return &Failures{
		perSecond: float64(perSecond), burst: float64(perSecond * burstSeconds),
		sources: make(map[netip.Prefix]debt),
	}
}

// Allowed reports whether credentials from the address are checked. If not, it returns for how
// long.
func (f *Failures) Allowed(source netip.Prefix, now time.Time) (wait time.Duration, ok bool) {
	if f.perSecond == 0 {
		return 0, true
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	d, known := f.sources[source]
	if !known {
		return 0, true
	}
	level := f.drained(d, now)
	if level <= 0 {
		delete(f.sources, source)
	}
	if over := level + 1 - f.burst; over > 0 {
		return time.Duration(over / f.perSecond * float64(time.Second)), false
	}
	return 0, true
}

// Failed counts a failure of the address.
func (f *Failures) Failed(source netip.Prefix, now time.Time) {
	if f.perSecond == 0 {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	d, known := f.sources[source]
	if !known && len(f.sources) >= maxSources {
		if now.Sub(f.swept) < sweepEvery {
			return
		}
		if f.forget(now); len(f.sources) >= maxSources {
			return
		}
	}
	f.sources[source] = debt{level: max(f.drained(d, now), 0) + 1, at: now}
}

func (f *Failures) drained(d debt, now time.Time) float64 {
	return d.level - max(now.Sub(d.at).Seconds(), 0)*f.perSecond
}

func (f *Failures) forget(now time.Time) {
	f.swept = now
	maps.DeleteFunc(f.sources, func(_ netip.Prefix, d debt) bool { return f.drained(d, now) <= 0 })
}
