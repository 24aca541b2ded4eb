package workload

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"dms/e2e/history"
	"dms/tenancy/base/testkit"
)

// tenant is a project and what it has.
type tenant struct {
	id, token, mark string
	queues          []*queue
}

type queue struct {
	tenant     *tenant
	id         string
	fifo       bool
	maxConsume int // 0 is without dead letters
	groups     []*group

	// No counter tells of delayed messages before they are due.
	mu      sync.Mutex
	delayed map[string]bool // those that are stored, by nonce
}

type group struct {
	queue   *queue
	id      string
	policy  history.Policy
	drained atomic.Bool

	mu  sync.Mutex
	got map[string]bool // by nonce
}

// expect notes a delayed message that is stored.
func (q *queue) expect(nonce string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.delayed == nil {
		q.delayed = make(map[string]bool)
	}
	q.delayed[nonce] = true
}

// came notes a message that was delivered.
func (g *group) came(nonce string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.got == nil {
		g.got = make(map[string]bool)
	}
	g.got[nonce] = true
}

// awaited is how many delayed messages have not come yet, also of those that were sent before the group was made.
func (g *group) awaited() int {
	g.queue.mu.Lock()
	defer g.queue.mu.Unlock()
	g.mu.Lock()
	defer g.mu.Unlock()
	n := 0
	for nonce := range g.queue.delayed {
		if !g.got[nonce] {
			n++
		}
	}
	return n
}

// World is all that the clients of one history share.
type World struct {
	plan    Plan
	nodes   directory
	rec     *history.Recorder
	file    *os.File
	path    string // of the history
	http    *http.Client
	tenants []*tenant

	lateQueues   []*lateQueue
	cancelQueues []*cancelQueue
	sqsQueues    []*sqsQueue
	targets      []*target
	endpoint     *endpoint // nil without targets
	paced        *group    // nil unless it was added
	handovers    []history.Window
	steady       []func(context.Context) // one iteration of each client of the steady queues
	stored       atomic.Int64            // messages whose send succeeded

	mark time.Time // when the part of the run began that is under way
	took map[string]time.Duration

	mu         sync.Mutex
	operations []Operation
	complaints []string
	crashes    []history.Window
	refusals   map[string]int // answers with 4xx, by operation and code
}

// New begins a history in a file. The caller must Close the world.
func New(p Plan, path string) (*World, error) {
	file, err := os.Create(path)
	if err != nil {
		return nil, err
	}
	if p.CallLimit == 0 {
		p.CallLimit = callLimit
	}
	return &World{
		plan: p, path: path, file: file, nodes: directory{urls: make([]string, cmp.Or(p.Nodes, 3))}, rec: history.NewRecorder(file), refusals: make(map[string]int),
		http: &http.Client{CheckRedirect: testkit.NoRedirect, Transport: &http.Transport{DialContext: dial, MaxIdleConnsPerHost: mostClients, IdleConnTimeout: idleFor}},
		mark: time.Now(), took: make(map[string]time.Duration),
	}, nil
}

// Close ends the history and all connections. It may be called again.
func (w *World) Close() error {
	w.http.CloseIdleConnections()
	if w.endpoint != nil {
		_ = w.endpoint.server.Close() // its requests no longer matter
	}
	if err := errors.Join(w.rec.Close(), w.file.Close()); !errors.Is(err, os.ErrClosed) {
		return err
	}
	return nil
}

// Now is the time since the history began, as it stands in its calls.
func (w *World) Now() time.Duration { return w.rec.Now() }

// Place tells where the API of a node is, from 0. It may change at any time.
func (w *World) Place(node int, url string) { w.nodes.set(node, url) }

// NoteCrash records that a node, numbered from 0, stopped working at a time and is dead now.
func (w *World) NoteCrash(node int, since time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.Now()
	w.crashes = append(w.crashes, history.Window{Name: nodeName(node), Start: now - time.Since(since), End: now})
}

func nodeName(node int) string { return fmt.Sprintf("n%d", node+1) }

// Admit adds a project. The mark stands in all its names; nobody else may see it.
func (w *World) Admit(project, token, mark string) {
	w.tenants = append(w.tenants, &tenant{id: project, token: token, mark: mark})
}

// Random gives every client its own numbers, all from one seed.
func (w *World) Random(name string) *rand.Rand {
	h := fnv.New64a()
	_, _ = h.Write([]byte(name)) // a hash never refuses bytes
	return rand.New(rand.NewPCG(w.plan.Seed, h.Sum64()))
}

// complain notes what is wrong beyond what a history can tell.
func (w *World) complain(format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.complaints = append(w.complaints, fmt.Sprintf(format, args...))
}

func (w *World) refused(c history.Call, a history.Answer) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.refusals[fmt.Sprintf("%s %d %s", c.Op, a.Status, a.Code)]++
}

func (w *World) groups() []*group {
	var all []*group
	for _, t := range w.tenants {
		for _, q := range t.queues {
			all = append(all, q.groups...)
		}
	}
	if w.paced != nil {
		all = append(all, w.paced)
	}
	return all
}

// SetUp makes the queues and groups of every tenant. It is the one place where a call
// that found no answer is made again, under another name.
func (w *World) SetUp(ctx context.Context) error {
	defer w.lap("1 start")
	for _, t := range w.tenants {
		c := w.caller(t, "setup-%s", t.mark)
		for i, kind := range []struct {
			mode string
			dead bool
		}{{"NORMAL", true}, {"FIFO", true}, {"NORMAL", false}} {
			q := &queue{tenant: t, fifo: kind.mode == "FIFO"}
			policy := ""
			if kind.dead {
				q.maxConsume = w.plan.MaxConsume
				policy = fmt.Sprintf(`,"redrive_policy":"enable","max_consume_count":%d`, q.maxConsume)
			}
			var made struct{ ID string }
			err := c.create(ctx, history.CreateQueue, "", "/queues", func(try int) string {
				return fmt.Sprintf(`{"name":"%s-%d-%d","queue_mode":%q%s}`, t.mark, i, try, kind.mode, policy)
			}, &made)
			if err != nil {
				return err
			}
			q.id = made.ID
			t.queues = append(t.queues, q)
			for k := range 2 {
				if err := c.addGroup(ctx, q, fmt.Sprintf("g%d", k)); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

const setUpTries = 5

func (c *caller) create(ctx context.Context, op history.Op, queue, path string, body func(try int) string, into any) error {
	var out outcome
	for try := range setUpTries {
		out = c.record(ctx, history.Call{Op: op, Queue: queue}, request{method: http.MethodPost, path: path, body: body(try), limit: c.w.plan.CallLimit}, nil)
		if out.status == http.StatusCreated {
			return json.Unmarshal(out.body, into)
		}
		Pause(ctx, 200*time.Millisecond)
	}
	return fmt.Errorf("%s: %d %.300s", op, out.status, out.body)
}
