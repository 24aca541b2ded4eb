package engine

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dms/tenancy/base/tick"
)

// Parts of the lines that nats-server logs when the disk is full. Source: nats-server v2.15.4, server/jetstream.go,
// handleOutOfSpace and shutdownJetStream; server/jetstream_cluster.go, monitorStream and resetClusteredState.
const (
	// outOfSpaceLine is logged when the disk is full and JetStream is about to shut down.
	outOfSpaceLine = "resources, will be DISABLED"
	// shutdownLine is logged when the JetStream shutdown begins.
	shutdownLine = "Initiating JetStream Shutdown..."
	// After a line with this prefix and suffix, nats-server deletes the Raft log of a stream that failed to store an entry.
	applyErrorPrefix = "Error applying stream entries to "
	mismatchSuffix   = ": last sequence mismatch"
)

// holdLimit limits the wait for the JetStream shutdown, which normally begins within 3 s.
const holdLimit = 15 * time.Second

// raftLogGuard keeps nats-server from deleting Raft logs on a full disk, since they hold the only local copy of recent messages. It blocks
// the stream's goroutine inside the logger until JetStream has begun to shut down, after which nothing is deleted.
type raftLogGuard struct {
	// accounts returns the number of accounts with JetStream enabled. A shutdown disables them one by one.
	accounts func() int

	off     atomic.Bool
	once    sync.Once
	started chan struct{} // closed when the server logs the start of the shutdown
	open    int           // number of accounts when the shutdown began; read only after started is closed
}

func newRaftLogGuard(accounts func() int) *raftLogGuard {
	return &raftLogGuard{accounts: accounts, started: make(chan struct{})}
}

// observe receives each of the server's log lines synchronously.
func (g *raftLogGuard) observe(text string) {
	switch {
	case strings.Contains(text, outOfSpaceLine):
		g.off.Store(true)
	case text == shutdownLine:
		g.once.Do(func() {
			g.open = g.accounts()
			close(g.started)
		})
	case g.off.Load() && strings.HasPrefix(text, applyErrorPrefix) && strings.HasSuffix(text, mismatchSuffix):
		g.hold()
	}
}

// hold blocks until the JetStream shutdown has closed its first account, but at most for holdLimit.
func (g *raftLogGuard) hold() {
	ctx, cancel := context.WithTimeout(context.Background(), holdLimit)
	defer cancel()
	select {
	case <-g.started:
	case <-ctx.Done():
		return
	}
	for g.accounts() >= max(g.open, 1) && tick.Sleep(ctx, time.Millisecond) {
	}
}
