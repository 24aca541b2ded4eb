// Package trail stores audit records. Each project has a replicated stream for them in its own account, and the service has one in its
// account. Package audit defines the content of a record.
package trail

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"dms/tenancy"
	"dms/tenancy/audit"

	"github.com/nats-io/nats.go"
)

const (
	DefaultKeep = 90 * 24 * time.Hour
	tickEvery   = 5 * time.Second  // time between attempts to write counts and delayed records
	idleAfter   = 2 * time.Minute  // then the connection of a project is closed
	flushWithin = 10 * time.Second // time limit of one attempt for one project
	closeWithin = 3 * time.Second
	// maxPending is the pool for records that could not be written yet. A project may hold half of what the others leave, and always
	// minPending. While its share is full, the service rejects its changes.
	maxPending = 2000
	minPending = 16
	maxFlushes = 8 // projects that are written to at the same time
)

type Options struct {
	// Connect opens a connection into the account of a project or of the service. The trail closes it.
	Connect func(context.Context, tenancy.ProjectID) (*nats.Conn, error)
	// Nodes, if not nil, connects to the service's account for handovers between nodes. The caller closes it after the trail.
	Nodes *nats.Conn
	// Secret is the same on all nodes, and has at least 32 bytes. The keys of the chains are derived from it.
	Secret []byte
	Node   string           // name of this node, for the records
	Keep   time.Duration    // how long records are kept; 0 means DefaultKeep
	Log    *slog.Logger     // nil discards
	Now    func() time.Time // nil means time.Now
}

// Trail reads and writes all projects' trails. It is safe for concurrent use, also by several nodes. The caller must close it.
type Trail struct {
	o     Options
	log   *slog.Logger
	tally *audit.RejectionCounter
	nodes *otherNodes // nil if there are none

	base context.Context // ends with the trail
	stop context.CancelFunc
	done chan struct{} // closed when the writing goroutine has exited

	mu       sync.Mutex
	projects map[tenancy.ProjectID]*projectTrail
	pending  map[tenancy.ProjectID][]*pendingRecord
	waiting  int                       // records in pending, or being flushed
	held     map[tenancy.ProjectID]int // the same by project
	closed   bool
}

var errClosed = errors.New("the audit trail is closed")

// New checks the options and starts to write counts. It waits for nothing of the cluster.
func New(o Options) (*Trail, error) {
	switch {
	case o.Connect == nil:
		return nil, errors.New("audit trail: option Connect is missing")
	case o.Node == "":
		return nil, errors.New("audit trail: option Node is missing")
	case o.Keep < 0:
		return nil, fmt.Errorf("audit trail: invalid retention period %s", o.Keep)
	}
	if _, err := audit.NewChain(o.Secret, audit.Service); err != nil {
		return nil, err
	}
	o.Keep = cmp.Or(o.Keep, DefaultKeep)
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	if o.Now == nil {
		o.Now = time.Now
	}
	t := &Trail{
		o: o, log: o.Log.With("component", "audit"), tally: audit.NewRejectionCounter(o.Node),
		done:     make(chan struct{}),
		projects: make(map[tenancy.ProjectID]*projectTrail),
		held:     make(map[tenancy.ProjectID]int), pending: make(map[tenancy.ProjectID][]*pendingRecord),
	}
	t.base, t.stop = context.WithCancel(context.Background())
	if o.Nodes != nil {
		if err := t.joinNodes(o.Nodes); err != nil {
			t.stop()
			return nil, fmt.Errorf("audit trail: listen to other nodes: %w", err)
		}
	}
	go t.write() // until Close
	return t, nil
}

// Close writes the pending records while ctx allows, and closes the trail for good. If the other nodes are stopping too, it loses the last
// minute's counts, and the records of changes whose callers got an error.
func (t *Trail) Close(ctx context.Context) {
	t.stop()
	<-t.done
	if t.nodes != nil {
		t.nodes.close()
	}
	ending, cancel := context.WithTimeout(ctx, closeWithin)
	defer cancel()
	lost := t.flush(ending, true)
	t.mu.Lock()
	t.closed = true
	t.mu.Unlock()
	t.closeTrails(func(*projectTrail) bool { return true })
	if lost > 0 {
		t.log.LogAttrs(ctx, slog.LevelWarn, "failed to flush audit records before shutdown", slog.Int("records", lost))
	}
}

// Ready returns an error if no record of the project can be written now. It creates the trail if there is none.
func (t *Trail) Ready(ctx context.Context, project tenancy.ProjectID) error {
	t.mu.Lock()
	full, known := t.shareFull(project), t.projects[project]
	t.mu.Unlock()
	if full {
		return fmt.Errorf("%w: too many audit records of the project are pending", tenancy.ErrUnavailable)
	}
	if known != nil && known.justStored() { // it need not wait for the writes of other calls
		return nil
	}
	asked := time.Now()
	err := t.with(ctx, project, func(ctx context.Context, l *projectTrail) error {
		if l.justStored() || l.refreshed.After(asked) { // for another call, while this one waited
			return nil
		}
		return retry(ctx, l.refresh)
	})
	if err != nil {
		return fmt.Errorf("audit trail of %s: %w", project, err)
	}
	return nil
}

// Write returns when a quorum has the record on disk. If ctx ends first, it returns an error, and the record is written later, once.
func (t *Trail) Write(ctx context.Context, project tenancy.ProjectID, r audit.Record) error {
	r.Node = t.o.Node
	e := &pendingRecord{record: r}
	err := t.store(ctx, project, e)
	if err == nil {
		return nil
	}
	if !errors.Is(err, tenancy.ErrNoProject) {
		t.writeLater(project, e)
	}
	return fmt.Errorf("write audit record of %s: %w", project, err)
}

// store hands a record over to the node that writes the trail, or appends it.
func (t *Trail) store(ctx context.Context, project tenancy.ProjectID, p *pendingRecord) error {
	l, err := t.acquire(project)
	if err != nil {
		return err
	}
	defer t.release(l)
	for p.handoversLeft = maxHandovers; ; p.handoversLeft = max(p.handoversLeft-1, 0) {
		if w := l.writerFor(p); w != nil {
			if l.handOver(ctx, p, w) {
				return nil
			}
		} else if err := l.appendInTurn(ctx, p); !errors.Is(err, errOtherWriter) {
			return err
		}
	}
}

// Note counts a call without waiting.
func (t *Trail) Note(project tenancy.ProjectID, kind audit.Kind, c audit.Count) {
	t.tally.Add(project, kind, c, t.o.Now())
}

// with calls f with the trail of the project. Only one f at a time runs for a project.
func (t *Trail) with(ctx context.Context, project tenancy.ProjectID, f func(context.Context, *projectTrail) error) error {
	l, err := t.acquire(project)
	if err != nil {
		return err
	}
	defer t.release(l)
	select {
	case <-l.lock:
		defer func() { l.lock <- struct{}{} }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return f(ctx, l)
}

func (t *Trail) acquire(project tenancy.ProjectID) (*projectTrail, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return nil, errClosed
	}
	l, ok := t.projects[project]
	if !ok {
		var err error
		if l, err = newProjectTrail(t, project); err != nil {
			return nil, err
		}
		t.projects[project] = l
	}
	l.users++
	return l, nil
}

func (t *Trail) release(l *projectTrail) {
	t.mu.Lock()
	defer t.mu.Unlock()
	l.users--
	l.lastUse = time.Now()
}

// writeLater keeps records that could not be written yet. If there are too many, it logs them instead.
func (t *Trail) writeLater(project tenancy.ProjectID, entries ...*pendingRecord) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, e := range entries {
		if t.shareFull(project) {
			t.log.LogAttrs(t.base, slog.LevelError, "audit record dropped",
				slog.String("project", string(project)), slog.Any("record", e.record))
			continue
		}
		t.pending[project] = append(t.pending[project], e)
		t.waiting++
		t.held[project]++
	}
}

// shareFull reports whether the project may have no more pending records. The caller holds t.mu.
func (t *Trail) shareFull(project tenancy.ProjectID) bool {
	return t.held[project] >= max(maxPending-t.waiting, minPending)
}
