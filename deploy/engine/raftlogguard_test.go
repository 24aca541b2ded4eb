package engine

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"
)

// After a failed write, a stream is blocked until the shutdown has closed the first account. From then on nats-server
// deletes no Raft log.
func TestAStreamOnAFullDiskWaitsForTheShutdown(t *testing.T) {
	var open atomic.Int64
	open.Store(2)
	b := serverLogger{log: discard(), raftLogs: newRaftLogGuard(func() int { return int(open.Load()) })}
	apply := func() <-chan struct{} {
		done := make(chan struct{})
		go func() {
			defer close(done)
			b.Errorf("Error applying stream entries to '%s > %s': %v", "tenant", "q_1", errors.New("last sequence mismatch"))
		}()
		return done
	}
	returns := func(what string, done <-chan struct{}) {
		t.Helper()
		select {
		case <-done:
		case <-time.After(waitTimeout):
			t.Fatalf("%s: the stream is held up", what)
		}
	}
	waits := func(what string, done <-chan struct{}) {
		t.Helper()
		select {
		case <-done:
			t.Errorf("%s: the stream goes on", what)
		case <-time.After(50 * time.Millisecond): // only a timeout can show that the goroutine stays blocked
		}
	}
	returns("while the disk has room", apply())
	b.Errorf("JetStream out of %s resources, will be DISABLED", "File")
	b.Errorf("Error applying stream entries to '%s > %s': %v", "tenant", "q_1", errors.New("write 1.blk: no space left on device"))
	held := apply()
	waits("before the shutdown", held)
	b.Noticef("Initiating JetStream Shutdown...")
	waits("while all accounts are open", held)
	open.Store(1)
	returns("when one is closed", held)
	returns("later", apply())
	b.Noticef("Initiating JetStream Shutdown...") // a repeated shutdown line must return immediately
}
