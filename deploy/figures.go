package deploy

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"dms/deploy/engine"
	"dms/deploy/internal/noderpc"
	"dms/mapping"
	"dms/mapping/control"
	"dms/monitor"
	"dms/monitor/sample"
	"dms/monitor/watch"
	"dms/tenancy"
	"dms/tenancy/registry"

	"github.com/nats-io/nats-server/v2/server"
)

// newRun returns a name for this run of the process.
func newRun() string { return rand.Text() }

// figuresPart is a part of a node's report about its streams.
type figuresPart struct {
	Run     string               `json:"run"`
	Logs    []mapping.LogFigures `json:"logs,omitempty"`
	Traffic []sample.Counted     `json:"traffic,omitempty"`
}

// With these sizes a part is much smaller than the largest message.
const (
	logsOfPart    = 200
	groupsOfPart  = 2000
	trafficOfPart = 2000
)

// ownFigures reports what the members of this process store, and the traffic through it.
type ownFigures struct {
	members func() []*engine.Member
	groups  func([]mapping.LogFigures) []mapping.LogFigures // adds the figures of the homes on this node
	traffic *sample.Traffic
	run     string
}

func (a *ownFigures) parts(context.Context) ([][]byte, error) {
	var all []mapping.LogFigures
	for _, m := range a.members() {
		found, err := readMember(m, nil)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return encodeFigures(a.run, a.groups(all), a.traffic.Counted(time.Now()))
}

// encodeFigures cuts a report into parts. There is always at least one.
func encodeFigures(run string, streams []mapping.LogFigures, traffic []sample.Counted) ([][]byte, error) {
	parts := []figuresPart{{Run: run}}
	for len(streams) > 0 {
		n := 0
		for groups := 0; n < min(len(streams), logsOfPart) && groups < groupsOfPart; n++ {
			groups += len(streams[n].Groups)
		}
		parts, streams = append(parts, figuresPart{Run: run, Logs: streams[:n]}), streams[n:]
	}
	for chunk := range slices.Chunk(traffic, trafficOfPart) {
		parts = append(parts, figuresPart{Run: run, Traffic: chunk})
	}
	return noderpc.EncodeParts(parts)
}

// readMember reads from memory what a member stores for projects. If state is not nil, it also adds
// the member's figures to it.
func readMember(m *engine.Member, state *monitor.Node) ([]mapping.LogFigures, error) {
	info, err := m.Jsz(&server.JSzOptions{Accounts: true, Streams: true, Consumer: true, Limit: 1 << 20})
	if err != nil {
		return nil, fmt.Errorf("read state of member %s: %w", m.Name(), err)
	}
	if state != nil {
		state.StoreUsed += int64(info.Store)
		state.StoreLimit += info.Config.MaxStore
		state.RaftGroups++ // the one of the cluster itself
		if info.Limits != nil {
			state.RaftLimit += 1 + info.Limits.MaxHAAssets
		}
		if info.Meta != nil {
			state.MetaLeader = state.MetaLeader || info.Meta.Leader == m.Name()
			state.MetaQuorum = state.MetaQuorum || info.Meta.Leader != ""
			state.MetaSees = info.Meta.Leader
		}
	}
	var all []mapping.LogFigures
	for _, account := range info.AccountDetails {
		project, err := tenancy.ParseProjectID(account.Name)
		for _, s := range account.Streams {
			led := countReplicas(state, s.Cluster, m.Name(), replicas)
			if state != nil && led {
				state.LedStreams++
			}
			log := mapping.LogFigures{
				Project: project, Name: s.Name, Led: led, Messages: s.State.Msgs, Bytes: s.State.Bytes,
				First: s.State.FirstSeq, Last: s.State.LastSeq, FirstAt: millis(s.State.FirstTime), LastAt: millis(s.State.LastTime),
			}
			for _, c := range s.Consumer {
				replicated := c.Cluster != nil && c.Cluster.RaftGroup != "" // only consumers from 0.1.0 are
				if replicated && countReplicas(state, c.Cluster, m.Name(), 0) && state != nil {
					state.LedConsumers++
				}
			}
			if !led {
				// Others must know of the stream even while nobody leads it.
				log = mapping.LogFigures{Project: project, Name: s.Name, First: s.State.FirstSeq}
			}
			if err == nil && log.OfQuota() {
				all = append(all, log)
			}
		}
	}
	return all, nil
}

// countReplicas reports whether the member leads a stream or consumer, and adds the group and its
// replicas to the state. A replica is behind if it is missing, or if nobody leads.
func countReplicas(state *monitor.Node, c *server.ClusterInfo, member string, least int) bool {
	if c == nil {
		return true // not replicated, so there is no other leader
	}
	led := c.Leader == member
	if state == nil {
		return led
	}
	state.RaftGroups++
	if c.Leader == "" {
		state.Behind++
	}
	if !led {
		return false
	}
	for _, p := range c.Replicas {
		switch {
		case p.Offline:
			state.Offline++
		case p.Current || followsClosely(p):
			state.Current++
		default:
			state.Behind++
		}
	}
	missing := max(least-1-len(c.Replicas), 0)
	if c.Desired != nil { // another one is to take part, or one of these no more
		missing = max(missing, 1)
	}
	state.Behind += missing
	return true
}

// followsClosely reports whether the replica lacks only what has just been written. Of a stream that is written to,
// some replica does at most moments. What is confirmed is on two, so one can be lost all the same.
func followsClosely(p *server.PeerInfo) bool {
	const entries, heard = 1000, 3 * time.Second
	return p.Lag > 0 && p.Lag <= entries && p.Active > 0 && p.Active < heard // 0: it was never heard
}

func millis(t time.Time) int64 {
	if t.IsZero() || t.Unix() <= 0 {
		return 0
	}
	return t.UnixMilli()
}

// collector asks all nodes, and makes the figures of queues and groups from their reports.
type collector struct {
	store    *control.Store
	broker   *mapping.Broker
	registry *registry.Registry
	nodes    int
}

// projectsAtOnce is how many projects are read at the same time.
const projectsAtOnce = 4

// Collect implements watch.Collector.
func (c *collector) Collect(ctx context.Context) (watch.Collected, error) {
	found, err := c.store.Ask(ctx, figuresTopic, c.nodes, figuresWithin)
	if err == nil && len(found) == 0 {
		err = errors.New("no node responded")
	}
	if err != nil {
		return watch.Collected{}, err
	}
	parts, err := noderpc.DecodeParts[figuresPart](found...)
	if err != nil {
		return watch.Collected{}, err
	}
	all := watch.Collected{At: time.Now(), Runs: make(map[string][]sample.Counted), Missing: c.nodes - len(found)}
	streams := make(map[tenancy.ProjectID][]mapping.LogFigures)
	for _, p := range parts {
		all.Runs[p.Run] = append(all.Runs[p.Run], p.Traffic...)
		for _, s := range p.Logs {
			streams[s.Project] = append(streams[s.Project], s)
		}
	}
	projects := c.registry.All()
	all.Projects = make([]watch.Project, len(projects))
	forEach(len(projects), projectsAtOnce, func(i int) {
		one := &all.Projects[i]
		one.Project = projects[i]
		found := streams[one.ID]
		if len(found) == 0 {
			return // it has never stored anything
		}
		for _, s := range found {
			if s.Led {
				one.Used += int64(s.Bytes)
			}
		}
		one.Queues, one.Err = c.broker.Figures(ctx, one.ID, found)
	})
	return all, nil
}
