package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"dms/deploy/engine/internal/natspriv"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
)

const (
	// listenLimit is how long a server may take to listen after it has read its store.
	listenLimit = time.Minute
	// listenPoll is the timeout of each ReadyForConnections call. With 25 ms or less, that call busy-waits on a CPU.
	// Source: nats-server v2.15.4, server/server.go, readyForConnections.
	listenPoll = 100 * time.Millisecond
	pollEvery  = 10 * time.Millisecond
	// shutdownLimit follows the leadership transfer. Closing storage takes seconds, so a server that exceeds it is deadlocked.
	shutdownLimit = 30 * time.Second
)

// Server is one running embedded NATS server of the cluster.
type Server struct {
	opts          Options
	log           *slog.Logger
	server        *server.Server
	nodes         raftNodes
	knownAccounts map[string]bool // public keys of the accounts that were present at startup
	lostAccounts  map[string]bool // accounts that were missing at startup although they have local streams
	failed        chan error
	stop          context.CancelFunc
	watcher       sync.WaitGroup // background goroutines; Stop and Abort wait for them
	lastStall     atomic.Int64   // when a replica last found no stream leader to catch up from, in Unix nanoseconds
	unresponsive  atomic.Bool    // true while storage does not respond to probes
	rejected      rejectedRoutes
	logLimiter    logLimiter

	replayed replayedGroups
	lagging  atomic.Int64 // see Lagging
	lags     sync.Map     // by Raft group, a map[string]measuredLag by follower; only for groups that a lagWatch is polling

	// See Load. The server is overloaded while it is starved or electing.
	delay, paced      atomic.Int64
	starved, electing atomic.Bool

	mu      sync.Mutex
	cause   error // the first failure of the server
	stopped bool
}

// Start starts a server, and returns when it is listening. Use Ready to wait for its peers. A failed check wraps an Err variable.
func Start(o Options) (*Server, error) {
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
	if runtime.GOOS != "linux" {
		o.Log.Warn("durability is tested only on Linux; do not use this system in production")
	}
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
	resolver, known, err := openResolver(o, budget)
	if err != nil {
		return nil, err
	}
	lost, err := o.lostAccounts(known)
	if err != nil {
		resolver.Close()
		return nil, fmt.Errorf("find the streams of lost accounts: %w", err)
	}
	so, err := o.serverOptions(budget, resolver, storeKey)
	if err != nil {
		resolver.Close()
		return nil, err
	}
	m := &Server{
		opts: o, knownAccounts: known, lostAccounts: lost, failed: make(chan error, 1),
		log: o.Log.With(slog.String("component", "engine"), slog.String("member", o.Name)),
	}
	if err := m.run(so); err != nil {
		resolver.Close()
		return nil, err
	}
	return m, nil
}

// claim verifies or creates the identity file, and returns it with the directory's encryption key.
func (o Options) claim() (have identity, storeKey string, err error) {
	all := o.Keys.Store()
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
	return have.recordVersion(o.Dir, o.Log), storeKey, nil
}

// probePort checks that addr is free. nats-server would notice a conflict only partway through its startup.
func probePort(addr string) error {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return wrapf(ErrPortTaken, "%v", err)
	}
	return l.Close()
}

// run starts the server, verifies its settings and starts the background goroutines. On failure it leaves nothing running.
func (m *Server) run(so *server.Options) error {
	s, err := server.NewServer(so)
	if err != nil {
		return fmt.Errorf("create embedded server: %w", err)
	}
	m.server, m.replayed.server, m.logLimiter.log = s, s, m.log
	if m.nodes.RaftNodes, err = natspriv.RaftNodesOf(s); err != nil {
		m.warn("cannot list the Raft groups of nats-server; the workarounds that need them are off", err)
	}
	diverged := make(chan string, maxDiverged)
	logger := serverLogger{
		started: time.Now(),
		log:     m.log, fatal: m.fail, stall: func() { m.lastStall.Store(time.Now().UnixNano()) }, unreadable: m.opts.onUnreadable,
		raftLogs: newRaftLogGuard(s.JetStreamNumAccounts), rejected: &m.rejected, openFailures: m.opts.openFailures, diverged: diverged,
		logLimiter: &m.logLimiter, replayed: &m.replayed,
	}
	s.SetLoggerV2(logger, m.log.Enabled(context.Background(), slog.LevelDebug), false, false)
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
		s.Shutdown() // repeated, because Start may have continued after the first Shutdown
		s.WaitForShutdown()
		m.logLimiter.flush()
		return err
	}
	<-started
	ctx, cancel := context.WithCancel(context.Background())
	m.stop = cancel
	m.watcher.Go(func() { m.watch(ctx) })
	m.watcher.Go(func() { m.measureDelay(ctx) })
	m.goWithSystem(ctx, m.announceCapacity, "cannot announce capacity; queue creation may fail for up to 10 s after a partition")
	m.goWithSystem(ctx, m.awaitLearners, noLearners)
	m.goWithSystem(ctx, m.watchLag, "cannot measure the lag of replicas; a slow disk can delay a failover")
	if m.opts.DisableRaftOptimizations {
		m.log.LogAttrs(ctx, slog.LevelInfo, "Raft optimizations are disabled; failover takes 4-9 s")
		return nil
	}
	m.watcher.Go(func() { m.runFailover(ctx) })
	m.watcher.Go(func() { m.repairDivergedLogs(ctx, diverged) })
	m.goWithSystem(ctx, m.hastenNewGroups, "cannot watch new streams; first sends and restores will be slower")
	m.goWithSystem(ctx, m.batchHeartbeats, "failed to start coalesced heartbeats; idle queues will use more CPU")
	m.watcher.Go(func() { m.closeSilentRoutes(ctx) })
	return nil
}

// goWithSystem runs task in the background, with a connection to the system account. It logs failure if the task cannot run.
func (m *Server) goWithSystem(ctx context.Context, task func(context.Context, *nats.Conn) error, failure string) {
	m.watcher.Go(func() {
		system, err := m.SystemConn(nats.NoEcho())
		if err == nil {
			defer system.Close()
			err = task(ctx, system)
		}
		if err != nil {
			m.warn(failure, err)
		}
	})
}

func (m *Server) warn(text string, err error) {
	m.log.LogAttrs(context.Background(), slog.LevelWarn, text, slog.Any("err", err))
}

// awaitListeners has no limit for store recovery, which can take minutes after a crash and would start over if aborted.
func (m *Server) awaitListeners(started <-chan struct{}) error {
	begin, limit := time.Now(), cmp.Or(m.opts.listenTimeout, listenLimit)
	due := time.NewTicker(limit)
	defer due.Stop()
	for m.failure() == nil && !m.server.ReadyForConnections(listenPoll) {
		select {
		case <-started:
			started = nil
			due.Reset(limit)
		case <-due.C:
			if started == nil {
				return wrapf(ErrFailed, "not listening after %v", limit)
			}
			m.log.LogAttrs(context.Background(), slog.LevelWarn, "still recovering stored data", slog.Duration("for", time.Since(begin).Round(time.Second)))
		default:
		}
	}
	return m.failure()
}

// verify returns an error if JetStream is disabled, or would confirm writes before they are on disk.
func (m *Server) verify() error {
	info, err := m.server.Jsz(nil)
	if err != nil {
		return fmt.Errorf("read storage state: %w", err)
	}
	if info.Disabled {
		return wrapf(ErrStorageLost, "JetStream is disabled immediately after startup")
	}
	if !info.Config.SyncAlways {
		return wrapf(ErrNotSynced, "the server reports that fsync is disabled")
	}
	return nil
}

// fail records and reports the server's first failure. It ignores later ones.
func (m *Server) fail(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.cause != nil || m.stopped {
		return
	}
	m.cause = err
	m.failed <- err // never blocks: the channel is buffered and written once
	if m.opts.onFail != nil {
		m.opts.onFail(err)
	}
}

func (m *Server) failure() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.cause
}

// Failed delivers one error if the server fails unexpectedly. It does not recover: stop it and start a new one.
func (m *Server) Failed() <-chan error { return m.failed }

func (m *Server) Name() string { return m.opts.Name }

// Stop transfers leadership, closes connections and waits for the server to exit. If ctx ends first, it skips the remaining graceful steps
// and returns the context's error. For ErrStuck, see Abort. A stopped server cannot be reused.
func (m *Server) Stop(ctx context.Context) error {
	if !m.markStopped() {
		return m.shutdown(nil)
	}
	// If the transfer is incomplete, nats-server's lame duck mode handles the remaining groups.
	if err := m.HandOver(ctx); err != nil {
		m.log.LogAttrs(ctx, slog.LevelInfo, "leadership transfer incomplete; remaining streams will hold elections", slog.Any("err", err))
	}
	done := make(chan struct{})
	go func() { // ends with the server; shutdown waits for it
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
	// LameDuckShutdown does not stop a server that never listened, so a plain shutdown always follows.
	return errors.Join(err, m.shutdown(done))
}

// Abort stops the server without transferring leadership, and waits for it to exit. ErrStuck means that it did not
// exit; its listeners and files then stay open until the process ends.
func (m *Server) Abort() error {
	m.markStopped()
	return m.shutdown(nil)
}

// shutdown stops the server, and waits for it to exit and for also, if set, to close.
func (m *Server) shutdown(also <-chan struct{}) error {
	defer m.logLimiter.flush()
	done := make(chan struct{})
	go func() { // ends with the server, or with the process
		defer close(done)
		if m.opts.onShutdown != nil {
			m.opts.onShutdown()
		}
		m.finishAssignments()
		m.server.Shutdown()
		m.server.WaitForShutdown()
		if also != nil {
			<-also
		}
	}()
	select {
	case <-done:
		return nil
	case <-time.After(cmp.Or(m.opts.shutdownTimeout, shutdownLimit)):
		err := wrapf(ErrStuck, "member %s", m.opts.Name)
		m.log.LogAttrs(context.Background(), slog.LevelError, "embedded server did not shut down", slog.Any("err", err))
		return err
	}
}

// markStopped records that the stop is intentional, ends the background goroutines, and reports whether it is the first call.
func (m *Server) markStopped() bool {
	m.mu.Lock()
	first := !m.stopped
	m.stopped = true
	m.mu.Unlock()
	m.stop()
	m.watcher.Wait()
	return first
}

// Reasons why a server fails to start or stops unexpectedly. Start wraps them with details for the operator.
var (
	ErrOptions        = errors.New("the options are incomplete")
	ErrNotSynced      = errors.New("writes would be confirmed without fsync")
	ErrTooFewReplicas = errors.New("there are too few replicas")
	ErrForeignData    = errors.New("the data directory belongs to another member")
	ErrNewerData      = errors.New("the data was written by a newer version")
	ErrEncrypted      = errors.New("the data directory's encryption does not match the configuration")
	ErrPortTaken      = errors.New("the port is in use")
	ErrDiskTooSmall   = errors.New("the disk is too small")
	ErrStorageLost    = errors.New("the member has lost its storage")
	ErrStopped        = errors.New("the member has stopped")
	ErrStuck          = errors.New("the embedded server is stuck and the process must restart")
	ErrFailed         = errors.New("the embedded server failed")
)

// ErrAlone means that the server is partitioned, or that all its peers are down.
var ErrAlone = errors.New("no other member can be reached")

func wrapf(reason error, format string, args ...any) error {
	return fmt.Errorf("%w: %s", reason, fmt.Sprintf(format, args...))
}
