package mapping

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"time"

	"dms/deploy/engine"
	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/accounts"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/seal"

	"github.com/nats-io/nats.go"
)

var cluster *enginetest.Cluster

func TestMain(m *testing.M) {
	enginetest.RunBeside(8)
	enginetest.Main(m, &cluster)
}

// tenants implements Tenants through one server of the test cluster.
type tenants struct {
	*accounts.Accounts
	project tenancy.Project
}

func (t tenants) Project(context.Context, tenancy.ProjectID) (tenancy.Project, error) {
	return t.project, nil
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
	var between *nats.Conn
	if nodes > 1 {
		between = cluster.ConnVia(t, member, accounts.Control)
	}
	node := fmt.Sprintf("n%d", member+1)
	b, err := New(Options{
		Memory:   ledgerOf(p.ID),
		PeerConn: between, Node: node, CheckIdle: checkIdleOnAll(cluster, p.ID),
		Held: func(id tenancy.ProjectID) (int64, error) {
			account, err := cluster.AccountsVia(member).ID(id)
			if err != nil {
				return 0, err
			}
			return cluster.Trio().Server(member).Held(account, schema.CountsTowardsQuota)
		},
		MaxUsage: func(_ context.Context, id tenancy.ProjectID) (limit int64, err error) {
			account, err := cluster.Accounts().ID(id)
			if err != nil {
				return 0, err
			}
			responses := 0
			for _, m := range cluster.Servers() {
				if held, err := m.Held(account, schema.CountsTowardsQuota); err == nil || errors.Is(err, engine.ErrBehind) {
					limit, responses = max(limit, held), responses+1
				}
			}
			if responses <= schema.Replicas/2 {
				return 0, errors.New("too few answer")
			}
			return limit, nil
		},
		Tenants:     tenants{cluster.AccountsVia(member), p},
		SealingKeys: []seal.Key{{ID: 1, Secret: [32]byte{1, 2, 3}}},
		Nodes:       nodes,
		Log:         testLog(t),
	})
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

// checkIdleOnAll returns an Options.Rest function that sends a hibernation check to all of a project's brokers and NATS
// servers.
func checkIdleOnAll(cluster *enginetest.Cluster, id tenancy.ProjectID) func(context.Context, IdleCheckRequest) ([]IdleCheckResponse, error) {
	return func(_ context.Context, q IdleCheckRequest) ([]IdleCheckResponse, error) {
		brokers, _ := serving.Load(id)
		var responses []IdleCheckResponse
		for _, b := range brokers.(*sync.Map).Range {
			responses = append(responses, b.(*Broker).CheckIdle(q))
		}
		held, err := cluster.Replicas(id)
		for _, r := range held {
			if QueueOfStream(r.Stream) == q.Queue.Queue {
				responses[0].Replicas = append(responses[0].Replicas, Replica{r.Messages, r.Last})
			}
		}
		return responses, err
	}
}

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
	q, err := s.Queue(t.Context(), f.queue.Queue)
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
	groups, err := b.CreateGroups(t.Context(), created.Ref, []string{"readers"})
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
