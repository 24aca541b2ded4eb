package project

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/tenancy"
	"dms/tenancy/accounts"
)

var cluster *enginetest.Cluster

func TestMain(m *testing.M) { enginetest.Main(m, &cluster) }

// tenants connects through one member of a cluster under test.
type tenants struct{ *accounts.Accounts }

func (tenants) Project(context.Context, tenancy.ProjectID) (tenancy.Project, error) {
	return enginetest.NewProject(), nil
}

// open makes a project with a queue.
func open(t testing.TB, q dms.NewQueue) (*Project, *Queue) {
	t.Helper()
	p := enginetest.NewProject()
	cluster.Provision(t, p)
	s := New(context.Background(), NewHost(Host{Tenants: tenants{cluster.Accounts()}, Nodes: 1}), p.ID, slog.New(slog.DiscardHandler))
	if err := s.Connect(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		s.Stop(nil)
		s.Finish()
		s.Conn.Close()
	})
	q.Name = "orders"
	id := dms.NewQueueID()
	if err := s.Create(t.Context(), layout.QueueConfig(id, q, time.Now())); err != nil {
		t.Fatal(err)
	}
	made, err := s.Queue(t.Context(), id)
	if err != nil {
		t.Fatal(err)
	}
	return s, made
}

// bodies are those of the messages that the queue stores.
func bodies(t *testing.T, s *Project, q *Queue) (all []string) {
	t.Helper()
	for seq := uint64(1); ; seq++ {
		m, err := s.Next(t.Context(), layout.StreamName(q.Ref.Queue), ">", seq) // other replicas than the leader may be behind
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
