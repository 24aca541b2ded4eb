package engine_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"dms/deploy/engine"
	"dms/deploy/engine/enginetest"
	"dms/deploy/keyring"
	"dms/tenancy"
	"dms/tenancy/accounts"
	"dms/tenancy/base/testkit/porttest"

	"github.com/nats-io/nats.go/jetstream"
)

// serverSpec selects one server of a test cluster. The third server runs in a child process, so that tests can kill or
// pause it.
type serverSpec struct {
	Dir   string
	Addrs []string
	I     int
}

const serverVariable = "DMS_TEST_SERVER"

func (s serverSpec) start(log io.Writer) (*engine.Server, error) {
	set, err := keyring.Load(filepath.Join(s.Dir, "keys"))
	if err != nil {
		return nil, err
	}
	name := engine.LocalName(s.I)
	return engine.Start(engine.Options{
		Name: name, Dir: filepath.Join(s.Dir, name), Keys: set, RouteAddr: s.Addrs[s.I], Routes: s.Addrs, MaxStore: 1 << 30,
		Log: slog.New(slog.NewTextHandler(log, nil)),
		Accounts: func(int64) (map[string]string, error) {
			public, token, err := accounts.Token(accounts.Options{Signing: set.OperatorSigning(), Master: set.Master(), Nodes: len(s.Addrs)}, project())
			return map[string]string{public: token}, err
		},
	})
}

// project returns the project that owns the tests' streams.
func project() tenancy.Project {
	return tenancy.Project{ID: "8f14e45fceea167a5a36dedd4bea2543", Limits: tenancy.Limits{Queues: 400, GroupsPerQueue: 1, StoredBytes: 64 << 20}}
}

// TestMain runs the tests. In a child process it runs one server instead, until standard input is closed.
func TestMain(m *testing.M) {
	text := os.Getenv(serverVariable)
	if text == "" {
		enginetest.RunBeside(6)
		os.Exit(m.Run())
	}
	var s serverSpec
	err := json.Unmarshal([]byte(text), &s)
	if err == nil {
		var member *engine.Server
		if member, err = s.start(os.Stderr); err == nil {
			_, err = io.Copy(io.Discard, os.Stdin)
			err = errors.Join(err, member.Abort())
		}
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// logIfFailed returns a writer for the servers' logs, and prints them if the test fails.
func logIfFailed(t *testing.T) io.Writer {
	t.Helper()
	f, err := os.OpenFile(filepath.Join(t.TempDir(), "log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		f.Close()
		if t.Failed() {
			text, err := os.ReadFile(f.Name())
			t.Logf("the members logged:\n%s%s", text, problem(err))
		}
	})
	return f
}

type processCluster struct {
	members [2]*engine.Server
	process *exec.Cmd // the child process of the third server
	js      jetstream.JetStream
	account string
}

func startProcessCluster(t *testing.T) *processCluster {
	t.Helper()
	s := serverSpec{Dir: t.TempDir(), Addrs: porttest.Addresses(t, 3)}
	if err := keyring.Init(filepath.Join(s.Dir, "keys")); err != nil {
		t.Fatal(err)
	}
	c := &processCluster{}
	s.I = 2
	text, err := json.Marshal(s)
	if err != nil {
		t.Fatal(err)
	}
	c.process = exec.Command(os.Args[0])
	c.process.Env = append(os.Environ(), serverVariable+"="+string(text))
	log := logIfFailed(t)
	c.process.Stdout, c.process.Stderr = log, log
	input, err := c.process.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := c.process.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = c.process.Process.Signal(syscall.SIGCONT)
		_ = input.Close()
		_ = c.process.Process.Kill()
		_ = c.process.Wait()
	})
	for i := range c.members {
		s.I = i
		if c.members[i], err = s.start(log); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.members[i].Abort() })
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, m := range c.members {
		if err := m.Ready(ctx); err != nil {
			t.Fatal(err)
		}
	}
	c.js, c.account = s.connect(t, c.members[0])
	return c
}

// connect connects to the account of the project.
func (s serverSpec) connect(t *testing.T, m *engine.Server) (js jetstream.JetStream, account string) {
	t.Helper()
	set, err := keyring.Load(filepath.Join(s.Dir, "keys"))
	if err != nil {
		t.Fatal(err)
	}
	system, err := m.SystemConn()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(system.Close)
	a, err := accounts.New(accounts.Options{
		System: system, Signing: set.OperatorSigning(), Master: set.Master(), Nodes: len(s.Addrs), Node: "n1", Dial: m.Conn,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(a.Close)
	if account, err = a.ID(project().ID); err != nil {
		t.Fatal(err)
	}
	nc, err := a.Connect(t.Context(), project().ID)
	if err != nil {
		t.Fatal(err)
	}
	if js, err = jetstream.New(nc); err != nil {
		t.Fatal(err)
	}
	return js, account
}

func streamName(i int) string { return "q_" + strconv.Itoa(i) }

func streamConfig(i int) jetstream.StreamConfig {
	return jetstream.StreamConfig{Name: streamName(i), Subjects: []string{fmt.Sprintf("q.%d.>", i)}, Replicas: 3}
}

// create creates streams that the third server leads.
func (c *processCluster) create(t *testing.T, streams int) {
	t.Helper()
	c.createLedBy(t, streams, engine.LocalName(2))
}

func (c *processCluster) createLedBy(t *testing.T, streams int, leader string) {
	t.Helper()
	each(streams, func(i int) {
		enginetest.Wait(t, func() string {
			s, err := c.js.CreateStream(t.Context(), streamConfig(i))
			if err != nil {
				return err.Error()
			}
			if info, err := s.Info(t.Context()); err != nil || info.Cluster.Leader == leader {
				return problem(err)
			}
			request, _ := json.Marshal(map[string]any{"placement": map[string]string{"preferred": leader}})
			_, err = c.js.Conn().Request("$JS.API.STREAM.LEADER.STEPDOWN."+streamName(i), request, time.Second)
			return fmt.Sprintf("another one leads stream %d: %v", i, err)
		})
	})
}

func problem(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

func each(n int, do func(i int)) {
	var all sync.WaitGroup
	slots := make(chan struct{}, 8)
	for i := range n {
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			do(i)
		})
	}
	all.Wait()
}

// publish stores a message, or reports false. Its timeout is short, because a leaderless stream does not respond.
func (c *processCluster) publish(ctx context.Context, stream int, text string) (sequence uint64, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, 300*time.Millisecond)
	defer cancel()
	ack, err := c.js.Publish(ctx, fmt.Sprintf("q.%d.m", stream), []byte(text), jetstream.WithRetryAttempts(0))
	if err != nil {
		return 0, false
	}
	return ack.Sequence, true
}

func TestStreamRequestsThroughPeersAreTracked(t *testing.T) {
	c := startProcessCluster(t)
	// Avoid c.create: it requests each stream's info, and a busy server could observe those requests after tracking has
	// begun.
	for i := range 3 {
		enginetest.Wait(t, func() string {
			_, err := c.js.CreateStream(t.Context(), streamConfig(i))
			if err == nil && c.members[1].GroupOf(c.account, streamName(i)) == "" {
				return "the member has no replica of " + streamName(i)
			}
			return problem(err)
		})
	}
	requested := c.members[1].TrackRequests(t.Context())
	for i, request := range []string{"$JS.API.STREAM.INFO.", "$JS.API.STREAM.MSG.GET."} {
		enginetest.Wait(t, func() string {
			if _, err := c.js.Conn().Request(request+streamName(i), nil, time.Second); err != nil || !requested(c.account, streamName(i)) {
				return fmt.Sprintf("%s is not overheard: %v", request, err)
			}
			return ""
		})
	}
	if requested(c.account, streamName(2)) {
		t.Error("a stream is awaited that nobody has asked for")
	}
}

// A leader that is wrongly suspected keeps running, and learns only later that it has been replaced.
func TestASuspectedLeaderLosesNoConfirmedMessage(t *testing.T) {
	t.Parallel()
	suspectLeadersUnderLoad(t, 25*time.Millisecond)
}

// suspectLeadersUnderLoad has one sender for each stream, which pauses between its messages.
func suspectLeadersUnderLoad(t *testing.T, pause time.Duration) {
	const streams = 8
	c := startProcessCluster(t)
	c.create(t, streams)
	stored := make([]map[uint64]string, streams)
	var confirmations [streams]atomic.Int64
	load, stop := context.WithCancel(t.Context())
	var senders sync.WaitGroup
	defer func() { stop(); senders.Wait() }()
	for i := range streams {
		stored[i] = make(map[uint64]string)
		senders.Go(func() {
			for n := 0; load.Err() == nil; n++ {
				text := fmt.Sprintf("%d.%d", i, n)
				if sequence, ok := c.publish(load, i, text); ok {
					stored[i][sequence] = text
					confirmations[i].Add(1)
				}
				time.Sleep(pause)
			}
		})
	}
	awaitConfirmations := func(when string) {
		for i := range streams {
			before := confirmations[i].Load()
			enginetest.Wait(t, func() string {
				if confirmations[i].Load() == before {
					return fmt.Sprintf("stream %d confirms no message %s", i, when)
				}
				return ""
			})
		}
	}
	awaitConfirmations("before the faults")
	names := []string{engine.LocalName(0), engine.LocalName(1), engine.LocalName(2)}
	for round := range 6 { // each server is suspected in turn, the third by both peers at once
		var all sync.WaitGroup
		for i, m := range c.members {
			if suspect := names[round%3]; suspect != m.Name() {
				all.Go(func() {
					if err := m.Suspect(t.Context(), []string{suspect}, 500*time.Millisecond+rand.N(time.Second)); err != nil {
						t.Errorf("member %d: %v", i, err)
					}
				})
			}
		}
		all.Wait()
	}
	// A leader that resumes after a pause still considers itself the leader.
	if err := c.process.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	time.Sleep(5 * time.Second)
	if err := c.process.Process.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	time.Sleep(2 * time.Second)
	awaitConfirmations("after the faults")
	stop()
	senders.Wait()
	for i, confirmed := range stored {
		var s jetstream.Stream
		enginetest.Wait(t, func() (failed string) {
			var err error
			s, err = c.js.Stream(t.Context(), streamName(i))
			return problem(err)
		})
		for sequence, text := range confirmed {
			enginetest.Wait(t, func() string {
				m, err := s.GetMsg(t.Context(), sequence)
				if err != nil {
					return fmt.Sprintf("message %d of stream %d: %v", sequence, i, err)
				}
				if string(m.Data) != text {
					t.Fatalf("message %d of stream %d is %q, confirmed was %q", sequence, i, m.Data, text)
				}
				return ""
			})
		}
	}
}
