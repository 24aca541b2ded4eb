package panics

import (
	"context"
	"hash/maphash"
	"log/slog"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"dms/tenancy/base/tick"
)

const (
	firstPause = 250 * time.Millisecond
	maxPause   = 30 * time.Second
	// forgetAfter is how long work must not panic for its pauses to start over.
	forgetAfter = 2 * time.Minute
	// maxKeys bounds the memory of a Backoff. Work with further keys is not paused.
	maxKeys = 4096
)

var seed = maphash.MakeSeed()

// Backoff pauses work that has panicked, for twice as long each time. A key identifies the work. The zero value is ready.
type Backoff struct {
	used   atomic.Bool // saves the lock until the first panic
	mu     sync.Mutex
	pauses map[uint64]pause // by hash, because a key can be long
}

type pause struct {
	length time.Duration
	until  time.Time
}

// Pause starts the next pause of a key, and returns its length.
func (b *Backoff) Pause(key string) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.used.Swap(true) {
		b.pauses = make(map[uint64]pause)
	}
	now, hash := time.Now(), maphash.String(seed, key)
	maps.DeleteFunc(b.pauses, func(_ uint64, p pause) bool { return now.Sub(p.until) > forgetAfter })
	last, known := b.pauses[hash]
	length := min(max(2*last.length, firstPause), maxPause)
	if known || len(b.pauses) < maxKeys {
		b.pauses[hash] = pause{length, now.Add(length)}
	}
	return length
}

// Remaining returns how much longer a key is paused.
func (b *Backoff) Remaining(key string) time.Duration {
	if !b.used.Load() {
		return 0
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return max(time.Until(b.pauses[maphash.String(seed, key)].until), 0)
}

// Do calls f unless the key is paused. It returns ErrPanicked if f panics, and during the pause that follows. attrs are for Report.
func (b *Backoff) Do(log *slog.Logger, work, key string, f func() error, attrs ...any) (err error) {
	if b.Remaining(key) > 0 {
		return ErrPanicked
	}
	defer func() {
		if v := recover(); v != nil {
			b.Pause(key)
			Report(log, work, v, attrs...)
			err = ErrPanicked
		}
	}()
	return f()
}

// Retrying wraps work that nothing else would restart: it calls f again after each panic, with backoff, until f returns or ctx ends.
func Retrying(ctx context.Context, log *slog.Logger, work string, f func()) func() {
	return func() {
		var b Backoff
		for b.Do(log, work, "", func() error { f(); return nil }) != nil {
			if !tick.Sleep(ctx, b.Remaining("")) {
				return
			}
		}
	}
}
