package jsclient

import (
	"context"
	"errors"
	"testing"
	"time"

	"dms/tenancy/accounts"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

func TestALookIsRepeatedUntilSomebodyAnswers(t *testing.T) {
	t.Parallel()
	conn := cluster.ConnVia(t, 0, accounts.Control) // the only account in which tests may answer questions themselves
	w, err := NewClient(conn, "node.replies.", nil) // nobody else may answer in the account's inboxes
	if err != nil {
		t.Fatal(err)
	}
	var replies []string
	asked := make(chan string, 100)
	if _, err := conn.Subscribe("node.look", func(m *nats.Msg) {
		replies = append(replies, m.Reply)
		if len(replies) == 3 { // nobody leads before; the question before is answered late
			if err := conn.Publish(replies[1], []byte("answer")); err != nil {
				t.Error(err)
			}
		}
		asked <- string(m.Data)
	}); err != nil {
		t.Fatal(err)
	}
	patient, end := context.WithTimeout(t.Context(), 20*time.Second)
	defer end()
	m, err := w.requestLeader(patient, "node.look", []byte("question"))
	if err != nil || string(m.Data) != "answer" {
		t.Fatalf("the answer is %v, %v", m, err)
	}
	for range 3 {
		if got := <-asked; got != "question" {
			t.Errorf("it was asked for %q", got)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	if _, err := w.requestLeader(ctx, "node.look", nil); err == nil {
		t.Error("a look without an answer does not end with its context")
	}
	if _, err := w.requestLeader(patient, "node.nobody", nil); err != nats.ErrNoResponders {
		t.Errorf("where nobody listens a look ends with %v", err)
	}
}

// A bulk send with 1,000 unread messages would otherwise fill the queue of the API workers at the end of each attempt.
func TestReadIsNotSentAfterItsDeadline(t *testing.T) {
	t.Parallel()
	w, err := NewClient(cluster.ConnVia(t, 0, accounts.Control), "node.late.", nil)
	if err != nil {
		t.Fatal(err)
	}
	w.Published = func(m *nats.Msg) { t.Errorf("a request was sent to %s", m.Subject) }
	ctx, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	if _, err := w.requestLeader(ctx, "node.nobody", nil); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("the error is %v, want the deadline", err)
	}
}

// A member that knows no leader answers what its own replica has, which may be nothing yet.
func TestOnlyALeaderSaysWhatAStreamHas(t *testing.T) {
	t.Parallel()
	for leader, want := range map[string]bool{"": false, "n1": true} {
		err := checkLeader(&jetstream.StreamInfo{Cluster: &jetstream.ClusterInfo{Leader: leader}})
		if (err == nil) != want || err != nil && !IsTransient(err) {
			t.Errorf("an answer with the leader %q: %v", leader, err)
		}
	}
}
