package deploy

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"dms/deploy/disk"
	"dms/deploy/engine"
	"dms/mapping/control"
	"dms/monitor"
	"dms/monitor/cluster"
	"dms/tenancy/streams"

	"github.com/nats-io/nats.go"
)

const (
	clusterTopic = "cluster"
	// clusterEvery is how often nodes ask each other, and clusterWithin how long they wait for
	// answers.
	clusterEvery  = 5 * time.Second
	clusterWithin = 2 * time.Second
	// recently is for how long the last report of a node counts.
	recently = time.Minute
)

// clusterState collects what the nodes report.
type clusterState struct {
	store  *control.Store
	system *nats.Conn        // to the account in which members are administered
	names  []string          // of the members there should be
	zones  map[string]string // of those, by name
	nodes  int               // that answer for them
	own    func(about string) cluster.Node
	disk   *disk.Watch
	log    *slog.Logger

	mu    sync.Mutex
	heard map[string]heard // by node
}

// heard is the last report of a node.
type heard struct {
	at   time.Time
	full bool
}

// startClusterState answers the other nodes, and asks them regularly until this one stops.
func (n *Node) startClusterState(context.Context) (stop, error) {
	p := &clusterState{
		store: n.control, system: n.system, nodes: n.apiNodes, own: n.describe, disk: n.disk, log: n.log,
		names: n.memberNames(), zones: n.memberZones(), heard: make(map[string]heard),
	}
	n.cluster = p
	end, err := n.control.ServeAbout(clusterTopic, n.config.Node, func(_ context.Context, about string) ([][]byte, error) {
		b, err := json.Marshal(n.describe(about))
		return [][]byte{b}, err
	}, func(err error) { n.log.Warn("this node could not tell how it is", "err", err) })
	if err != nil {
		return nil, err
	}
	wait := n.background.every(clusterEvery, func(ctx context.Context) {
		if _, err := p.hear(ctx, aboutDisk, p.nodes); err != nil && ctx.Err() == nil {
			p.log.LogAttrs(ctx, slog.LevelDebug, "the nodes cannot be heard", slog.Any("err", err))
		}
	})
	return closing(func() { wait(); end() }), nil
}

// memberNames lists the members that the cluster should have.
func (n *Node) memberNames() []string {
	var names []string
	for _, p := range n.config.Cluster.Peers {
		names = append(names, p.Name)
	}
	if len(names) == 0 { // all in this process
		for _, p := range n.storage.States() {
			names = append(names, p.name)
		}
	}
	return names
}

// memberZones returns the zones that the configuration gives to members, by name.
func (n *Node) memberZones() map[string]string {
	zones := make(map[string]string)
	for _, p := range n.config.Cluster.Peers {
		zones[p.Name] = p.Zone
	}
	return zones
}

// aboutDisk asks for the disks only, which costs nothing. For all else, the node counts what its
// members store.
const aboutDisk = "disk"

// describe is the report of this node.
func (n *Node) describe(about string) cluster.Node {
	d := n.disk.State()
	out := cluster.Node{
		Name: n.config.Node, Version: Build().Version, Why: n.notReady(),
		Uptime: int64(time.Since(n.since) / time.Second), Scrub: n.scrubState(),
		Disk: cluster.Disk{Total: d.Total, Used: d.Used, Free: d.Free, KeepFree: d.KeepFree, Reserve: d.Reserve, Full: d.Full},
	}
	out.Ready = out.Why == ""
	if about == aboutDisk {
		return out
	}
	out.Findings = n.findings()
	for _, p := range n.storage.States() {
		m := cluster.Member{Name: p.name, Restarts: p.restarts, Zone: n.memberZones()[p.name]}
		if err := p.describe(&m); err != nil {
			m.Why = err.Error()
		}
		m.Up = m.Why == ""
		out.Members = append(out.Members, m)
	}
	return out
}

func (p memberState) describe(to *cluster.Member) error {
	if p.member == nil {
		return fmt.Errorf("down: %w", p.down)
	}
	if err := p.member.Serving(); err != nil {
		return err
	}
	var s monitor.Node
	if _, err := readMember(p.member, &s); err != nil {
		return err
	}
	to.Sees, to.Groups, to.Streams, to.Consumers = s.MetaSees, s.RaftGroups, s.LedStreams, s.LedConsumers
	to.Current, to.Behind, to.Offline, to.Used, to.Limit = s.Current, s.Behind, s.Offline, s.StoreUsed, s.StoreLimit
	return nil
}

// hear asks all nodes, and waits for so many answers. The report of this node is always there, even if no node can be asked.
func (p *clusterState) hear(ctx context.Context, about string, nodes int) ([]cluster.Node, error) {
	answers, err := p.store.AskAbout(ctx, clusterTopic, about, nodes, clusterWithin)
	own := p.own(about)
	all := []cluster.Node{own}
	for _, a := range answers {
		var n cluster.Node
		if len(a.Parts) != 1 || json.Unmarshal(a.Parts[0], &n) != nil || n.Name == own.Name {
			continue
		}
		all = append(all, n)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	for _, n := range all {
		p.heard[n.Name] = heard{at: now, full: n.Disk.Full}
	}
	return all, err
}

// Cluster implements facade.Cluster.
func (p *clusterState) Cluster(ctx context.Context) (cluster.State, error) {
	return p.sum(ctx, p.nodes)
}

// sum asks the nodes, and waits for so many answers.
func (p *clusterState) sum(ctx context.Context, answers int) (cluster.State, error) {
	nodes, err := p.hear(ctx, "", answers)
	if err != nil && ctx.Err() != nil {
		return cluster.State{}, err
	}
	names, leaving := p.names, departures(nil)
	if p.nodes > 1 {
		known, cancel := context.WithTimeout(ctx, clusterWithin) // without a leader nobody answers
		defer cancel()
		if leaving, _, err = readDepartures(known, p.store); err != nil {
			p.log.LogAttrs(ctx, slog.LevelDebug, "it is not known who leaves the cluster", slog.Any("err", err))
		}
		names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return leaving[name].Left })
	}
	for i := range nodes {
		for j := range nodes[i].Members {
			m := &nodes[i].Members[j]
			_, m.Leaving = leaving[m.Name]
			m.Zone = cmp.Or(m.Zone, p.zones[m.Name]) // nodes of an earlier version do not tell it
		}
	}
	s := cluster.Sum(names, nodes, p.others(time.Now()) != nil)
	if p.nodes == 1 && s.CanLose > 0 {
		s.CanLose, s.Verdict = 0, "one machine: with its disks everything is lost"
	}
	return s, nil
}

// everybody has a question wait for all who may answer in time, also those who are not in the
// configuration.
const everybody = 1 << 10

// RemoveMember implements facade.Cluster. If the member was removed before, the error says that
// there is none.
func (p *clusterState) RemoveMember(ctx context.Context, name string) error {
	s, err := p.sum(ctx, everybody)
	if err != nil {
		return err
	}
	if err := s.MayRemove(name); err != nil {
		return err
	}
	if err := p.forget(ctx, name); err != nil {
		return err
	}
	return changeDepartures(ctx, p.store, func(d departures) error { d.leave(name); return nil })
}

// RetireMember implements facade.Cluster.
func (p *clusterState) RetireMember(ctx context.Context, name string) error {
	s, err := p.sum(ctx, everybody)
	if err != nil {
		return err
	}
	if err := s.MayRetire(name); err != nil {
		return err
	}
	return changeDepartures(ctx, p.store, func(d departures) error {
		if _, leaves := d[name]; !leaves {
			d[name] = departure{Since: time.Now().UTC()}
		}
		return nil
	})
}

// forget has the cluster go on without a member.
func (p *clusterState) forget(ctx context.Context, name string) error {
	err := askJetStream(ctx, p.system, removeSubject, map[string]string{"peer_id": engine.PeerID(name)})
	if streams.Code(err) == streams.CodeNotMember {
		return cluster.ErrNoMember
	}
	if err != nil {
		return fmt.Errorf("remove member %s: %w", name, err)
	}
	p.log.Warn("a member was removed", "member", name)
	return nil
}

const removeSubject = "$JS.API.SERVER.REMOVE"

var errOthersFull = errors.New("the disks of other nodes are nearly full")

// room returns why nothing more may be stored through this node, or nil.
func (p *clusterState) room() error {
	if err := p.disk.Full(); err != nil {
		return err
	}
	return p.others(time.Now())
}

// others returns an error if two replicas of a queue may lie on full disks. One full disk does no harm:
// its member falls behind, or fails and comes back, and the others store. If a disk is full, a node
// without a recent report counts as one that could not store.
func (p *clusterState) others(now time.Time) error {
	if p.nodes == 1 {
		return p.disk.Full()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	full, roomy := 0, 0
	for _, h := range p.heard {
		switch {
		case now.Sub(h.at) > recently:
		case h.full:
			full++
		default:
			roomy++
		}
	}
	if full > 0 && roomy < p.nodes-1 {
		return fmt.Errorf("%w: %d of %d have room", errOthersFull, roomy, p.nodes)
	}
	return nil
}
