package jsclient

import (
	"fmt"
	"testing"

	"dms/deploy/engine/enginetest"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// withReplicaAt returns an account with the stream "whole", in which every other message has a subject that ends in "a". The stream
// "behind" stands for a replica of it that has only the first messages.
func withReplicaAt(t *testing.T, stored, atReplica int) *Account {
	t.Helper()
	ctx, id := t.Context(), enginetest.NewProject().ID
	nc := cluster.Conn(t, id)
	js := enginetest.JetStream(t, nc)
	a, err := Open(nc, func(string) string { return "" }, func(string) string { return "" })
	if err != nil {
		t.Fatal(err)
	}
	for name, n := range map[string]int{"whole": stored, "behind": atReplica} {
		if _, err := js.CreateStream(ctx, jetstream.StreamConfig{Name: name, Subjects: []string{"q." + name + ".*"}, Replicas: 3, AllowDirect: name == "behind"}); err != nil {
			t.Fatal(err)
		}
		for i := range n {
			if _, err := a.Publish(ctx, &nats.Msg{Subject: fmt.Sprintf("q.%s.%c", name, 'a'+i%2), Header: nats.Header{}}, fmt.Sprint(i)); err != nil {
				t.Fatal(err)
			}
		}
	}
	enginetest.Wait(t, func() string {
		held, err := cluster.Replicas(id)
		missing := 3 * (stored + atReplica)
		for _, replica := range held {
			missing -= int(replica.Messages)
		}
		if err != nil || missing != 0 {
			return fmt.Sprintf("replicas lack %d messages: %v", missing, err)
		}
		return ""
	})
	return a
}

func TestACountIncludesWhatAReplicaDoesNotHaveYet(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name              string
		stored, atReplica int
		from              uint64
		want, wantReplica uint64
	}{
		{"none", 0, 0, 1, 0, 0},
		{"the first one", 1, 0, 1, 1, 0},
		{"some", 10, 5, 0, 5, 3},
		{"from beyond the replica", 10, 5, 7, 2, 0},
		{"more than are read", 200, 200, 1, 100, 100},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			a := withReplicaAt(t, c.stored, c.atReplica)
			if n, err := a.Count(t.Context(), "behind", "q.*.a", c.from); n != c.wantReplica || err != nil {
				t.Errorf("the replica counts %d, %v; want %d", n, err, c.wantReplica)
			}
			if n, err := a.CountToEnd(t.Context(), "missing", "q.*.a", c.from); n != 0 || err != nil {
				t.Errorf("%d are counted without a stream, %v", n, err)
			}
			asked := 0
			a.Present = func(string) string { // a replica and the leader are asked in turn
				asked++
				return []string{"whole", "behind"}[asked%2]
			}
			if n, err := a.CountToEnd(t.Context(), "whole", "q.*.a", c.from); n != c.want || err != nil {
				t.Errorf("%d are counted, %v; want %d", n, err, c.want)
			}
		})
	}
}
