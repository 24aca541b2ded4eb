package jsclient

import (
	"testing"

	"dms/deploy/engine/enginetest"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// Whoever has not heard the answer publishes again. All messages are stored once, or none of them.
func TestMessagesArePublishedTogetherOnce(t *testing.T) {
	nc := cluster.ConnVia(t, 0, enginetest.NewProject().ID)
	a, err := Open(nc, func(string) string { return "" }, func(string) string { return "" })
	if err != nil {
		t.Fatal(err)
	}
	js := enginetest.JetStream(t, nc)
	stream, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "q_1", Subjects: []string{"q.1.>"}, Replicas: 3, AllowAtomicPublish: true})
	if err != nil {
		t.Fatal(err)
	}
	message := func(subject, id, expected string) *nats.Msg {
		return &nats.Msg{Subject: subject, Header: nats.Header{jetstream.MsgIDHeader: {id}, jetstream.ExpectedLastSubjSeqHeader: {expected}}}
	}
	for _, c := range []struct {
		what     string
		messages []*nats.Msg
		refused  bool
	}{
		{"new ones", []*nats.Msg{message("q.1.a", "a", "0"), message("q.1.b", "b", "0")}, false},
		{"the same again", []*nats.Msg{message("q.1.a", "a", "0"), message("q.1.b", "b", "0")}, false},
		{"one that is in the way", []*nats.Msg{message("q.1.c", "c", "0"), message("q.1.b", "other", "0")}, true},
	} {
		if err := a.PublishTogether(t.Context(), c.messages); WrongSequence(err) != c.refused || err != nil && !c.refused {
			t.Errorf("%s: %v", c.what, err)
		}
		info, err := stream.Info(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if info.State.Msgs != 2 {
			t.Errorf("%s: there are %d messages, want 2", c.what, info.State.Msgs)
		}
	}
}
