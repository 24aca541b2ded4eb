package jsclient

import (
	"fmt"
	"testing"

	"dms/deploy/engine/enginetest"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// Whichever of the first questions a former leader answers, that lacks the message.
func TestAStoredMessageIsNotGoneBecauseAFormerLeaderSaysSo(t *testing.T) {
	t.Parallel()
	a := withReplicaAt(t, 10, 4)
	for _, seq := range []uint64{5, 10} {
		for former := range 1 << 4 { // a bit for each question
			left := former
			a.Present = func(string) string {
				defer func() { left >>= 1 }()
				return []string{"whole", "behind"}[left&1]
			}
			if m, err := a.GetStored(t.Context(), "whole", seq); err != nil || m.Seq != seq {
				t.Errorf("message %d, former leader %04b: got %d, %v", seq, former, m.Seq, err)
			}
		}
	}
}

func TestAStoredMessageIsGoneWhereverItWasRemoved(t *testing.T) {
	t.Parallel()
	a := withReplicaAt(t, 10, 4)
	for _, removed := range [][]uint64{{1}, {5}, {10}, {2, 3, 4, 6, 7, 8, 9}} {
		if err := a.Remove(t.Context(), "whole", removed); err != nil {
			t.Fatal(err)
		}
		for _, seq := range removed {
			if m, err := a.GetStored(t.Context(), "whole", seq); Code(err) != CodeNoMessage {
				t.Errorf("message %d: got %d, %v", seq, m.Seq, err)
			}
		}
	}
}

// A former leader answers the first question for the message, and the one for the next.
func TestTheEndOfAStreamWithGapsIsNotGoneBecauseAFormerLeaderSaysSo(t *testing.T) {
	t.Parallel()
	a := withReplicaAt(t, 10, 4)
	if err := a.Remove(t.Context(), "whole", []uint64{3}); err != nil {
		t.Fatal(err)
	}
	asked := 0
	a.Present = func(stream string) string {
		if asked++; asked == 1 || asked == 3 {
			return "behind"
		}
		return stream
	}
	if m, err := a.GetStored(t.Context(), "whole", 10); err != nil || m.Seq != 10 {
		t.Errorf("got message %d, %v; want 10", m.Seq, err)
	}
}

// Only a write that goes through the Raft log shows who leads.
func TestALeaderIsConfirmedByAWriteThatChangesNothing(t *testing.T) {
	t.Parallel()
	ctx, id := t.Context(), enginetest.NewProject().ID
	nc := cluster.Conn(t, id)
	if _, err := enginetest.JetStream(t, nc).CreateStream(ctx, jetstream.StreamConfig{Name: "one", Subjects: []string{"q.one"}, Replicas: 3}); err != nil {
		t.Fatal(err)
	}
	a, err := Open(nc, nil, func(string) string { return "" })
	if err != nil {
		t.Fatal(err)
	}
	account, err := cluster.Accounts().ID(id)
	if err != nil {
		t.Fatal(err)
	}
	committed := func() (entries uint64) {
		t.Helper()
		for _, m := range cluster.Servers() {
			all, err := m.Raftz(account)
			if err != nil {
				t.Fatal(err)
			}
			for _, group := range all[account] {
				entries = max(entries, group.Committed)
			}
		}
		return entries
	}
	for n := range uint64(3) {
		if ack, err := a.Publish(ctx, nats.NewMsg("q.one"), fmt.Sprint(n)); err != nil || ack.Sequence != n+1 {
			t.Fatalf("message %d is stored as %d: %v", n+1, ack.Sequence, err)
		}
		before := committed()
		if err := a.ConfirmLeader(ctx, "one"); err != nil {
			t.Fatal(err)
		}
		if after := committed(); after <= before {
			t.Errorf("%d entries are committed, and %d were before", after, before)
		}
	}
	if info, err := a.Info(ctx, "one", nil); err != nil || info.State.Msgs != 3 || info.State.LastSeq != 3 {
		t.Errorf("the stream has %+v, %v; want its three messages", info.State, err)
	}
}
