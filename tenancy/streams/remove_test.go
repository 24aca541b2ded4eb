package streams

import (
	"fmt"
	"slices"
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

func TestRemoveDeletesOnlyTheGivenMessages(t *testing.T) {
	t.Parallel()
	span := func(first, last uint64) (seqs []uint64) {
		for seq := first; seq <= last; seq++ {
			seqs = append(seqs, seq)
		}
		return seqs
	}
	for name, c := range map[string]struct {
		earlier, remove []uint64
		maxRequests     uint64
	}{
		"the front":                    {nil, span(1, 50), 20},
		"the whole stream":             {nil, span(1, 60), 20},
		"the front, with deleted gaps": {[]uint64{1, 30}, slices.Concat(span(31, 55), span(2, 29)), 20},
		"a message remains in between": {nil, slices.Concat(span(1, 29), span(31, 60)), 50},
		"a message remains before":     {nil, span(2, 60), 80},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := withReplicaAt(t, 60, 0)
			if err := a.Remove(t.Context(), "whole", c.earlier); err != nil {
				t.Fatal(err)
			}
			before := a.Conn.Stats().OutMsgs
			if err := a.Remove(t.Context(), "whole", c.remove); err != nil {
				t.Fatal(err)
			}
			if n := a.Conn.Stats().OutMsgs - before; n > c.maxRequests {
				t.Errorf("%d requests, want at most %d", n, c.maxRequests)
			}
			for _, seq := range span(1, 60) {
				removed := slices.Contains(c.earlier, seq) || slices.Contains(c.remove, seq)
				if _, err := a.Get(t.Context(), "whole", seq); removed != (Code(err) == CodeNoMessage) {
					t.Errorf("message %d: removed: %t, but Get returns %v", seq, removed, err)
				}
			}
		})
	}
}
