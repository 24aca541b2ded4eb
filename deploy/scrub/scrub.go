// Package scrub finds replicas of streams that differ from the other two, keeps them from leading,
// and has them rebuilt from the others. Every node checks only its own replicas, against what the others
// report. The package reads the files of a store and never writes them, except in TruncateCorrupt.
package scrub

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"dms/tenancy/base/tick"
)

// Report has the state of a node's replicas or, for a request about one stream, that stream's checksums.
type Report struct {
	Replicas []Replica
	Sums     []Sum // nil if no stream was requested, or the node has not read it
	// Suspect are the replicas that the node does not trust. They must not be the source of a rebuild.
	Suspect map[Key]bool
}

// SumsRequest requests a node's checksums of a stream.
type SumsRequest struct {
	Key
	Read bool // the node should read the stream soon; the request will be repeated
}

// Options configure the scrub. All functions but Busy and Discard are required.
type Options struct {
	// Replicas lists this node's current replicas.
	Replicas func() ([]Replica, error)
	// Store is the directory of the store, below which streams have their files.
	Store string
	// Others queries the other nodes, for a stream's checksums unless about is nil. A check needs responses from all replicas.
	Others func(ctx context.Context, about *SumsRequest) ([]Report, error)
	Nodes  func() int // the current number of other nodes

	// StepDown makes this node give up leadership of a stream and of its consumers.
	StepDown func(Key) error
	// Rebuild calls ready, whose error keeps the replica, removes the replica, and calls done, which waits until it is intact. It returns
	// when the server runs again. Meanwhile no other node rebuilds a replica.
	Rebuild func(ctx context.Context, k Key, ready, done func(context.Context) error) error
	// Discard deletes the files that Rebuild has removed. It is called when the new replica is complete.
	Discard func(Key) error
	// Busy reports whether clients are being served. Scheduled reads slow down meanwhile.
	Busy func() bool
	// CursorFile, if set, stores the position of the scheduled read, so that it resumes after a restart.
	CursorFile string

	// AtStart is the duration of the fast read after a start, which keeps a corrupt replica from leading first.
	AtStart        time.Duration
	Every          time.Duration // between comparisons of the replicas' states; 0 is a minute
	ReadEvery      time.Duration // between readings of all files; 0 is a day
	BytesPerSecond int64         // of reading; 0 is 5 MiB
	// Unreadable files, such as encrypted ones, are not read: only counts are compared.
	Unreadable bool
	// Slack is how much clocks of nodes may differ; 0 is 10 minutes.
	Slack time.Duration
	Log   *slog.Logger
}

// Defaults of Options.
const (
	defaultEvery     = time.Minute
	defaultReadEvery = 24 * time.Hour
	defaultRate      = 5 << 20
	defaultSlack     = 10 * time.Minute
	// firstReading is when all files are read first. It is short, so that nodes which start often read them at all.
	firstReading = 10 * time.Minute
	// again is the time between two checks of a suspicious replica.
	again = 2 * time.Second
	// aside is how often a corrupt replica gives up leadership, if it has it.
	aside     = 2 * time.Second
	maxRecent = 100 // findings that are kept after they were repaired
	wanted    = 64  // streams that others may want to be read at a time
)

// States of a finding.
const (
	Found     = "found"
	Repairing = "repairing"
	Repaired  = "repaired"
	Failed    = "failed"
)

// Finding is a corrupt replica of this node.
type Finding struct {
	At      time.Time
	Key     Key
	Project string
	What    string
	State   string
}

// Counts are totals since the start.
type Counts struct {
	Passes, Readings int64 // of comparisons, and of all files
	Bytes            int64 // stored in streams that were read
	Found, Repaired  int64
	// Passed and Read are when the last pass and the last scan finished; zero is never.
	Passed, Read time.Time
}

// Scrubber checks the replicas of one node until it is closed.
type Scrubber struct {
	o     Options
	stop  context.CancelFunc
	work  sync.WaitGroup
	now   chan struct{} // requests a pass
	reads chan struct{} // requests a scan of all files
	wants chan Key      // requests a scan of one stream
	torn  chan string   // requests a check of the named stream
	first chan struct{} // closed when replicas have been compared after the start

	// Only the comparing goroutine uses these: rebuild counts, unfinished rebuilds, and differences that clock skew may explain.
	rebuilds map[Key]int
	removed  map[Key]bool
	lasting  map[Key]since

	mu       sync.Mutex
	sums     map[Key][]Sum
	findings []Finding
	counts   Counts
}

// since is a difference and when it was first seen.
type since struct {
	what string
	at   time.Time
}

func Start(o Options) (*Scrubber, error) {
	if o.Replicas == nil || o.Others == nil || o.StepDown == nil || o.Rebuild == nil || o.Store == "" || o.Nodes == nil {
		return nil, errors.New("scrub: an option is missing")
	}
	o.Every, o.ReadEvery = cmp.Or(o.Every, defaultEvery), cmp.Or(o.ReadEvery, defaultReadEvery)
	o.BytesPerSecond, o.Slack = cmp.Or(o.BytesPerSecond, defaultRate), cmp.Or(o.Slack, defaultSlack)
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	ctx, cancel := context.WithCancel(context.Background())
	s := &Scrubber{
		o: o, stop: cancel, now: make(chan struct{}, 1), reads: make(chan struct{}, 1), wants: make(chan Key, wanted), torn: make(chan string, wanted), first: make(chan struct{}), sums: make(map[Key][]Sum),
		rebuilds: make(map[Key]int), removed: make(map[Key]bool), lasting: make(map[Key]since),
	}
	s.work.Go(func() { s.compare(ctx) })
	s.work.Go(func() { s.read(ctx) })
	s.work.Go(func() { s.quarantine(ctx) })
	return s, nil
}

// Close stops the scrubbing and waits for it. If a replica is being rebuilt, JetStream continues the rebuild.
func (s *Scrubber) Close() {
	s.stop()
	s.work.Wait()
}

// Now requests an immediate comparison.
func (s *Scrubber) Now() {
	offer(s.now, struct{}{}) // if it is full, one is already pending
}

// offer sends v unless the channel is full.
func offer[T any](to chan<- T, v T) {
	select {
	case to <- v:
	default:
	}
}

// ReadNow requests an immediate scan of all files.
func (s *Scrubber) ReadNow() {
	offer(s.reads, struct{}{})
}

// CheckStream requests a check of a stream in which the server could not read a message.
func (s *Scrubber) CheckStream(stream string) {
	offer(s.torn, stream)
}

// Report returns the report of this node, about one stream unless about is nil.
func (s *Scrubber) Report(about *SumsRequest) (Report, error) {
	if about != nil && about.Read {
		offer(s.wants, about.Key) // if there are too many, the request is repeated
	}
	w := Report{Suspect: make(map[Key]bool)}
	if about == nil {
		var err error
		if w.Replicas, err = s.o.Replicas(); err != nil {
			return Report{}, err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if about != nil {
		w.Sums = s.sums[about.Key] // never changed in place
	}
	for _, f := range s.findings {
		if f.State != Repaired {
			w.Suspect[f.Key] = true
		}
	}
	return w, nil
}

// Findings returns the latest findings, oldest first.
func (s *Scrubber) Findings() []Finding {
	s.mu.Lock()
	defer s.mu.Unlock()
	return append([]Finding(nil), s.findings...)
}

// Counts returns totals.
func (s *Scrubber) Counts() Counts {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.counts
}

// sleep returns an error if ctx ends first.
func sleep(ctx context.Context, d time.Duration) error {
	tick.Sleep(ctx, d)
	return context.Cause(ctx)
}

// found records a corrupt replica, and makes it give up leadership at once.
func (s *Scrubber) found(k Key, project, what string) {
	s.mu.Lock()
	if s.untrusted(k) {
		s.mu.Unlock()
		return // known
	}
	s.findings = append(s.findings, Finding{At: time.Now().UTC(), Key: k, Project: project, What: what, State: Found})
	s.forget()
	s.counts.Found++
	s.mu.Unlock()
	s.o.Log.Error("replica is corrupt; preventing it from leading and rebuilding it", "stream", k.Stream, "project", project, "what", what)
	s.stepDown(k)
}

// untrusted reports whether the replica is corrupt and not repaired yet. s.mu is held.
func (s *Scrubber) untrusted(k Key) bool {
	return slices.ContainsFunc(s.findings, func(f Finding) bool { return f.Key == k && f.State != Repaired })
}

// forget drops the oldest repaired findings if there are too many. s.mu is held.
func (s *Scrubber) forget() {
	spare := -maxRecent
	for _, f := range s.findings {
		if f.State == Repaired {
			spare++
		}
	}
	s.findings = slices.DeleteFunc(s.findings, func(f Finding) bool {
		if f.State != Repaired || spare <= 0 {
			return false
		}
		spare--
		return true
	})
}

func (s *Scrubber) stepDown(k Key) {
	if err := s.o.StepDown(k); err != nil {
		s.o.Log.Warn("corrupt replica failed to step down", "stream", k.Stream, "err", err)
	}
}

// quarantine makes corrupt replicas give up leadership whenever they get it.
func (s *Scrubber) quarantine(ctx context.Context) {
	for sleep(ctx, aside) == nil {
		for _, f := range s.Findings() {
			if f.State == Found || f.State == Failed {
				s.stepDown(f.Key)
			}
		}
		for _, k := range s.failedChecks() {
			s.stepDown(k)
		}
	}
}

// StreamDir returns the directory of a stream in a store.
func StreamDir(store string, k Key) string {
	return filepath.Join(store, "jetstream", k.Account, "streams", k.Stream)
}
