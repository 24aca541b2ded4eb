package enginetest

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"dms/deploy/engine"
	"dms/tenancy"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go/jetstream"
)

// startWithStream starts a cluster with a project that has the stream q_1.
func startWithStream(t *testing.T) (*Cluster, tenancy.Project, jetstream.JetStream) {
	t.Helper()
	c, p := Start(t), NewProject()
	js := JetStream(t, c.Conn(t, p.ID))
	if _, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "q_1", Subjects: []string{"q.1.>"}, Replicas: 3, AllowDirect: true}); err != nil {
		t.Fatalf("create stream: %v", err)
	}
	return c, p, js
}

// publish stores messages in the stream q_1.
func publish(t *testing.T, js jetstream.JetStream, messages int) {
	t.Helper()
	for range messages {
		if _, err := js.Publish(t.Context(), "q.1.m", []byte("hello"), jetstream.WithRetryAttempts(100), jetstream.WithRetryWait(100*time.Millisecond)); err != nil {
			t.Fatalf("publish: %v", err)
		}
	}
}

func TestAProjectStoresAndReadsThroughEveryMember(t *testing.T) {
	t.Parallel()
	c, p, js := startWithStream(t)
	publish(t, js, 1)
	for i := range 3 {
		via, err := jetstream.New(c.ConnVia(t, i, p.ID))
		if err != nil {
			t.Fatal(err)
		}
		Wait(t, func() string { // interest in a new stream takes a moment to reach the other servers
			s, err := via.Stream(t.Context(), "q_1")
			if err != nil {
				return err.Error()
			}
			m, err := s.GetMsg(t.Context(), 1)
			if err != nil {
				return err.Error()
			}
			if got := string(m.Data); got != "hello" {
				t.Fatalf("member %d: got %q, want %q", i, got, "hello")
			}
			return ""
		})
	}
}

func TestAStreamFindsANewLeader(t *testing.T) {
	t.Parallel()
	c, p, js := startWithStream(t)
	if _, err := js.CreateConsumer(t.Context(), "q_1", jetstream.ConsumerConfig{Durable: "g_1", Replicas: 3}); err != nil {
		t.Fatalf("create consumer: %v", err)
	}
	c.WaitConsumerLeader(t, p.ID, "q_1", "g_1")
	c.WaitReady(t)
	first := c.WaitStreamLeader(t, p.ID, "q_1")
	c.StepDown(t, p.ID, "q_1")
	Wait(t, func() string {
		if c.WaitStreamLeader(t, p.ID, "q_1") == first {
			return "the stream has its old leader"
		}
		return ""
	})
	second := c.WaitStreamLeader(t, p.ID, "q_1")
	c.Kill(second)
	if third := c.WaitStreamLeader(t, p.ID, "q_1"); third == second {
		t.Errorf("member %d leads though it is down", third)
	}
	c.Restart(t, second)
	if leader := c.WaitClusterLeader(t); c.Local().Server(leader) == nil {
		t.Errorf("member %d leads the cluster though it is down", leader)
	}
}

// When HandOver returns, all of the server's groups have new leaders, so stopping it causes no elections.
func TestLeadershipTransferCoversAllGroups(t *testing.T) {
	t.Parallel()
	c := Start(t)
	p := NewProject()
	js := JetStream(t, c.Conn(t, p.ID))
	account, err := c.Accounts().ID(p.ID)
	if err != nil {
		t.Fatal(err)
	}
	const streams = 12
	name := func(i int) string { return fmt.Sprintf("q_%d", i) }
	for i := range streams {
		if _, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: name(i), Subjects: []string{fmt.Sprintf("q.%d.>", i)}, Replicas: 3}); err != nil {
			t.Fatalf("create stream: %v", err)
		}
		if _, err := js.CreateConsumer(t.Context(), name(i), jetstream.ConsumerConfig{Durable: "g_1", Replicas: 3}); err != nil {
			t.Fatalf("create consumer: %v", err)
		}
		c.WaitConsumerLeader(t, p.ID, name(i), "g_1")
	}
	c.WaitReady(t)
	m := c.Local().Server(c.WaitStreamLeader(t, p.ID, name(0)))
	// A new group needs only two of its three replicas. The third learns of the leader from the next heartbeat.
	Wait(t, func() string {
		groups, err := m.Raftz(account)
		if err != nil {
			return err.Error()
		}
		withLeader := 0
		for _, g := range groups[account] {
			if g.Leader != "" {
				withLeader++
			}
		}
		if withLeader != 2*streams {
			return fmt.Sprintf("the member knows the leaders of %d groups, want %d", withLeader, 2*streams)
		}
		return ""
	})
	if err := m.HandOver(t.Context()); err != nil {
		t.Fatal(err)
	}
	// The server leads no group any more, and knows the new leader of each.
	for i := range streams {
		if m.LeadsStream(account, name(i)) || m.LeadsConsumer(account, name(i), "g_1") {
			t.Errorf("the member still leads stream %d or its consumer", i)
		}
	}
	info, err := m.Jsz(&server.JSzOptions{Accounts: true, Streams: true, Consumer: true})
	if err != nil {
		t.Fatal(err)
	}
	others := 0
	for _, a := range info.AccountDetails {
		for _, s := range a.Streams {
			for _, in := range append([]*server.ClusterInfo{s.Cluster}, consumersOf(s)...) {
				if in.Leader == "" || in.Leader == m.Name() {
					t.Errorf("of %s the member says that %q leads", s.Name, in.Leader)
				}
				others++
			}
		}
	}
	if others < 2*streams {
		t.Errorf("the member tells of %d leaders, want at least %d", others, 2*streams)
	}
	for i := range streams {
		Wait(t, func() string { // the new leaders are elected, but may not be serving yet
			led, read := 0, 0
			for _, other := range c.Servers() {
				if other.LeadsStream(account, name(i)) && other != m {
					led++
				}
				if other.LeadsConsumer(account, name(i), "g_1") && other != m {
					read++
				}
			}
			if led != 1 || read != 1 {
				return fmt.Sprintf("of stream %d %d others lead it and %d its consumer, want one each", i, led, read)
			}
			return ""
		})
	}
}

func consumersOf(s server.StreamDetail) (all []*server.ClusterInfo) {
	for _, c := range s.Consumer {
		all = append(all, c.Cluster)
	}
	return all
}

// A server with truncated snapshots, including the meta group's, becomes ready again with all messages.
func TestServerRecoversFromCorruptSnapshots(t *testing.T) {
	t.Parallel()
	c, p, js := startWithStream(t)
	const messages = 50
	publish(t, js, messages)
	c.WaitReady(t)
	const victim = 2
	if err := c.StopServer(t.Context(), victim); err != nil { // a graceful shutdown writes snapshots
		t.Fatal(err)
	}
	all, err := filepath.Glob(filepath.Join(c.dir, engine.LocalName(victim), "store", "jetstream", "*", "_js_", "*", "snapshots", "snap.*"))
	if err != nil {
		t.Fatal(err)
	}
	cut := make(map[string]bool)
	for _, path := range all {
		info, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		cut[filepath.Base(filepath.Dir(filepath.Dir(path)))] = true
		if err := os.Truncate(path, []int64{0, info.Size() / 2, info.Size() - 1}[len(cut)%3]); err != nil {
			t.Fatal(err)
		}
	}
	if len(cut) < 2 || !cut["_meta_"] {
		t.Fatalf("the snapshots of %v are damaged, want those of the stream and the cluster among them", cut)
	}
	c.Restart(t, victim)
	waitForLog(t, c.Local().Server(victim), c.account(t, p.ID))
	c.Kill(1) // every quorum now needs the repaired server
	c.WaitStreamLeader(t, p.ID, "q_1")
	publish(t, js, messages)
	stream, err := js.Stream(t.Context(), "q_1")
	if err != nil {
		t.Fatal(err)
	}
	if n := stream.CachedInfo().State.Msgs; n != 2*messages {
		t.Errorf("%d messages are there, want %d", n, 2*messages)
	}
}

// waitForLog waits until a server has entries of an account's only Raft group, without which its vote does not count. A server that
// catches up with the meta group can be ready before it opens its replicas.
func waitForLog(t *testing.T, m *engine.Server, account string) {
	t.Helper()
	Wait(t, func() string {
		groups, err := m.Raftz(account)
		for _, group := range groups[account] {
			if group.Committed > 0 {
				return ""
			}
		}
		return fmt.Sprintf("%s has no log entry: %+v, %v", m.Name(), groups, err)
	})
}

// A server with a truncated consumer state file becomes ready again, and recovers the acknowledgements from the Raft
// log.
func TestServerRecoversFromCorruptConsumerState(t *testing.T) {
	t.Parallel()
	c, p, js := startWithStream(t)
	reader, err := js.CreateConsumer(t.Context(), "q_1", jetstream.ConsumerConfig{Durable: "g_1", Replicas: 3, AckPolicy: jetstream.AckExplicitPolicy})
	if err != nil {
		t.Fatal(err)
	}
	const messages, settled = 50, 20
	publish(t, js, messages)
	for _, m := range Fetch(t, reader, settled+10)[:settled] {
		if err := m.DoubleAck(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	c.WaitReady(t)
	const victim = 2
	for _, left := range []int64{1, 5} {
		if err := c.StopServer(t.Context(), victim); err != nil {
			t.Fatal(err)
		}
		all, err := filepath.Glob(filepath.Join(c.dir, engine.LocalName(victim), "store", "jetstream", "*", "streams", "*", "obs", "*", "o.dat"))
		if err != nil || len(all) != 1 {
			t.Fatalf("there are the files %q, %v, want one", all, err)
		}
		if err := os.Truncate(all[0], left); err != nil {
			t.Fatal(err)
		}
		c.Restart(t, victim)
		c.WaitReady(t)
	}
	account, err := c.Accounts().ID(p.ID)
	if err != nil {
		t.Fatal(err)
	}
	Wait(t, func() string { // move the consumer's leadership to the repaired server
		for i, m := range c.Servers() {
			if i != victim && m.LeadsConsumer(account, "q_1", "g_1") {
				if err := m.StepDownConsumer(account, "q_1", "g_1"); err != nil {
					return err.Error()
				}
			}
		}
		if !c.Servers()[victim].LeadsConsumer(account, "q_1", "g_1") {
			return "another one leads"
		}
		return ""
	})
	Wait(t, func() string {
		info, err := reader.Info(t.Context())
		if err != nil {
			return err.Error()
		}
		if info.AckFloor.Stream != settled || info.NumAckPending != 10 || info.Delivered.Stream != settled+10 {
			return fmt.Sprintf("settled up to %d, delivered up to %d, %d are pending", info.AckFloor.Stream, info.Delivered.Stream, info.NumAckPending)
		}
		return ""
	})
}

// WaitConsumerLeader waits until a running server leads the consumer, and returns that server's index.
func (c *Cluster) WaitConsumerLeader(t testing.TB, id tenancy.ProjectID, stream, consumer string) int {
	t.Helper()
	account := c.account(t, id)
	return c.waitLeader(t, "consumer "+consumer, func(m *engine.Server) bool {
		return m.LeadsConsumer(account, stream, consumer)
	})
}

// WaitClusterLeader waits until a running server is the meta leader, and returns that server's index.
func (c *Cluster) WaitClusterLeader(t testing.TB) int {
	t.Helper()
	return c.waitLeader(t, "cluster", (*engine.Server).IsClusterLeader)
}
