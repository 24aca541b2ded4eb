//go:build soak

package engine_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"dms/deploy/engine"
	"dms/deploy/engine/enginetest"
	"dms/tenancy/base/testkit"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
)

func TestIdleHeartbeatsAreCoalescedWhileAllPeersRespond(t *testing.T) {
	t.Parallel()
	const streams = 60
	c := startProcessCluster(t)
	c.create(t, streams)
	system, err := c.members[0].SystemConn()
	if err != nil {
		t.Fatal(err)
	}
	defer system.Close()
	var beats atomic.Int64
	if _, err := system.Subscribe("$NRG.AE.*", func(m *nats.Msg) {
		if strings.HasPrefix(m.Subject, "$NRG.AE.S-") {
			beats.Add(1)
		}
	}); err != nil {
		t.Fatal(err)
	}
	// In this period each group would normally send five heartbeats, or lose its leader without any. Some are
	// tolerated, because responses to coalesced heartbeats can be late on a busy machine.
	const longer = 11 * time.Second
	since, before := time.Now(), int64(0)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := testkit.Poll(ctx, func() error {
		if now := beats.Load(); now-before > 3*streams {
			since, before = time.Now(), now
		}
		if time.Since(since) < longer {
			return errors.New("idle Raft groups send heartbeats")
		}
		return nil
	}); err != nil {
		testkit.Slow(t, "%v", err)
	}
	for i := range streams {
		enginetest.Wait(t, func() string {
			s, err := c.js.Stream(t.Context(), streamName(i))
			if err != nil {
				return err.Error()
			}
			at := s.CachedInfo().Cluster
			if at.Leader != engine.LocalName(2) || len(at.Replicas) != 2 || !at.Replicas[0].Current || !at.Replicas[1].Current {
				return fmt.Sprintf("stream %d: %q leads, or a replica is not current", i, at.Leader)
			}
			return ""
		})
	}

	// Coalesced heartbeats must not make a stopped server appear alive.
	if err := c.members[1].Abort(); err != nil {
		t.Fatal(err)
	}
	before = beats.Load()
	enginetest.Wait(t, func() string {
		s, err := c.js.Stream(t.Context(), streamName(0))
		if err != nil {
			return err.Error()
		}
		for _, r := range s.CachedInfo().Cluster.Replicas {
			if gone := r.Name == c.members[1].Name(); gone != (r.Active > 3*time.Second) {
				return fmt.Sprintf("%s was heard %v ago", r.Name, r.Active)
			}
		}
		if beats.Load()-before < streams {
			return "no heartbeats are sent to find the member that is missing"
		}
		return ""
	})

	// A follower must still notice that its leader has stopped responding.
	if err := c.process.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	enginetest.Wait(t, func() string {
		info, err := c.members[0].Jsz(&server.JSzOptions{Accounts: true, Streams: true})
		if err != nil {
			return err.Error()
		}
		for _, a := range info.AccountDetails {
			for _, s := range a.Streams {
				if s.Cluster.Leader != "" {
					return s.Name + " still has a leader"
				}
			}
		}
		return ""
	})
}
