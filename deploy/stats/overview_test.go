package stats

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/monitor/leader"
	"dms/monitor/overview"
	"dms/monitor/sample"
	"dms/tenancy"
)

// stuckSample returns a sample in which no group has a consumer. All names have the greatest length.
func stuckSample(projects, queuesEach int) *leader.Latest {
	latest := &leader.Latest{At: time.Now()}
	for i := range projects {
		p := leader.Project{Project: tenancy.Project{ID: tenancy.ProjectID(fmt.Sprintf("%032x", i)), Limits: tenancy.DefaultLimits()}}
		for n := range queuesEach {
			group := domain.GroupStats{ID: domain.NewGroupID(), Subscription: true, TargetQueue: strings.Repeat("g", 93), Available: int64(n + 1)}
			p.Queues = append(p.Queues, domain.QueueStats{
				Ref: domain.QueueRef{Project: p.ID, Queue: domain.NewQueueID()}, Name: strings.Repeat("q", 262), Complete: true, Groups: []domain.GroupStats{group},
			})
		}
		tracker := sample.NewTracker(p.ID)
		tracker.Advance(latest.At.Add(-time.Hour), p.Queues, nil)
		latest.Projects, latest.Frames = append(latest.Projects, p), append(latest.Frames, tracker.Advance(latest.At, p.Queues, nil))
	}
	return latest
}

func TestTheOverviewIsBoundedAndKeepsTheWorstProblems(t *testing.T) {
	latest := stuckSample(projectsPerPart+1, 30)
	first := &latest.Projects[0]
	first.Used, first.Queues[0].Unknown = first.Limits.StoredBytes, true
	latest.Frames = latest.Frames[:projectsPerPart] // the last project has no sample
	parts := summarize(latest)
	if text, _ := json.Marshal(parts[1]); len(parts) != 3 || len(text) > 512<<10 {
		t.Fatalf("the response has %d parts, and a full one has %d bytes", len(parts), len(text))
	}
	describe := func(p overview.Project) string {
		text := fmt.Sprintf("%d of %d:", len(p.Problems), p.Total)
		for _, problem := range p.Problems[:min(len(p.Problems), 3)] {
			text += fmt.Sprintf(" %s %d", problem.Reason, problem.Backlog)
		}
		return text
	}
	for got, want := range map[string]string{
		describe(parts[1].Projects[0]): "20 of 32: no_leader 0 storage_quota 0 no_consumer 30",
		describe(parts[1].Projects[1]): "20 of 30: no_consumer 30 no_consumer 29 no_consumer 28",
		describe(parts[2].Projects[0]): "1 of 1: no_statistics 0",
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func BenchmarkOverviewOf10000StuckQueues(b *testing.B) {
	latest := stuckSample(200, 50)
	for b.Loop() {
		if _, err := json.Marshal(summarize(latest)); err != nil {
			b.Fatal(err)
		}
	}
}
