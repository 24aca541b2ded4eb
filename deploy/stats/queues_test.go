package stats

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"dms/mapping"
	"dms/mapping/coordinator"
	"dms/mapping/domain"
	"dms/monitor/history"
	"dms/monitor/sample"
	"dms/tenancy"
)

func TestReportPartsFitIntoMessages(t *testing.T) {
	const topics, largestPart = 250, 1 << 20
	group := coordinator.GroupSummary{ID: domain.NewGroupID(), Live: coordinator.StateSummary{Started: true, Floor: 1e9}, Totals: &coordinator.Totals{}}
	logs := slices.Repeat([]mapping.StreamStats{{Groups: slices.Repeat([]coordinator.GroupSummary{group}, tenancy.DefaultSubscriptionsPerTopic)}}, topics)
	n := 0
	for i, p := range splitReport("run", logs, nil) {
		encoded, err := json.Marshal(p)
		if err != nil {
			t.Fatal(err)
		}
		if n += len(p.Streams); len(encoded) > largestPart {
			t.Errorf("part %d has %d bytes, want at most %d", i, len(encoded), largestPart)
		}
	}
	if n != topics {
		t.Errorf("the parts have %d topics, want %d", n, topics)
	}
}

// benchStreams returns the reports of queues with three groups each.
func benchStreams(queues int) (logs []mapping.StreamStats, stats []domain.QueueStats, project tenancy.ProjectID) {
	project = "d3500000000000000000000000000001"
	for range queues {
		q := domain.QueueStats{
			Ref: domain.QueueRef{Project: project, Queue: domain.NewQueueID()}, Name: "orders", Complete: true, Messages: 1000, Bytes: 1 << 20, First: 1, Last: 1000,
		}
		l := mapping.StreamStats{Project: project, Name: "q_" + string(q.Ref.Queue), Led: true, Messages: 1000, Bytes: 1 << 20, First: 1, Last: 1000}
		for range 3 {
			g := domain.GroupStats{ID: domain.NewGroupID(), Name: "billing", Available: 100, Outstanding: 10, Oldest: time.Now()}
			q.Groups = append(q.Groups, g)
		}
		logs, stats = append(logs, l), append(stats, q)
	}
	return logs, stats, project
}

// discard is a stream that keeps nothing.
type discard struct{ bytes int }

func (d *discard) Append(_ context.Context, _, _ string, value []byte) error {
	d.bytes = len(value)
	return nil
}

func (d *discard) Read(context.Context, string, time.Time, func(time.Time, []byte) error) error {
	return nil
}

func (d *discard) Last(context.Context, string) (at time.Time, value []byte, ok bool, err error) {
	return at, nil, false, nil
}

// BenchmarkSamplingPass measures a sampling pass without reading the servers: encoding the reports, and computing and encoding the
// sample. Divide by the 10 s interval for the share of a CPU.
func BenchmarkSamplingPass(b *testing.B) {
	for _, queues := range []int{200, 1000} {
		b.Run(fmt.Sprintf("%d queues of 3 groups", queues), func(b *testing.B) {
			logs, stats, project := benchStreams(queues)
			tracker := sample.NewTracker(project)
			store := &discard{}
			recorder := history.New(store, store).Recorder()
			at := time.Now()
			b.ReportAllocs()
			for b.Loop() {
				if err := transit(logs); err != nil {
					b.Fatal(err)
				}
				at = at.Add(10 * time.Second)
				if err := recorder.Record(b.Context(), tracker.Advance(at, stats, nil)); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(store.bytes), "bytes/sample")
		})
	}
}

// transit encodes and decodes a report.
func transit(logs []mapping.StreamStats) error {
	for _, p := range splitReport("run", logs, nil) {
		raw, err := json.Marshal(p)
		if err := errors.Join(err, json.Unmarshal(raw, new(reportPart))); err != nil {
			return err
		}
	}
	return nil
}
