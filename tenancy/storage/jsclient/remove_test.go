package jsclient

import (
	"fmt"
	"testing"

	"dms/deploy/engine/enginetest"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// Whoever removes messages again, because an answer was lost, has little time for it.
func TestWhatIsRemovedAgainCostsNoQuestionEach(t *testing.T) {
	const n = 250
	nc := cluster.ConnVia(t, 0, enginetest.NewProject().ID)
	a, err := Open(nc, func(string) string { return "" }, func(string) string { return "" })
	if err != nil {
		t.Fatal(err)
	}
	js := enginetest.JetStream(t, nc)
	if _, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "q_1", Subjects: []string{"q.1.>"}, Replicas: 3}); err != nil {
		t.Fatal(err)
	}
	places := make([]uint64, 0, n)
	for i := range n + 1 {
		ack, err := a.Publish(t.Context(), &nats.Msg{Subject: "q.1.b", Header: nats.Header{}}, fmt.Sprint("m", i))
		if err != nil {
			t.Fatal(err)
		}
		if i < n {
			places = append(places, ack.Sequence)
		}
	}
	for range 3 {
		before := nc.Stats().OutMsgs
		if err := a.Remove(t.Context(), "q_1", places); err != nil {
			t.Fatal(err)
		}
		if asked := nc.Stats().OutMsgs - before; asked > n+10 {
			t.Errorf("%d requests were made to remove %d messages", asked, n)
		}
	}
	if info, err := a.Info(t.Context(), "q_1", nil); err != nil || info.State.Msgs != 1 {
		t.Errorf("%v messages are left, %v; want the last one", info.State, err)
	}
}

// A corrupt leader reports a message that only it lacks like a deleted one. A purge across that gap would delete the healthy copies.
func TestRemoveDoesNotPurgeAcrossAGap(t *testing.T) {
	t.Parallel()
	a := withReplicaAt(t, 60, 0)
	if err := a.Remove(t.Context(), "whole", []uint64{1, 30}); err != nil {
		t.Fatal(err)
	}
	purges, err := a.Conn.SubscribeSync(purgePrefix + "whole")
	if err != nil {
		t.Fatal(err)
	}
	var seqs []uint64
	for seq := uint64(2); seq < 60; seq++ {
		if seq != 30 {
			seqs = append(seqs, seq)
		}
	}
	if err := a.Remove(t.Context(), "whole", seqs); err != nil {
		t.Fatal(err)
	}
	if n, _, err := purges.Pending(); n > 0 || err != nil {
		t.Errorf("Remove sent %d purge requests, %v", n, err)
	}
	if info, err := a.Info(t.Context(), "whole", nil); err != nil || info.State.Msgs != 1 || info.State.FirstSeq != 60 {
		t.Errorf("the stream holds %+v, %v; want only message 60", info, err)
	}
}
