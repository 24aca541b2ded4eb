package jsclient

import (
	"fmt"
	"testing"

	"dms/deploy/engine/enginetest"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

func TestALargePurgeRunsInStepsAndKeepsLaterMessages(t *testing.T) {
	t.Parallel()
	nc := cluster.ConnVia(t, 0, enginetest.NewProject().ID)
	a, err := Open(nc, func(string) string { return "" }, func(string) string { return "" })
	if err != nil {
		t.Fatal(err)
	}
	if _, err := enginetest.JetStream(t, nc).CreateStream(t.Context(), jetstream.StreamConfig{Name: "q_1", Subjects: []string{"q.1.>"}, Replicas: 3}); err != nil {
		t.Fatal(err)
	}
	for i := range 40 {
		if _, err := a.Publish(t.Context(), &nats.Msg{Subject: "q.1.b", Header: nats.Header{}, Data: make([]byte, 1000)}, fmt.Sprint("m", i)); err != nil {
			t.Fatal(err)
		}
	}
	before := nc.Stats().OutMsgs
	if err := a.purgeFront(t.Context(), "q_1", 38, 5000); err != nil {
		t.Fatal(err)
	}
	if requests := nc.Stats().OutMsgs - before; requests < 2*8 {
		t.Errorf("got %d requests, want two for each of at least 8 steps", requests)
	}
	if info, err := a.Info(t.Context(), "q_1", nil); err != nil || info.State.FirstSeq != 38 || info.State.Msgs != 3 {
		t.Errorf("got %+v, %v; want messages 38 to 40", info.State, err)
	}
	if err := a.PurgeFront(t.Context(), "q_2", 38); err != nil {
		t.Errorf("missing stream: %v", err)
	}
}
