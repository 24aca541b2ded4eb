package engine

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"
)

// serverLogger forwards nats-server's log to slog, and reacts to faults. After a fatal line, the server runs on but cannot work.
type serverLogger struct {
	log   *slog.Logger
	fatal func(error)
	stall func() // optional; called when a replica finds no stream leader to catch up from
	// unreadable, if set, is called when a consumer hits a corrupt message in a stream.
	unreadable   func(stream string)
	openFailures chan<- corruptStream // optional; receives the streams that fail to open because of corruption
	diverged     chan<- string        // optional; receives the names of Raft groups whose logs have diverged
	raftLogs     *raftLogGuard        // optional; protects Raft logs when the disk is full
	rejected     *rejectedRoutes      // optional; records why a peer's connection was rejected
	replayed     *replayedGroups      // optional; records the Raft groups that replayed a snapshot
	logLimiter   *logLimiter          // rate-limits warnings and errors; nil logs every line
	started      time.Time            // when the server started
}

// noLeaderLine is part of the line that nats-server logs every 5 s for a replica that has no leader to catch up from.
const noLeaderLine = "catchup aborted, no leader"

// cannotRead is logged after each AckWait for a corrupt message, which the consumer skips while its leader is unchanged.
// Source: nats-server v2.15.4, server/consumer.go, loopAndGatherMsgs; server/filestore.go, errBadMsg.
var cannotRead = regexp.MustCompile(`^Received an error looking up message .*for consumer '\S+ > (\S+) > \S+': malformed or corrupt message`)

// cannotWrite is part of the line that nats-server logs when a write error permanently stops a stream or Raft group.
// The server keeps running, but the replica neither transfers leadership nor resumes when the disk recovers.
// Source: nats-server v2.15.4, server/raft.go and server/filestore.go, setWriteErrLocked and setWriteErr.
const cannotWrite = "Critical write error: "

// isSystemFault reports whether a log argument is a disk or process error that warrants a restart. Read errors do not, because one
// unreadable file would fail every restart. Nor does a full disk, because nats-server then disables JetStream.
func isSystemFault(arg any) bool {
	err, _ := arg.(error)
	if failed, ok := errors.AsType[*fs.PathError](err); ok && failed.Op == "read" {
		return false
	}
	code, ok := errors.AsType[syscall.Errno](err)
	return ok && slices.Contains([]syscall.Errno{syscall.EIO, syscall.EROFS, syscall.EDQUOT, syscall.EMFILE, syscall.ENFILE}, code)
}

func (b serverLogger) Noticef(format string, v ...any) {
	b.write(slog.LevelInfo, format, v)
	if b.raftLogs != nil {
		b.raftLogs.observe(fmt.Sprintf(format, v...))
	}
}

func (b serverLogger) Warnf(format string, v ...any) {
	b.write(slog.LevelWarn, format, v)
	text := fmt.Sprintf(format, v...)
	if b.replayed != nil {
		b.replayed.observeWarning(text)
	}
	if m := divergedLine.FindStringSubmatch(text); m != nil {
		offer(b.diverged, m[1]) // the server repeats the warning
	}
	if m := cannotOpen.FindStringSubmatch(text); m != nil {
		offer(b.openFailures, corruptStream{m[1], m[2]}) // the warning recurs after the next restart
	}
}

// offer sends v unless the channel is full or nil.
func offer[T any](c chan<- T, v T) {
	select {
	case c <- v:
	default:
	}
}

func (b serverLogger) Errorf(format string, v ...any) {
	b.write(slog.LevelError, format, v)
	text := fmt.Sprintf(format, v...)
	if strings.Contains(format, cannotWrite) && slices.ContainsFunc(v, isSystemFault) {
		b.fatal(wrapf(ErrStorageLost, "%s", text))
	}
	if b.replayed != nil {
		b.replayed.observeError(text)
	}
	if b.stall != nil && strings.Contains(text, noLeaderLine) {
		b.stall()
	}
	if b.unreadable != nil {
		if m := cannotRead.FindStringSubmatch(text); m != nil {
			b.unreadable(m[1])
		}
	}
	if b.raftLogs != nil {
		b.raftLogs.observe(text)
	}
	if b.rejected != nil {
		b.rejected.observe(text)
	}
}

func (b serverLogger) Debugf(format string, v ...any) { b.write(slog.LevelDebug, format, v) }

// Tracef logs nothing, because traces show payloads.
func (b serverLogger) Tracef(string, ...any) {}

func (b serverLogger) Fatalf(format string, v ...any) {
	b.write(slog.LevelError, format, v)
	text := strings.TrimSpace(fmt.Sprintf(format, v...))
	reason := ErrFailed
	for _, arg := range v {
		if err, ok := arg.(error); ok && errors.Is(err, syscall.EADDRINUSE) {
			reason = ErrPortTaken
		}
	}
	b.fatal(wrapf(reason, "%s", text))
}

func (b serverLogger) write(level slog.Level, format string, v []any) {
	ctx := context.Background()
	if !b.log.Enabled(ctx, level) {
		return
	}
	text := strings.TrimSpace(fmt.Sprintf(format, v...))
	if time.Since(b.started) < startupPeriod {
		level = startupLevel(level, text)
	}
	if b.logLimiter != nil && level >= slog.LevelWarn && !b.log.Enabled(ctx, slog.LevelDebug) && !b.logLimiter.admit(time.Now(), level, text) {
		return
	}
	b.log.LogAttrs(ctx, level, "engine", slog.String("text", text))
}

// startupPeriod is how long routine log lines get a lower level.
const startupPeriod = time.Minute

// Routine log lines of a starting server. Source: the log of nats-server v2.15.4 on a first start.
var (
	leaderChange  = regexp.MustCompile(`new stream leader for |^Self is new JetStream cluster metadata leader`)
	routineAtOpen = regexp.MustCompile(`^Waiting for routing to be established|^JetStream has not established contact with a meta leader|TTL state is outdated`)
	peerNotUpYet  = regexp.MustCompile(`^Error trying to connect to route \(attempt 1\): dial tcp (127\.0\.0\.1)?\S*: connect: connection refused$`)
	// Two servers that dial each other close the duplicate route, possibly while the other end is writing to it.
	// Source: nats-server v2.15.4, server/route.go, handleDuplicateRoute; server/client.go, flushOutbound.
	routeClosedByPeer = regexp.MustCompile(`^(127\.0\.0\.1)?\S* - rid:\d+ - Error flushing: .*: (?:broken pipe|connection reset by peer)`)
)

// startupLevel lowers the level of routine lines. Servers start one after another, so each first finds no peer and no leader.
func startupLevel(level slog.Level, text string) slog.Level {
	if level == slog.LevelInfo && !leaderChange.MatchString(text) || level == slog.LevelWarn && routineAtOpen.MatchString(text) {
		return slog.LevelDebug
	}
	m := peerNotUpYet.FindStringSubmatch(text)
	if m == nil {
		m = routeClosedByPeer.FindStringSubmatch(text)
	}
	switch {
	case m == nil:
		return level
	case m[1] != "": // the peer is on this machine
		return slog.LevelDebug
	}
	return slog.LevelInfo // keep the line visible, because the peer may be down or its address misconfigured
}
