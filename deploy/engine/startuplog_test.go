package engine

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"
)

func TestRoutineLinesOfAStartHaveALowerLevel(t *testing.T) {
	const route = "Error trying to connect to route (attempt 1): dial tcp "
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
	} {
		for started, want := range map[time.Time]slog.Level{time.Now(): tt.want, time.Now().Add(-startupPeriod): tt.level} {
			var out bytes.Buffer
			bridge{log: slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelDebug})), started: started}.write(tt.level, "%s", []any{tt.text})
			if !strings.Contains(out.String(), "level="+want.String()) {
				t.Errorf("%s after the start: %s, want %s", time.Since(started).Round(time.Second), &out, want)
			}
		}
	}
}
