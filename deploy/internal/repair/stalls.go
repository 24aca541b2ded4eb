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
	"dms/deploy/internal/noderpc"

	"github.com/nats-io/nats.go"
)

const (
	stallsSubject = "dms.stalled"
	stallsEvery   = 2 * time.Second
	// stalledLooks is how often in a row a replica must be seen stalled. It is first seen 5 s after a start,
	// and an election takes up to 9 s.
	stalledLooks = 5
	// aloneLooks is for how many looks more it waits if both others are whole: time for three elections.
	aloneLooks    = 15
	stallsAnswers = 2 * time.Second
	// forwardedFor is for how long a node reports a replica that it has let go on.
	forwardedFor = 10 * time.Minute
)

// stalls lets streams go on that nobody can lead since replicas are stalled, which a power cut of all nodes can
// cause. The nodes ask each other in the system account, because the streams of the service itself
// may be stalled too.
type stalls struct {
	supervisor *engine.Supervisor
	conn       *nats.Conn
	node       string
	nodes      noderpc.Members
	log        *slog.Logger
	lastSkip   *atomic.Int64 // of the Repairer
	// Only one goroutine uses it: the one that looks also answers.
	seen map[stall]looks
}

// stall names a stalled stream.
type stall struct{ account, stream string }

// looks is what is known of a stalled replica.
type looks struct {
	engine.Stalled
	times   int
	allowed int // how often in a row the reports of all nodes would have let it go on
	// forwarded is when the replica was let go on. The other nodes may look a little later.
	forwarded time.Time
}

// stallReport is what a node tells of its stalled replicas. It asks others with its own.
type stallReport struct {
	Node    string           `json:"node"`
	Stalled []engine.Stalled `json:"stalled"`
	Whole   []engine.Whole   `json:"whole,omitempty"` // of the streams that the question names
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
	asked := make(chan *nats.Msg, 64)
	if _, err := conn.ChanSubscribe(stallsSubject, asked); err != nil {
		conn.Close()
		return nil, fmt.Errorf("watch for stalled streams: %w", err)
	}
	s := &stalls{supervisor: one, conn: conn, node: one.Name(), nodes: r.o.Members, log: r.o.Log, lastSkip: &r.lastSkip, seen: make(map[stall]looks)}
	wait := r.o.Go(func(ctx context.Context) { s.run(ctx, asked) })
	return func() { wait(); conn.Close() }, nil
}

func (s *stalls) run(ctx context.Context, asked <-chan *nats.Msg) {
	t := time.NewTicker(stallsEvery)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case m := <-asked:
			s.answer(m)
		case <-t.C:
			if s.look() {
				s.compare(ctx, asked)
			}
		}
	}
}

// look finds the stalled replicas, and reports whether one has been stalled for long.
func (s *stalls) look() (long bool) {
	m := s.supervisor.Member()
	if m == nil {
		return false
	}
	all, err := m.Stalled()
	if err != nil {
		s.log.Debug("failed to list stalled streams", "err", err)
		return false
	}
	now := make(map[stall]looks)
	for _, one := range all {
		k := stall{one.Account, one.Stream}
		l := looks{Stalled: one, times: 1}
		if before, ok := s.seen[k]; ok && before.Stalled == one && before.forwarded.IsZero() {
			l.times, l.allowed = before.times+1, before.allowed
		}
		now[k] = l
		long = long || l.times >= stalledLooks
	}
	for k, before := range s.seen {
		if _, again := now[k]; !again && !before.forwarded.IsZero() && time.Since(before.forwarded) < forwardedFor {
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
		if l.times >= stalledLooks {
			w.Stalled = append(w.Stalled, l.Stalled)
		}
	}
	return w
}

// wholeOf lists the replicas of this node that are not stalled, of streams that have no leader and are stalled elsewhere.
// Of each it tells the part that the other one lacks.
func (s *stalls) wholeOf(question []byte) []engine.Whole {
	var other stallReport
	m := s.supervisor.Member()
	if m == nil || json.Unmarshal(question, &other) != nil { // earlier versions name none
		return nil
	}
	_, whole, err := m.Leaderless()
	if err != nil {
		s.log.Debug("failed to list leaderless streams", "err", err)
	}
	asked := make(map[stall]uint64)
	for _, one := range other.Stalled {
		asked[stall{one.Account, one.Stream}] = one.Last
	}
	var some []engine.Whole
	for _, one := range whole {
		if last, ok := asked[stall{one.Account, one.Stream}]; ok {
			some = append(some, m.After(one, last))
		}
	}
	return some
}

func (s *stalls) answer(m *nats.Msg) {
	w := s.report()
	w.Whole = s.wholeOf(m.Data)
	text, err := json.Marshal(w)
	if err == nil {
		err = m.Respond(text)
	}
	if err != nil {
		s.log.Debug("failed to report stalled streams", "err", err)
	}
}

// compare asks all nodes. Of the stalled replicas of a stream the one that holds most goes on, unless another one has
// some of what it lacks.
func (s *stalls) compare(ctx context.Context, asked <-chan *nats.Msg) {
	all, err := s.ask(ctx, asked)
	if err != nil {
		s.log.Warn("failed to collect reports of stalled streams", "err", err)
		return
	}
	m := s.supervisor.Member()
	if m == nil {
		return
	}
	for k, own := range s.seen {
		if own.times < stalledLooks || !own.forwarded.IsZero() {
			continue
		}
		peers, err := m.PeersOf(k.account, k.stream)
		if err != nil {
			s.log.Warn("failed to list the peers of a stalled stream", "stream", k.stream, "err", err)
			continue
		}
		due := own.due(all, peers)
		if own.times == stalledLooks+aloneLooks && own.allowed == 0 {
			s.log.Warn("stream is stalled; waiting for a leader or for a report from every replica", "stream", k.stream, "replicas", len(peers))
		}
		if s.seen[k] = own; !due {
			continue
		}
		switch err := s.supervisor.Forward(ctx, []engine.Stalled{own.Stalled}); {
		case err == nil:
			own.forwarded = time.Now()
			s.lastSkip.Store(own.forwarded.Unix())
			s.seen[k] = own
		case !errors.Is(err, engine.ErrNotStalled) && ctx.Err() == nil:
			s.log.Error("failed to resume a stalled stream", "err", err)
		}
	}
}

// due takes the reports of one look, and says whether the replica goes on now. Two whole ones can elect a leader by themselves,
// whose Raft log may have what this one lacks.
func (l *looks) due(all map[string]stallReport, peers []string) bool {
	if !mayGoOn(all, peers, l.Stalled) {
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
	return stalled > 1 || l.allowed >= aloneLooks
}

// mayGoOn reports whether every peer of a stream has reported, and none has a message that the own one would skip. One that has
// gone on is listed twice, as it was and as it is, and either may show that.
func mayGoOn(all map[string]stallReport, peers []string, own engine.Stalled) bool {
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

// ask collects the reports that come in time, by node. Meanwhile it answers others, which may ask
// at the same moment.
func (s *stalls) ask(ctx context.Context, asked <-chan *nats.Msg) (map[string]stallReport, error) {
	answers := make(chan *nats.Msg, max(64, 2*len(s.nodes.Names())))
	inbox := s.conn.NewInbox()
	sub, err := s.conn.ChanSubscribe(inbox, answers)
	if err != nil {
		return nil, err
	}
	defer sub.Unsubscribe() //nolint:errcheck // it ends with the connection at the latest
	question, err := json.Marshal(s.report())
	if err == nil {
		err = s.conn.PublishRequest(stallsSubject, inbox, question)
	}
	if err != nil {
		return nil, err
	}
	timer := time.NewTimer(stallsAnswers)
	defer timer.Stop()
	all := make(map[string]stallReport)
	for { // no early end: a peer may be a new node that is not in this node's configuration yet
		select {
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-timer.C:
			return all, nil
		case m := <-asked:
			s.answer(m)
		case m := <-answers:
			var w stallReport
			if err := json.Unmarshal(m.Data, &w); err != nil {
				return nil, fmt.Errorf("decode a report of stalled streams: %w", err)
			}
			all[w.Node] = w
		}
	}
}
