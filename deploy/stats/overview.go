package stats

import (
	"context"
	"errors"
	"slices"
	"time"

	"dms/monitor/leader"
	"dms/monitor/overview"
	"dms/monitor/sample"
	"dms/tenancy"
	"dms/tenancy/storage/noderpc"
)

// overviewTopic asks for the summary of the latest sample. Only the monitoring leader responds.
var overviewTopic = noderpc.Topic[struct{}, overview.Report]{Name: "overview", Timeout: 2 * time.Second}

// projectsPerPart keeps a part below the largest message, even if all names of all listed problems have the greatest length.
const projectsPerPart = 20

var (
	errNotLeader = errors.New("this node is not the monitoring leader")
	errNoSample  = errors.New("no node has a sample")
)

// ServeOverview responds to Overview while latest returns a sample.
func (c *Queues) ServeOverview(latest func() *leader.Latest) (stop func(), err error) {
	var summarized time.Time // the requests of a topic are served one at a time
	var parts []overview.Report
	return overviewTopic.ServeParts(c.Nodes, func(struct{}) ([]overview.Report, error) {
		last := latest()
		if last == nil {
			return nil, errNotLeader
		}
		if !last.At.Equal(summarized) {
			summarized, parts = last.At, summarize(last)
		}
		return parts, nil
	})
}

// summarize returns the parts of the response. The first has no projects.
func summarize(latest *leader.Latest) []overview.Report {
	frames := make(map[tenancy.ProjectID]sample.Frame, len(latest.Frames))
	for _, f := range latest.Frames {
		frames[f.Project] = f
	}
	projects := make([]overview.Project, len(latest.Projects))
	for i, p := range latest.Projects {
		if f, sampled := frames[p.ID]; sampled {
			projects[i] = overview.Summarize(f, p.Queues, p.Used, p.Limits.StoredBytes)
		} else {
			projects[i] = overview.Unsampled(p.ID)
		}
	}
	parts := []overview.Report{{At: latest.At, Missing: latest.Missing}}
	for chunk := range slices.Chunk(projects, projectsPerPart) {
		parts = append(parts, overview.Report{Projects: chunk})
	}
	return parts
}

// Overview implements ports.Stats.
func (c *Queues) Overview(ctx context.Context) (overview.Report, error) {
	r, err := overviewTopic.CallAllBut(ctx, c.Nodes, c.Nodes.Count(), struct{}{})
	if err != nil {
		return overview.Report{}, err
	}
	if len(r.All) == 0 {
		return overview.Report{}, errNoSample
	}
	report := r.All[0]
	for _, part := range r.All[1:] {
		report.Projects = append(report.Projects, part.Projects...)
	}
	return report, nil
}
