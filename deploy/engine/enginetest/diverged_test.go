package enginetest

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"
)

// Without the workaround, nats-server needs up to 2 s per diverged entry, and this test times out.
func TestDivergedLeaderCatchesUpAsAFollower(t *testing.T) {
	t.Parallel()
	const alone = 100
	c, p, js := startWithStream(t)
	publish(t, js, 1)
	account, err := c.Accounts().ID(p.ID)
	if err != nil {
		t.Fatal(err)
	}
	c.WaitReady(t)
	old := c.WaitStreamLeader(t, p.ID, "q_1")
	others := []int{(old + 1) % 3, (old + 2) % 3}
	nc := c.ConnVia(t, old, p.ID)
	entries := func(member int) (last, applied uint64) {
		all, err := c.Local().Server(member).Raftz(account)
		if err != nil {
			t.Fatal(err)
		}
		for _, group := range all[account] {
			return group.PIndex, group.Applied
		}
		return 0, 0
	}
	// A replica that restarts with an empty log has no vote while another replica is down, so each follower needs an entry.
	// Source: nats-server v2.15.4, server/raft.go, runAsCandidate.
	for _, i := range others {
		Wait(t, func() string {
			if last, _ := entries(i); last == 0 {
				return fmt.Sprintf("member %d has an empty log", i)
			}
			return ""
		})
	}
	for _, i := range others {
		c.Kill(i)
	}
	Wait(t, func() string {
		for range 10 {
			if err := nc.Publish("q.1.alone", nil); err != nil {
				t.Fatal(err)
			}
			time.Sleep(2 * time.Millisecond) // messages that arrive together share an entry
		}
		if last, applied := entries(old); last-applied < alone {
			return fmt.Sprintf("the leader has written %d entries alone", last-applied)
		}
		return ""
	})
	diverged, _ := entries(old)
	c.Kill(old)
	for _, i := range others {
		if err := c.Local().Restart(i); err != nil {
			t.Fatal(err)
		}
	}
	js = JetStream(t, c.ConnVia(t, c.WaitStreamLeader(t, p.ID, "q_1"), p.ID))
	publish(t, js, int(diverged))

	load, stop := context.WithCancel(t.Context())
	var sender sync.WaitGroup
	defer func() { stop(); sender.Wait() }()
	sender.Go(func() { // a follower requests a catch-up only when it receives a new entry
		for load.Err() == nil {
			attempt, cancel := context.WithTimeout(load, time.Second)
			_, _ = js.Publish(attempt, "q.1.m", nil) // publishes fail during the leader change
			cancel()
			time.Sleep(10 * time.Millisecond)
		}
	})
	if err := c.Local().Restart(old); err != nil {
		t.Fatal(err)
	}
	begin := time.Now()
	Wait(t, func() string {
		if last, applied := entries(old); applied <= diverged {
			return fmt.Sprintf("the former leader has %d entries and applied %d; it had %d", last, applied, diverged)
		}
		return ""
	})
	t.Logf("it has caught up after %v", time.Since(begin))
}
