package keystore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"dms/tenancy"
	"dms/tenancy/auth/accesskey"
	"dms/tenancy/base/seal"
	"dms/tenancy/base/stored"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"
	"dms/tenancy/storage/kv"

	"github.com/nats-io/nats.go"
)

const (
	// refreshEvery is how often a node polls the leader for changes.
	refreshEvery = time.Second
	// Unknown keys cause extra polls, at most one per freshEvery. Their callers wait up to freshWithin.
	freshEvery  = 100 * time.Millisecond
	freshWithin = 2 * time.Second
	// maintainWithin limits one round of background writes.
	maintainWithin = 10 * time.Second
	// pruneEvery is the interval between passes over the whole mirror, during which authentication waits.
	pruneEvery = 10 * time.Second
	// After startOverAfter without responses, a node rereads all records, as it may have missed tombstones. It is below markTTL.
	startOverAfter = time.Hour
	openWithin     = time.Minute
	// rereadEvery is the pause before a record is read again after a conflict.
	rereadEvery = 200 * time.Millisecond
)

type Options struct {
	// Conn is a connection to the service's own account. The store does not close it.
	Conn *nats.Conn
	// Sealing are the keys that seal stored secrets: the first one seals, all can open.
	Sealing []seal.Key
	// Configured keys are in the configuration. Users cannot change them.
	Configured []accesskey.Key
	// MaxTTL limits the lifetime of keys that are created or changed; 0 means no limit.
	MaxTTL time.Duration
	Now    func() time.Time // nil means time.Now
	// Unreadable lists keys that cannot be used; it may be nil.
	Unreadable *stored.Unreadable
	Log        *slog.Logger          // nil discards
	Memory     *tenancy.MemoryLedger // is charged for the mirror; it may be nil
}

// Store keeps access keys and revocations. It is safe for concurrent use. The caller must close it.
type Store struct {
	opts   Options
	log    *slog.Logger
	bucket *kv.Bucket
	boxes  *seal.Sealer
	stop   context.CancelFunc
	done   chan struct{} // closed when the background goroutines have exited

	// scanning lets only one scan run at a time. It is taken before mu, and mu before usage.mu.
	scanning jsclient.Turn
	scanned  time.Time // when the last successful scan began; guarded by scanning

	mu         sync.RWMutex
	configured accesskey.Set // replaced as a whole
	mirror     *mirror
	short      []kv.Record                 // revocations that would end before their token
	charged    map[tenancy.ProjectID]int64 // see chargeMemory

	usage usage

	wake    chan struct{} // has a value while a caller waits for a scan
	waiting sync.Mutex
	round   chan struct{} // closed after the next scan; guarded by waiting
}

type mirror struct {
	next    uint64 // first revision that was not scanned yet; guarded by Store.scanning
	keys    map[string]entry
	revoked map[string]revocation
	used    map[string]time.Time
	ledger  ledger
	pruned  time.Time
}

func newMirror() *mirror {
	return &mirror{next: 1, keys: make(map[string]entry), revoked: make(map[string]revocation), used: make(map[string]time.Time), ledger: newLedger()}
}

// Open reads all records, and creates the bucket if there is none. It tries until ctx ends, or the cluster stops responding.
func Open(ctx context.Context, o Options) (*Store, error) {
	if o.Conn == nil {
		return nil, errors.New("keystore needs a connection")
	}
	if o.MaxTTL < 0 {
		return nil, fmt.Errorf("keystore: invalid maximum key lifetime %s", o.MaxTTL)
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	boxes, err := seal.New(o.Sealing)
	if err != nil {
		return nil, fmt.Errorf("keystore: %w", err)
	}
	configured, err := accesskey.NewSet(o.Configured)
	if err != nil {
		return nil, err
	}
	opening, cancel := context.WithTimeout(ctx, openWithin)
	defer cancel()
	b, err := kv.Open(opening, o.Conn, bucket())
	if err != nil {
		return nil, fmt.Errorf("open keystore: %w", err)
	}
	ttl, stop := context.WithCancel(context.Background())
	s := &Store{
		opts: o, log: o.Log.With("component", "keystore"), bucket: b, boxes: boxes, configured: configured,
		stop: stop, done: make(chan struct{}), mirror: newMirror(), usage: newUsage(),
		wake: make(chan struct{}, 1),
	}
	if err := s.scan(ctx); err != nil {
		stop()
		return nil, fmt.Errorf("open keystore: %w", err)
	}
	go func() { // until Close
		defer close(s.done)
		var writer sync.WaitGroup
		writer.Go(func() { s.maintain(ttl) })
		s.refresh(ttl)
		writer.Wait()
	}()
	return s, nil
}

// Configure replaces the keys of the configuration.
func (s *Store) Configure(keys []accesskey.Key) error {
	set, err := accesskey.NewSet(keys)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.configured = set
	return nil
}

// IsConfigured reports whether an access key is in the configuration.
func (s *Store) IsConfigured(id string) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	_, ok := s.configured.AccessKey(id)
	return ok
}

// Close stops the refreshing and waits for its end.
func (s *Store) Close() {
	s.stop()
	<-s.done
}

// scan brings the mirror up to date as of the call. Concurrent callers share one scan.
func (s *Store) scan(ctx context.Context) (err error) {
	called := time.Now()
	if err := s.scanning.Take(ctx); err != nil {
		return err
	}
	defer s.scanning.End()
	if s.scanned.After(called) {
		return nil
	}
	m, began := s.mirror, time.Now()
	if !s.scanned.IsZero() && time.Since(s.scanned) > startOverAfter {
		m = newMirror()
	}
	if m.next, err = s.bucket.Scan(ctx, m.next, func(i kv.Record) { s.note(m, i) }); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mirror, s.scanned = m, began
	if now := s.opts.Now(); now.Sub(m.pruned).Abs() >= pruneEvery {
		m.prune(now)
		s.chargeMemory()
	}
	return nil
}

// Fresh refreshes the mirror, waiting at most two seconds. Concurrent callers share a request to the leader, at most ten a second.
func (s *Store) Fresh() {
	s.waiting.Lock()
	if s.round == nil {
		s.round = make(chan struct{})
	}
	round := s.round
	s.waiting.Unlock()
	select {
	case s.wake <- struct{}{}:
	default:
	}
	select {
	case <-round:
	case <-s.done:
	case <-time.After(freshWithin):
	}
}

func (s *Store) refresh(ctx context.Context) {
	ticker := time.NewTicker(refreshEvery)
	defer ticker.Stop()
	pace := time.NewTimer(0)
	defer pace.Stop()
	failing := false
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		case <-s.wake:
			select {
			case <-ctx.Done():
				return
			case <-pace.C:
			}
		}
		pace.Reset(freshEvery)
		s.waiting.Lock()
		round := s.round
		s.round = nil
		s.waiting.Unlock()
		err := s.scan(ctx)
		if round != nil {
			close(round)
		}
		if err != nil && ctx.Err() == nil && !failing { // logged once for each outage
			s.log.LogAttrs(ctx, slog.LevelWarn, "failed to refresh access keys and revocations", slog.Any("error", err))
		}
		failing = err != nil
	}
}

// maintain performs the store's own writes until ctx ends. It runs beside refresh, so that these writes delay no revocation.
func (s *Store) maintain(ctx context.Context) {
	failing := false
	for range tick.Every(ctx, refreshEvery) {
		round, cancel := context.WithTimeout(ctx, maintainWithin)
		err := errors.Join(s.prolong(round), s.flushUsage(round), s.sweepUsage(round))
		cancel()
		if err != nil && ctx.Err() == nil && !failing { // logged once for each outage
			s.log.LogAttrs(ctx, slog.LevelWarn, "failed to update last-use or revocation records; retrying", slog.Any("error", err))
		}
		failing = err != nil
	}
}

// note puts a record into the mirror, unless the mirror has a newer one.
func (s *Store) note(m *mirror, i kv.Record) {
	kind, id := "", ""
	if len(i.Key) > 2 {
		kind, id = i.Key[:2], i.Key[2:]
	}
	var e entry
	if kind == kindKey {
		e = entryOf(s.boxes, id, i)
		_ = s.opts.Unreadable.Note("access key "+id, e.unusable) // which the entry has
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch kind {
	case kindKey:
		if e.revision > m.keys[id].revision {
			m.keys[id] = e
			m.ledger.charge(i.Key, charge{share{kind: kind, project: tenancy.ProjectID(i.Note)}, i.Ends})
		}
	case kindRevoked:
		r := revocationOf(i)
		m.revoked[id] = r
		m.ledger.charge(i.Key, charge{share{kind, r.Project, r.By}, r.Until.Add(revokedSpare)})
		if i.Ends.Before(r.Until) && !i.Ends.IsZero() {
			s.short = append(s.short, i)
		}
	case kindUsed:
		if i.Value == nil {
			delete(m.used, id)
		} else if at := usedOf(i); at.After(m.used[id]) {
			m.used[id] = at
		}
	}
}

// prune removes revocations of expired tokens, and tombstones of keys that were deleted long ago.
func (m *mirror) prune(now time.Time) {
	m.pruned = now
	m.ledger.prune(now)
	maps.DeleteFunc(m.keys, func(_ string, e entry) bool {
		return e.rec == nil && e.unusable == nil && now.Sub(e.written) > startOverAfter
	})
	maps.DeleteFunc(m.revoked, func(_ string, r revocation) bool { return now.After(r.Until) })
}

// AccessKey implements accesskey.Keys. It needs no I/O.
func (s *Store) AccessKey(id string) (accesskey.Key, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.accessKeyLocked(id)
}

// accessKeyLocked is AccessKey for a caller that holds s.mu.
func (s *Store) accessKeyLocked(id string) (accesskey.Key, bool) {
	if k, ok := s.configured.AccessKey(id); ok {
		return k, true
	}
	e := s.mirror.keys[id]
	if e.rec == nil || e.unusable != nil {
		return accesskey.Key{}, false
	}
	return e.key, true
}

// List returns the project's configured keys, then the others, oldest first. It reads from the leader, so it sees new keys.
func (s *Store) List(ctx context.Context, project tenancy.ProjectID) ([]tenancy.AccessKey, error) {
	if err := s.scan(ctx); err != nil {
		return nil, explain(fmt.Errorf("list access keys: %w", err))
	}
	var all []tenancy.AccessKey
	s.mu.RLock()
	for id, k := range s.configured {
		if k.Project == project {
			all = append(all, tenancy.AccessKey{
				ID: id, Project: project, KeyScope: tenancy.KeyScope{Roles: k.Roles, Queues: k.Queues},
				Expires: k.Expires, LastUsed: s.lastUsedLocked(id), Configured: true, BasicAuth: k.BasicAuth,
			})
		}
	}
	for id, e := range s.mirror.keys {
		if e.rec != nil && e.rec.Project == project {
			all = append(all, e.describe(id, s.lastUsedLocked(id)))
		}
	}
	s.mu.RUnlock()
	slices.SortFunc(all, func(a, b tenancy.AccessKey) int {
		return cmp.Or(a.Created.Compare(b.Created), cmp.Compare(a.ID, b.ID))
	})
	return all, nil
}

// explain marks an error as one that a later attempt may not have.
func explain(err error) error {
	return fmt.Errorf("%w: %w", tenancy.ErrUnavailable, err)
}
