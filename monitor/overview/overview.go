// Package overview summarizes a sample of all projects for operators. A summary has names, counts and states, and no other data
// of a project.
package overview

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"dms/mapping/domain"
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

// Unsampled returns the summary of a project that could not be sampled.
func Unsampled(id tenancy.ProjectID) Project {
	return Project{ID: id, Total: 1, Problems: []Problem{{Health: "unavailable", Reason: "no_statistics"}}}
}

// Summarize returns the summary of a project's sample, and of the statistics from which that was taken.
func Summarize(f sample.Frame, queues []domain.QueueStats, storedBytes, quota int64) Project {
	p := Project{ID: f.Project}
	rows := make(map[sample.Key]sample.Row, len(f.Rows))
	mostRequests := int64(0)
	for _, r := range f.Rows {
		rows[r.Key] = r
		if requests, _ := r.Value(sample.RequestCount); r.Level() == sample.Queue && requests > mostRequests {
			mostRequests, p.BusiestQueue = requests, r.QueueName
		}
	}
	byName := make(map[string]domain.QueueStats, len(queues))
	for _, q := range queues {
		byName[q.Name] = q
	}
	problems := storageProblems(storedBytes, quota)
	for _, q := range queues {
		if !q.Missing {
			p.Queues++
		}
		if len(q.Groups) == 0 && !strings.HasPrefix(q.Name, domain.TopicPrefix) {
			p.Backlog += q.Messages
		}
		problems = append(problems, queueProblems(q)...)
		for _, g := range q.Groups {
			if !g.DeadQueue {
				p.Backlog += g.Available
			}
			p.DeadLetters += g.DeadWaiting
			if h := sample.Assess(f.At, q, g, rows[sample.Key{Queue: q.Ref.Queue, Group: g.ID}]); h.NeedsAttention() {
				if h.Reason == "target_failing" {
					h.Reason = targetReason(g, byName)
				}
				problems = append(problems, Problem{
					QueueID: q.Ref.Queue, Queue: q.Name, GroupID: g.ID, Group: g.Label(), Health: h.Value, Reason: h.Reason, Since: h.Since,
					Backlog: g.Available, InFlight: g.Outstanding, DeadLetters: g.DeadWaiting, Attempts: g.Failing.Attempts,
				})
			}
		}
	}
	p.Add(problems...)
	return p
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
	case QueueIsFull(q):
		return []Problem{{QueueID: q.Ref.Queue, Queue: q.Name, Health: "full", Reason: "max_bytes", Backlog: q.Messages}}
	}
	return nil
}

// QueueIsFull estimates whether a queue has reached its max_bytes. If it keeps messages only until they are consumed, those that
// are settled but not deleted yet do not count.
func QueueIsFull(q domain.QueueStats) bool {
	used := q.Bytes
	if q.Keep == domain.KeepUnread && len(q.Groups) > 0 && q.Messages > 0 {
		unsettled := int64(0)
		for _, g := range q.Groups {
			if g.SharedTopic == nil {
				unsettled = max(unsettled, g.Available)
			}
		}
		used = q.Bytes / q.Messages * min(unsettled, q.Messages)
	}
	return q.MaxBytes > 0 && isFull(used, q.MaxBytes)
}

// targetReason says why a target fails, as far as the project's statistics show it. The target's own error is the tenant's data.
func targetReason(g domain.GroupStats, queues map[string]domain.QueueStats) string {
	target, exists := queues[g.TargetQueue]
	_, someUnknown := queues[""]
	switch {
	case g.HTTPTarget:
		return "endpoint_failing"
	case g.TargetQueue == "" || g.Subscriber.Project != "":
	case !exists && !someUnknown:
		return "target_missing"
	case QueueIsFull(target):
		return "target_full"
	}
	return "target_failing"
}

// isFull reports whether so little room is left that sends are likely to be rejected: 2%, or up to 10% if that is less than a large message.
func isFull(used, limit int64) bool {
	const largeMessage = 1 << 20
	return limit-used <= max(limit/50, min(limit/10, largeMessage))
}
