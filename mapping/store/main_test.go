package store

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store/storetest"
	"dms/tenancy/storage/jsclient"
)

var cluster *enginetest.Cluster

func TestMain(m *testing.M) { enginetest.Main(m, &cluster) }

// open creates a project with one queue.
func open(t testing.TB, q domain.NewQueue) (*Project, *Queue) {
	t.Helper()
	p := enginetest.NewProject()
	cluster.Provision(t, p)
	node := storetest.Node{Accounts: cluster.Accounts(), Tenant: enginetest.NewProject()}
	s := New(context.Background(), NewHost(Environment{Projects: node, Cluster: node, Capacity: node}, node), p.ID, slog.New(slog.DiscardHandler))
	if err := s.Connect(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		s.Stop(nil)
		s.Finish()
		s.Account.Conn.Close()
	})
	q.Name = "orders"
	id := domain.NewQueueID()
	if err := s.Streams.Create(t.Context(), schema.QueueConfig(id, q, time.Now())); err != nil {
		t.Fatal(err)
	}
	created, err := s.Queue(t.Context(), id)
	if err != nil {
		t.Fatal(err)
	}
	// Some tests make a single attempt, so wait until the new stream responds.
	if err := jsclient.RetryDuringElection(t.Context(), func(ctx context.Context) error {
		_, err := s.Publisher.lookupDeduplicationID(ctx, schema.MessageSubject(id, nil), "probe")
		return err
	}); err != nil {
		t.Fatal(err)
	}
	return s, created
}

// bodies returns the bodies of all messages in the queue.
func bodies(t *testing.T, s *Project, q *Queue) (all []string) {
	t.Helper()
	for seq := uint64(1); ; seq++ {
		m, err := s.Account.Next(t.Context(), schema.StreamName(q.Ref.Queue), ">", seq) // read from the leader, because followers may lag
		if err != nil {
			t.Fatal(err)
		}
		if m == nil {
			break
		}
		all = append(all, string(m.Payload))
	}
	return all
}
