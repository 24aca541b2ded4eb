//go:build soak

package engine_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/tenancy/base/testkit"

	"github.com/nats-io/nats.go/jetstream"
)

// Without fast failover each Raft group waits 4 to 9 s, so a hundred groups need about 9 s.
func TestStreamsAcceptWritesSoonAfterLeaderFailure(t *testing.T) {
	for name, row := range map[string]struct {
		end    syscall.Signal
		within time.Duration
	}{
		"killed":  {syscall.SIGKILL, 3 * time.Second},
		"hanging": {syscall.SIGSTOP, 6 * time.Second}, // includes 3 s to detect the hang
	} {
		t.Run(name, func(t *testing.T) {
			const streams = 100
			c := startProcessCluster(t)
			c.create(t, streams)
			if err := c.process.Process.Signal(row.end); err != nil {
				t.Fatal(err)
			}
			begin := time.Now()
			var pauses [streams]time.Duration
			var all sync.WaitGroup
			for i := range streams {
				all.Go(func() {
					enginetest.Wait(t, func() string {
						if _, ok := c.publish(t.Context(), i, "x"); !ok {
							time.Sleep(100 * time.Millisecond) // back off, or the senders would starve the elections of CPU
							return fmt.Sprintf("stream %d takes no writes", i)
						}
						return ""
					})
					pauses[i] = time.Since(begin)
				})
			}
			all.Wait()
			slices.Sort(pauses[:])
			t.Logf("a stream takes writes again after %v, nine of ten after %v, all after %v", pauses[streams/2], pauses[streams*9/10], pauses[streams-1])
			testkit.AtMost(t, "failover (p90)", pauses[streams*9/10], row.within)
		})
	}
}

// Servers discard a peer's capacity when they lose its route, which blocks stream placement.
func TestStreamsCanBeCreatedSoonAfterAPeerReconnects(t *testing.T) {
	c := startProcessCluster(t)
	c.create(t, 1)
	if err := c.process.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	c.awaitRoute(t, 2, false)
	if err := c.process.Process.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	c.awaitRoute(t, 2, true)
	begin := time.Now()
	enginetest.Wait(t, func() string {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second) // the resumed server may still consider itself the meta leader
		defer cancel()
		_, err := c.js.CreateStream(ctx, jetstream.StreamConfig{Name: "new", Subjects: []string{"new"}, Replicas: 3})
		return problem(err)
	})
	testkit.AtMost(t, "creating a stream after the member returned", time.Since(begin), 4*time.Second)
}

func TestASuspectedLeaderLosesNoConfirmedMessageUnderFullLoad(t *testing.T) {
	suspectLeadersUnderLoad(t, 0)
}
