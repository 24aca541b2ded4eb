package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"dms/deploy"
	"dms/deploy/engine"
	"dms/deploy/memory"
	"dms/monitor/cluster"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"
	"dms/tenancy/storage/kv"
	"dms/tenancy/storage/noderpc"

	"github.com/nats-io/nats.go"
)

const (
	// PollEvery is the interval between calls of Tracker.Poll, and reportTimeout is how long a node waits for reports.
	PollEvery     = 5 * time.Second
	reportTimeout = 2 * time.Second
	// reportTTL is how long a node's last report remains valid.
	reportTTL = time.Minute
)

var clusterTopic = noderpc.Topic[noderpc.Raw, report]{
	Name: "cluster", Timeout: reportTimeout, Failure: "failed to report the node's state", Level: slog.LevelWarn,
}

type TrackerOptions struct {
	Nodes   *noderpc.Endpoint
	Records *kv.Bucket      // the control records
	System  *nats.Conn      // connection to the system account
	Servers noderpc.Members // the embedded servers of the cluster; a single machine has three
	// Describe returns the report of this node. A brief report omits members and findings.
	Describe func(brief bool) cluster.Node
	// DiskFull returns an error while a disk of this node is nearly full.
	DiskFull func() error
	// Memory returns this node's memory report for its peers, and OnMemory receives their reports.
	Memory   func() memory.Report
	OnMemory func(node string, r memory.Report)
	// OnVersion takes the version of each other node that responds.
	OnVersion func(node, version string)
	// Encrypted is true if this node's data is encrypted at rest, by the node or by its volumes.
	Encrypted bool
	Log       *slog.Logger
}

// Tracker collects the reports of all nodes. It implements ports.Cluster.
type Tracker struct {
	o TrackerOptions

	mu        sync.Mutex
	disks     map[string]diskReport // by node
	encrypted map[string]bool       // by node, as last reported
}

type report struct {
	cluster.Node
	memory.Report
	Encrypted *bool `json:"encrypted,omitempty"` // nil before version 0.8.0
}

// diskReport is the disk state and the version that a node last reported.
type diskReport struct {
	at        time.Time
	full      bool
	limitUsed int // percent
	version   string
}

func NewTracker(o TrackerOptions) *Tracker {
	return &Tracker{o: o, disks: make(map[string]diskReport), encrypted: make(map[string]bool)}
}

// Serve responds to the trackers of all nodes until stop is called.
func (p *Tracker) Serve() (stop func(), err error) {
	return clusterTopic.Serve(p.o.Nodes, func(about noderpc.Raw) (report, error) {
		return report{p.o.Describe(string(about) == briefReport), p.o.Memory(), &p.o.Encrypted}, nil
	})
}

// Poll refreshes the reports that CheckDisks and OnMemory depend on. Call it every PollEvery.
func (p *Tracker) Poll(ctx context.Context) {
	if _, err := p.collect(ctx, briefReport); err != nil && ctx.Err() == nil {
		p.o.Log.LogAttrs(ctx, slog.LevelDebug, "failed to poll the other nodes", slog.Any("err", err))
	}
}

// briefReport requests only the cheap part of a report. A full report visits every replica.
const briefReport = "disk"

// collect returns the reports of all nodes. It includes this node's even if the request fails.
func (p *Tracker) collect(ctx context.Context, about string) ([]cluster.Node, error) {
	responses, err := clusterTopic.Call(ctx, p.o.Nodes, noderpc.Raw(about))
	own := p.o.Describe(about == briefReport)
	all := []cluster.Node{own}
	for _, n := range responses.All {
		if n.Name == own.Name {
			continue
		}
		all = append(all, n.Node)
		p.o.OnMemory(n.Name, n.Report)
		p.o.OnVersion(n.Name, n.Version)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, n := range responses.All {
		if delete(p.encrypted, n.Name); n.Encrypted != nil {
			p.encrypted[n.Name] = *n.Encrypted
		}
	}
	now := time.Now()
	for _, n := range all {
		p.disks[n.Name] = diskReport{at: now, full: n.Disk.Full, limitUsed: n.Disk.LimitUsed, version: n.Version}
	}
	return all, err
}

// CheckVersions fails if a running node has another version than this one.
func (p *Tracker) CheckVersions(ctx context.Context) error {
	if p.checkReportedVersions() == nil {
		return nil
	}
	p.Poll(ctx) // the last report may predate an upgrade
	return p.checkReportedVersions()
}

func (p *Tracker) checkReportedVersions() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for name, r := range p.disks {
		if own := deploy.Build().Version; r.version != own && time.Since(r.at) < reportTTL {
			return errcode.Errorf(errcode.ProjectState, "node %s has version %s, and this node has %s; finish the upgrade first", name, r.version, own)
		}
	}
	return nil
}

// Cluster implements ports.Cluster. During an outage it reports on the last known members.
func (p *Tracker) Cluster(ctx context.Context) (cluster.State, error) {
	leaving, err := p.refreshMembers(ctx)
	if err != nil {
		p.o.Log.LogAttrs(ctx, slog.LevelDebug, "failed to read the list of retired nodes", slog.Any("err", err))
	}
	return p.sum(ctx, leaving)
}

// refreshMembers updates the list of members, and returns the departures.
func (p *Tracker) refreshMembers(ctx context.Context) (departures, error) {
	if p.o.Nodes.Count() == 1 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, reportTimeout) // present is no response without a leader
	defer cancel()
	leaving, _, err := readDepartures(ctx, p.o.Records)
	return leaving, errors.Join(err, p.o.Servers.Refresh(ctx))
}

// checkDeparture returns why a member may not leave now. A departure is final, so it also fails if the members are unknown.
func (p *Tracker) checkDeparture(ctx context.Context, name string, allowed func(cluster.State, string) error) error {
	unknown := p.o.Servers.Refresh(ctx)
	s, err := p.Cluster(ctx)
	return cmp.Or(err, allowed(s, name), unknown)
}

func (p *Tracker) sum(ctx context.Context, leaving departures) (cluster.State, error) {
	nodes, err := p.collect(ctx, "")
	if err != nil && ctx.Err() != nil {
		return cluster.State{}, err
	}
	for i := range nodes {
		for j := range nodes[i].Members {
			m := &nodes[i].Members[j]
			_, m.Leaving = leaving[m.Name]
		}
	}
	s := cluster.Sum(p.o.Servers.Names(), nodes, p.checkPeerDisks(time.Now()) != nil)
	if p.o.Nodes.Count() == 1 && s.CanLose > 0 {
		s.CanLose, s.Verdict = 0, "one machine: no redundancy if its disks are lost"
	}
	if r, ok := p.o.Servers.(*Roster); ok && s.CanLose > 0 && s.Up-1 <= (s.Size+r.departedVoters())/2 {
		s.CanLose, s.Verdict = 0, fmt.Sprintf("%d of %d, can lose none until the retirement is complete", s.Up, s.Size)
	}
	return s, nil
}

// RemoveMember implements ports.Cluster. It returns cluster.ErrNoMember if the member was already removed.
func (p *Tracker) RemoveMember(ctx context.Context, name string) error {
	if err := p.checkDeparture(ctx, name, cluster.State.MayRemove); err != nil {
		return err
	}
	if err := p.removePeer(ctx, name); err != nil {
		return err
	}
	return changeDepartures(ctx, p.o.Records, func(d departures) { d.leave(name) })
}

// RetireMember implements ports.Cluster.
func (p *Tracker) RetireMember(ctx context.Context, name string) error {
	if err := p.checkDeparture(ctx, name, cluster.State.MayRetire); err != nil {
		return err
	}
	return changeDepartures(ctx, p.o.Records, func(d departures) {
		if _, leaves := d[name]; !leaves {
			d[name] = departure{Since: time.Now().UTC()}
		}
	})
}

func (p *Tracker) removePeer(ctx context.Context, name string) error {
	err := requestRemoval(ctx, p.o.System, name)
	if jsclient.Code(err) == jsclient.CodeNotMember {
		return cluster.ErrNoMember
	}
	if err != nil {
		return fmt.Errorf("remove member %s: %w", name, err)
	}
	p.o.Log.Warn("removed a member from the cluster", "member", name)
	return nil
}

const removeSubject = "$JS.API.SERVER.REMOVE"

func requestRemoval(ctx context.Context, system *nats.Conn, name string) error {
	return requestJetStream(ctx, system, removeSubject, map[string]string{"peer_id": engine.PeerID(name)})
}

// Withdraw removes this node from the meta group if it has never served in the cluster. Its server joins that group as soon as it
// connects, and would otherwise count towards the quorum after a failed start.
func Withdraw(ctx context.Context, nodes *noderpc.Endpoint, records *kv.Bucket, system *nats.Conn) error {
	if nodes.Count() <= engine.Replicas {
		return nil
	}
	if probe, err := records.Get(ctx, ProbePrefix+nodes.Name); err != nil || probe.Revision > 0 {
		return err
	}
	return requestRemoval(ctx, system, nodes.Name)
}

var errOthersFull = errors.New("the disks of other nodes are nearly full")

// CheckDisks returns an error while sends must be rejected for lack of disk space.
func (p *Tracker) CheckDisks() error {
	if err := p.o.DiskFull(); err != nil {
		return err
	}
	return p.checkPeerDisks(time.Now())
}

// checkPeerDisks returns an error if a queue may have two replicas on full disks. One full disk is harmless, because the other two
// replicas form a quorum. Once a disk is full, a member without a recent report counts as full too. One node at its disk.limit is
// enough, because nothing else keeps its replicas from growing.
func (p *Tracker) checkPeerDisks(now time.Time) error {
	if p.o.Nodes.Count() == 1 {
		return p.o.DiskFull()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	full, roomy, atLimit := 0, 0, false
	for _, name := range p.o.Nodes.Members.Names() {
		switch h := p.disks[name]; {
		case now.Sub(h.at) > reportTTL:
		case h.full:
			full++
			atLimit = atLimit || h.limitUsed >= 100
		default:
			roomy++
		}
	}
	if atLimit || full > 0 && roomy < p.o.Nodes.Count()-1 {
		return fmt.Errorf("%w: %d of %d have free space", errOthersFull, roomy, p.o.Nodes.Count())
	}
	return nil
}

// PeerLimitUsed returns the highest percentage of disk.limit that another node has recently reported.
func (p *Tracker) PeerLimitUsed() (percent int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, name := range p.o.Nodes.Members.Names() {
		if h := p.disks[name]; name != p.o.Nodes.Name && time.Since(h.at) <= reportTTL {
			percent = max(percent, h.limitUsed)
		}
	}
	return percent
}

// Versions returns the version of each named node that responds in time. Every release responds once it has started.
func Versions(ctx context.Context, nodes *noderpc.Endpoint, names []string, within time.Duration) (map[string]string, error) {
	topic := clusterTopic
	topic.Timeout = within
	r, err := topic.Call(ctx, nodes.Among(names), noderpc.Raw(briefReport))
	versions := make(map[string]string)
	for _, n := range r.All {
		versions[n.Name] = n.Version
	}
	return versions, err
}
