package engine

import (
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Log lines of the server.
// Source: nats-server v2.15.3, server/jetstream.go, handleOutOfSpace and shutdownJetStream;
// server/jetstream_cluster.go, monitorStream and resetClusteredState.
const (
	// switchesOff means that the disk is full and the storage will be shut down.
	switchesOff = "resources, will be DISABLED"
	// shutsDown means that the shutdown begins now.
	shutsDown = "Initiating JetStream Shutdown..."
	// A line with this beginning and this end means that a stream got an entry after one that it
	// could not store. Next, the server deletes the Raft log of the stream.
	afterFull = "Error applying stream entries to "
	mismatch  = ": last sequence mismatch"
)

// holdLimit is how long a stream is held at most. The shutdown begins within three seconds.
const holdLimit = 15 * time.Second

// raftLogGuard keeps the server from deleting Raft logs when the disk is full. The server then
// shuts its storage down, and the messages that were confirmed last are only in the Raft logs. Once
// the shutdown has begun, the server deletes nothing more. Until then, the guard holds the
// goroutine of a stream in its call of the logger.
type raftLogGuard struct {
	// accounts counts the accounts with open storage. The shutdown closes one after the other.
	accounts func() int

	off   atomic.Bool
	once  sync.Once
	begun chan struct{} // closed when the shutdown is said to begin
	open  int           // accounts then; read after begun
}

func newRaftLogGuard(accounts func() int) *raftLogGuard {
	return &raftLogGuard{accounts: accounts, begun: make(chan struct{})}
}

// heard gets each line of the server, before the server goes on.
func (g *raftLogGuard) heard(text string) {
	switch {
	case strings.Contains(text, switchesOff):
		g.off.Store(true)
	case text == shutsDown:
		g.once.Do(func() {
			g.open = g.accounts()
			close(g.begun)
		})
	case g.off.Load() && strings.HasPrefix(text, afterFull) && strings.HasSuffix(text, mismatch):
		g.hold()
	}
}

// hold returns when the shutdown has closed the first account.
func (g *raftLogGuard) hold() {
	limit := time.NewTimer(holdLimit)
	defer limit.Stop()
	select {
	case <-g.begun:
	case <-limit.C:
		return
	}
	t := time.NewTicker(time.Millisecond)
	defer t.Stop()
	for g.accounts() >= max(g.open, 1) {
		select {
		case <-t.C:
		case <-limit.C:
			return
		}
	}
}
