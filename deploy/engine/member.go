package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

const (
	// listenLimit is how long a server may take to listen after it has read its store.
	listenLimit = time.Minute
	// listenPoll is how long the server is given to say that it listens. With 25 ms or less it takes a whole processor for that time.
	// Source: nats-server v2.15.3, server/server.go, readyForConnections.
	listenPoll = 100 * time.Millisecond
	pollEvery  = 10 * time.Millisecond
	// shutLimit is how long a server may take to end after it has handed over its leads. Its
	// storage takes seconds. If it takes longer, it waits for itself.
	shutLimit = 30 * time.Second
)

// Member is one running member of the cluster.
type Member struct {
	opts    Options
	log     *slog.Logger
	server  *server.Server
	had     map[string]bool // accounts, by public key, that were there at the start
	unowned map[string]bool // accounts that were not, although they had streams here
	failed  chan error
	stop    context.CancelFunc
	watcher sync.WaitGroup // owned by Stop and Abort
	waited  atomic.Int64   // when a replica last waited in vain for a leader, nanoseconds of Unix time
	silent  atomic.Bool    // while the storage does not answer
	refused refusedRoutes
	repeats repeats

	replayed replayedGroups

	// See Load.
	delay, paced      atomic.Int64
	starved, electing atomic.Bool

	mu    sync.Mutex
	cause error // first failure
	ended bool
}

// Start runs a member, and returns when it listens. Its peers may still be missing: Ready waits for
// them. If the start is refused, the error wraps one of the Err variables of this package.
func Start(o Options) (*Member, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	have, storeKey, err := o.claim()
	if err != nil {
		return nil, err
	}
	o.checkFileSystem()
	budget, err := o.budget()
	if err != nil {
		return nil, err
	}
	if err := probePort(o.RouteAddr); err != nil {
		return nil, err
	}
	if err := o.repair(have.Engine); err != nil {
		return nil, err
	}
	resolver, had, err := openResolver(o, budget)
	if err != nil {
		return nil, err
	}
	unowned, err := o.unowned(had)
	if err != nil {
		resolver.Close()
		return nil, fmt.Errorf("find the streams of lost accounts: %w", err)
	}
	so, err := o.serverOptions(budget, resolver, storeKey)
	if err != nil {
		resolver.Close()
		return nil, err
	}
	m := &Member{
		opts: o, had: had, unowned: unowned, failed: make(chan error, 1),
		log: o.Log.With(slog.String("component", "engine"), slog.String("member", o.Name)),
	}
	if err := m.run(so); err != nil {
		resolver.Close()
		return nil, err
	}
	return m, nil
}

// claim marks the data folder as this member's. It returns the mark and the key for the folder.
func (o Options) claim() (have identity, storeKey string, err error) {
	all, err := o.Keys.Store()
	if err != nil {
		return have, "", err
	}
	want := identity{Cluster: o.Keys.ClusterID().String(), Name: o.Name, Encrypted: o.Encrypted}
	if o.Encrypted {
		want.Key = all[0].ID
	}
	if have, err = want.claim(o.Dir); err != nil {
		return have, "", err
	}
	if storeKey, err = have.storeKey(o.Dir, all); err != nil {
		return have, "", err
	}
	return have.sign(o.Dir, o.Log), storeKey, nil
}

// probePort checks that the port is free. The server itself would notice only after it has begun.
func probePort(addr string) error {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return refuse(ErrPortTaken, "%v", err)
	}
	return l.Close()
}

// run starts the server, checks it, and begins to watch it. If it fails, nothing is left running.
func (m *Member) run(so *server.Options) error {
	s, err := server.NewServer(so)
	if err != nil {
		return fmt.Errorf("create embedded server: %w", err)
	}
	m.server, m.repeats.log = s, m.log
	diverged := make(chan string, mostDiverged)
	said := bridge{
		started: time.Now(),
		log:     m.log, fatal: m.fail, stall: func() { m.waited.Store(time.Now().UnixNano()) }, unreadable: m.opts.onUnreadable,
		raftLogs: newRaftLogGuard(s.JetStreamNumAccounts), refused: &m.refused, unopened: m.opts.unopened, diverged: diverged,
		repeats: &m.repeats, replayed: &m.replayed,
	}
	s.SetLoggerV2(said, m.log.Enabled(context.Background(), slog.LevelDebug), false, false)
	started := make(chan struct{})
	go func() { // ends when the server has started or failed; awaited below
		defer close(started)
		s.Start()
	}()
	err = m.awaitListeners(started)
	if err == nil {
		err = m.verify()
	}
	if err != nil {
		s.Shutdown()
		<-started
		s.Shutdown() // again, for Start may have passed the first one
		s.WaitForShutdown()
		m.repeats.flush()
		return err
	}
	<-started
	ctx, cancel := context.WithCancel(context.Background())
	m.stop = cancel
	m.watcher.Go(func() { m.watch(ctx) })
	m.watcher.Go(func() { m.measureDelay(ctx) })
	m.watcher.Go(func() { m.reunite(ctx) })
	m.watcher.Go(func() { m.awaitLearners(ctx) })
	if m.opts.DisableRaftOptimizations {
		m.log.LogAttrs(ctx, slog.LevelInfo, "Raft optimizations are disabled; failover takes 4-9 s")
		return nil
	}
	m.watcher.Go(func() { m.succeed(ctx) })
	m.watcher.Go(func() { m.rewind(ctx, diverged) })
	m.watcher.Go(func() { m.beat(ctx) })
	m.watcher.Go(func() { m.closeSilentRoutes(ctx) })
	return nil
}

// awaitListeners waits for as long as the server reads its store. After a crash that takes minutes for hundreds of millions of
// messages, and a start that gave up would have to begin anew.
func (m *Member) awaitListeners(started <-chan struct{}) error {
	begin, limit := time.Now(), cmp.Or(m.opts.listenWithin, listenLimit)
	due := time.NewTicker(limit)
	defer due.Stop()
	for m.failure() == nil && !m.server.ReadyForConnections(listenPoll) {
		select {
		case <-started:
			started = nil
			due.Reset(limit)
		case <-due.C:
			if started == nil {
				return refuse(ErrFailed, "not listening after %v", limit)
			}
			m.log.LogAttrs(context.Background(), slog.LevelWarn, "still recovering stored data", slog.Duration("for", time.Since(begin).Round(time.Second)))
		default:
		}
	}
	return m.failure()
}

// verify refuses a server that would confirm writes before they are on disk.
func (m *Member) verify() error {
	info, err := m.server.Jsz(nil)
	if err != nil {
		return fmt.Errorf("read storage state: %w", err)
	}
	if info.Disabled {
		return refuse(ErrStorageLost, "JetStream is disabled immediately after startup")
	}
	if !info.Config.SyncAlways {
		return refuse(ErrNotSynced, "the server reports that fsync is disabled")
	}
	return nil
}

// fail keeps the first failure and reports it.
func (m *Member) fail(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.cause != nil || m.ended {
		return
	}
	m.cause = err
	m.failed <- err // never blocks: one place, written once
	if m.opts.onFail != nil {
		m.opts.onFail(err)
	}
}

func (m *Member) failure() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.cause
}

// Failed yields one error when the member fails by itself. It does not recover: stop it and start
// another.
func (m *Member) Failed() <-chan error { return m.failed }

func (m *Member) Name() string { return m.opts.Name }

// Stop hands the leads to other members, closes connections and waits until the member has ended.
// If the context ends first, the rest is cut short, and the error is the context's. A member that
// is stopped stays so. ErrStuck is as in Abort.
func (m *Member) Stop(ctx context.Context) error {
	if !m.end() {
		return m.shut(nil)
	}
	// The server has its own way for those that are left.
	if err := m.HandOver(ctx); err != nil {
		m.log.LogAttrs(ctx, slog.LevelInfo, "leadership transfer incomplete; remaining streams will hold elections", slog.Any("err", err))
	}
	done := make(chan struct{})
	go func() { // ends with the server; awaited by shut
		defer close(done)
		m.finishAssignments()
		m.server.LameDuckShutdown()
	}()
	var err error
	select {
	case <-done:
	case <-ctx.Done():
		err = fmt.Errorf("stop member %s: %w", m.opts.Name, ctx.Err())
	}
	// The shutdown is needed also after that, because it does not end a server that never listened.
	return errors.Join(err, m.shut(done))
}

// Abort stops without handing over leads, and waits. ErrStuck means that the server does not end.
// Its listeners and files stay open until the process ends.
func (m *Member) Abort() error {
	m.end()
	return m.shut(nil)
}

// shut ends the server, and waits for it and for also, if that is not nil.
func (m *Member) shut(also <-chan struct{}) error {
	defer m.repeats.flush()
	done := make(chan struct{})
	go func() { // ends with the server, or with the process
		defer close(done)
		if m.opts.onShut != nil {
			m.opts.onShut()
		}
		m.finishAssignments()
		m.server.Shutdown()
		m.server.WaitForShutdown()
		if also != nil {
			<-also
		}
	}()
	limit := time.NewTimer(cmp.Or(m.opts.shutWithin, shutLimit))
	defer limit.Stop()
	select {
	case <-done:
		return nil
	case <-limit.C:
		err := refuse(ErrStuck, "member %s", m.opts.Name)
		m.log.LogAttrs(context.Background(), slog.LevelError, "embedded server did not shut down", slog.Any("err", err))
		return err
	}
}

// end marks the member as stopped on purpose, and ends the watching. It reports whether this call
// was the first.
func (m *Member) end() bool {
	m.mu.Lock()
	first := !m.ended
	m.ended = true
	m.mu.Unlock()
	m.stop()
	m.watcher.Wait()
	return first
}
