package engine

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync"
	"time"

	"dms/deploy/disk"
	"dms/tenancy/base/files"
	"dms/tenancy/base/tick"

	"github.com/nats-io/nats.go"
)

// Bounds of the restart backoff, and the uptime after which the backoff is reset.
const (
	minRestartDelay = 500 * time.Millisecond
	maxRestartDelay = 10 * time.Second
	stableUptime    = time.Minute
	// restartFree is the free space in bytes that a restart requires, for the server's last writes and those of recovery.
	restartFree            = 32 << 20
	maintenanceStopTimeout = 10 * time.Second
	beforeWorkTimeout      = 3 * time.Second
	recheckInterval        = time.Second
	maxUnreadable          = 16
)

// Supervisor replaces a failed server, on the same data, once the cause is resolved. Its connections follow the current server.
type Supervisor struct {
	opts Options
	log  *slog.Logger
	stop context.CancelFunc
	jobs chan job
	work sync.WaitGroup // the supervisor's goroutines; Stop waits for them
	// unreadable receives the names of streams in which the embedded server hit a corrupt message.
	unreadable chan string
	failed     chan error

	mu         sync.Mutex
	member     *Server // nil while the server is down
	down       error   // the reason why the server is down
	restarts   int
	beforeWork func(context.Context) (end func()) // runs before the server stops for maintenance; set by BeforeWork
}

type job struct {
	f    func(store string) error
	done chan error
}

// Supervise starts a server as Start does, and restarts it when it fails.
func Supervise(o Options) (*Supervisor, error) {
	unreadable := make(chan string, maxUnreadable)
	o.onUnreadable = func(stream string) { offer(unreadable, stream) } // nats-server repeats a dropped report
	o.openFailures = make(chan corruptStream, maxUnreadable)
	m, err := Start(o)
	if err != nil {
		return nil, err
	}
	if o.failed == nil {
		o.failed = make(chan error, 1)
	}
	ctx, cancel := context.WithCancel(context.Background())
	s := &Supervisor{opts: o, log: m.log, stop: cancel, jobs: make(chan job), member: m, unreadable: unreadable, failed: o.failed}
	s.work.Go(func() { s.run(ctx) })
	s.work.Go(func() { s.reopen(ctx, o.openFailures) })
	return s, nil
}

// run restarts the server after failures and executes maintenance jobs, until ctx ends.
func (s *Supervisor) run(ctx context.Context) {
	backoff := tick.NewBackoff(minRestartDelay, maxRestartDelay)
	for {
		began := time.Now()
		m := s.Server()
		atOnce := false
		select {
		case <-ctx.Done():
			return
		case err := <-m.Failed():
			s.log.LogAttrs(ctx, slog.LevelError, "embedded server failed; it will restart when its disk is usable", slog.Any("err", err))
			s.markDown(err)
			if !errors.Is(err, ErrStuck) {
				err = m.Abort()
			}
			if errors.Is(err, ErrStuck) {
				s.giveUp(ctx, err)
				return
			}
		case j := <-s.jobs:
			s.markDown(errors.New("stopped for repair"))
			stopping, cancel := context.WithTimeout(ctx, maintenanceStopTimeout)
			err := m.Stop(stopping)
			cancel()
			if errors.Is(err, ErrStuck) {
				j.done <- err
				s.giveUp(ctx, err)
				return
			}
			if err != nil {
				s.log.LogAttrs(ctx, slog.LevelWarn, "graceful shutdown of the embedded server timed out", slog.Any("err", err))
			}
			j.done <- j.f(s.opts.storeDir())
			atOnce = true
		}
		if time.Since(began) > stableUptime || atOnce {
			backoff.Reset()
		}
		if !s.restart(ctx, backoff, atOnce) {
			return
		}
	}
}

// giveUp reports a server that does not shut down. It first waits until the disk is usable, or a new process could not start.
func (s *Supervisor) giveUp(ctx context.Context, reason error) {
	s.markDown(reason)
	for s.opts.checkRestart() != nil {
		if !tick.Sleep(ctx, recheckInterval) {
			return
		}
	}
	s.failed <- reason // never blocks: the channel has one slot per supervisor
}

// Failed delivers ErrStuck once, when the disk is usable but only a restart of the process can replace the server.
func (s *Supervisor) Failed() <-chan error { return s.failed }

func (s *Supervisor) markDown(reason error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.member, s.down = nil, reason
}

// restart tries to start a server, with backoff, until it succeeds. It returns false if ctx ends first.
func (s *Supervisor) restart(ctx context.Context, backoff *tick.Backoff, atOnce bool) bool {
	for {
		if !atOnce && !backoff.Wait(ctx) {
			return false
		}
		atOnce = false
		err := s.opts.checkRestart()
		var m *Server
		if err == nil {
			m, err = Start(s.opts)
		}
		if err == nil && ctx.Err() != nil {
			m.Abort() //nolint:errcheck // the supervisor is stopping, so nothing else would stop this server or handle the error
			return false
		}
		if err == nil {
			s.mu.Lock()
			s.member, s.down = m, nil
			s.restarts++
			s.mu.Unlock()
			s.log.LogAttrs(ctx, slog.LevelWarn, "embedded server restarted")
			if len(m.lostAccounts) > 0 {
				s.work.Go(func() { s.awaitAccounts(ctx, m) })
			}
			return true
		}
		s.markDown(err)
		s.log.LogAttrs(ctx, slog.LevelWarn, "failed to restart the embedded server; will retry", slog.Any("err", err))
	}
}

func (o Options) storeDir() string { return filepath.Join(o.Dir, "store") }

// checkRestart fails if the data directory is unusable. Starting on the empty directory of an unmounted disk would lose a replica.
func (o Options) checkRestart() error {
	if _, err := os.Stat(filepath.Join(o.Dir, identityFile)); err != nil {
		return wrapf(ErrForeignData, "cannot read member.json; check that the disk is mounted: %v", err)
	}
	space, err := disk.ReadSpace(o.Dir)
	if err != nil {
		return err
	}
	if space.Free < restartFree {
		return wrapf(ErrStorageLost, "%d MiB are free; %d MiB are required to start", space.Free>>20, int64(restartFree)>>20)
	}
	path := filepath.Join(o.Dir, "try")
	if err := errors.Join(files.Write(path, make([]byte, 4096)), os.Remove(path)); err != nil {
		return wrapf(ErrStorageLost, "the data directory is not writable: %v", err)
	}
	return nil
}

func (s *Supervisor) Name() string { return s.opts.Name }

// Server returns the current server, or nil while it is down.
func (s *Supervisor) Server() *Server {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.member
}

// Down returns the reason why the server is down, or nil while it runs.
func (s *Supervisor) Down() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.down
}

func (s *Supervisor) Restarts() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.restarts
}

// Unreadable delivers the streams in which a consumer led by this server hit a corrupt message, repeatedly while that lasts.
func (s *Supervisor) Unreadable() <-chan string { return s.unreadable }

// Serving returns nil if the server can accept writes, and otherwise the reason.
func (s *Supervisor) Serving() error {
	m := s.Server()
	if m == nil {
		return wrapf(ErrStopped, "member %s is down: %v", s.opts.Name, s.Down())
	}
	return m.Serving()
}

// Ready waits until the server is ready. It keeps waiting across restarts.
func (s *Supervisor) Ready(ctx context.Context) error { return s.await(ctx, (*Server).Ready) }

// ReadyToServe is like Ready, but ignores leaderless streams and lagging logs once patience has elapsed.
func (s *Supervisor) ReadyToServe(ctx context.Context, patience time.Duration) error {
	return s.await(ctx, func(m *Server, ctx context.Context) error { return m.ReadyToServe(ctx, patience) })
}

// Joined waits until the server has joined the cluster. It keeps waiting across restarts.
func (s *Supervisor) Joined(ctx context.Context) error { return s.await(ctx, (*Server).Joined) }

func (s *Supervisor) await(ctx context.Context, condition func(*Server, context.Context) error) error {
	for {
		m := s.Server()
		var err error
		if m != nil {
			if err = condition(m, ctx); err == nil {
				return nil
			}
		} else {
			err = s.Down()
		}
		if !tick.Sleep(ctx, pollEvery) {
			return fmt.Errorf("supervisor of %s: %w: %w", s.opts.Name, context.Cause(ctx), err)
		}
	}
}

// Work stops the server, returns the result of f for the store directory, and triggers a restart; use Ready to wait for that. If ctx ends
// before the job begins, f is not called. Later, Work still waits for f, so that the caller does not release a lock too early.
func (s *Supervisor) Work(ctx context.Context, f func(store string) error) error {
	defer s.runBeforeWork(ctx)()
	j := job{f: f, done: make(chan error, 1)}
	select {
	case s.jobs <- j:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return <-j.done // the shutdown has a timeout, and f must limit its own duration
}

// BeforeWork sets a hook that runs before Work stops the server, and must return when its context ends. end is called afterwards.
func (s *Supervisor) BeforeWork(notice func(context.Context) (end func())) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.beforeWork = notice
}

func (s *Supervisor) runBeforeWork(ctx context.Context) (end func()) {
	s.mu.Lock()
	notice := s.beforeWork
	s.mu.Unlock()
	if notice == nil {
		return func() {}
	}
	ctx, cancel := context.WithTimeout(ctx, beforeWorkTimeout)
	defer cancel()
	return notice(ctx)
}

// Conn returns an in-process connection that reconnects after the server restarts.
func (s *Supervisor) Conn(opts ...nats.Option) (*nats.Conn, error) { return dial(s, opts) }

// SystemConn returns an in-process connection to the NATS system account. It reconnects after the server restarts.
func (s *Supervisor) SystemConn(opts ...nats.Option) (*nats.Conn, error) {
	return dialSystem(s, s.opts.Keys, opts)
}

func (s *Supervisor) InProcessConn() (net.Conn, error) {
	m := s.Server()
	if m == nil {
		return nil, wrapf(ErrStopped, "member %s is down", s.opts.Name)
	}
	return m.InProcessConn()
}

// Abort stops the supervisor and its server without transferring leadership.
func (s *Supervisor) Abort() {
	s.stop()
	s.work.Wait()
	if m := s.Server(); m != nil {
		m.Abort() //nolint:errcheck // Abort logs its error, and the process is exiting
	}
}

// Stop shuts the server down gracefully. It waits for a starting server's recovery; if ctx ends first, that stops once it has started.
func (s *Supervisor) Stop(ctx context.Context) error {
	s.stop()
	kept := make(chan struct{})
	go func() { // ends when the supervisor's goroutines have returned
		defer close(kept)
		s.work.Wait()
	}()
	select {
	case <-kept:
	case <-ctx.Done():
		return fmt.Errorf("stop supervisor of %s: %w", s.opts.Name, ctx.Err())
	}
	if m := s.Server(); m != nil {
		return m.Stop(ctx)
	}
	return nil
}
