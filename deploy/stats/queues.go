package stats

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"slices"
	"time"

	"dms/deploy/node/servers"
	"dms/deploy/node/task"
	"dms/mapping"
	"dms/mapping/domain"
	"dms/monitor/leader"
	"dms/monitor/sample"
	"dms/tenancy"
	"dms/tenancy/accounts"
	"dms/tenancy/base/panics"
	"dms/tenancy/base/ratelimit"
	"dms/tenancy/registry"
	"dms/tenancy/storage/noderpc"
)

// Queues collects the statistics of queues and groups from all nodes.
type Queues struct {
	Nodes      *noderpc.Endpoint
	Servers    servers.Set
	Accounts   *accounts.Accounts
	Projects   *registry.Registry
	Broker     *mapping.Broker // set after the broker is created, whose options refer to Queues
	Traffic    *sample.Traffic
	Quotas     *ratelimit.Quotas
	CatchingUp func() bool // reports whether this node is still copying replicas

	failed panics.Backoff // by project ID
	owners ownerCache
}

const reportFailure = "failed to report queue statistics"

var (
	// sampleTopic asks for the streams and traffic of all projects.
	sampleTopic = noderpc.Topic[noderpc.Raw, reportPart]{Name: "figures", Timeout: 2 * time.Second, Failure: reportFailure, Level: slog.LevelWarn}
	// liveTopic asks for the streams of one project. While a node is down every request takes the full timeout, so that is
	// shorter than the interval of the event stream.
	liveTopic = noderpc.Topic[noderpc.Raw, reportPart]{Name: "live", Timeout: 700 * time.Millisecond, Failure: reportFailure, Level: slog.LevelDebug}
)

// ServeSamples reports this node's streams and traffic to the monitoring leader.
func (c *Queues) ServeSamples() (stop func(), err error) {
	run := c.Nodes.Name + "." + rand.Text()
	return sampleTopic.ServeParts(c.Nodes, func(noderpc.Raw) ([]reportPart, error) {
		local, err := c.localStreams("")
		if err != nil {
			return nil, err
		}
		return splitReport(run, local, c.Traffic.Counted(time.Now())), nil
	})
}

// ServeLive reports this node's streams of one project.
func (c *Queues) ServeLive() (stop func(), err error) {
	return liveTopic.ServeParts(c.Nodes, func(project noderpc.Raw) ([]reportPart, error) {
		account, err := c.Accounts.ID(tenancy.ProjectID(project))
		if err != nil {
			return nil, err
		}
		local, err := c.localStreams(account)
		local = slices.DeleteFunc(local, func(l mapping.StreamStats) bool { return l.Project != tenancy.ProjectID(project) })
		parts := splitReport("", local, nil)
		parts[0].Publishers = c.Broker.Node.RefusedPublishers(tenancy.ProjectID(project))
		return parts, err
	})
}

// localStreams returns the statistics of this node's replicas and queue coordinators. An empty account selects all accounts.
func (c *Queues) localStreams(account string) (all []mapping.StreamStats, err error) {
	for _, m := range c.Servers.Servers() {
		found, err := readServer(m, account, nil)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return c.Broker.NotifyGroups(all), nil
}

// ask returns the reports of all nodes, and the number of members that did not respond.
func (c *Queues) ask(ctx context.Context, topic noderpc.Topic[noderpc.Raw, reportPart], project tenancy.ProjectID) (parts []reportPart, missing int, err error) {
	r, err := topic.Call(ctx, c.Nodes, noderpc.Raw(project))
	if err == nil && len(r.All) == 0 {
		err = errNoResponse
	}
	return r.All, len(r.Missing), err
}

var errNoResponse = errors.New("no node responded")

// liveRetries is for a node that is starved of CPU, and misses even its own response. A node that is down causes no retry.
const liveRetries = 7

// Stats implements ports.Stats.
func (c *Queues) Stats(ctx context.Context, project tenancy.ProjectID) ([]domain.QueueStats, error) {
	queues, publishers, err := c.ownStats(ctx, project)
	if err != nil {
		return nil, err
	}
	return c.withSharedSubscriptions(project, queues, publishers, func(owner tenancy.ProjectID) ownerStats {
		return c.owners.get(ctx, owner, func(ctx context.Context) ([]domain.QueueStats, error) {
			queues, _, err := c.ownStats(ctx, owner)
			return queues, err
		})
	}), nil
}

// ownStats asks all nodes for the statistics of a project's own queues and groups, and for the projects whose messages it refuses.
func (c *Queues) ownStats(ctx context.Context, project tenancy.ProjectID) (_ []domain.QueueStats, publishers []tenancy.ProjectID, _ error) {
	parts, _, err := c.ask(ctx, liveTopic, project)
	for i := 0; i < liveRetries && errors.Is(err, errNoResponse) && ctx.Err() == nil; i++ {
		parts, _, err = c.ask(ctx, liveTopic, project)
	}
	var streams []mapping.StreamStats
	for _, p := range parts {
		streams = append(streams, p.Streams...)
		publishers = append(publishers, p.Publishers...)
	}
	if err != nil || len(streams) == 0 {
		return nil, publishers, err
	}
	queues, err := c.projectStats(ctx, project, streams)
	return queues, publishers, err
}

// projectStats confines a panic to the statistics of one project.
func (c *Queues) projectStats(ctx context.Context, id tenancy.ProjectID, streams []mapping.StreamStats) (all []domain.QueueStats, err error) {
	err = c.failed.Do(c.Nodes.Log, "sampling", string(id), func() (err error) {
		all, err = c.Broker.Stats(ctx, id, streams)
		return err
	}, "project", string(id))
	return all, err
}

type reportPart struct {
	Run     string                `json:"run"`
	Streams []mapping.StreamStats `json:"logs,omitempty"`
	Traffic []sample.Counted      `json:"traffic,omitempty"`
	// Publishers is set in a report on one project; see coordinator.Node.RefusedPublishers.
	Publishers []tenancy.ProjectID `json:"publishers,omitempty"`
}

// With these sizes a part is much smaller than the largest message.
const (
	streamsPerPart = 200
	groupsPerPart  = 2000
	trafficPerPart = 2000
)

// splitReport cuts a report into parts. There is always at least one.
func splitReport(run string, streams []mapping.StreamStats, traffic []sample.Counted) []reportPart {
	parts := []reportPart{{Run: run}}
	for len(streams) > 0 {
		n := 0
		for groups := 0; n < min(len(streams), streamsPerPart) && groups < groupsPerPart; n++ {
			groups += len(streams[n].Groups)
		}
		parts, streams = append(parts, reportPart{Run: run, Streams: streams[:n]}), streams[n:]
	}
	for chunk := range slices.Chunk(traffic, trafficPerPart) {
		parts = append(parts, reportPart{Run: run, Traffic: chunk})
	}
	return parts
}

const projectConcurrency = 4

// forEachProject gives each project two thirds of the time that the sample has left. A slow project then gets a gap, and there is
// still time to store the samples of the others and to evaluate their alarms.
func forEachProject(ctx context.Context, projects int, collect func(context.Context, int)) {
	task.ForEach(projects, projectConcurrency, func(i int) {
		turn := ctx
		if deadline, ok := ctx.Deadline(); ok {
			var cancel context.CancelFunc
			turn, cancel = context.WithTimeout(ctx, time.Until(deadline)*2/3)
			defer cancel()
		}
		collect(turn, i)
	})
}

// Collect implements leader.Collector.
func (c *Queues) Collect(ctx context.Context) (leader.Collected, error) {
	parts, missing, err := c.ask(ctx, sampleTopic, "")
	if err != nil {
		return leader.Collected{}, err
	}
	all := leader.Collected{At: time.Now(), Runs: make(map[string][]sample.Counted), Missing: missing}
	streams := make(map[tenancy.ProjectID][]mapping.StreamStats)
	for _, p := range parts {
		all.Runs[p.Run] = append(all.Runs[p.Run], p.Traffic...)
		for _, s := range p.Streams {
			streams[s.Project] = append(streams[s.Project], s)
		}
	}
	projects := slices.DeleteFunc(c.Projects.All(), func(p tenancy.Project) bool { return p.Frozen })
	all.Projects = make([]leader.Project, len(projects))
	forEachProject(ctx, len(projects), func(ctx context.Context, i int) {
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
		one.Queues, one.Err = c.projectStats(ctx, one.ID, found)
	})
	c.addSharedSubscriptions(all.Projects)
	return all, nil
}
