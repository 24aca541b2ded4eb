package engine

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"time"
)

const (
	// maxRepeats is how many warnings or errors of the same kind are logged in each repeatWindow. The rest are only counted.
	maxRepeats   = 10
	repeatWindow = 30 * time.Second
	// maxKinds limits the kinds of log lines that are counted separately. Further kinds share one counter per level.
	maxKinds = 256
)

// logLimiter limits and summarizes nats-server's warnings and errors, which it logs per stream when a node or the quorum is lost.
type logLimiter struct {
	log *slog.Logger

	mu    sync.Mutex
	began time.Time // start of the current rate-limit window
	kinds map[lineKind]*repeated
}

type lineKind struct {
	level slog.Level
	words string
}

type repeated struct {
	count int
	last  string
}

// admit counts a nats-server log line towards the rate limit for similar lines, and reports whether to log it.
func (r *logLimiter) admit(now time.Time, level slog.Level, text string) bool {
	r.expire(now)
	kind := lineKind{level, plainWords(text)}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.kinds == nil {
		r.kinds, r.began = make(map[lineKind]*repeated), now
	}
	if r.kinds[kind] == nil && len(r.kinds) >= maxKinds {
		kind.words = ""
	}
	one := r.kinds[kind]
	if one == nil {
		one = &repeated{}
		r.kinds[kind] = one
	}
	one.count++
	one.last = text
	return one.count <= maxRepeats
}

// expire ends the current rate-limit window if it is over, and logs how many lines of each kind were left out.
func (r *logLimiter) expire(now time.Time) {
	var ended map[lineKind]*repeated
	r.mu.Lock()
	if now.Sub(r.began) >= repeatWindow {
		ended, r.kinds = r.kinds, nil
	}
	r.mu.Unlock()
	for kind, one := range ended {
		if one.count > maxRepeats {
			r.log.LogAttrs(context.Background(), kind.level, "repeated engine messages omitted", slog.Int("count", one.count-maxRepeats), slog.String("last", one.last))
		}
	}
}

func (r *logLimiter) flush() { r.expire(time.Now().Add(repeatWindow)) }

// plainWords drops names, numbers and addresses, to group similar lines. Format strings cannot serve, as they contain names.
func plainWords(text string) string {
	const longestWord = 20
	var words strings.Builder
	for word := range strings.FieldsSeq(text) {
		word = strings.TrimRight(word, ",.:")
		if len(word) <= longestWord && !strings.ContainsFunc(word, func(c rune) bool { return (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') }) {
			words.WriteString(word)
		}
	}
	return words.String()
}
