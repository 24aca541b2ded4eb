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
	"dms/deploy/files"

	"github.com/nats-io/nats.go"
)

// Pauses between attempts to run a member again, and how long it must have run before the next
// failure counts as the first.
const (
	firstRestart = 500 * time.Millisecond
	lastRestart  = 10 * time.Second
	settled      = time.Minute
	// restartFree is how many bytes must be free before a member starts again after a full disk. It
	// must store what it wrote last, and its recovery also writes.
	restartFree = 32 << 20
	// handOver is how long a member may take to stop for work on its folder.
	handOver = 10 * time.Second
	// noticeFor is how long others may prepare for that.
	noticeFor = 3 * time.Second
	// lookEvery is the pause between checks whether a member could run again.
	lookEvery = time.Second
	// mostUnreadable is how many streams with unreadable messages can wait.
	mostUnreadable = 16
)

// Supervisor keeps one member running. If it fails, the supervisor waits until the cause is gone,
// and runs another on the same data. Connections through the supervisor always use the member that
// runs.
type Supervisor struct {
	opts Options
	log  *slog.Logger
	stop context.CancelFunc
	jobs chan job
	work sync.WaitGroup // the keeper, owned by Stop
	// unreadable gets the streams in which the member could not read a message.
	unreadable chan string
	failed     chan error

	mu       sync.Mutex
	member   *Member // nil while it is down
	down     error   // why it is down
	restarts int
	notice   func(context.Context) (end func()) // see BeforeWork
}

// job is work on the folder of a member that does not run.
type job struct {
	f    func(store string) error
	done chan error
}

// Supervise runs a member as Start does, and keeps it running.
func Supervise(o Options) (*Supervisor, error) {
	unreadable := make(chan string, mostUnreadable)
	o.onUnreadable = func(stream string) {
		select {
		case unreadable <- stream:
		default: // it is said again
		}
	}
	o.unopened = make(chan unopened, mostUnreadable)
	m, err := Start(o)
	if err != nil {
		return nil, err
	}
	if o.failed == nil {
		o.failed = make(chan error, 1)
	}
	ctx, cancel := context.WithCancel(context.Background())
	s := &Supervisor{opts: o, log: m.log, stop: cancel, jobs: make(chan job), member: m, unreadable: unreadable, failed: o.failed}
	s.work.Go(func() { s.keep(ctx) })
	s.work.Go(func() { s.reopen(ctx, o.unopened) })
	return s, nil
}

// keep waits for failures and for work on the folder, until ctx ends.
func (s *Supervisor) keep(ctx context.Context) {
	pause := firstRestart
	for {
		began := time.Now()
		m := s.Member()
		atOnce := false
		select {
		case <-ctx.Done():
			return
		case err := <-m.Failed():
			s.log.LogAttrs(ctx, slog.LevelError, "embedded server failed; it will restart when its disk is usable", slog.Any("err", err))
			s.leave(err)
			if !errors.Is(err, ErrStuck) {
				err = m.Abort()
			}
			if errors.Is(err, ErrStuck) {
				s.giveUp(ctx, err)
				return
			}
		case j := <-s.jobs:
			s.leave(errors.New("stopped for repair"))
			stopping, cancel := context.WithTimeout(ctx, handOver)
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
		if time.Since(began) > settled || atOnce {
			pause = firstRestart
		}
		if !s.fill(ctx, &pause, atOnce) {
			return
		}
	}
}

// giveUp leaves a member that does not end. No other member can run beside it in this process, so
// the supervisor fails. It waits until a member could run there again, because the next process
// would not start either.
func (s *Supervisor) giveUp(ctx context.Context, why error) {
	s.leave(why)
	t := time.NewTicker(lookEvery)
	defer t.Stop()
	for s.opts.fit() != nil {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
	}
	s.failed <- why // never blocks: one place, written once
}

// Failed yields one error, ErrStuck, when a member could run here again, but only in another
// process.
func (s *Supervisor) Failed() <-chan error { return s.failed }

// leave notes that no member runs, and why.
func (s *Supervisor) leave(why error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.member, s.down = nil, why
}

// fill starts members until one runs. It returns false when ctx has ended.
func (s *Supervisor) fill(ctx context.Context, pause *time.Duration, atOnce bool) bool {
	for {
		if !atOnce {
			select {
			case <-ctx.Done():
				return false
			case <-time.After(*pause):
			}
			*pause = min(2**pause, lastRestart)
		}
		atOnce = false
		err := s.opts.fit()
		var m *Member
		if err == nil {
			m, err = Start(s.opts)
		}
		if err == nil && ctx.Err() != nil {
			m.Abort() //nolint:errcheck // nobody would stop it, or notice that it does not end
			return false
		}
		if err == nil {
			s.mu.Lock()
			s.member, s.down = m, nil
			s.restarts++
			s.mu.Unlock()
			s.log.LogAttrs(ctx, slog.LevelWarn, "embedded server restarted")
			if len(m.unowned) > 0 {
				s.work.Go(func() { s.awaitAccounts(ctx, m) })
			}
			return true
		}
		s.leave(err)
		s.log.LogAttrs(ctx, slog.LevelWarn, "failed to restart the embedded server; will retry", slog.Any("err", err), slog.Duration("next", *pause))
	}
}

func (o Options) storeDir() string { return filepath.Join(o.Dir, "store") }

// fit returns why a member could not run again now. If the folder has lost its mark, its disk is
// not mounted. A member that began with an empty folder would be one replica less, and nobody would
// know.
func (o Options) fit() error {
	if _, err := os.Stat(filepath.Join(o.Dir, identityFile)); err != nil {
		return refuse(ErrForeignData, "cannot read member.json; check that the disk is mounted: %v", err)
	}
	space, err := disk.Look(o.Dir)
	if err != nil {
		return err
	}
	if space.Free < restartFree {
		return refuse(ErrStorageLost, "%d MiB are free; %d MiB are required to start", space.Free>>20, int64(restartFree)>>20)
	}
	path := filepath.Join(o.Dir, "try")
	if err := errors.Join(files.Write(path, make([]byte, 4096)), os.Remove(path)); err != nil {
		return refuse(ErrStorageLost, "the data directory is not writable: %v", err)
	}
	return nil
}

func (s *Supervisor) Name() string { return s.opts.Name }

// Member returns the member, or nil while it is down.
func (s *Supervisor) Member() *Member {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.member
}

// Down returns why no member runs, or nil while one does.
func (s *Supervisor) Down() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.down
}

// Restarts returns how often a member was started again.
func (s *Supervisor) Restarts() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.restarts
}

// Unreadable yields the streams in which a consumer that this member leads has come to a damaged
// message. The same stream comes again while that lasts.
func (s *Supervisor) Unreadable() <-chan string { return s.unreadable }

// Serving returns why nothing can be stored through the member, or nil.
func (s *Supervisor) Serving() error {
	m := s.Member()
	if m == nil {
		return refuse(ErrStopped, "member %s is down: %v", s.opts.Name, s.Down())
	}
	return m.Serving()
}

// Ready waits until the member is ready, also if another one has taken its place meanwhile.
func (s *Supervisor) Ready(ctx context.Context) error { return s.await(ctx, (*Member).Ready) }

// ReadyToServe is Ready for Member.ReadyToServe.
func (s *Supervisor) ReadyToServe(ctx context.Context, patience time.Duration) error {
	return s.await(ctx, func(m *Member, ctx context.Context) error { return m.ReadyToServe(ctx, patience) })
}

// Joined is Ready for Member.Joined.
func (s *Supervisor) Joined(ctx context.Context) error { return s.await(ctx, (*Member).Joined) }

func (s *Supervisor) await(ctx context.Context, condition func(*Member, context.Context) error) error {
	t := time.NewTicker(pollEvery)
	defer t.Stop()
	for {
		m := s.Member()
		var err error
		if m != nil {
			if err = condition(m, ctx); err == nil {
				return nil
			}
		} else {
			err = s.Down()
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("supervisor of %s: %w: %w", s.opts.Name, context.Cause(ctx), err)
		case <-t.C:
		}
	}
}

// Work stops the member, calls f with the folder of its store, and starts a member again. It
// returns the error of f, and Ready waits for the new member. If ctx ends before the work has
// begun, f is not called. If it ends later, Work still waits for f, so that the caller holds its
// lock long enough.
func (s *Supervisor) Work(ctx context.Context, f func(store string) error) error {
	defer s.giveNotice(ctx)()
	j := job{f: f, done: make(chan error, 1)}
	select {
	case s.jobs <- j:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return <-j.done // the keeper bounds the stopping, and f bounds itself
}

// BeforeWork has notice called whenever the member is about to be stopped for work on its folder. The member serves until
// notice returns, which it must when its context ends. end is called after the work.
func (s *Supervisor) BeforeWork(notice func(context.Context) (end func())) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.notice = notice
}

func (s *Supervisor) giveNotice(ctx context.Context) (end func()) {
	s.mu.Lock()
	notice := s.notice
	s.mu.Unlock()
	if notice == nil {
		return func() {}
	}
	ctx, cancel := context.WithTimeout(ctx, noticeFor)
	defer cancel()
	return notice(ctx)
}

// Conn returns a connection inside the process. It connects again when a new member runs.
func (s *Supervisor) Conn(opts ...nats.Option) (*nats.Conn, error) { return dial(s, opts) }

// SystemConn is Conn with the credentials of the system account.
func (s *Supervisor) SystemConn(opts ...nats.Option) (*nats.Conn, error) {
	return dialSystem(s, s.opts.Keys, opts)
}

// InProcessConn implements nats.InProcessConnProvider.
func (s *Supervisor) InProcessConn() (net.Conn, error) {
	m := s.Member()
	if m == nil {
		return nil, refuse(ErrStopped, "member %s is down", s.opts.Name)
	}
	return openInProcess(m.server)
}

// Abort ends the supervisor and its member, as Member.Abort does.
func (s *Supervisor) Abort() {
	s.stop()
	s.work.Wait()
	if m := s.Member(); m != nil {
		m.Abort() //nolint:errcheck // it is logged, and the process ends
	}
}

// Stop ends the supervisor and its member, as Member.Stop does. If a member is just starting, Stop
// waits until it has read its store. If ctx ends first, the member
// stops as soon as it runs.
func (s *Supervisor) Stop(ctx context.Context) error {
	s.stop()
	kept := make(chan struct{})
	go func() { // ends with the keeper
		defer close(kept)
		s.work.Wait()
	}()
	select {
	case <-kept:
	case <-ctx.Done():
		return fmt.Errorf("stop supervisor of %s: %w", s.opts.Name, ctx.Err())
	}
	if m := s.Member(); m != nil {
		return m.Stop(ctx)
	}
	return nil
}
