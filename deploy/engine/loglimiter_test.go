package engine

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"
)

func TestRepeatedServerLinesAreSummarized(t *testing.T) {
	const lines = 1000
	for name, row := range map[string]struct {
		level slog.Level
		write func(b serverLogger, i int)
		want  int
	}{
		"per stream": {slog.LevelInfo, func(b serverLogger, i int) {
			b.Warnf("JetStream cluster stream '%s > q_%d' has NO quorum, stalled", "ABC", i)
		}, maxRepeats},
		"per group": {slog.LevelInfo, func(b serverLogger, i int) {
			b.Warnf(fmt.Sprintf("RAFT [id - S-R3F-%d] Detected another leader: %%v", i), i)
		}, maxRepeats},
		"per route": {slog.LevelInfo, func(b serverLogger, i int) {
			b.Errorf("%s", fmt.Sprintf("127.0.0.1:%d - rid:%d - TLS route handshake error: EOF", i, i))
		}, maxRepeats},
		"notices":   {slog.LevelInfo, func(b serverLogger, i int) { b.Noticef("JetStream cluster new stream leader for 'A > q_%d'", i) }, lines},
		"debugging": {slog.LevelDebug, func(b serverLogger, i int) { b.Warnf("stream 'q_%d' has NO quorum", i) }, lines},
	} {
		var out bytes.Buffer
		log := slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: row.level}))
		b := serverLogger{log: log, logLimiter: &logLimiter{log: log}}
		for i := range lines {
			row.write(b, i)
		}
		b.Warnf("Something else")
		if got := strings.Count(out.String(), "\n"); got != row.want+1 {
			t.Errorf("%s: %d lines, want %d and the other warning", name, got, row.want)
		}
		out.Reset()
		b.logLimiter.expire(time.Now().Add(repeatWindow))
		summary := out.String()
		if row.want == lines && summary != "" || row.want < lines && !(strings.Contains(summary, "count=990") && strings.Contains(summary, "999")) {
			t.Errorf("%s: the summary is %q", name, summary)
		}
		if row.write(b, 0); out.Len() == len(summary) {
			t.Errorf("%s: the next window logs nothing", name)
		}
	}
}

func TestOmittedLinesAreStillActedOn(t *testing.T) {
	stalls, diverged := 0, make(chan string, 100)
	b := serverLogger{log: slog.New(slog.NewTextHandler(&bytes.Buffer{}, nil)), logLimiter: &logLimiter{log: discard()}, stall: func() { stalls++ }, diverged: diverged}
	for i := range cap(diverged) {
		b.Errorf("Error applying stream entries to 'A > q_%d': %s", i, noLeaderLine)
		b.Warnf("RAFT [id - S-%d] Expected first catchup entry to be a snapshot and peerstate, will retry", i)
	}
	if stalls != cap(diverged) || len(diverged) != cap(diverged) {
		t.Errorf("%d stalls and %d diverged logs of %d were noticed", stalls, len(diverged), cap(diverged))
	}
}

func TestTheKindsOfLinesAreBounded(t *testing.T) {
	r, now, logged := logLimiter{log: discard()}, time.Now(), 0
	for i := range 10 * maxKinds {
		if r.admit(now, slog.LevelWarn, strings.Repeat("word ", i+1)) {
			logged++
		}
	}
	if len(r.kinds) != maxKinds+1 || logged != maxKinds+maxRepeats {
		t.Errorf("%d kinds are kept, and %d lines logged", len(r.kinds), logged)
	}
}

func TestAHandshakeTimeoutIsNotBlamedOnTheKeys(t *testing.T) {
	var r rejectedRoutes
	if r.observe("127.0.0.1:1 - rid:5 - TLS route handshake error: read tcp: i/o timeout"); r.reason != "" {
		t.Errorf("the reason is %q", r.reason)
	}
}
