package workload

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dms/e2e/history"
)

const (
	// mostClients call one node at a time, at most. Fewer kept connections would have each
	// of the others make one for every call.
	mostClients = 2000

	pollSlack = 20 * time.Second // what a poll may take beyond its wait
	callLimit = 25 * time.Second // of other calls if the plan says nothing: longer than the service holds one
	dialLimit = time.Second      // of connecting
	shunFor   = time.Second      // a node that gave no answer, or cannot serve, is left alone for so long
)

// directory is where the nodes are. A node that is down keeps its last place.
type directory struct {
	mu   sync.Mutex
	urls []string
}

func (d *directory) set(i int, url string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.urls[i] = url
}

func (d *directory) url(i int) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.urls[i]
}

// listens reports whether somebody takes connections at the node's place.
func (d *directory) listens(ctx context.Context, i int) bool {
	dialer := net.Dialer{Timeout: dialLimit}
	conn, err := dialer.DialContext(ctx, "tcp", strings.TrimPrefix(d.url(i), "http://"))
	if err != nil {
		return false
	}
	conn.Close()
	return true
}

// caller makes one call after the other and records each. It repeats none by itself.
type caller struct {
	w      *World
	name   string
	tenant *tenant
	rng    *rand.Rand
	shun   []time.Time
	steady bool // no node goes away: none is asked whether it listens
}

func (w *World) caller(t *tenant, format string, args ...any) *caller {
	name := fmt.Sprintf(format, args...)
	return &caller{w: w, name: name, tenant: t, rng: w.Random(name), shun: make([]time.Time, len(w.nodes.urls))}
}

// chance is true with a probability.
func (c *caller) chance(p float64) bool { return c.rng.Float64() < p }

// node picks a node at random, if possible one that served lately, or else the one that
// failed first. A node where nobody listens is not called: nothing can come of that, and a
// history in which it looks like a call without an answer says less.
func (c *caller) node(ctx context.Context) int {
	if c.w.plan.OneNode {
		return 0
	}
	size, now := len(c.shun), time.Now()
	i := c.rng.IntN(size)
	for k := range size {
		j := (i + k) % size
		if !now.After(c.shun[j]) {
			continue
		}
		if c.steady || c.w.nodes.listens(ctx, j) {
			return j
		}
		c.shun[j] = now.Add(shunFor)
	}
	first := 0
	for j := range size {
		if c.shun[j].Before(c.shun[first]) {
			first = j
		}
	}
	return first
}

// request is one call to make.
type request struct {
	method, path, body string
	key                string // Idempotency-Key
	limit              time.Duration
	again              func(outcome) bool        // makes the call once more, as the same to the history; nil never
	sign               func(*http.Request) error // turns the request into a signed one of the SQS API; nil for REST
}

// outcome is what came back; status 0 means that no whole answer did.
type outcome struct {
	status int
	body   []byte
	wait   time.Duration // that the service asks for
	err    error         // why there is no answer
}

func (o outcome) code() string {
	var e struct {
		Code string `json:"error_code"`
	}
	if o.status < 400 || json.Unmarshal(o.body, &e) != nil {
		return ""
	}
	return e.Code
}

// record makes the call and notes it. The items of an answer are read by parse, which
// is asked only when the answer is 2xx; what it cannot read is reported.
func (c *caller) record(ctx context.Context, call history.Call, r request, parse func([]byte) ([]history.Item, error)) outcome {
	at := c.node(ctx)
	call.Client, call.Tenant, call.Node = c.name, c.tenant.id, nodeName(at)
	pending := c.w.rec.Begin(call)
	out := c.do(ctx, at, r)
	for last := out; r.again != nil && r.again(last); {
		next := c.node(ctx)
		// To refuse a repetition says nothing of an attempt that may have been carried out.
		if last = c.do(ctx, next, r); history.ResultOf(last.status) != history.Fail || history.ResultOf(out.status) == history.Fail {
			at, out = next, last
		}
	}
	answer := history.Answer{Status: out.status, Code: out.code()}
	if out.err != nil {
		answer.Text, answer.TimedOut = out.err.Error(), errors.Is(out.err, context.DeadlineExceeded)
	} else if out.status/100 != 2 || call.Op == history.Read {
		answer.Text = string(out.body)
	}
	if parse != nil && out.status/100 == 2 {
		items, err := parse(out.body)
		if err != nil {
			c.w.complain("%s at %s: answer cannot be read: %v: %.300s", call.Op, call.Node, err, out.body)
			answer.Status = 0
		}
		answer.Items = items
	}
	if out.status >= 400 && out.status < 500 {
		c.w.refused(call, answer)
	}
	if err := pending.End(answer); err != nil {
		c.w.complain("record: %v", err)
	}
	left := ctx.Err() != nil // which is no fault of the node
	if out.status == 0 && !left || out.status == http.StatusServiceUnavailable {
		c.shun[at] = time.Now().Add(shunFor)
	}
	return out
}

// once is a body that is sent once: the transport repeats by itself a request that it
// believes to be harmless and whose body it can have again, as polls and keyed sends.
type once struct {
	io.Reader
	begun atomic.Bool
}

// Read implements io.Reader.
func (o *once) Read(b []byte) (int, error) {
	o.begun.Store(true)
	return o.Reader.Read(b)
}

// exchange makes the request. It does so on another connection if the node, or this process,
// had closed the one before anything was written.
func (c *caller) exchange(req *http.Request, body *once) (res *http.Response, err error) {
	for range mostClients { // all that were made in a rush are given up at about the same moment
		res, err = c.w.http.Do(req)
		failed, ok := errors.AsType[*net.OpError](err)
		if err == nil || body.begun.Load() || req.Context().Err() != nil || ok && failed.Op == "dial" {
			break
		}
	}
	return res, err
}

func (c *caller) do(ctx context.Context, at int, r request) outcome {
	ctx, cancel := context.WithTimeout(ctx, r.limit)
	defer cancel()
	body := &once{Reader: strings.NewReader(r.body)}
	req, err := http.NewRequestWithContext(ctx, r.method, c.w.nodes.url(at)+"/v2/"+c.tenant.id+r.path, body)
	if err != nil {
		c.w.complain("request: %v", err)
		return outcome{}
	}
	req.ContentLength = int64(len(r.body))
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("X-Auth-Token", c.tenant.token)
	if r.key != "" {
		req.Header.Set("Idempotency-Key", r.key)
	}
	if r.sign != nil {
		if err := r.sign(req); err != nil {
			c.w.complain("sign request: %v", err)
			return outcome{}
		}
	}
	res, err := c.exchange(req, body)
	if err != nil {
		return outcome{err: errors.Unwrap(err)} // without the URL
	}
	defer res.Body.Close()
	answer, err := io.ReadAll(res.Body)
	if err != nil {
		return outcome{err: err}
	}
	out := outcome{status: res.StatusCode, body: answer}
	if seconds, err := strconv.Atoi(res.Header.Get("Retry-After")); err == nil {
		out.wait = time.Duration(seconds) * time.Second
	}
	return out
}

// Pause waits, unless the context ends first.
func Pause(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}
