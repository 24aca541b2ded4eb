package store

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

// repeatAfter is the minimum interval between two log entries with the same text.
const repeatAfter = 10 * time.Minute

// limitedLog rate-limits warnings that tenants can trigger at will. It logs each text at most once per repeatAfter.
type limitedLog struct {
	log *slog.Logger

	mu      sync.Mutex
	entries map[string]*limitedText
}

type limitedText struct {
	last       time.Time
	suppressed int // how often the warning was suppressed since it was last logged
}

func newLimitedLog(log *slog.Logger) *limitedLog {
	return &limitedLog{log: log, entries: make(map[string]*limitedText)}
}

// Warn logs a rate-limited warning. text must be a constant, because each distinct text stays in memory.
func (s *limitedLog) Warn(ctx context.Context, text string, attrs ...slog.Attr) {
	s.mu.Lock()
	o := s.entries[text]
	if o == nil {
		o = &limitedText{}
		s.entries[text] = o
	}
	now := time.Now()
	if now.Sub(o.last) < repeatAfter {
		o.suppressed++
		s.mu.Unlock()
		return
	}
	since := o.suppressed
	o.last, o.suppressed = now, 0
	s.mu.Unlock()
	if since > 0 {
		attrs = append(attrs, slog.Int("more_since_last_time", since))
	}
	s.log.LogAttrs(ctx, slog.LevelWarn, text, attrs...)
}

func ErrAttr(err error) slog.Attr { return slog.Any("err", err) }
