// Package idle holds the polls that wait for a hibernated queue to resume.
package idle

import (
	"context"
	"errors"
	"maps"
	"sync"

	"dms/mapping/domain"
)

// Polls are one project's waiting polls on this node. The zero value is ready for use.
type Polls struct {
	mu       sync.Mutex
	queues   map[domain.QueueID]*queue
	groups   map[domain.GroupID]int // waiting consumers
	waiting  int
	watching bool
}

// queue exists from a poll of a queue until the next change of its record, also between polls.
type queue struct {
	changed   chan struct{}
	confirmed bool
}

// A Poll waits for a change of one queue's record.
type Poll struct {
	// Changed is closed when the record may have changed since the call of Add.
	Changed <-chan struct{}
	// Confirmed means that an earlier poll has found the queue hibernated, and that the record has not changed since.
	Confirmed bool
	// MustWatch means that the caller has to start the project's check for lost notifications; see KeepWatching.
	MustWatch bool

	polls *Polls
	queue *queue
	group domain.GroupID
}

// Add registers a poll. The caller reads the queue's record afterwards, so that it misses no change, and must call End.
// group is empty unless the poll counts as a waiting consumer.
func (p *Polls) Add(id domain.QueueID, group domain.GroupID) Poll {
	p.mu.Lock()
	defer p.mu.Unlock()
	mustWatch := !p.watching
	if mustWatch {
		p.watching, p.queues, p.groups = true, make(map[domain.QueueID]*queue), make(map[domain.GroupID]int)
	}
	q := p.queues[id]
	if q == nil {
		q = &queue{changed: make(chan struct{})}
		p.queues[id] = q
	}
	p.waiting++
	p.groups[group]++
	return Poll{Changed: q.changed, Confirmed: q.confirmed, MustWatch: mustWatch, polls: p, queue: q, group: group}
}

// Confirm records that the queue was hibernated at some moment after the call of Add.
func (p Poll) Confirm() {
	p.polls.mu.Lock()
	defer p.polls.mu.Unlock()
	p.queue.confirmed = true
}

func (p Poll) End() {
	p.polls.mu.Lock()
	defer p.polls.mu.Unlock()
	p.polls.waiting--
	if p.polls.groups[p.group]--; p.polls.groups[p.group] == 0 {
		delete(p.polls.groups, p.group)
	}
}

// Wake ends the wait of a queue's polls.
func (p *Polls) Wake(id domain.QueueID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if q := p.queues[id]; q != nil {
		close(q.changed)
		delete(p.queues, id)
	}
}

// WakeAll ends the wait of all polls.
func (p *Polls) WakeAll() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, q := range p.queues {
		close(q.changed)
	}
	clear(p.queues)
}

// KeepWatching reports whether any poll waits. If none does, it drops all confirmations, and the caller stops its check.
func (p *Polls) KeepWatching() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.watching = p.waiting > 0; !p.watching {
		p.queues, p.groups = nil, nil
	}
	return p.watching
}

// Consumers returns the number of waiting consumers of each group.
func (p *Polls) Consumers() map[domain.GroupID]int {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := maps.Clone(p.groups)
	delete(all, "")
	return all
}

// ErrHibernated is the result of a passive request to a hibernated queue.
var ErrHibernated = errors.New("the queue is hibernated")

type passiveKey struct{}

// Passive returns a context for requests to a coordinator that must not resume its queue.
func Passive(ctx context.Context) context.Context { return context.WithValue(ctx, passiveKey{}, true) }

// IsPassive reports whether ctx derives from Passive.
func IsPassive(ctx context.Context) bool { return ctx.Value(passiveKey{}) != nil }
