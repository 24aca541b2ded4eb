package mapping

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dms/deploy/engine"
	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/mapping/store/storetest"
	"dms/tenancy"
	"dms/tenancy/accounts"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/seal"
)

var cluster *enginetest.Cluster

func TestMain(m *testing.M) {
	enginetest.RunBeside(8)
	enginetest.Main(m, &cluster)
}

// testNode implements a broker's dependencies through one server of a test cluster. A test sets the other fields before their first use.
type testNode struct {
	storetest.Node
	cluster *enginetest.Cluster
	member  int

	hibernates, nearLimit, memoryPressure bool
	frozen                                *atomic.Bool
	hasSpace, full                        func() bool
	connectedPeers                        int
	pubSubErr                             error
}

func nodeOf(b *Broker) *testNode { return b.Host.Capacity.(*testNode) }

func (n *testNode) ConnectedPeers() int   { return n.connectedPeers }
func (n *testNode) Hibernates() bool      { return n.hibernates }
func (n *testNode) NearStreamLimit() bool { return n.nearLimit }
func (n *testNode) MemoryPressure() bool  { return n.memoryPressure }
func (n *testNode) HasSpace(int64) bool   { return n.hasSpace == nil || n.hasSpace() }

func (n *testNode) EnablePubSub(context.Context, tenancy.ProjectID) error { return n.pubSubErr }

func (n *testNode) Suspended(tenancy.ProjectID) (frozen, held bool) {
	return n.frozen != nil && n.frozen.Load(), false
}

func (n *testNode) EvictStream(context.Context, tenancy.ProjectID) error {
	if n.full != nil && n.full() {
		return store.ErrNoRoom
	}
	return nil
}

func (n *testNode) Held(id tenancy.ProjectID) (int64, error) {
	account, err := n.ID(id)
	if err != nil {
		return 0, err
	}
	return n.cluster.Local().Server(n.member).Held(account, schema.CountsTowardsQuota)
}

func (n *testNode) MaxUsage(_ context.Context, id tenancy.ProjectID) (limit int64, err error) {
	account, err := n.cluster.Accounts().ID(id)
	if err != nil {
		return 0, err
	}
	responses := 0
	for _, m := range n.cluster.Servers() {
		if held, err := m.Held(account, schema.CountsTowardsQuota); err == nil || errors.Is(err, engine.ErrBehind) {
			limit, responses = max(limit, held), responses+1
		}
	}
	if responses <= schema.Replicas/2 {
		return 0, errors.New("too few servers responded")
	}
	return limit, nil
}

// CheckIdle sends a hibernation check to all of a project's brokers and NATS servers.
func (n *testNode) CheckIdle(_ context.Context, q schema.IdleCheckRequest) ([]schema.IdleCheckResponse, error) {
	brokers, _ := serving.Load(n.Tenant.ID)
	var responses []schema.IdleCheckResponse
	for _, b := range brokers.(*sync.Map).Range {
		responses = append(responses, b.(*Broker).CheckIdle(q))
	}
	held, err := n.cluster.Replicas(n.Tenant.ID)
	for _, r := range held {
		if QueueOfStream(r.Stream) == q.Queue.Queue {
			responses[0].Replicas = append(responses[0].Replicas, schema.Replica{Messages: r.Messages, Last: r.Last})
		}
	}
	return responses, err
}

// testOptions configure a broker that serves the project through the NATS server with the given index.
func testOptions(t testing.TB, cluster *enginetest.Cluster, p tenancy.Project, member, nodes int) Options {
	n := &testNode{Node: storetest.Node{Accounts: cluster.AccountsVia(member), Tenant: p, Nodes: nodes}, cluster: cluster, member: member}
	o := Options{
		Environment: store.Environment{Node: fmt.Sprintf("n%d", member+1), Projects: n, Cluster: n, Capacity: n, Memory: ledgerOf(p.ID)},
		SealingKeys: []seal.Key{{ID: 1, Secret: [32]byte{1, 2, 3}}}, Log: testLog(t),
	}
	if nodes > 1 {
		o.PeerConn = cluster.ConnVia(t, member, accounts.Control)
	}
	return o
}

// testLog writes to the test's own output.
func testLog(t testing.TB) *slog.Logger {
	return slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
}

// newProject provisions a fresh project.
func newProject(t testing.TB) tenancy.Project {
	t.Helper()
	return cluster.TempProject(t)
}

// newBroker returns a broker that serves the project through the NATS server with the given index.
func newBroker(t testing.TB, p tenancy.Project, member, nodes int) *Broker {
	t.Helper()
	return newBrokerOf(t, cluster, p, member, nodes)
}

func newBrokerOf(t testing.TB, cluster *enginetest.Cluster, p tenancy.Project, member, nodes int) *Broker {
	t.Helper()
	b, err := New(testOptions(t, cluster, p, member, nodes))
	if err != nil {
		t.Fatal(err)
	}
	all, _ := serving.LoadOrStore(p.ID, new(sync.Map))
	all.(*sync.Map).Store(member, b)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		if err := b.Close(ctx); err != nil {
			t.Errorf("close: %v", err)
		}
	})
	return b
}

// serving maps each project to its brokers, keyed by NATS server index.
var serving sync.Map

// fixture is a project with one queue and one group on one node.
type fixture struct {
	b     *Broker
	p     tenancy.Project
	queue domain.QueueRef
	group domain.GroupRef
}

// opened returns the session of the fixture's project and the cached queue. The session stays open until the test ends.
func (f *fixture) opened(t testing.TB) (*session, *store.Queue) {
	t.Helper()
	s, release, err := f.b.session(t.Context(), f.p.ID)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(release)
	q, err := s.store.Queue(t.Context(), f.queue.Queue)
	if err != nil {
		t.Fatal(err)
	}
	return s, q
}

func newFixture(t testing.TB, q domain.NewQueue) fixture {
	t.Helper()
	p := newProject(t)
	f := fixture{b: newBroker(t, p, 0, 1), p: p}
	f.queue, f.group = newQueue(t, f.b, p, q)
	return f
}

func newQueue(t testing.TB, b *Broker, p tenancy.Project, q domain.NewQueue) (domain.QueueRef, domain.GroupRef) {
	t.Helper()
	if q.Name == "" {
		q.Name = "orders"
	}
	if q.Mode == "" {
		q.Mode = domain.Normal
	}
	created, err := b.CreateQueue(t.Context(), p.ID, q)
	if err != nil {
		t.Fatalf("create queue: %v", err)
	}
	groups, err := b.CreateGroupsAt(t.Context(), created.Ref, []domain.NewGroup{{Name: "readers"}})
	if err != nil {
		t.Fatalf("create group: %v", err)
	}
	return created.Ref, groups[0].Ref
}

func payload(body string) []byte { return []byte(`{"body":"` + body + `"}`) }

// send sends messages with the given bodies, and fails the test if any is rejected.
func send(t testing.TB, b *Broker, ref domain.QueueRef, bodies ...string) {
	t.Helper()
	for len(bodies) > 0 {
		n := min(len(bodies), domain.MaxBatch)
		var req domain.Send
		for _, body := range bodies[:n] {
			req.Messages = append(req.Messages, domain.Message{Payload: payload(body)})
		}
		sent, err := b.Send(t.Context(), ref, req)
		if err != nil {
			t.Fatalf("send: %v", err)
		}
		for i, s := range sent {
			if s.Err != nil {
				t.Fatalf("send message %d: %v", i, s.Err)
			}
		}
		bodies = bodies[n:]
	}
}

// live returns a receive request for ordinary queue messages, with the default visibility timeout.
func live(limit int, wait time.Duration) domain.Receive {
	return domain.Receive{Kind: domain.Live, Max: limit, Wait: wait, AckWait: domain.DefaultAckWait}
}

func dead(limit int, wait time.Duration) domain.Receive {
	r := live(limit, wait)
	r.Kind = domain.Dead
	return r
}

func receive(t testing.TB, b *Broker, ref domain.GroupRef, req domain.Receive) []domain.Delivery {
	t.Helper()
	batch, err := b.Receive(t.Context(), ref, req)
	if err != nil {
		t.Fatalf("receive: %v", err)
	}
	return batch.Deliveries
}

// receiveExactly consumes until it has n messages.
func receiveExactly(t testing.TB, b *Broker, ref domain.GroupRef, n int) []domain.Delivery {
	t.Helper()
	var got []domain.Delivery
	for len(got) < n {
		batch := receive(t, b, ref, live(min(n-len(got), domain.MaxBatch), 10*time.Second))
		if len(batch) == 0 {
			t.Fatalf("received %d messages, want %d", len(got), n)
		}
		got = append(got, batch...)
	}
	return got
}

func bodies(ds []domain.Delivery) []string {
	var got []string
	for _, d := range ds {
		s := string(d.Payload)
		got = append(got, s[len(`{"body":"`):len(s)-2])
	}
	return got
}

func acks(ds []domain.Delivery, success ...bool) []domain.Ack {
	var as []domain.Ack
	for i, d := range ds {
		as = append(as, domain.Ack{Handle: d.Handle, Success: i >= len(success) || success[i]})
	}
	return as
}

func acknowledge(t testing.TB, b *Broker, ref domain.GroupRef, kind domain.Kind, as []domain.Ack, want int) {
	t.Helper()
	n, err := b.Acknowledge(t.Context(), ref, kind, as)
	if err != nil {
		t.Fatalf("acknowledge: %v", err)
	}
	if n != want {
		t.Fatalf("acknowledge settled %d, want %d", n, want)
	}
}

func counters(t testing.TB, b *Broker, ref domain.GroupRef) domain.Counters {
	t.Helper()
	_, groups, err := b.Groups(t.Context(), ref.QueueRef, domain.GroupView{Counters: true, DeadLetters: true})
	if err != nil {
		t.Fatalf("groups: %v", err)
	}
	for _, g := range groups {
		if g.Ref == ref {
			return g.Counters
		}
	}
	t.Fatalf("group %s is not listed", ref.Group)
	return domain.Counters{}
}

func wantCode(t testing.TB, err error, want errcode.Code) {
	t.Helper()
	if !store.Has(err, want) {
		t.Errorf("error is %v, want code %s", err, want)
	}
}
