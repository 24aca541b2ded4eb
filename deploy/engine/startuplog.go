package engine

import (
	"log/slog"
	"regexp"
	"time"
)

// startupPeriod is how long after a member's start the routine lines of the server are logged at a lower level.
const startupPeriod = time.Minute

// Source: the log of nats-server v2.15.3 on a first start.
var (
	leaderChange  = regexp.MustCompile(`new stream leader for |^Self is new JetStream cluster metadata leader`)
	routineAtOpen = regexp.MustCompile(`^Waiting for routing to be established|^JetStream has not established contact with a meta leader|TTL state is outdated`)
	peerNotUpYet  = regexp.MustCompile(`^Error trying to connect to route \(attempt 1\): dial tcp (127\.0\.0\.1)?\S*: connect: connection refused$`)
)

// startupLevel returns the level of a line that the server logs while a member starts. Members start one after another, so each
// first finds no peer and no leader.
func startupLevel(level slog.Level, text string) slog.Level {
	if level == slog.LevelInfo && !leaderChange.MatchString(text) || level == slog.LevelWarn && routineAtOpen.MatchString(text) {
		return slog.LevelDebug
	}
	switch m := peerNotUpYet.FindStringSubmatch(text); {
	case m == nil:
		return level
	case m[1] != "": // a member on this machine
		return slog.LevelDebug
	}
	return slog.LevelInfo // it names the address, in case that is wrong
}
