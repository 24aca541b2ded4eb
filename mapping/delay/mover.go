package delay

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"dms/mapping/domain"
	"dms/mapping/quota"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"
)

// quotaRetryPause is when a move is retried that failed because the project is full.
const quotaRetryPause = 5 * time.Second

// Config is what a Mover needs. The Mover holds no lock while it calls ReadBySeq or OnStored.
type Config struct {
	Queue   *store.Queue
	Storage Storage
	Memory  *tenancy.MemoryAccount
	Warn    Logger
	// Spawn starts a goroutine. It must not block.
	Spawn func(func())
	// ReadBySeq reads messages by sequence, and omits those that were deleted.
	ReadBySeq func(ctx context.Context, stream, filter string, seqs []uint64) ([]jsclient.Message, error)
	// OnStored is called after each attempt to store messages in the queue.
	OnStored func(domain.QueueID, store.Results)
	// Transfer, if set, runs the move of each batch. It may postpone it.
	Transfer func(context.Context, func() error) error
}

func (c *Config) transfer(ctx context.Context, move func() error) error {
	if c.Transfer == nil {
		return move()
	}
	return c.Transfer(ctx, move)
}

// Notice reports a change to a queue's delayed messages, also to another node. The zero value means that some are about to be stored.
type Notice struct {
	Due      int64  `json:"due,omitempty"`       // when the first stored message is due, Unix milliseconds
	Purged   bool   `json:"purged,omitempty"`    // all delayed messages were purged
	PurgedTo uint64 `json:"purged_to,omitempty"` // the last purged sequence; a lagging replica still returns those messages
	// Hold is a random ID of a purge. The mover starts no batch until it gets that ID again with Purged, or for HoldLimit.
	Hold string `json:"hold,omitempty"`
}

// HoldLimit is how long due messages wait for a purge whose node has failed.
const HoldLimit = 30 * time.Second

// A hold is what the mover knows of a purge. It outlasts the purge, so that a repeated notice has the same result.
type hold struct {
	until    time.Time
	released bool
}

var errPurging = errors.New("the queue's delayed messages are being purged")

// A Mover publishes one queue's delayed messages when they become due. It publishes before it deletes, under the message's
// own ID, so a retry within the deduplication window stores nothing twice. Its goroutine runs only while it is Active.
type Mover struct {
	config Config
	wake   chan struct{}
	moving chan struct{} // holds a value while a batch is being moved

	// mu guards the fields below. Callers of Notify and Active may hold their own locks: only Config.Spawn runs under mu.
	mu          sync.Mutex
	active      bool
	nextDue     time.Time // the earliest due time that was announced since the last scan
	activeUntil time.Time // announced messages may arrive until then
	purged      bool      // the timetable must be discarded
	purgedTo    uint64
	holds       map[string]hold // by Notice.Hold
}

func NewMover(c Config) *Mover {
	m := &Mover{config: c, wake: make(chan struct{}, 1), moving: make(chan struct{}, 1), holds: make(map[string]hold)}
	m.config.Transfer = func(ctx context.Context, move func() error) error {
		return c.transfer(ctx, func() error { return m.unlessPurging(move) })
	}
	return m
}

// unlessPurging moves one batch, unless a purge may remove its messages, or has removed them since the timetable read them.
func (m *Mover) unlessPurging(move func() error) error {
	m.moving <- struct{}{}
	defer func() { <-m.moving }()
	m.mu.Lock()
	purging := m.purged
	for _, h := range m.holds {
		purging = purging || !h.released && time.Now().Before(h.until)
	}
	m.mu.Unlock()
	if purging {
		return errPurging
	}
	return move()
}

// AwaitBatch waits for the batch that is being moved. After a notice about a purge, no earlier message enters the queue from then on.
func (m *Mover) AwaitBatch(ctx context.Context) error {
	select {
	case m.moving <- struct{}{}:
		<-m.moving
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Active reports whether the queue may have delayed messages.
func (m *Mover) Active() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.active
}

// Notify applies a notice. When it returns, the mover is Active for at least a minute, so the caller can journal that the
// queue has pending work. The mover stops when ctx ends; all calls must pass the same context.
// Notify returns false if n ends a purge whose hold this mover lacks. Messages that the purge has counted may then have been moved.
func (m *Mover) Notify(ctx context.Context, n Notice) (held bool) {
	from := time.Now()
	if n.Due > 0 {
		from = time.UnixMilli(n.Due)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	held = n.Hold == "" || m.applyHold(n)
	m.purged = m.purged || n.Purged
	m.purgedTo = max(m.purgedTo, n.PurgedTo)
	m.activeUntil = time.Now().Add(arrivalWindow)
	if n.Due != 0 || n.Purged || !m.active { // a scan costs several requests to all NATS servers
		m.scanFrom(ctx, from)
	}
	return held
}

// applyHold begins or releases a hold, and returns false if the hold to release is unknown or has expired. The caller holds m.mu.
func (m *Mover) applyHold(n Notice) bool {
	now := time.Now()
	maps.DeleteFunc(m.holds, func(_ string, h hold) bool { return !now.Before(h.until) })
	h, known := m.holds[n.Hold]
	switch {
	case known:
		m.holds[n.Hold] = hold{h.until, h.released || n.Purged}
	case !n.Purged:
		m.holds[n.Hold] = hold{until: now.Add(HoldLimit)}
	}
	return known || !n.Purged
}

// Resume activates the mover if the queue already has delayed messages. It blocks until it knows, or ctx ends.
func (m *Mover) Resume(ctx context.Context) {
	c := &m.config
	for backoff := tick.NewBackoff(jsclient.FirstPause, jsclient.LongestPause); ; {
		filter := schema.DelayFilter(c.Queue.Ref.Queue)
		first, err := c.Storage.Next(ctx, schema.DelayStream, filter, 1)
		if err == nil && first == nil {
			return
		}
		var from time.Time
		if err == nil {
			from, err = earliestDue(ctx, c.Storage, filter, first.Stored)
		}
		if err == nil {
			m.mu.Lock()
			m.scanFrom(ctx, from)
			m.mu.Unlock()
			return
		}
		if ctx.Err() != nil {
			return
		}
		c.Warn.Warn(ctx, "failed to scan for delayed messages; retrying", store.ErrAttr(err))
		if !backoff.Wait(ctx) {
			return
		}
	}
}

// scanFrom makes the mover look for messages that are due at from or later. The caller holds m.mu.
func (m *Mover) scanFrom(ctx context.Context, from time.Time) {
	if !m.active || from.Before(m.nextDue) {
		m.nextDue = from
	}
	if !m.active {
		m.active = true
		m.config.Spawn(func() { m.run(ctx) })
	}
	select {
	case m.wake <- struct{}{}:
	default: // a wakeup is already pending
	}
}

// run moves messages until none are left. If ctx ends first, the mover stays Active, so the last journal page requests a successor.
func (m *Mover) run(ctx context.Context) {
	t := newTimetable(&m.config, time.Time{})
	defer t.release()
	for ctx.Err() == nil {
		m.applyNotices(&t)
		next, err := t.move(ctx)
		t.charge()
		if errors.Is(err, errPurging) { // the purge's last notice ends the wait early
			next = time.Now().Add(time.Second)
		} else if err != nil {
			if ctx.Err() != nil {
				return
			}
			m.config.Warn.Warn(ctx, "failed to move due messages into their queue; retrying", store.ErrAttr(err))
			next = time.Now().Add(time.Second)
			if quota.NoSpace(store.ToError(err)) {
				next = time.Now().Add(quotaRetryPause)
			}
		}
		if next.IsZero() {
			if next = m.deactivate(); next.IsZero() {
				return
			}
		}
		m.awaitDue(ctx, next)
	}
}

// applyNotices passes the notices since the last scan to the timetable.
func (m *Mover) applyNotices(t *timetable) {
	m.mu.Lock()
	if from := m.nextDue.Truncate(schema.SlotLength); t.from.IsZero() || from.Before(t.from) {
		t.from = from
	}
	m.nextDue = time.Now().Add(schema.SlotHour) // until a notice lowers it
	purged, purgedTo := m.purged, m.purgedTo
	m.purged = false
	m.mu.Unlock()
	if purged {
		t.release()
		*t = newTimetable(t.config, t.from)
	}
	t.purged = purgedTo
}

// awaitDue waits until next, or until a notice needs an earlier scan. A message that is due after next does not, because
// a scan costs time in proportion to all delayed messages.
func (m *Mover) awaitDue(ctx context.Context, next time.Time) {
	timer := time.NewTimer(time.Until(next))
	defer timer.Stop()
	for urgent := false; !urgent; {
		select {
		case <-timer.C:
			return
		case <-ctx.Done():
			return
		case <-m.wake:
		}
		m.mu.Lock()
		urgent = m.purged || m.nextDue.Before(next)
		m.mu.Unlock()
	}
}

// deactivate returns the zero time if it succeeds. While announced messages may still arrive, it returns when to scan again.
func (m *Mover) deactivate() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	if time.Now().Before(m.activeUntil) {
		return m.activeUntil
	}
	m.active = false
	return time.Time{}
}
