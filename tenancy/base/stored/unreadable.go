package stored

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// ErrUnreadable means that a record exists but this version cannot read it.
var ErrUnreadable = errors.New("the record is unreadable: it is corrupt or was written by a newer version")

// Unreadable lists the records that this node cannot read, because they are corrupt or of a newer version. They are never overwritten, and
// their objects cannot be used. It is safe for concurrent use, and may be nil.
type Unreadable struct {
	log *slog.Logger

	some atomic.Bool // whether all has records; saves the lock in the usual case
	mu   sync.Mutex
	all  map[string]time.Time // until when they are listed; zero is until they can be read
}

const metFor = time.Hour

// NewUnreadable returns an empty list. It logs when a record is added or can be read again.
func NewUnreadable(log *slog.Logger) *Unreadable {
	return &Unreadable{log: log, all: make(map[string]time.Time)}
}

// Note takes and returns the result of reading a record, such as "project 8f14…". It is for callers that read after every change.
func (u *Unreadable) Note(record string, err error) error { return u.note(record, err, 0) }

// Met is Note for callers that read on demand. They do not notice a deletion, so the record is listed for an hour.
func (u *Unreadable) Met(record string, err error) error { return u.note(record, err, metFor) }

func (u *Unreadable) note(record string, err error, ttl time.Duration) error {
	if u == nil || err == nil && !u.some.Load() {
		return err
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.prune()
	_, known := u.all[record]
	if err != nil {
		u.all[record] = time.Time{}
		if ttl > 0 {
			u.all[record] = time.Now().Add(ttl)
		}
	} else {
		delete(u.all, record)
	}
	switch {
	case err != nil && !known:
		u.log.LogAttrs(context.Background(), slog.LevelError, "unreadable record; its resource is unavailable",
			slog.String("record", record), slog.Any("err", err))
	case err == nil && known:
		u.log.LogAttrs(context.Background(), slog.LevelInfo, "record is readable again", slog.String("record", record))
	}
	u.some.Store(len(u.all) > 0)
	return err
}

// prune removes the records whose time is over. The caller holds the lock.
func (u *Unreadable) prune() {
	now := time.Now()
	maps.DeleteFunc(u.all, func(_ string, until time.Time) bool { return !until.IsZero() && !now.Before(until) })
}

// Forget removes the records whose names begin with the prefix.
func (u *Unreadable) Forget(prefix string) {
	if u == nil {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	maps.DeleteFunc(u.all, func(record string, _ time.Time) bool { return strings.HasPrefix(record, prefix) })
	u.some.Store(len(u.all) > 0)
}

// Records returns the names, sorted.
func (u *Unreadable) Records() []string {
	if u == nil {
		return nil
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.prune()
	return slices.Sorted(maps.Keys(u.all))
}
