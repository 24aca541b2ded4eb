package consumers

import (
	"cmp"
	"container/list"
	"slices"
	"sync"
	"time"

	"dms/mapping/domain"
)

const (
	// Remembered is for how long an inactive caller is remembered.
	Remembered = time.Hour
	// maxOfGroup and most are how many callers are remembered. Who was active last stays.
	maxOfGroup = 100
	most       = 10_000
	// maxHeldOfGroup and maxHeld limit the tracked batches. A group may have at most 10,000 messages in flight.
	maxHeldOfGroup = 2_000
	maxHeld        = 20_000
)

// Memory tracks the consumers of one node. Use New.
type Memory struct {
	started time.Time

	mu     sync.Mutex
	groups map[domain.GroupRef]*group
	recent *list.List       // of *caller, who was there last first
	held   map[string]*hold // by the ID of the batch
	lost   time.Time        // callers who were last there before this may be forgotten
	news   []Update
}

type group struct {
	ref     domain.GroupRef
	callers map[domain.Caller]*caller
	held    int       // batches
	lost    time.Time // as for all groups
	blind   time.Time // until then more may be in flight than is remembered
}

type caller struct {
	domain.Caller
	userAgent     string // of the latest poll
	group         *group
	waiting       int
	polled, acked time.Time
	seen          time.Time
	held          map[string]*hold
	at            *list.Element // nil once it is forgotten
}

// hold is a batch that a caller was given.
type hold struct {
	by    *caller
	since time.Time
	until []int64 // by index, in Unix milliseconds; 0 is settled or released
}

func New() *Memory {
	return &Memory{
		started: time.Now(), groups: make(map[domain.GroupRef]*group), recent: list.New(), held: make(map[string]*hold),
	}
}

// Poll is one request for messages.
type Poll struct {
	m  *Memory
	by *caller
}

// Polls records that a caller waits for messages, until a method of Poll is called.
func (m *Memory) Polls(ref domain.GroupRef, by domain.Caller) *Poll {
	now := time.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	c := m.meet(ref, by, now)
	c.waiting++
	c.polled, c.userAgent = now, by.UserAgent
	return &Poll{m, c}
}

// Gets ends a poll with a batch of n messages, or none, whose visibility timeout ends at until.
func (p *Poll) Gets(batch string, n int, until time.Time) {
	now := time.Now()
	p.m.mu.Lock()
	defer p.m.mu.Unlock()
	p.by.waiting--
	c := p.m.meet(p.by.group.ref, p.by.Caller, now) // others may have pushed it out while it waited
	c.polled, c.userAgent = now, p.by.userAgent
	if n > 0 {
		p.m.hold(batch, c, n, now, until)
	}
}

// Rejected ends a poll of a group that does not exist. The poll is not recorded.
func (p *Poll) Rejected() {
	p.m.mu.Lock()
	defer p.m.mu.Unlock()
	p.m.drop(p.by)
}

// Acknowledges records a successful acknowledgement of the caller.
func (m *Memory) Acknowledges(ref domain.GroupRef, by domain.Caller) {
	now := time.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.meet(ref, by, now).acked = now
}

// meet returns the caller and marks it active; a new one may evict another. This method and those below need m.mu.
func (m *Memory) meet(ref domain.GroupRef, by domain.Caller, now time.Time) *caller {
	by = keyOf(by)
	g := m.groups[ref]
	if g != nil && g.callers[by] != nil {
		c := g.callers[by]
		c.seen = now
		m.recent.MoveToFront(c.at)
		return c
	}
	if g != nil && len(g.callers) >= maxOfGroup {
		last := g.last()
		g.lost = last.seen
		m.drop(last)
	}
	if m.recent.Len() >= most {
		last := m.recent.Back().Value.(*caller)
		m.lost = last.seen
		m.drop(last)
	}
	if g = m.groups[ref]; g == nil {
		g = &group{ref: ref, callers: make(map[domain.Caller]*caller)}
		m.groups[ref] = g
	}
	c := &caller{Caller: by, group: g, seen: now, held: make(map[string]*hold)}
	c.at = m.recent.PushFront(c)
	g.callers[by] = c
	return c
}

// keyOf returns the part of a caller that identifies a consumer.
func keyOf(c domain.Caller) domain.Caller {
	c.UserAgent = ""
	return c
}

// last returns the caller who has been inactive for longest.
func (g *group) last() (last *caller) {
	for _, c := range g.callers {
		if last == nil || c.seen.Before(last.seen) {
			last = c
		}
	}
	return last
}

// drop removes a caller and its batches.
func (m *Memory) drop(c *caller) {
	if c.at == nil {
		return
	}
	for batch, h := range c.held {
		m.release(batch, h)
	}
	m.recent.Remove(c.at)
	c.at = nil
	delete(c.group.callers, c.Caller)
	if len(c.group.callers) == 0 {
		delete(m.groups, c.group.ref)
	}
}

func (m *Memory) hold(batch string, by *caller, n int, now, until time.Time) {
	if earlier := m.held[batch]; earlier != nil { // the client has repeated its receive
		m.release(batch, earlier)
	}
	if by.group.held >= maxHeldOfGroup || len(m.held) >= maxHeld {
		by.group.blind = latest(by.group.blind, until)
		return
	}
	h := &hold{by: by, since: now, until: make([]int64, n)}
	for place := range n {
		h.until[place] = until.UnixMilli()
	}
	m.held[batch], by.held[batch] = h, h
	by.group.held++
}

func (m *Memory) release(batch string, h *hold) {
	delete(m.held, batch)
	delete(h.by.held, batch)
	h.by.group.held--
}

// inFlight returns how many messages of the batch are in flight, and until which Unix millisecond.
func (h *hold) inFlight(now time.Time) (n int, until int64) {
	for _, t := range h.until {
		if t > now.UnixMilli() {
			n++
			until = max(until, t)
		}
	}
	return n, until
}

// Forget removes expired entries. Call it every few seconds.
func (m *Memory) Forget() {
	now := time.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	for batch, h := range m.held {
		if n, _ := h.inFlight(now); n == 0 {
			m.release(batch, h)
		}
	}
	for e := m.recent.Back(); e != nil; {
		c := e.Value.(*caller)
		if now.Sub(c.seen) <= Remembered {
			break
		}
		e = e.Prev()
		if len(c.held) == 0 {
			m.drop(c)
		}
	}
}

// Consumers lists who consumes from a group through this node, in no order.
func (m *Memory) Consumers(ref domain.GroupRef) domain.Consumers {
	now := time.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	out := domain.Consumers{Since: latest(m.started, m.lost, now.Add(-Remembered)), Complete: true}
	g := m.groups[ref]
	if g == nil {
		return out
	}
	out.Since, out.Complete = latest(out.Since, g.lost), !now.Before(g.blind)
	for _, c := range g.callers {
		one := domain.Consumer{Caller: c.Caller, Waiting: c.waiting, Polled: c.polled, Acked: c.acked}
		one.UserAgent = c.userAgent
		for _, h := range c.held {
			if n, until := h.inFlight(now); n > 0 {
				add(&one, domain.Consumer{InFlight: n, Since: h.since, Until: time.UnixMilli(until)})
			}
		}
		out.Consumers = append(out.Consumers, one)
	}
	return out
}

// Merge combines the lists of all nodes, most recently active consumer first. It is incomplete if a node has not responded.
func Merge(told []domain.Consumers, nodes int) domain.Consumers {
	out := domain.Consumers{Complete: len(told) >= nodes}
	all := make(map[domain.Caller]*domain.Consumer)
	for _, t := range told {
		out.Since, out.Complete = latest(out.Since, t.Since), out.Complete && t.Complete
		for _, c := range t.Consumers {
			if known := all[keyOf(c.Caller)]; known != nil {
				add(known, c)
			} else {
				all[keyOf(c.Caller)] = &c
			}
		}
	}
	for _, c := range all {
		out.Consumers = append(out.Consumers, *c)
	}
	slices.SortFunc(out.Consumers, func(a, b domain.Consumer) int {
		return cmp.Or(latest(b.Polled, b.Acked).Compare(latest(a.Polled, a.Acked)),
			cmp.Compare(a.Actor.Subject, b.Actor.Subject), cmp.Compare(a.Address, b.Address))
	})
	return out
}

// add adds the numbers of another list to those of the same caller.
func add(known *domain.Consumer, c domain.Consumer) {
	if c.Polled.After(known.Polled) {
		known.UserAgent = c.UserAgent
	}
	known.Waiting += c.Waiting
	known.InFlight += c.InFlight
	known.Polled, known.Acked, known.Until = latest(known.Polled, c.Polled), latest(known.Acked, c.Acked), latest(known.Until, c.Until)
	if known.Since.IsZero() || !c.Since.IsZero() && c.Since.Before(known.Since) {
		known.Since = c.Since
	}
}

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }
