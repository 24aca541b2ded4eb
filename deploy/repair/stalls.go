package repair

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"dms/deploy/engine"
	"dms/tenancy/storage/jsclient"
	"dms/tenancy/storage/noderpc"

	"github.com/nats-io/nats.go"
)

const (
	stallsSubject = "dms.stalled"
	stallsEvery   = 2 * time.Second
	// stalledChecks consecutive checks must find a replica stalled. The first is 5 s after startup; an election takes up to 9 s.
	stalledChecks = 5
	// aloneChecks is how many more checks it waits if both other replicas are intact: enough for three elections.
	aloneChecks   = 15
	stallsTimeout = 2 * time.Second
	// resumedFor is how long a node keeps reporting a replica that it has resumed.
	resumedFor = 10 * time.Minute
)

// stalls resumes streams that cannot elect a leader because their replicas are stalled, as after a power failure of all nodes.
// Nodes communicate through the system account, because the control streams may be stalled too.
type stalls struct {
	supervisor *engine.Supervisor
	conn       *nats.Conn
	node       string
	nodes      noderpc.Members
	log        *slog.Logger
	lastSkip   *atomic.Int64 // of the Repairer
	// seen is used only by the goroutine of run.
	seen map[stall]stallState
}

type stall struct{ account, stream string }

type stallState struct {
	engine.Stalled
	times   int
	allowed int // consecutive checks in which all reports allowed it to resume
	// resumed is when the replica skipped its gap. Other nodes may check slightly later.
	resumed time.Time
}

// stallReport lists a node's stalled replicas. It is both the request and the response.
type stallReport struct {
	Node    string           `json:"node"`
	Stalled []engine.Stalled `json:"stalled"`
	Whole   []engine.Whole   `json:"whole,omitempty"` // intact replicas of the streams in the request
}

// WatchStalls resumes stalled streams. The caller must call stop even after an error.
func (r *Repairer) WatchStalls() (stop func(), err error) { return r.startEach(r.watchStallsOf) }

// LastGapSkipped returns the Unix time at which a stalled replica last skipped a gap, or 0.
func (r *Repairer) LastGapSkipped() int64 { return r.lastSkip.Load() }

func (r *Repairer) watchStallsOf(one *engine.Supervisor) (stop func(), err error) {
	conn, err := one.SystemConn()
	if err != nil {
		return nil, fmt.Errorf("watch for stalled streams: %w", err)
	}
	requests := make(chan *nats.Msg, 64)
	if _, err := conn.ChanSubscribe(stallsSubject, requests); err != nil {
		conn.Close()
		return nil, fmt.Errorf("watch for stalled streams: %w", err)
	}
	s := &stalls{supervisor: one, conn: conn, node: one.Name(), nodes: r.o.Members, log: r.o.Log, lastSkip: &r.lastSkip, seen: make(map[stall]stallState)}
	wait := r.o.Go(func(ctx context.Context) { s.run(ctx, requests) })
	return func() { wait(); conn.Close() }, nil
}

func (s *stalls) run(ctx context.Context, requests <-chan *nats.Msg) {
	t := time.NewTicker(stallsEvery)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case m := <-requests:
			s.respond(m)
		case <-t.C:
			if s.check() {
				s.compare(ctx, requests)
			}
		}
	}
}

// check finds the stalled replicas, and reports whether one has been stalled for stalledChecks.
func (s *stalls) check() (long bool) {
	m := s.supervisor.Server()
	if m == nil {
		return false
	}
	all, err := m.Stalled()
	if err != nil {
		s.log.Debug("failed to list stalled streams", "err", err)
		return false
	}
	now := make(map[stall]stallState)
	for _, one := range all {
		k := stall{one.Account, one.Stream}
		l := stallState{Stalled: one, times: 1}
		if before, ok := s.seen[k]; ok && before.Stalled == one && before.resumed.IsZero() {
			l.times, l.allowed = before.times+1, before.allowed
		}
		now[k] = l
		long = long || l.times >= stalledChecks
	}
	for k, before := range s.seen {
		if _, again := now[k]; !again && !before.resumed.IsZero() && time.Since(before.resumed) < resumedFor {
			now[k] = before
		}
	}
	s.seen = now
	return long
}

// report lists the replicas of this node that have been stalled for long.
func (s *stalls) report() stallReport {
	w := stallReport{Node: s.node}
	for _, l := range s.seen {
		if l.times >= stalledChecks {
			w.Stalled = append(w.Stalled, l.Stalled)
		}
	}
	return w
}

// intactReplicas lists this node's intact replicas of a request's leaderless streams, with the range that the stalled replica lacks.
func (s *stalls) intactReplicas(request []byte) []engine.Whole {
	var other stallReport
	m := s.supervisor.Server()
	if m == nil || json.Unmarshal(request, &other) != nil {
		return nil
	}
	_, whole, err := m.Leaderless()
	if err != nil {
		s.log.Debug("failed to list leaderless streams", "err", err)
	}
	requests := make(map[stall]uint64)
	for _, one := range other.Stalled {
		requests[stall{one.Account, one.Stream}] = one.Last
	}
	var some []engine.Whole
	for _, one := range whole {
		if last, ok := requests[stall{one.Account, one.Stream}]; ok {
			some = append(some, m.After(one, last))
		}
	}
	return some
}

func (s *stalls) respond(m *nats.Msg) {
	w := s.report()
	w.Whole = s.intactReplicas(m.Data)
	if err := m.Respond(jsclient.JSON(w)); err != nil {
		s.log.Debug("failed to report stalled streams", "err", err)
	}
}

// compare collects all nodes' reports. A stream's most complete stalled replica resumes, unless another has messages in its gap.
func (s *stalls) compare(ctx context.Context, requests <-chan *nats.Msg) {
	all, err := s.ask(ctx, requests)
	if err != nil {
		s.log.Warn("failed to collect reports of stalled streams", "err", err)
		return
	}
	m := s.supervisor.Server()
	if m == nil {
		return
	}
	for k, own := range s.seen {
		if own.times < stalledChecks || !own.resumed.IsZero() {
			continue
		}
		peers, err := m.PeersOf(k.account, k.stream)
		if err != nil {
			s.log.Warn("failed to list the peers of a stalled stream", "stream", k.stream, "err", err)
			continue
		}
		due := own.due(all, peers)
		if own.times == stalledChecks+aloneChecks && own.allowed == 0 {
			s.log.Warn("stream is stalled; waiting for a leader or for a report from every replica", "stream", k.stream, "replicas", len(peers))
		}
		if s.seen[k] = own; !due {
			continue
		}
		switch err := s.supervisor.Forward(ctx, []engine.Stalled{own.Stalled}); {
		case err == nil:
			own.resumed = time.Now()
			s.lastSkip.Store(own.resumed.Unix())
			s.seen[k] = own
		case !errors.Is(err, engine.ErrNotStalled) && ctx.Err() == nil:
			s.log.Error("failed to resume a stalled stream", "err", err)
		}
	}
}

// due reports whether to resume now. Two intact replicas first get time to elect a leader, whose Raft log may fill the gap.
func (l *stallState) due(all map[string]stallReport, peers []string) bool {
	if !mayResume(all, peers, l.Stalled) {
		l.allowed = 0
		return false
	}
	l.allowed++
	stalled := 0
	for _, w := range all {
		if slices.ContainsFunc(w.Stalled, func(one engine.Stalled) bool { return one.Account == l.Account && one.Stream == l.Stream }) {
			stalled++
		}
	}
	return stalled > 1 || l.allowed >= aloneChecks
}

// mayResume reports whether every peer of a stream has reported, and none has a message that the local replica would skip. A
// replica that has resumed is listed in its old and its new state, and either can prove that.
func mayResume(all map[string]stallReport, peers []string, own engine.Stalled) bool {
	k, hasNone := stall{own.Account, own.Stream}, make(map[string]bool) // by peer ID
	for name, w := range all {
		node := engine.PeerID(name)
		for _, one := range w.Stalled {
			if (stall{one.Account, one.Stream}) == k {
				hasNone[node] = one.Last <= own.Last
			}
		}
		for _, one := range w.Whole {
			if (stall{one.Account, one.Stream}) == k && !hasNone[node] {
				hasNone[node] = max(one.First, own.Last+1) > min(one.Last, own.Snapshot)
			}
		}
		if none, known := hasNone[node]; known && !none {
			return false
		}
	}
	return len(hasNone) >= engine.Replicas && !slices.ContainsFunc(peers, func(id string) bool { return !hasNone[id] })
}

// ask returns the timely reports by node. It serves requests meanwhile, because other nodes may ask at the same time.
func (s *stalls) ask(ctx context.Context, requests <-chan *nats.Msg) (map[string]stallReport, error) {
	responses := make(chan *nats.Msg, max(64, 2*len(s.nodes.Names())))
	inbox := s.conn.NewInbox()
	sub, err := s.conn.ChanSubscribe(inbox, responses)
	if err != nil {
		return nil, err
	}
	defer sub.Unsubscribe() //nolint:errcheck // it ends with the connection at the latest
	if err := s.conn.PublishRequest(stallsSubject, inbox, jsclient.JSON(s.report())); err != nil {
		return nil, err
	}
	timer := time.NewTimer(stallsTimeout)
	defer timer.Stop()
	all := make(map[string]stallReport)
	for { // no early end: a peer may be a new node that is not in this node's configuration yet
		select {
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-timer.C:
			return all, nil
		case m := <-requests:
			s.respond(m)
		case m := <-responses:
			var w stallReport
			if err := json.Unmarshal(m.Data, &w); err != nil {
				return nil, fmt.Errorf("decode a report of stalled streams: %w", err)
			}
			all[w.Node] = w
		}
	}
}
