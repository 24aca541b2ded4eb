package tenancy

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"
)

// MemoryUse is a purpose for which a node holds memory on behalf of a project. Each has its own pool, so one use cannot starve another.
type MemoryUse uint8

const (
	// MemoryGroups is the state of coordinators, consumer groups and forwarders, including the messages that they track.
	MemoryGroups MemoryUse = iota
	// MemoryReadAhead is message bodies that were read before a consumer requested them.
	MemoryReadAhead
	// MemoryConsumers is the durable consumers of the groups that the node coordinates.
	MemoryConsumers
	// MemoryRequests is the bodies of the requests in progress.
	MemoryRequests
	// MemoryResponses is responses that clients have not finished reading.
	MemoryResponses
	// MemoryParsing is the work on files and expressions that a client supplies.
	MemoryParsing
	// MemoryFilters is compiled filters.
	MemoryFilters
	// MemoryCaches is data that the node can read again or do without.
	MemoryCaches
	// MemoryStorage estimates the embedded server's memory for streams, recent writes and deduplication IDs, and the key store's mirror.
	MemoryStorage
	memoryUses
)

// memoryPools gives each use its name, and the part of the node's budget that all projects share.
var memoryPools = [memoryUses]struct {
	name     string
	divisor  int64
	optional bool // the pool is empty under pressure
}{
	MemoryGroups:    {"groups", 8, false},
	MemoryReadAhead: {"read_ahead", 16, true},
	MemoryConsumers: {"consumers", 32, true},
	MemoryRequests:  {"requests", 8, false},
	MemoryResponses: {"responses", 16, false},
	MemoryParsing:   {"parsing", 8, false},
	MemoryFilters:   {"filters", 16, false},
	MemoryCaches:    {"caches", 32, true},
	MemoryStorage:   {"storage", 1, false}, // only pressure limits it
}

// String returns the name of the use in metrics.
func (u MemoryUse) String() string { return memoryPools[u].name }

// ErrMemoryBudget means that a project has to wait for memory. The request can be retried.
var ErrMemoryBudget = errors.New("the project has reached its memory budget")

const (
	// reserveWait is how long Reserve waits for memory.
	reserveWait = 2 * time.Second
	// smallReservation is the amount that each project can reserve even if others have exhausted the pool.
	smallReservation = 2 << 20
	unlimitedMemory  = 1 << 50
)

// MemoryLedger records how much of one node's memory each project holds. A nil ledger records nothing and allows everything.
type MemoryLedger struct {
	budget   int64
	pressure atomic.Bool
	delayed  atomic.Int64 // see DelayedSends
	totals   [memoryUses]atomic.Int64
	accounts sync.Map // *MemoryAccount by ProjectID
}

func NewMemoryLedger(nodeBudget int64) *MemoryLedger { return &MemoryLedger{budget: nodeBudget} }

// Account returns the project's account, which callers may keep. The project must be authenticated, because accounts are never removed.
func (l *MemoryLedger) Account(id ProjectID) *MemoryAccount {
	if l == nil {
		return nil
	}
	a, ok := l.accounts.Load(id)
	if !ok {
		a, _ = l.accounts.LoadOrStore(id, &MemoryAccount{ledger: l})
	}
	return a.(*MemoryAccount)
}

func (l *MemoryLedger) pool(use MemoryUse) int64 {
	if memoryPools[use].optional && l.pressure.Load() {
		return 0
	}
	return l.budget / memoryPools[use].divisor
}

// MemoryAccount is one project's part of a ledger. A nil account records nothing and allows everything.
type MemoryAccount struct {
	ledger *MemoryLedger
	held   [memoryUses]atomic.Int64

	throttled                atomic.Bool
	writtenBytes, writtenIDs atomic.Int64 // since TakeWrites

	mu         sync.Mutex
	released   chan struct{} // closed when a reservation ends; nil without waiters
	pacedUntil time.Time     // see Pace
}

// Add records that the project holds more bytes, or fewer if bytes is negative. It ignores the limit.
func (a *MemoryAccount) Add(use MemoryUse, bytes int64) {
	if a != nil && bytes != 0 {
		a.held[use].Add(bytes)
		a.ledger.totals[use].Add(bytes)
	}
}

// Set changes one holder's charge to bytes. The holder keeps its charge in *charged, and serializes its calls.
func (a *MemoryAccount) Set(use MemoryUse, charged *int64, bytes int64) {
	a.Add(use, bytes-*charged)
	*charged = bytes
}

// TryAdd is Add if the bytes fit within the limit, and reports whether they do.
func (a *MemoryAccount) TryAdd(use MemoryUse, bytes int64) bool {
	a.Add(use, bytes)
	if a.Free(use) < 0 {
		a.Add(use, -bytes)
		return false
	}
	return true
}

// Held returns the bytes that the project holds.
func (a *MemoryAccount) Held(use MemoryUse) int64 {
	if a == nil {
		return 0
	}
	return a.held[use].Load()
}

// Pool returns the bytes that all projects share.
func (a *MemoryAccount) Pool(use MemoryUse) int64 {
	if a == nil {
		return unlimitedMemory
	}
	return a.ledger.pool(use)
}

// Limit returns the bytes that the project may hold now: half of what the other projects leave of the pool. Busy projects therefore
// converge on equal shares, and always leave one share for a newcomer.
func (a *MemoryAccount) Limit(use MemoryUse) int64 {
	if a == nil {
		return unlimitedMemory
	}
	others := a.ledger.totals[use].Load() - a.Held(use)
	return max(a.ledger.pool(use)-others, 0) / 2
}

// Free returns Limit minus Held. A cache must shrink while this is negative.
func (a *MemoryAccount) Free(use MemoryUse) int64 { return a.Limit(use) - a.Held(use) }

// Reserve charges memory for the duration of a request. It waits briefly for the project's other reservations to end, and then returns
// ErrMemoryBudget. A project's only reservation may exceed its limit, unless it is large and the pool is exhausted. A small budget
// therefore slows large requests down but does not exclude them. The caller must call release; further calls have no effect.
func (a *MemoryAccount) Reserve(ctx context.Context, use MemoryUse, bytes int64) (release func(), err error) {
	if a == nil {
		return func() {}, nil
	}
	var timeout <-chan time.Time
	for {
		released := a.tryReserve(use, bytes)
		if released == nil {
			return sync.OnceFunc(func() { a.release(use, bytes) }), nil
		}
		if timeout == nil {
			timeout = time.After(reserveWait)
		}
		select {
		case <-released:
		case <-time.After(reserveWait / 20): // another project may have released memory
		case <-timeout:
			return nil, ErrMemoryBudget
		case <-ctx.Done():
			return nil, ErrMemoryBudget
		}
	}
}

// tryReserve returns nil if it has charged the bytes, and otherwise a channel that the next release closes.
func (a *MemoryAccount) tryReserve(use MemoryUse, bytes int64) <-chan struct{} {
	a.mu.Lock()
	defer a.mu.Unlock()
	if bytes <= a.Free(use) || a.Held(use) == 0 && (a.Limit(use) > 0 || bytes <= smallReservation) {
		a.Add(use, bytes)
		return nil
	}
	if a.released == nil {
		a.released = make(chan struct{})
	}
	return a.released
}

func (a *MemoryAccount) release(use MemoryUse, bytes int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.Add(use, -bytes)
	if a.released != nil {
		close(a.released)
		a.released = nil
	}
}

// MemoryCharge is the memory that one project holds for one use.
type MemoryCharge struct {
	Project ProjectID
	Use     MemoryUse
	Bytes   int64
	Limit   int64 // 0 for MemoryStorage, which has none
}

// Charges returns all charges above zero, in no order.
func (l *MemoryLedger) Charges() (all []MemoryCharge) {
	if l == nil {
		return nil
	}
	for id, a := range l.all {
		for use := range memoryUses {
			c := MemoryCharge{Project: id, Use: use, Bytes: a.Held(use)}
			if use != MemoryStorage {
				c.Limit = a.Limit(use)
			}
			if c.Bytes > 0 {
				all = append(all, c)
			}
		}
	}
	return all
}

func (l *MemoryLedger) all(yield func(ProjectID, *MemoryAccount) bool) {
	l.accounts.Range(func(id, a any) bool { return yield(id.(ProjectID), a.(*MemoryAccount)) })
}
