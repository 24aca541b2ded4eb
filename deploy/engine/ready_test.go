package engine_test

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"dms/deploy/engine"
	"dms/deploy/engine/enginetest"
	"dms/deploy/keyring"
	"dms/tenancy/base/testkit/porttest"

	"github.com/nats-io/nats.go/jetstream"
)

func TestAMemberServesAlthoughAStreamHasLostTwoReplicas(t *testing.T) {
	t.Parallel()
	s := serverSpec{Dir: t.TempDir(), Addrs: porttest.Addresses(t, 5)}
	if err := keyring.Init(filepath.Join(s.Dir, "keys")); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	log := logIfFailed(t)
	run := func(i int) *engine.Server {
		s.I = i
		m, err := s.start(log)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = m.Abort() })
		return m
	}
	members := []*engine.Server{run(0), run(1), run(2), run(3), run(4)}
	for _, m := range members {
		if err := m.Ready(ctx); err != nil {
			t.Fatal(err)
		}
	}
	js, account := s.connect(t, members[0])
	var holders []int
	enginetest.Wait(t, func() string {
		if _, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: streamName(0), Subjects: []string{"q.0.>"}, Replicas: 3}); err != nil {
			return err.Error()
		}
		// A replica that restarts with an empty log cannot elect a leader with only one other.
		holders = slices.DeleteFunc([]int{0, 1, 2, 3, 4}, func(i int) bool {
			groups, _ := members[i].Raftz(account)
			return groups[account][members[i].GroupOf(account, streamName(0))].Committed == 0
		})
		if _, err := js.Publish(t.Context(), "q.0.m", nil); err != nil || len(holders) < 3 {
			return "the stream is not on three members"
		}
		return ""
	})
	js.Conn().Close()
	for _, i := range holders {
		if err := members[i].Abort(); err != nil {
			t.Fatal(err)
		}
	}

	back := run(holders[0])
	if err := back.ReadyToServe(ctx, time.Hour); err != nil {
		t.Fatal(err)
	}
	short, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if err := back.Ready(short); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Ready does not wait for the stream: %v", err)
	}
	run(holders[1])
	if err := back.Ready(ctx); err != nil {
		t.Errorf("with two replicas: %v", err)
	}
}
