package rest

import (
	"cmp"
	"context"
	"errors"
	"math"
	"net/http"
	"slices"
	"time"

	"dms/facade/api"
	"dms/facade/middleware"
	"dms/monitor/overview"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/panics"
	"dms/tenancy/base/ratelimit"
)

const (
	maxServiceProblems = 1000
	busiestProjects    = 3
	// minRejections is the rate, per second, from which a project's rejections are a problem.
	minRejections = 0.5
)

// serviceState joins the summary of the latest sample with the current traffic.
type serviceState struct {
	overview.Report
	sampled map[tenancy.ProjectID]overview.Project // nil without a recent sample
	traffic map[tenancy.ProjectID]ratelimit.Traffic
}

// readServiceState returns the traffic even if there is no recent sample, which is an error.
func (a *Adapter) readServiceState(ctx context.Context) (s serviceState, err error) {
	var readers panics.Group
	readers.Go(func() (err error) {
		s.traffic, err = a.Stats.ProjectTraffic(ctx, "")
		return err
	})
	readers.Go(func() (err error) {
		s.Report, err = a.Stats.Overview(ctx)
		return err
	})
	if err := readers.Wait(); err != nil {
		return s, err
	}
	if !a.isRecent(s.At) {
		return s, errors.New("the latest sample is from " + s.At.UTC().Format(time.RFC3339))
	}
	s.sampled = make(map[tenancy.ProjectID]overview.Project, len(s.Projects))
	for _, p := range s.Projects {
		s.sampled[p.ID] = p
	}
	return s, nil
}

// summaryOf adds the problems that samples do not show.
func (s serviceState) summaryOf(p api.Project) overview.Project {
	summary, traffic := s.sampled[p.ID], s.traffic[p.ID]
	isFull := slices.ContainsFunc(summary.Problems, func(p overview.Problem) bool { return p.Health == "full" })
	switch {
	case p.Frozen:
		summary.Add(overview.Problem{Health: "frozen", Reason: "project_frozen"})
	case p.Held:
		summary.Add(overview.Problem{Health: "held", Reason: "project_held"})
	}
	switch {
	case traffic.Rejected < minRejections:
	case 2*traffic.RecentlyRateLimited >= traffic.RecentlyRejected:
		summary.Add(overview.Problem{Health: "rejecting", Reason: "rate_quota"})
	case !isFull:
		summary.Add(overview.Problem{Health: "rejecting", Reason: "other_limit"})
	}
	return summary
}

// describe sets the traffic of a project, and its health unless the project is newer than the sample.
func (s serviceState) describe(p *api.Project) {
	p.Traffic = new(roundTraffic(s.traffic[p.ID]))
	if _, sampled := s.sampled[p.ID]; s.sampled == nil || !sampled && !p.Frozen { // samples omit frozen projects
		return
	}
	summary, health := s.summaryOf(*p), "healthy"
	if len(summary.Problems) > 0 {
		health = summary.Problems[0].Health
	}
	p.Health = &api.ProjectHealth{
		Health: health, Rank: overview.Rank(health), Problems: summary.Total,
		Backlog: summary.Backlog, DeadLetters: summary.DeadLetters, BusiestQueue: summary.BusiestQueue,
	}
}

func roundTraffic(t ratelimit.Traffic) ratelimit.Traffic {
	for _, rate := range []*float64{&t.Requests, &t.Sends, &t.SentBytes, &t.Rejected} {
		*rate = math.Round(*rate*10) / 10
	}
	return t
}

// addHealth fills in the traffic and health of projects if the request asks for them. A missing sample does not fail the list.
func (a *Adapter) addHealth(c *middleware.Call, projects []api.Project) error {
	if !c.Query.Flag("include_health", false) {
		return c.Query.Err
	}
	state, _ := a.readServiceState(c.Context())
	for i := range projects {
		state.describe(&projects[i])
	}
	return nil
}

// showServiceHealth lists what needs attention in all projects.
func (a *Adapter) showServiceHealth(c *middleware.Call) error {
	state, err := a.readServiceState(c.Context())
	if err != nil {
		return &errcode.Error{Code: errcode.Unavailable, Err: err, Message: `no node has a recent sample; retry, or check the nodes with "dms cluster status"`}
	}
	projects := convert(a.Tenants.All(), a.newProjectItem)
	report := api.ServiceHealth{SampledAt: state.At, MissingNodes: state.Missing, Projects: len(projects), Problems: []api.ServiceProblem{}, Busiest: []api.Project{}}
	for i, p := range projects {
		state.describe(&projects[i])
		summary := state.summaryOf(p)
		report.Queues += summary.Queues
		report.Total += summary.Total
		for _, problem := range summary.Problems {
			report.Problems = append(report.Problems, api.ServiceProblem{ProjectID: p.ID, ProjectName: p.Name, Problem: problem})
		}
	}
	slices.SortStableFunc(report.Problems, func(a, b api.ServiceProblem) int { return overview.Compare(a.Problem, b.Problem) })
	report.Problems = report.Problems[:min(len(report.Problems), maxServiceProblems)]
	slices.SortStableFunc(projects, func(a, b api.Project) int { return cmp.Compare(b.Traffic.Requests, a.Traffic.Requests) })
	for _, p := range projects[:min(len(projects), busiestProjects)] {
		if p.Traffic.Requests > 0 {
			report.Busiest = append(report.Busiest, p)
		}
	}
	return c.JSON(http.StatusOK, report)
}
