package deploy

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"dms/deploy/disk"
	"dms/deploy/engine"
	"dms/deploy/scrub"
	"dms/mapping/control"
	"dms/monitor"
	"dms/monitor/cluster"
	"dms/tenancy"
)

const (
	scrubTopic   = "scrub"
	suspectTopic = "suspect"
	suspectEvery = 5 * time.Second
	scrubWithin  = 5 * time.Second
	askToRead    = "/read" // ends a question about a stream that is to be read soon
	// Sizes of the parts of an answer.
	replicasOfPart = 1000
	sumsOfPart     = 2000
	// queuePrefix begins the names of the streams of queues. These lose messages only at their
	// front.
	queuePrefix = "q_"
)

// scrubbing connects package scrub to the member of this node, and to the other nodes.
type scrubbing struct {
	supervisor *engine.Supervisor
	disk       *disk.Watch
	store      *control.Store
	node       string
	nodes      int
	run        string
}

// startScrub compares and repairs the replicas of the members of this node. In dms dev there is
// nothing to compare.
func (n *Node) startScrub(context.Context) (stop, error) {
	ends := teardown{log: n.log}
	var all []memberScrub
	for _, one := range n.storage.Supervisors() {
		s, end, err := n.scrubMember(one)
		if err != nil {
			return ends.run, err
		}
		ends.add(one.Name(), end)
		all = append(all, memberScrub{one.Name(), s})
	}
	n.scrub.Store(&all)
	return ends.run, nil
}

// memberScrub compares and repairs the replicas of one member.
type memberScrub struct {
	member string
	*scrub.Scrubber
}

func (n *Node) scrubMember(one *engine.Supervisor) (*scrub.Scrubber, stop, error) {
	b := &scrubbing{supervisor: one, disk: n.disk, store: n.control, node: one.Name(), nodes: n.config.Members(), run: newRun()}
	// The member is ready, so the replicas of an earlier rebuild are whole.
	if err := os.RemoveAll(b.allAside()); err != nil {
		return nil, nil, fmt.Errorf("remove a damaged replica: %w", err)
	}
	o := n.config.Scrub
	s, err := scrub.Start(scrub.Options{
		Replicas: b.replicas, Store: one.Store(), Others: b.others, Nodes: b.nodes - 1,
		StepDown: b.stepDown, Rebuild: b.rebuild,
		AtStart: o.AtStart, Every: o.Every, ReadEvery: o.ReadEvery, BytesPerSecond: int64(o.BytesPerSecond), Unreadable: n.config.Disk.Encrypted, Log: n.log,
	})
	if err != nil {
		return nil, nil, err
	}
	answered, err := n.control.ServeAbout(scrubTopic, b.node, func(_ context.Context, about string) ([][]byte, error) { return encodeReport(s, about) },
		func(err error) { n.log.Debug("this node could not tell what it stores", "err", err) })
	if err != nil {
		s.Close()
		return nil, nil, err
	}
	heard, err := n.control.Serve(suspectTopic, b.node, func(context.Context) ([][]byte, error) {
		s.Now()
		s.ReadNow() // counts do not show a damaged message
		return [][]byte{nil}, nil
	}, func(error) {})
	if err != nil {
		s.Close()
		answered()
		return nil, nil, err
	}
	wait := n.background.start(func(ctx context.Context) { n.passOn(ctx, s, one.Unreadable()) })
	return s, closing(func() {
		wait()
		heard()
		s.Close()
		answered()
	}), nil
}

// scrubReport is a part of what a node tells of its replicas.
type scrubReport struct {
	Replicas []scrub.Replica `json:"r,omitempty"`
	Sums     []scrub.Sum     `json:"s,omitempty"`
	Suspect  []scrub.Key     `json:"x,omitempty"`
}

// encodeReport answers with the sums of one stream. If the question names none, it answers with all
// replicas.
func encodeReport(s *scrub.Scrubber, about string) ([][]byte, error) {
	var one *scrub.Question
	if account, stream, ok := strings.Cut(about, "/"); ok {
		one = &scrub.Question{}
		stream, one.Read = strings.CutSuffix(stream, askToRead)
		one.Key = scrub.Key{Account: account, Stream: stream}
	}
	all, err := s.Words(one)
	if err != nil {
		return nil, err
	}
	parts := []scrubReport{{Suspect: slices.Collect(maps.Keys(all.Suspect))}}
	for chunk := range slices.Chunk(all.Replicas, replicasOfPart) {
		parts = append(parts, scrubReport{Replicas: chunk})
	}
	for chunk := range slices.Chunk(all.Sums, sumsOfPart) {
		parts = append(parts, scrubReport{Sums: chunk})
	}
	return encodeParts(parts)
}

func (b *scrubbing) replicas() ([]scrub.Replica, error) {
	m := b.supervisor.Member()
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
			Key: scrub.Key{Account: r.Account, Stream: r.Stream}, Project: r.Name, Made: r.Made,
			First: r.First, FirstAt: r.FirstAt, Last: r.Last, Messages: r.Messages, Bytes: r.Bytes, Led: r.Led, Keep: r.Keep,
			Whole: strings.HasPrefix(r.Stream, queuePrefix),
		}
	}
	return all, nil
}

func (b *scrubbing) others(ctx context.Context, q *scrub.Question) ([]scrub.Words, error) {
	about := ""
	if q != nil {
		about = q.Account + "/" + q.Stream
		if q.Read {
			about += askToRead
		}
	}
	answers, err := b.store.AskAbout(ctx, scrubTopic, about, b.nodes, scrubWithin)
	if err != nil {
		return nil, err
	}
	var all []scrub.Words
	for _, a := range answers {
		if a.Node == b.node {
			continue
		}
		parts, err := decodeParts[scrubReport](a)
		if err != nil {
			return nil, err
		}
		w := scrub.Words{Suspect: make(map[scrub.Key]bool)}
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
	m := b.supervisor.Member()
	if m == nil {
		return nil // it leads nothing
	}
	return m.StepAside(k.Account, k.Stream)
}

// suspect asks all nodes to compare their replicas soon, because a reader has found something
// wrong. It does not wait.
func (n *Node) suspect() {
	select {
	case n.suspects <- struct{}{}:
	default: // it is on its way already
	}
}

// passOn passes on what is found until the node stops. A stream that the storage cannot read is
// read by the scrubber. If a reader misses something, all nodes compare their replicas, but not
// more often than every few seconds.
func (n *Node) passOn(ctx context.Context, s *scrub.Scrubber, unreadable <-chan string) {
	for {
		select {
		case <-ctx.Done():
			return
		case stream := <-unreadable:
			s.LookInto(stream)
			continue
		case <-n.suspects:
		}
		if _, err := n.control.Ask(ctx, suspectTopic, n.config.Members(), scrubWithin); err != nil && ctx.Err() == nil {
			n.log.Warn("the nodes cannot be asked to compare what they store", "err", err)
		}
		if !sleep(ctx, suspectEvery) {
			return
		}
	}
}

// scrubbers returns those of the members of this node.
func (n *Node) scrubbers() []memberScrub {
	if all := n.scrub.Load(); all != nil {
		return *all
	}
	return nil
}

// scrubCounts sums up what was compared. Times are those of the member that is furthest behind.
func (n *Node) scrubCounts() (sum scrub.Counts) {
	for i, s := range n.scrubbers() {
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

// scrubbed returns the counts for metrics.
func (n *Node) scrubbed() monitor.Scrubbed {
	c := n.scrubCounts()
	return monitor.Scrubbed{Passes: c.Passes, Readings: c.Readings, Bytes: c.Bytes, Found: c.Found, Repaired: c.Repaired}
}

// scrubState returns the same for operators, nil if nothing is compared.
func (n *Node) scrubState() *cluster.Scrub {
	if len(n.scrubbers()) == 0 {
		return nil
	}
	c := n.scrubCounts()
	out := &cluster.Scrub{Comparisons: c.Passes, Readings: c.Readings, Found: c.Found, Repaired: c.Repaired}
	if !c.Passed.IsZero() {
		at := c.Passed.UTC()
		out.Compared = &at
	}
	if !c.Read.IsZero() {
		at := c.Read.UTC()
		out.Read = &at
	}
	return out
}

func (n *Node) findings() []cluster.Finding {
	var all []cluster.Finding
	for _, s := range n.scrubbers() {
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
