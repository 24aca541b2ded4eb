// Package overview summarizes a sample of all projects for operators. A summary has names, counts and states, and no other data
// of a project.
package overview

import (
	"cmp"
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/monitor/leader"
	"dms/monitor/sample"
	"dms/tenancy"
)

// MaxProblems is how many problems of one project a summary lists, so that one project cannot displace the others.
const MaxProblems = 20

// NearlyFull is the percentage of the storage quota from which a project needs attention.
const NearlyFull = 80

// Report is the summary of one sample.
type Report struct {
	At       time.Time `json:"at"`
	Missing  int       `json:"missing"` // nodes that did not respond
	Projects []Project `json:"projects"`
}

// Project is the summary of one project.
type Project struct {
	ID           tenancy.ProjectID `json:"id"`
	Queues       int               `json:"queues"` // including topics
	Backlog      int64             `json:"backlog"`
	DeadLetters  int64             `json:"dead_letters"`
	BusiestQueue string            `json:"busiest_queue,omitempty"`
	Total        int               `json:"total"`              // of its problems
	Problems     []Problem         `json:"problems,omitempty"` // the worst ones, worst first
}

// Problem is something that needs attention in a project, a queue or a group.
type Problem struct {
	QueueID     domain.QueueID `json:"queue_id,omitempty"`
	Queue       string         `json:"queue,omitempty"`
	GroupID     domain.GroupID `json:"group_id,omitempty"`
	Group       string         `json:"group,omitempty"`
	Health      string         `json:"health"`
	Reason      string         `json:"reason"`
	Since       time.Time      `json:"since,omitzero"`
	Backlog     int64          `json:"backlog"`
	InFlight    int64          `json:"in_flight_messages"`
	DeadLetters int64          `json:"dead_letters"`
	Attempts    int            `json:"attempts,omitempty"`
}

// worstFirst has the health values of projects, queues and groups.
var worstFirst = []string{
	"unavailable", "discarding", "expiring", "full", "unconfirmed", "frozen", "held", "suspended", "paused", "failing", "stuck", "blocked",
	"rejecting", "expires_soon", "nearly_full", "falling_behind", "dead_letters", "unknown", "-", "healthy",
}

// Rank is higher for worse health, and 0 for "healthy". "-" stands for a queue without a group. A value that only a later version
// knows is the worst.
func Rank(health string) int { return len(worstFirst) - 1 - slices.Index(worstFirst, health) }

// Compare orders problems worst first.
func Compare(a, b Problem) int {
	return cmp.Or(cmp.Compare(Rank(b.Health), Rank(a.Health)), cmp.Compare(b.Backlog, a.Backlog), cmp.Compare(b.DeadLetters, a.DeadLetters),
		cmp.Compare(a.Queue, b.Queue), cmp.Compare(a.Group, b.Group))
}

// Add adds problems to the project, and keeps the worst ones.
func (p *Project) Add(problems ...Problem) {
	p.Total += len(problems)
	all := slices.Concat(p.Problems, problems)
	slices.SortFunc(all, Compare)
	p.Problems = all[:min(len(all), MaxProblems)]
}

// Summarize returns the summary of the monitoring leader's latest sample.
func Summarize(latest *leader.Latest) Report {
	frames := make(map[tenancy.ProjectID]sample.Frame, len(latest.Frames))
	for _, f := range latest.Frames {
		frames[f.Project] = f
	}
	report := Report{At: latest.At, Missing: latest.Missing}
	for _, p := range latest.Projects {
		summary := Project{ID: p.ID}
		if f, sampled := frames[p.ID]; sampled {
			summary.addSample(p, f)
		} else {
			summary.Add(Problem{Health: "unavailable", Reason: "no_statistics"})
		}
		report.Projects = append(report.Projects, summary)
	}
	return report
}

func (p *Project) addSample(stats leader.Project, f sample.Frame) {
	rows := make(map[sample.Key]sample.Row, len(f.Rows))
	mostRequests := int64(0)
	for _, r := range f.Rows {
		rows[r.Key] = r
		if requests, _ := r.Value(sample.RequestCount); r.Level() == sample.Queue && requests > mostRequests {
			mostRequests, p.BusiestQueue = requests, r.QueueName
		}
	}
	problems := storageProblems(stats.Used, stats.Limits.StoredBytes)
	for _, q := range stats.Queues {
		if !q.Missing {
			p.Queues++
		}
		problems = append(problems, queueProblems(q)...)
		for _, g := range q.Groups {
			if !g.DeadQueue {
				p.Backlog += g.Available
			}
			p.DeadLetters += g.DeadWaiting
			if h := sample.Assess(f.At, q, g, rows[sample.Key{Queue: q.Ref.Queue, Group: g.ID}]); h.NeedsAttention() {
				problems = append(problems, Problem{
					QueueID: q.Ref.Queue, Queue: q.Name, GroupID: g.ID, Group: g.Label(), Health: h.Value, Reason: h.Reason, Since: h.Since,
					Backlog: g.Available, InFlight: g.Outstanding, DeadLetters: g.DeadWaiting, Attempts: g.Failing.Attempts,
				})
			}
		}
	}
	p.Add(problems...)
}

func storageProblems(used, quota int64) []Problem {
	switch {
	case isFull(used, quota):
		return []Problem{{Health: "full", Reason: "storage_quota"}}
	case used >= quota/100*NearlyFull:
		return []Problem{{Health: "nearly_full", Reason: "storage_quota"}}
	}
	return nil
}

func queueProblems(q domain.QueueStats) []Problem {
	switch {
	case q.Unknown:
		return []Problem{{QueueID: q.Ref.Queue, Queue: cmp.Or(q.Name, string(q.Ref.Queue)), Health: "unavailable", Reason: "no_leader"}}
	case q.MaxBytes > 0 && isFull(q.Bytes, q.MaxBytes):
		return []Problem{{QueueID: q.Ref.Queue, Queue: q.Name, Health: "full", Reason: "max_bytes", Backlog: q.Messages}}
	}
	return nil
}

// isFull allows for the last send, which was rejected because it did not fit.
func isFull(used, limit int64) bool { return used >= limit-limit/50 }
