package panics

import (
	"errors"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

var discard = slog.New(slog.DiscardHandler)

func explode() error { panic("planted") }

func TestGroupPassesOnAPanicWithItsStack(t *testing.T) {
	var log strings.Builder
	before := Count()
	err := new(Backoff).Do(slog.New(slog.NewTextHandler(&log, nil)), "test", "", func() error {
		g, ctx := WithContext(t.Context())
		g.Go(func() error { return io.EOF }) // an earlier error must not hide the panic
		<-ctx.Done()
		g.Go(explode)
		return g.Wait()
	})
	if !errors.Is(err, ErrPanicked) || Count() != before+1 || !strings.Contains(log.String(), "panics.explode") {
		t.Errorf("got %v, counted %d, and logged %s", err, Count()-before, &log)
	}
}

func TestRetryBacksOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var pauses []float64
		last := time.Now()
		Retrying(t.Context(), discard, "test", func() {
			if pauses, last = append(pauses, time.Since(last).Seconds()), time.Now(); len(pauses) < 10 {
				panic("planted")
			}
		})()
		if !slices.Equal(pauses, []float64{0, 0.25, 0.5, 1, 2, 4, 8, 16, 30, 30}) {
			t.Errorf("paused for %v seconds", pauses)
		}
	})
}

func TestBackoffPausesOnlyItsKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b Backoff
		_ = b.Do(discard, "test", "a", explode)
		for key, want := range map[string]error{"a": ErrPanicked, "b": io.EOF} {
			if err := b.Do(discard, "test", key, func() error { return io.EOF }); !errors.Is(err, want) {
				t.Errorf("%s: got %v, want %v", key, err, want)
			}
		}
		time.Sleep(2 * forgetAfter)
		if got := b.Pause("a"); got != firstPause {
			t.Errorf("a much later panic pauses for %v", got)
		}
	})
}

func TestPanicInSharedStateEndsTheProcess(t *testing.T) {
	cases := map[string]func() error{
		"marked": func() error { defer Fatal(); return explode() },
		"server": func() error { _, err := (*server.Server)(nil).Jsz(nil); return err },
	}
	if f := cases[os.Getenv("PANIC_CASE")]; f != nil {
		_ = new(Backoff).Do(discard, "test", "", f)
		return
	}
	for name := range cases {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run", t.Name())
		cmd.Env = append(os.Environ(), "PANIC_CASE="+name)
		if out, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(out), "panics.crash") {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
	}
}
