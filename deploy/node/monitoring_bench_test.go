package node

import (
	"context"
	"fmt"
	"log/slog"
	"syscall"
	"testing"
	"time"

	"dms/deploy/stats"
	"dms/facade/ports"
	"dms/mapping/domain"
	"dms/monitor"
	"dms/monitor/history"
	"dms/monitor/sample"
	"dms/tenancy"
)

// benchFixture holds the sampling components of a development service whose API is not started.
type benchFixture struct {
	*stats.Queues
	history *history.History
}

func benchService(b *testing.B) *benchFixture {
	b.Helper()
	d, err := NewDev(b.Context(), DevOptions{Listen: "127.0.0.1:0", Admin: "127.0.0.1:0", Data: b.TempDir(), DiskLimit: 2 << 30}, quiet())
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() {
		if err := d.Stop(context.Background()); err != nil {
			b.Log(err) // closing this many streams may exceed the shutdown timeout
		}
	})
	defer d.steps.end()
	c, err := startCore(b.Context(), &d.steps, d.host, d.logins, d.dev) // the node's own sampling does not start
	if err != nil {
		b.Fatal(err)
	}
	if err := d.steps.serve("figures", c.queues.stats.ServeSamples); err != nil {
		b.Fatal(err)
	}
	samples, err := stats.OpenSamples(b.Context(), c.control.conn, d.config.Monitoring.HistoryBytes(c.control.maxStore))
	if err != nil {
		b.Fatal(err)
	}
	return &benchFixture{c.queues.stats, history.New(samples.Fine, samples.Coarse)}
}

// BenchmarkFullPass measures one monitoring pass on a real single-process cluster: it samples 200 queues with three
// groups each, and stores the samples on three replicas.
func BenchmarkFullPass(b *testing.B) {
	const queues = 200
	s := benchService(b)
	project := devProjects()[0]
	broker, reg := s.Broker, s.Projects
	limits := tenancy.Limits{Queues: queues, GroupsPerQueue: 3, StoredBytes: 64 << 20}
	if err := reg.Put(b.Context(), tenancy.Project{ID: project.ID, Name: project.Name, Limits: limits}); err != nil {
		b.Fatal(err)
	}
	for i := range queues {
		q, err := broker.CreateQueue(b.Context(), project.ID, domain.NewQueue{Name: fmt.Sprintf("q%d", i), Mode: domain.Normal})
		if err != nil {
			b.Fatal(err)
		}
		groups, err := broker.CreateGroupsAt(b.Context(), q.Ref, []domain.NewGroup{{Name: "a"}, {Name: "b"}, {Name: "c"}})
		if err != nil {
			b.Fatal(err)
		}
		if _, err := broker.Send(b.Context(), q.Ref, domain.Send{Messages: []domain.Message{{Payload: []byte(`{"body":1}`)}}}); err != nil {
			b.Fatal(err)
		}
		for _, g := range groups { // the first receive creates the consumer
			got, err := broker.Receive(b.Context(), g.Ref, domain.Receive{Kind: domain.Live, Max: 1, Wait: 30 * time.Second, AckWait: 5 * time.Minute})
			if err != nil || len(got.Deliveries) != 1 {
				b.Fatal(len(got.Deliveries), err)
			}
		}
	}
	tracker := sample.NewTracker(project.ID)
	recorder := s.history.Recorder()
	// Measure the idle CPU usage of the replicated streams and consumers, to subtract it later.
	idle := cpuTime(b)
	<-time.After(3 * time.Second)
	share := float64(cpuTime(b)-idle) / float64(3*time.Second)
	begin, used := time.Now(), cpuTime(b)
	for b.Loop() {
		found, err := s.Collect(b.Context())
		if err != nil {
			b.Fatal(err)
		}
		for _, p := range found.Projects {
			if p.Err != nil {
				b.Fatal(p.Err)
			}
			if p.ID != project.ID {
				continue
			}
			if len(p.Queues) != queues || len(p.Queues[0].Groups) != 3 {
				b.Fatalf("%d queues", len(p.Queues))
			}
			if err := recorder.Record(b.Context(), tracker.Advance(found.At, p.Queues, nil)); err != nil {
				b.Fatal(err)
			}
		}
	}
	pass := cpuTime(b) - used - time.Duration(share*float64(time.Since(begin)))
	b.ReportMetric(100*share, "idle-%")
	b.ReportMetric(float64(pass.Microseconds())/1000/float64(b.N), "cpu-ms/pass")
}

// cpuTime returns the CPU time that this process has used.
func cpuTime(b *testing.B) time.Duration {
	var r syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &r); err != nil {
		b.Fatal(err)
	}
	return time.Duration(r.Utime.Nano() + r.Stime.Nano())
}

// BenchmarkDataPath sends, receives and acknowledges ten messages on three replicas. It reports CPU time, which other
// load on the machine affects less than wall time.
func BenchmarkDataPath(b *testing.B) {
	s := benchService(b)
	project := devProjects()[0]
	limits := tenancy.Limits{Queues: 10, GroupsPerQueue: 3, StoredBytes: 256 << 20}
	if err := s.Projects.Put(b.Context(), tenancy.Project{ID: project.ID, Name: project.Name, Limits: limits}); err != nil {
		b.Fatal(err)
	}
	q, err := s.Broker.CreateQueue(b.Context(), project.ID, domain.NewQueue{Name: "q", Mode: domain.Normal})
	if err != nil {
		b.Fatal(err)
	}
	groups, err := s.Broker.CreateGroupsAt(b.Context(), q.Ref, []domain.NewGroup{{Name: "a"}})
	if err != nil {
		b.Fatal(err)
	}
	used := cpuTime(b)
	for b.Loop() {
		round(b, s.Broker, q.Ref, groups[0].Ref)
	}
	b.ReportMetric(float64((cpuTime(b)-used).Microseconds())/float64(b.N), "cpu-µs/op")
}

// round sends, receives and acknowledges ten messages.
func round(b *testing.B, m ports.Messages, q domain.QueueRef, g domain.GroupRef) {
	messages := make([]domain.Message, domain.MaxBatch)
	for i := range messages {
		messages[i].Payload = []byte(`{"body":"some text of a usual length"}`)
	}
	if _, err := m.Send(b.Context(), q, domain.Send{Messages: messages}); err != nil {
		b.Fatal(err)
	}
	for left := len(messages); left > 0; {
		batch, err := m.Receive(b.Context(), g, domain.Receive{Kind: domain.Live, Max: left, Wait: 10 * time.Second, AckWait: domain.DefaultAckWait})
		if err != nil || len(batch.Deliveries) == 0 {
			b.Fatal(len(batch.Deliveries), err)
		}
		acks := make([]domain.Ack, len(batch.Deliveries))
		for i, d := range batch.Deliveries {
			acks[i] = domain.Ack{Handle: d.Handle, Success: true}
		}
		if _, err := m.Acknowledge(b.Context(), g, domain.Live, acks); err != nil {
			b.Fatal(err)
		}
		left -= len(acks)
	}
}

// BenchmarkInstrumentation measures the overhead of metrics on one send, one receive and one acknowledgement.
func BenchmarkInstrumentation(b *testing.B) {
	tel, err := monitor.Start(monitor.Options{Node: "n1", Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		b.Fatal(err)
	}
	m, err := tel.Messages(&sample.Traffic{}, nil)
	if err != nil {
		b.Fatal(err)
	}
	q := domain.QueueRef{Project: "d3500000000000000000000000000001", Queue: domain.NewQueueID()}
	g := domain.GroupRef{QueueRef: q, Group: domain.NewGroupID()}
	ctx, req, sent, got := b.Context(), domain.Send{Messages: make([]domain.Message, 10)}, make([]domain.Sent, 10), make([]domain.Delivery, 10)
	b.ReportAllocs()
	for b.Loop() {
		m.RecordSend(m.StartSend(ctx, req.Messages), q, req, time.Now(), sent, nil)
		m.RecordReceive(ctx, g, domain.Live, time.Now(), got, nil)
		m.RecordSettlement(ctx, domain.Settlement{Group: g, Kind: domain.Live, Begin: time.Now(), Entries: 10, Settled: 10})
	}
}
