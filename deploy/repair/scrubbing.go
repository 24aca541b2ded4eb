package repair

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"dms/deploy/disk"
	"dms/deploy/engine"
	"dms/deploy/scrub"
	"dms/monitor/cluster"
	"dms/tenancy"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/kv"
	"dms/tenancy/storage/noderpc"

	"github.com/nats-io/nats.go"
)

const (
	suspectEvery = 5 * time.Second
	scrubTimeout = 5 * time.Second
	readSuffix   = "/read" // suffix of a request that also schedules a read of the stream
	// Sizes of the parts of a response.
	replicasPerPart = 1000
	sumsPerPart     = 2000
	// queuePrefix starts the names of queue streams, which remove messages only from the front.
	queuePrefix = "q_"
)

var (
	// scrubTopic asks for the state of all replicas or, with "account/stream", for the checksums of one.
	scrubTopic = noderpc.Topic[noderpc.Raw, scrubReport]{Name: "scrub", Timeout: scrubTimeout, Failure: "failed to report replica state", Level: slog.LevelDebug}
	// suspectTopic starts a scrub on all nodes.
	suspectTopic = noderpc.Topic[noderpc.Raw, noderpc.Raw]{Name: "suspect", Timeout: scrubTimeout}
)

type scrubbing struct {
	supervisor *engine.Supervisor
	disk       func(member string) disk.State
	node       string
	nodes      *noderpc.Endpoint
	lock       *clusterLock
}

// ScrubOptions configure StartScrub. The schedule is as in scrub.Options.
type ScrubOptions struct {
	Conn  *nats.Conn // to the control account
	Store *kv.Bucket
	Run   string // unique to this run of the process

	AtStart, Every, ReadEvery time.Duration
	BytesPerSecond            int64
	Busy                      func() bool
}

// StartScrub rebuilds corrupt replicas, and restarts a server whose replicas are stuck in recovery mode. Call stop even after an error.
func (r *Repairer) StartScrub(o ScrubOptions) (stop func(), err error) {
	var all []serverScrub
	stop, err = r.startEach(func(one *engine.Supervisor) (func(), error) {
		s, end, err := r.scrubMember(one, o)
		all = append(all, serverScrub{one.Name(), s})
		return end, err
	})
	if err == nil {
		r.scrub.Store(&all)
	}
	return stop, err
}

type serverScrub struct {
	member string
	*scrub.Scrubber
}

func (r *Repairer) scrubMember(one *engine.Supervisor, o ScrubOptions) (*scrub.Scrubber, func(), error) {
	nodes := &noderpc.Endpoint{Conn: o.Conn, Name: one.Name(), Members: r.o.Members, Log: r.o.Log}
	b := &scrubbing{supervisor: one, disk: r.o.Disk, node: one.Name(), nodes: nodes, lock: newClusterLock(o.Store, one.Name(), o.Run)}
	// The server is ready, so any earlier rebuild is complete.
	if err := os.RemoveAll(b.quarantineRoot()); err != nil {
		return nil, nil, fmt.Errorf("remove quarantined replicas: %w", err)
	}
	s, err := scrub.Start(scrub.Options{
		Replicas: b.replicas, Store: one.Store(), Others: b.others, Nodes: func() int { return nodes.Count() - 1 },
		StepDown: b.stepDown, Rebuild: b.rebuild, Discard: b.discard,
		Busy: o.Busy, CursorFile: filepath.Join(filepath.Dir(one.Store()), "scrub.json"),
		AtStart: o.AtStart, Every: o.Every, ReadEvery: o.ReadEvery, BytesPerSecond: o.BytesPerSecond, Unreadable: r.o.Encrypted, Log: r.o.Log,
	})
	if err != nil {
		return nil, nil, err
	}
	stopReports, err := scrubTopic.ServeParts(nodes, func(about noderpc.Raw) ([]scrubReport, error) { return report(s, string(about)) })
	if err != nil {
		s.Close()
		return nil, nil, err
	}
	stopSuspects, err := suspectTopic.Serve(nodes, func(noderpc.Raw) (noderpc.Raw, error) {
		s.Now()
		s.ReadNow() // counts do not reveal a corrupt message
		return nil, nil
	})
	if err != nil {
		s.Close()
		stopReports()
		return nil, nil, err
	}
	wait := r.o.Go(func(ctx context.Context) { r.forwardSuspicions(ctx, nodes, s, one.Unreadable()) })
	waitRecovery := r.o.Go(func(ctx context.Context) { b.watchRecovery(ctx, r.o.Log) })
	return s, func() {
		waitRecovery()
		wait()
		stopSuspects()
		s.Close()
		stopReports()
	}, nil
}

type scrubReport struct {
	Replicas []scrub.Replica `json:"r,omitempty"`
	Sums     []scrub.Sum     `json:"s,omitempty"`
	Suspect  []scrub.Key     `json:"x,omitempty"`
}

// report returns the checksums of the requested stream, or the state of all replicas if the request names none.
func report(s *scrub.Scrubber, about string) ([]scrubReport, error) {
	var one *scrub.SumsRequest
	if account, stream, ok := strings.Cut(about, "/"); ok {
		one = &scrub.SumsRequest{}
		stream, one.Read = strings.CutSuffix(stream, readSuffix)
		one.Key = scrub.Key{Account: account, Stream: stream}
	}
	all, err := s.Report(one)
	if err != nil {
		return nil, err
	}
	parts := []scrubReport{{Suspect: slices.Collect(maps.Keys(all.Suspect))}}
	for chunk := range slices.Chunk(all.Replicas, replicasPerPart) {
		parts = append(parts, scrubReport{Replicas: chunk})
	}
	for chunk := range slices.Chunk(all.Sums, sumsPerPart) {
		parts = append(parts, scrubReport{Sums: chunk})
	}
	return parts, nil
}

func (b *scrubbing) replicas() ([]scrub.Replica, error) {
	m := b.supervisor.Server()
	if m == nil {
		return nil, engine.ErrStopped
	}
	found, err := m.Replicas()
	if err != nil {
		return nil, err
	}
	all := make([]scrub.Replica, len(found))
	for i, r := range found {
		all[i] = scrub.Replica{
			Key: scrub.Key{Account: r.Account, Stream: r.Stream}, Project: r.Name, Created: r.Created,
			First: r.First, FirstAt: r.FirstAt, Last: r.Last, Messages: r.Messages, Bytes: r.Bytes, Led: r.Led, Keep: r.Keep,
			Whole: strings.HasPrefix(r.Stream, queuePrefix),
		}
	}
	return all, nil
}

func (b *scrubbing) others(ctx context.Context, q *scrub.SumsRequest) ([]scrub.Report, error) {
	about := ""
	if q != nil {
		about = q.Account + "/" + q.Stream
		if q.Read {
			about += readSuffix
		}
	}
	responses, err := scrubTopic.Call(ctx, b.nodes, noderpc.Raw(about))
	if err != nil {
		return nil, err
	}
	var all []scrub.Report
	for node, parts := range responses.ByNode {
		if node == b.node || !slices.Contains(b.nodes.Members.Names(), node) {
			continue
		}
		w := scrub.Report{Suspect: make(map[scrub.Key]bool)}
		for _, p := range parts {
			w.Replicas = append(w.Replicas, p.Replicas...)
			w.Sums = append(w.Sums, p.Sums...)
			for _, k := range p.Suspect {
				w.Suspect[k] = true
			}
		}
		all = append(all, w)
	}
	return all, nil
}

func (b *scrubbing) stepDown(k scrub.Key) error {
	m := b.supervisor.Server()
	if m == nil {
		return nil // it leads nothing
	}
	return m.StepAside(k.Account, k.Stream)
}

// Suspect asks all nodes to compare their replicas soon, because a reader has found something wrong. It does not wait.
func (r *Repairer) Suspect() {
	select {
	case r.suspects <- struct{}{}:
	default: // a request is already pending
	}
}

// forwardSuspicions runs until the node stops. It passes unreadable streams to the scrubber. When a reader finds a gap, it starts
// a comparison on all nodes, at most once per suspectEvery.
func (r *Repairer) forwardSuspicions(ctx context.Context, nodes *noderpc.Endpoint, s *scrub.Scrubber, unreadable <-chan string) {
	for {
		select {
		case <-ctx.Done():
			return
		case stream := <-unreadable:
			s.CheckStream(stream)
			continue
		case <-r.suspects:
		}
		if _, err := suspectTopic.Call(ctx, nodes, nil); err != nil && ctx.Err() == nil {
			r.o.Log.Warn("failed to request a scrub on all nodes", "err", err)
		}
		if !tick.Sleep(ctx, suspectEvery) {
			return
		}
	}
}

func (r *Repairer) scrubbers() []serverScrub {
	if all := r.scrub.Load(); all != nil {
		return *all
	}
	return nil
}

// Counts adds up the counters of all local scrubbers, and returns the oldest of their times.
func (r *Repairer) Counts() (sum scrub.Counts) {
	for i, s := range r.scrubbers() {
		c := s.Counts()
		sum.Passes, sum.Readings, sum.Bytes = sum.Passes+c.Passes, sum.Readings+c.Readings, sum.Bytes+c.Bytes
		sum.Found, sum.Repaired = sum.Found+c.Found, sum.Repaired+c.Repaired
		if i == 0 || c.Passed.Before(sum.Passed) {
			sum.Passed = c.Passed
		}
		if i == 0 || c.Read.Before(sum.Read) {
			sum.Read = c.Read
		}
	}
	return sum
}

// State returns Counts for the cluster status, or nil if no scrubber runs.
func (r *Repairer) State() *cluster.Scrub {
	if len(r.scrubbers()) == 0 {
		return nil
	}
	c := r.Counts()
	out := &cluster.Scrub{Comparisons: c.Passes, Readings: c.Readings, Found: c.Found, Repaired: c.Repaired}
	if !c.Passed.IsZero() {
		out.Compared = new(c.Passed.UTC())
	}
	if !c.Read.IsZero() {
		out.Read = new(c.Read.UTC())
	}
	return out
}

// Findings lists the replicas that were found corrupt.
func (r *Repairer) Findings() []cluster.Finding {
	var all []cluster.Finding
	for _, s := range r.scrubbers() {
		for _, f := range s.Findings() {
			project := f.Project
			if _, err := tenancy.ParseProjectID(project); err != nil {
				project = ""
			}
			all = append(all, cluster.Finding{At: f.At, Member: s.member, Project: project, Stream: f.Key.Stream, What: f.What, State: f.State})
		}
	}
	return all
}
