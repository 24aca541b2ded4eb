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

// bridge passes the server's log lines to slog. After a fatal line the server goes on, but cannot
// work any more. So fatal lines also go to fatal.
type bridge struct {
	log   *slog.Logger
	fatal func(error)
	stall func() // when a replica waits in vain for a leader; nil is nobody
	// unreadable is told that a consumer cannot read a message of a stream; nil is nobody.
	unreadable func(stream string)
	unopened   chan<- unopened // nil is nobody
	diverged   chan<- string   // takes Raft groups; nil is nobody
	raftLogs   *raftLogGuard   // nil is nobody
	refused    *refusedRoutes  // nil is nobody
	replayed   *replayedGroups // optional
	repeats    *repeats        // nil logs every line
	started    time.Time       // of the member
}

// waitsInVain is in the line that the server logs every 5 s for a stalled replica.
const waitsInVain = "catchup aborted, no leader"

// cannotRead matches the line that the server logs when a consumer comes to a damaged message, and
// again after every AckWait. The consumer goes on without the message while the same member leads.
// Source: nats-server v2.15.3, server/consumer.go, loopAndGatherMsgs; server/filestore.go,
// errBadMsg.
var cannotRead = regexp.MustCompile(`^Received an error looking up message .*for consumer '\S+ > (\S+) > \S+': malformed or corrupt message`)

// cannotWrite is in the line with which a stream or Raft group gives up for good, while the server runs on. It does not hand over
// what it has led, and stays away when the disk is well again.
// Source: nats-server v2.15.3, server/raft.go and server/filestore.go, setWriteErrLocked and setWriteErr.
const cannotWrite = "Critical write error: "

// ofTheMachine reports whether an argument of such a line is a fault of the disk or the process, and not of one file. A file that cannot
// be read would end each member that is started after this one. A full disk has the server switch its storage off by itself.
func ofTheMachine(arg any) bool {
	err, _ := arg.(error)
	if failed, ok := errors.AsType[*fs.PathError](err); ok && failed.Op == "read" {
		return false
	}
	code, ok := errors.AsType[syscall.Errno](err)
	return ok && slices.Contains([]syscall.Errno{syscall.EIO, syscall.EROFS, syscall.EDQUOT, syscall.EMFILE, syscall.ENFILE}, code)
}

func (b bridge) Noticef(format string, v ...any) {
	b.write(slog.LevelInfo, format, v)
	if b.raftLogs != nil {
		b.raftLogs.heard(fmt.Sprintf(format, v...))
	}
}

func (b bridge) Warnf(format string, v ...any) {
	b.write(slog.LevelWarn, format, v)
	text := fmt.Sprintf(format, v...)
	if b.replayed != nil {
		b.replayed.observe(text)
	}
	if m := hasDiverged.FindStringSubmatch(text); m != nil {
		select {
		case b.diverged <- m[1]:
		default: // the server says it again
		}
	}
	if m := cannotOpen.FindStringSubmatch(text); m != nil {
		select {
		case b.unopened <- unopened{m[1], m[2]}:
		default: // the next member says it again
		}
	}
}

func (b bridge) Errorf(format string, v ...any) {
	b.write(slog.LevelError, format, v)
	text := fmt.Sprintf(format, v...)
	if strings.Contains(format, cannotWrite) && slices.ContainsFunc(v, ofTheMachine) {
		b.fatal(refuse(ErrStorageLost, "%s", text))
	}
	if b.stall != nil && strings.Contains(text, waitsInVain) {
		b.stall()
	}
	if b.unreadable != nil {
		if m := cannotRead.FindStringSubmatch(text); m != nil {
			b.unreadable(m[1])
		}
	}
	if b.raftLogs != nil {
		b.raftLogs.heard(text)
	}
	if b.refused != nil {
		b.refused.heard(text)
	}
}

func (b bridge) Debugf(format string, v ...any) { b.write(slog.LevelDebug, format, v) }

// Tracef logs nothing, because traces show payloads.
func (b bridge) Tracef(string, ...any) {}

func (b bridge) Fatalf(format string, v ...any) {
	b.write(slog.LevelError, format, v)
	text := strings.TrimSpace(fmt.Sprintf(format, v...))
	reason := ErrFailed
	for _, arg := range v {
		if err, ok := arg.(error); ok && errors.Is(err, syscall.EADDRINUSE) {
			reason = ErrPortTaken
		}
	}
	b.fatal(refuse(reason, "%s", text))
}

func (b bridge) write(level slog.Level, format string, v []any) {
	ctx := context.Background()
	if !b.log.Enabled(ctx, level) {
		return
	}
	text := strings.TrimSpace(fmt.Sprintf(format, v...))
	if time.Since(b.started) < startupPeriod {
		level = startupLevel(level, text)
	}
	if b.repeats != nil && level >= slog.LevelWarn && !b.log.Enabled(ctx, slog.LevelDebug) && !b.repeats.admit(time.Now(), level, text) {
		return
	}
	b.log.LogAttrs(ctx, level, "engine", slog.String("text", text))
}
