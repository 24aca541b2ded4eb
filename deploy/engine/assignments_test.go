package engine_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"dms/deploy/engine/enginetest"

	"github.com/nats-io/nats.go/jetstream"
	"go.uber.org/goleak"
)

// A leaked Raft log has a goroutine that keeps writing to its directory, so the test checks for leaked goroutines.
func TestShutdownWhileOpeningStreamsClosesAllRaftLogs(t *testing.T) {
	before := goleak.IgnoreCurrent()
	t.Cleanup(func() { goleak.VerifyNone(t, before) }) // runs after the cluster has stopped
	c := enginetest.Start(t)
	p := project()
	c.Provision(t, p)
	js := enginetest.JetStream(t, c.ConnVia(t, 0, p.ID))
	ctx, stop := context.WithCancel(t.Context())
	var makers sync.WaitGroup
	defer makers.Wait()
	defer stop()
	var asked, created atomic.Int64
	for range 16 {
		makers.Go(func() {
			for ctx.Err() == nil {
				name := fmt.Sprint("s", asked.Add(1))
				if _, err := js.CreateStream(ctx, jetstream.StreamConfig{Name: name, Replicas: 3}); err != nil {
					return
				}
				created.Add(1)
			}
		})
	}
	enginetest.Wait(t, func() string {
		if n := created.Load(); n < 20 {
			return fmt.Sprint(n, " streams are made")
		}
		return ""
	})
	var stops sync.WaitGroup
	for i := range c.Servers() {
		stops.Go(func() { c.Kill(i) })
	}
	stops.Wait()
}
