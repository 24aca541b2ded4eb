package engine

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

func discard() *slog.Logger { return slog.New(slog.DiscardHandler) }

func TestServerLinesKeepTheirLevel(t *testing.T) {
	for _, row := range []struct {
		write func(serverLogger)
		want  string
	}{
		{func(b serverLogger) { b.Noticef("a %d", 1) }, "level=INFO"},
		{func(b serverLogger) { b.Warnf("a %d", 1) }, "level=WARN"},
		{func(b serverLogger) { b.Errorf("a %d", 1) }, "level=ERROR"},
		{func(b serverLogger) { b.Debugf("a %d", 1) }, "level=DEBUG"},
		{func(b serverLogger) { b.Fatalf("a %d", 1) }, "level=ERROR"},
	} {
		var out bytes.Buffer
		log := slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelDebug}))
		row.write(serverLogger{log: log, fatal: func(error) {}})
		if got := out.String(); !strings.Contains(got, row.want) || !strings.Contains(got, `text="a 1"`) {
			t.Errorf("got %s, want %s and the text", got, row.want)
		}
	}
	var out bytes.Buffer
	serverLogger{log: slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelDebug}))}.Tracef("payload")
	if out.Len() > 0 {
		t.Errorf("a trace was written: %s", out.String())
	}
}

func TestCorruptMessagesAreReportedByStream(t *testing.T) {
	var got []string
	b := serverLogger{log: discard(), unreadable: func(stream string) { got = append(got, stream) }}
	corrupt := errors.New("malformed or corrupt message in 1.blk: invalid checksum")
	b.Errorf("Received an error looking up message for consumer '%s > %s > %s': %v", "tenant", "q_1", "g_1", corrupt)
	b.Errorf("Received an error looking up message with sequence %d for consumer '%s > %s > %s': %v", 7, "tenant", "q_2", "g_1", corrupt)
	b.Errorf("Received an error looking up message for consumer '%s > %s > %s': %v", "tenant", "q_3", "g_1", errors.New("store is closed"))
	b.Errorf("Something else about '%s > %s > %s': %v", "tenant", "q_4", "g_1", corrupt)
	if want := []string{"q_1", "q_2"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestServerFailsOnDiskWriteErrors(t *testing.T) {
	failed := func(op string, code syscall.Errno) error { return &fs.PathError{Op: op, Path: "1.blk", Err: code} }
	for _, row := range []struct {
		line string
		arg  error
		want error
	}{
		{cannotWrite, failed("write", syscall.EIO), ErrStorageLost},
		{cannotWrite, fmt.Errorf("flush: %w", failed("sync", syscall.EIO)), ErrStorageLost},
		{cannotWrite, failed("open", syscall.EROFS), ErrStorageLost},
		{cannotWrite, failed("open", syscall.EMFILE), ErrStorageLost},
		{cannotWrite, failed("read", syscall.EIO), nil},
		{cannotWrite, failed("write", syscall.ENOSPC), nil},
		{cannotWrite, errors.New("malformed or corrupt message"), nil},
		{"Something else: ", failed("write", syscall.EIO), nil},
	} {
		var got error
		serverLogger{log: discard(), fatal: func(err error) { got = err }}.Errorf("RAFT [a - b] "+row.line+"%v", row.arg)
		if !errors.Is(got, row.want) {
			t.Errorf("after %s%v the member fails with %v, want %v", row.line, row.arg, got, row.want)
		}
	}
}

func TestFatalLinesBecomeFailures(t *testing.T) {
	for _, row := range []struct {
		arg  error
		want error
	}{
		{errors.New("snapshot corrupt"), ErrFailed},
		{fmt.Errorf("listen: %w", syscall.EADDRINUSE), ErrPortTaken},
	} {
		var got error
		serverLogger{log: discard(), fatal: func(err error) { got = err }}.Fatalf("it broke: %v", row.arg)
		if !errors.Is(got, row.want) || !strings.Contains(got.Error(), row.arg.Error()) {
			t.Errorf("got %v, want %v with the reason", got, row.want)
		}
	}
}

func TestRoutineLinesOfAStartHaveALowerLevel(t *testing.T) {
	const route = "Error trying to connect to route (attempt 1): dial tcp "
	flush := func(host, reason string) string {
		return host + ":42522 - rid:12 - Error flushing: write tcp " + host + ":6222->" + host + ":42522: write: " + reason
	}
	for _, tt := range []struct {
		text        string
		level, want slog.Level
	}{
		{"Starting nats-server", slog.LevelInfo, slog.LevelDebug},
		{"JetStream cluster new stream leader for 'A > q_1'", slog.LevelInfo, slog.LevelInfo},
		{"Waiting for routing to be established...", slog.LevelWarn, slog.LevelDebug},
		{"JetStream has not established contact with a meta leader", slog.LevelWarn, slog.LevelDebug},
		{"stream 'q_1' has NO quorum", slog.LevelWarn, slog.LevelWarn},
		{route + "127.0.0.1:6222: connect: connection refused", slog.LevelError, slog.LevelDebug},
		{route + "192.0.2.1:6222: connect: connection refused", slog.LevelError, slog.LevelInfo},
		{route + "192.0.2.1:6222: i/o timeout", slog.LevelError, slog.LevelError},
		{flush("127.0.0.1", "broken pipe"), slog.LevelError, slog.LevelDebug},
		{flush("127.0.0.1", "connection reset by peer"), slog.LevelError, slog.LevelDebug},
		{flush("192.0.2.1", "broken pipe"), slog.LevelError, slog.LevelInfo},
		{flush("[2001:db8::1]", "connection reset by peer"), slog.LevelError, slog.LevelInfo},
		{flush("192.0.2.1", "no route to host"), slog.LevelError, slog.LevelError},
	} {
		for started, want := range map[time.Time]slog.Level{time.Now(): tt.want, time.Now().Add(-startupPeriod): tt.level} {
			var out bytes.Buffer
			serverLogger{log: slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelDebug})), started: started}.write(tt.level, "%s", []any{tt.text})
			if !strings.Contains(out.String(), "level="+want.String()) {
				t.Errorf("%s after the start: %s, want %s", time.Since(started).Round(time.Second), &out, want)
			}
		}
	}
}
