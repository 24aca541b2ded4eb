package engine

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"dms/tenancy/base/testkit/porttest"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"
)

// supervised starts three supervised servers, and stops them when the test ends.
func supervised(t *testing.T) [replicas]*Supervisor {
	t.Helper()
	set, dir, addrs := newKeys(t), t.TempDir(), porttest.Addresses(t, replicas)
	var all [replicas]*Supervisor
	for i := range all {
		s, err := Supervise(Options{
			Name: LocalName(i), Dir: filepath.Join(dir, LocalName(i)), Keys: set,
			RouteAddr: addrs[i], Routes: addrs, MaxStore: 1 << 30,
		})
		if err != nil {
			t.Fatal(err)
		}
		all[i] = s
		t.Cleanup(func() {
			ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
			defer cancel()
			if err := s.Stop(ctx); err != nil {
				t.Errorf("stop: %v", err)
			}
		})
	}
	return all
}

func waitSupervised(t *testing.T, s *Supervisor) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	if err := s.Ready(ctx); err != nil {
		t.Fatalf("wait until ready: %v", err)
	}
}

func TestServerRestartsWhenItsStorageRecovers(t *testing.T) {
	t.Parallel()
	all := supervised(t)
	s := all[0]
	waitSupervised(t, s)
	wait(t, func() string { // a busy machine can interrupt the routes
		if err := s.Serving(); err != nil {
			return fmt.Sprintf("before the failure: %v", err)
		}
		return ""
	})
	conn, err := s.SystemConn(nats.Name("test"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	first := s.Server()
	// The disk fails, and cannot be read for a while.
	mark := filepath.Join(s.opts.Dir, identityFile)
	if err := os.Rename(mark, mark+".away"); err != nil {
		t.Fatal(err)
	}
	if err := first.server.DisableJetStream(); err != nil {
		t.Fatal(err)
	}
	wait(t, func() string {
		if err := s.Down(); !errors.Is(err, ErrForeignData) {
			return fmt.Sprintf("the supervisor says %v", err)
		}
		return ""
	})
	if err := s.Serving(); !errors.Is(err, ErrStopped) {
		t.Errorf("while it is down it serves: %v", err)
	}
	if s.Server() != nil || s.Restarts() != 0 {
		t.Errorf("a member runs on a folder without its mark, after %d restarts", s.Restarts())
	}
	if _, err := s.InProcessConn(); !errors.Is(err, ErrStopped) {
		t.Errorf("while it is down it takes connections: %v", err)
	}
	if err := os.Rename(mark+".away", mark); err != nil {
		t.Fatal(err)
	}
	wait(t, func() string {
		if m := s.Server(); m == nil || m == first {
			return fmt.Sprintf("no other member runs: %v", s.Down())
		}
		return ""
	})
	waitSupervised(t, s)
	if s.Restarts() != 1 || s.Down() != nil {
		t.Errorf("after %d restarts: %v", s.Restarts(), s.Down())
	}
	// The existing connection reconnects to the new server.
	wait(t, func() string {
		if err := conn.FlushTimeout(time.Second); err != nil {
			return err.Error()
		}
		return ""
	})
}

func TestMaintenanceRunsWhileTheServerIsStopped(t *testing.T) {
	t.Parallel()
	all := supervised(t)
	for _, s := range all {
		waitSupervised(t, s)
	}
	s := all[1]
	first := s.Server()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	broken := errors.New("broken")
	var steps []string
	s.BeforeWork(func(context.Context) func() {
		if err := s.Serving(); err != nil {
			t.Errorf("the notice comes too late: %v", err)
		}
		steps = append(steps, "notice")
		return func() { steps = append(steps, "end") }
	})
	err := s.Work(ctx, func(store string) error {
		steps = append(steps, "work")
		if first.server.Running() || s.Server() != nil {
			t.Error("the member runs while its folder is worked on")
		}
		if _, err := os.Stat(filepath.Join(store, "jetstream")); err != nil {
			t.Error(err)
		}
		return broken
	})
	if !errors.Is(err, broken) {
		t.Errorf("the work ends with %v", err)
	}
	if want := []string{"notice", "work", "end"}; !slices.Equal(steps, want) {
		t.Errorf("the steps are %v, want %v", steps, want)
	}
	waitSupervised(t, s)
	if s.Server() == first {
		t.Error("the member is the one from before")
	}
}

func TestRestartRequiresTheIdentityFile(t *testing.T) {
	o := lone(t)
	m, err := Start(o)
	if err != nil {
		t.Fatal(err)
	}
	m.Abort()
	if err := o.checkRestart(); err != nil {
		t.Errorf("a folder that was used cannot be: %v", err)
	}
	if err := os.Remove(filepath.Join(o.Dir, identityFile)); err != nil {
		t.Fatal(err)
	}
	if err := o.checkRestart(); !errors.Is(err, ErrForeignData) {
		t.Errorf("without its mark the folder is fit: %v", err)
	}
}

// A deadlocked server can be neither stopped nor replaced in its process. The supervisor reports that once a new
// process could start.
func TestSupervisorFailsWhenShutdownHangs(t *testing.T) {
	t.Parallel()
	for name, begin := range map[string]func(*testing.T, *Supervisor) error{
		"after a failure": func(_ *testing.T, s *Supervisor) error { return s.Server().server.DisableJetStream() },
		"for work on its folder": func(t *testing.T, s *Supervisor) error {
			err := s.Work(t.Context(), func(string) error {
				t.Error("the folder was worked on although the member still has it")
				return nil
			})
			if !errors.Is(err, ErrStuck) {
				return fmt.Errorf("the work ended with %v, want %v", err, ErrStuck)
			}
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := supervised(t)[0]
			waitSupervised(t, s)
			m, free := s.Server(), make(chan struct{})
			t.Cleanup(func() {
				close(free)
				m.server.WaitForShutdown()
			})
			m.opts.onShutdown, m.opts.shutdownTimeout = func() { <-free }, 50*time.Millisecond
			mark := filepath.Join(s.opts.Dir, identityFile)
			if err := os.Rename(mark, mark+".away"); err != nil {
				t.Fatal(err)
			}
			if err := begin(t, s); err != nil {
				t.Fatal(err)
			}
			wait(t, func() string {
				if err := s.Down(); !errors.Is(err, ErrStuck) {
					return fmt.Sprintf("the supervisor says %v", err)
				}
				return ""
			})
			select {
			case err := <-s.Failed():
				t.Errorf("it failed before another process could start: %v", err)
			default:
			}
			if err := os.Rename(mark+".away", mark); err != nil {
				t.Fatal(err)
			}
			select {
			case err := <-s.Failed():
				if !errors.Is(err, ErrStuck) {
					t.Errorf("it failed with %v, want %v", err, ErrStuck)
				}
			case <-time.After(waitTimeout):
				t.Error("it did not fail")
			}
			if s.Server() != nil || s.Restarts() != 0 {
				t.Errorf("another member runs beside it, after %d restarts", s.Restarts())
			}
		})
	}
}

func TestServerRestartsWhenALostAccountArrives(t *testing.T) {
	t.Parallel()
	o := lone(t)
	s, err := Supervise(o)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Abort()
	key, err := nkeys.CreateAccount()
	if err != nil {
		t.Fatal(err)
	}
	public, err := key.PublicKey()
	if err != nil {
		t.Fatal(err)
	}
	token, err := jwt.NewAccountClaims(public).Encode(o.Keys.OperatorSigning())
	if err != nil {
		t.Fatal(err)
	}
	waitRestarts := func(want int) {
		t.Helper()
		wait(t, func() string {
			if got := s.Restarts(); got != want {
				return fmt.Sprintf("%d restarts, want %d", got, want)
			}
			return ""
		})
	}
	if err := s.Work(t.Context(), func(store string) error {
		return os.MkdirAll(filepath.Join(store, "jetstream", public, "streams", "q_1"), 0o700)
	}); err != nil {
		t.Fatal(err)
	}
	waitRestarts(1)
	if err := s.Server().server.AccountResolver().Store(public, token); err != nil { // simulates a peer that sends the account
		t.Fatal(err)
	}
	waitRestarts(2)
	if left := s.Server().lostAccounts; len(left) > 0 {
		t.Errorf("the member still lacks the accounts %v", left)
	}
}
