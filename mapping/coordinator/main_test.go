package coordinator

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/mapping/store/storetest"
	"dms/tenancy"
	"dms/tenancy/accounts"

	"github.com/nats-io/nats.go"
)

var cluster *enginetest.Cluster

func TestMain(m *testing.M) {
	enginetest.RunBeside(5)
	enginetest.Main(m, &cluster)
}

// testNode is one of two nodes that serve a queue with one group.
type testNode struct {
	*Manager
	q       *store.Queue
	group   domain.GroupID
	control *nats.Conn // leads to the other nodes
}

// twoNodes creates a project with a queue, and two nodes.
func twoNodes(t *testing.T, q domain.NewQueue) (a, b testNode) {
	t.Helper()
	p := cluster.TempProject(t)
	q.Name = "orders"
	id, group := domain.NewQueueID(), schema.NewGroup("readers", time.Now())
	var both [2]testNode
	for i := range both {
		base, stop := context.WithCancel(context.Background())
		control := cluster.ConnVia(t, i, accounts.Control)
		n, err := NewNode(base, control, Targets{Forwarded: func(domain.Settlement) {}})
		if err != nil {
			t.Fatal(err)
		}
		node := storetest.Node{Accounts: cluster.AccountsVia(i), Tenant: enginetest.NewProject(), Nodes: len(both)}
		host := store.NewHost(store.Environment{Projects: node, Cluster: node, Capacity: node}, node)
		m := New(n, store.New(base, host, p.ID, slog.New(slog.NewTextHandler(t.Output(), nil))))
		if err := m.Store.Connect(t.Context()); err != nil {
			t.Fatal(err)
		}
		m.Open()
		t.Cleanup(func() {
			stop()
			m.end()
			n.Disconnect()
		})
		if i == 0 {
			if err := m.Store.Streams.Create(t.Context(), schema.QueueConfig(id, q, time.Now())); err != nil {
				t.Fatal(err)
			}
		}
		known, err := m.Store.Queue(t.Context(), id)
		if err == nil && i == 0 {
			_, err = m.Store.Change(t.Context(), known, func(r *schema.Record) error {
				return r.AddGroupsWithin([]schema.Group{group}, tenancy.Limits{GroupsPerQueue: 1})
			})
		}
		if err != nil {
			t.Fatal(err)
		}
		both[i] = testNode{m, known, group.ID, control}
	}
	return both[0], both[1]
}

// end shuts the project down on this node.
func (m *Manager) end() {
	m.Store.Stop(ErrStopping)
	m.Close()
	m.Store.Finish()
	m.Store.Account.Conn.Close()
}

func (s testNode) send(t *testing.T, bodies ...string) {
	t.Helper()
	for _, body := range bodies {
		one := store.NewOutgoing(s.q, domain.Message{Payload: []byte(body)}, store.MessageID(s.q.Ref, "", 0))
		if results, err := s.Store.Publisher.Publish(t.Context(), s.q, store.Batch{Messages: []*store.Outgoing{one}}); err != nil || results[0].Err != nil {
			t.Fatalf("send %s: %v, %v", body, err, results[0].Err)
		}
	}
	s.NotifySent(s.q.Ref.Queue)
}

// consume polls for up to maxCount messages.
func (s testNode) consume(t *testing.T, maxCount int, wait time.Duration) receivedBatch {
	t.Helper()
	batch := NewBatchID()
	got, err := Call(t.Context(), s.Manager, s.q, MethodReceive, ConsumeRequest{
		Group: s.group, Kind: domain.Live, Batch: batch, Limit: maxCount, Wait: wait, AckWait: time.Minute, TagFilter: groupstate.TagFilter{Revision: 1},
		Binary: true,
	})
	if err != nil {
		t.Errorf("consume: %v", err)
	}
	return receivedBatch{got, batch}
}

// taken is a batch with its ID.
type receivedBatch struct {
	LeasedBatch
	batch BatchID
}

func (g receivedBatch) bodies() (all []string) {
	for _, m := range g.Messages {
		all = append(all, string(m.Found.Payload))
	}
	return all
}

// settle acknowledges messages of a batch by index.
func (s testNode) settle(t *testing.T, g receivedBatch, indexes ...int) {
	t.Helper()
	request := SettleRequest{Group: s.group, Kind: domain.Live}
	for _, i := range indexes {
		request.All = append(request.All, Delivery{Batch: g.batch, Index: i, Seq: g.Messages[i].Seq, Gen: g.Gen, Until: g.Deadline, Success: true})
	}
	if out, err := Call(t.Context(), s.Manager, s.q, MethodSettle, request); err != nil || out.Settled != len(indexes) {
		t.Errorf("settle %v of %v: %+v, %v", indexes, g.bodies(), out, err)
	}
}
