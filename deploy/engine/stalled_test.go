package engine_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"dms/deploy/engine"
	"dms/deploy/engine/enginetest"
)

func TestAGapIsSkippedOnlyInAReplicaThatIsStillStalled(t *testing.T) {
	members, s := startFour(t)
	c := &processCluster{}
	c.js, c.account = s.connect(t, members[0])
	enginetest.Wait(t, func() string { _, err := c.js.CreateStream(t.Context(), streamConfig(0)); return problem(err) })
	var last uint64
	enginetest.Wait(t, func() string {
		var ok bool
		if last, ok = c.publish(t.Context(), 0, "a message"); !ok {
			return "the stream takes no message"
		}
		return ""
	})
	var m *engine.Server
	enginetest.Wait(t, func() string {
		for _, m = range members {
			if have, _ := m.ReplicasOf(c.account); len(have) == 1 && !have[0].Led && have[0].Last == last {
				return ""
			}
		}
		return "no follower has the message"
	})
	gap := engine.Stalled{Account: c.account, Stream: streamName(0), Last: last, Snapshot: 100}
	if err := m.SkipGap(gap); !errors.Is(err, engine.ErrNotStalled) {
		t.Fatalf("with a leader: %v", err)
	}
	for _, other := range members {
		if other != m {
			_ = other.Abort() // if the peer fails to stop and stays leader, the wait below fails
		}
	}
	var whole []engine.Whole
	endsAt := func(want uint64) {
		t.Helper()
		enginetest.Wait(t, func() string {
			var err error
			if _, whole, err = m.Leaderless(); len(whole) != 1 || whole[0].Last != want {
				return fmt.Sprintf("without a leader are %v, %v; want one that ends at %d", whole, err, want)
			}
			return ""
		})
	}
	endsAt(last)
	if peers, err := m.PeersOf(c.account, streamName(0)); len(peers) != engine.Replicas || !slices.Contains(peers, engine.PeerID(m.Name())) {
		t.Errorf("peers are %v, %v; want this member and two that are down", peers, err)
	}
	earlier, deleted := gap, gap
	earlier.Last, deleted.Stream = last-1, streamName(1)
	if err := m.SkipGap(earlier); !errors.Is(err, engine.ErrNotStalled) {
		t.Fatalf("with a message in the gap: %v", err)
	}
	if m.SkipGap(deleted) == nil {
		t.Error("a stream goes on that does not exist")
	}
	if err := m.SkipGap(gap); err != nil {
		t.Fatal(err)
	}
	endsAt(gap.Snapshot)
	for after, want := range map[uint64]uint64{last - 1: last, last: gap.Snapshot + 1} {
		if got := m.After(whole[0], after).First; got != want {
			t.Errorf("after %d it begins at %d, want %d", after, got, want)
		}
	}
}
