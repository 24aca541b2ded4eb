package cli

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"dms/cmd/dms/load"
	"dms/facade/api"
	"dms/facade/client"
	"dms/mapping/domain"
	"dms/tenancy/base/tick"

	"github.com/spf13/cobra"
)

// Bounds on a benchmark.
const (
	minBenchSize     = 32 // holds the time of the send
	maxBenchSize     = 256 << 10
	maxBenchBatch    = 1 << 20 // bytes of the bodies in one request
	maxBenchDuration = time.Hour
	maxBenchClients  = 128
	maxBenchRate     = 1_000_000
	maxBenchBacklog  = 64 << 20 // bytes

	benchCleanup = 30 * time.Second
)

type benchOptions struct {
	Size      int `json:"size"`
	Rate      int `json:"rate"`
	Batch     int `json:"batch"`
	Producers int `json:"producers"`
	Consumers int `json:"consumers"`
	duration  time.Duration
}

func newBench() *cobra.Command {
	var o benchOptions
	cmd := call("bench", "Measure throughput and latency on a temporary queue", func(s *session, _ []string) error {
		if err := o.validate(); err != nil {
			return err
		}
		return o.run(s)
	}, "dms bench", "dms bench --size 4096 --rate 2000 --batch 100 --duration 2m", "dms bench --rate 0 --producers 16 --consumers 16 -o json")
	cmd.Long = `Send, receive and acknowledge messages through the REST API, and report throughput and
latency percentiles. The command creates a queue named dms-bench-..., and deletes it at
the end or on Ctrl-C. It requires the manager role.

The load is real: it competes with other clients and counts against the project's
quotas. Producers wait while the backlog is 64 MiB or a quarter of the free storage
quota, and the run ends early if half of the free quota is used.

With a rate, latency counts from the time at which a batch was due, so it includes the
wait for a busy producer. The exit status is 1 if a request failed, or if a confirmed
message was not received.`
	f := cmd.Flags()
	f.IntVar(&o.Size, "size", 1024, "`bytes` in each message body")
	f.IntVar(&o.Rate, "rate", 500, "`messages` per second; 0 is as fast as possible")
	f.IntVar(&o.Batch, "batch", 10, "`messages` in each send; receives take up to as many, at most 100")
	f.DurationVar(&o.duration, "duration", 30*time.Second, "how long to send, at most 1h")
	f.IntVar(&o.Producers, "producers", 4, "`number` of concurrent sends")
	f.IntVar(&o.Consumers, "consumers", 4, "`number` of concurrent receives")
	return cmd
}

func (o benchOptions) validate() error {
	for _, f := range []struct {
		name            string
		value, min, max int
	}{
		{"size", o.Size, minBenchSize, maxBenchSize}, {"rate", o.Rate, 0, maxBenchRate}, {"batch", o.Batch, 1, domain.MaxBulkSend},
		{"producers", o.Producers, 1, maxBenchClients}, {"consumers", o.Consumers, 1, maxBenchClients},
	} {
		if f.value < f.min || f.value > f.max {
			return Usage(fmt.Sprintf("--%s must be from %d to %d", f.name, f.min, f.max))
		}
	}
	if o.duration < time.Second || o.duration > maxBenchDuration {
		return Usage("--duration must be from 1s to " + durationText(maxBenchDuration))
	}
	if o.Size*o.Batch > maxBenchBatch {
		return Usage(fmt.Sprintf("a batch can have at most %s; use --batch %d or less with this size", byteSize(maxBenchBatch), maxBenchBatch/o.Size))
	}
	return nil
}

func (o benchOptions) run(s *session) (err error) {
	ctx := s.cmd.Context()
	l := &benchRun{benchOptions: o, storage: s.storageQuota, maxBacklog: maxBenchBacklog}
	if l.client, err = s.pooledClient(o.Producers + o.Consumers); err != nil {
		return err
	}
	before, err := s.storageQuota(ctx)
	if err != nil {
		return err
	}
	if before.Quota > 0 {
		free := before.Quota - before.Used
		l.maxBacklog, l.maxStored = min(l.maxBacklog, free/4), before.Used+free/2
		if l.maxBacklog < l.bytesOf(int64(o.Batch)) {
			return fmt.Errorf("too little of the storage quota is free for this load: %s is used", storageText(before))
		}
	}

	name := "dms-bench-" + strings.ToLower(rand.Text()[:10])
	settings := api.QueueChange{Keep: new("until_consumed"), Description: new("temporary queue of dms bench")}
	// An interrupt must not cancel the creation, which could then complete after the deletion.
	l.queue, err = s.CreateQueue(context.WithoutCancel(ctx), api.NewQueue{Name: name, QueueChange: settings})
	if e, ok := errors.AsType[*client.Error](err); ok && e.Status < http.StatusInternalServerError {
		return fmt.Errorf("create queue %s: %w", name, err)
	}
	defer func() { err = errors.Join(err, s.deleteBenchQueue(name)) }()
	if err == nil {
		l.group, err = s.CreateGroup(ctx, l.queue, api.NewGroup{Name: "bench"})
	}
	if err != nil {
		return fmt.Errorf("create queue %s: %w", name, err)
	}
	s.cmd.PrintErrf("sending to queue %s at %s for %s\n", name, Plain(s.profile.Endpoint), durationText(o.duration))

	status := newProgress(s.cmd)
	err = l.run(ctx, func(elapsed time.Duration, sent, received int64) {
		line := fmt.Sprintf("%s: %d sent, %d received", durationText(elapsed), sent, received)
		if isTerminal(status.out) {
			status.show(line)
		} else if elapsed%(5*time.Second) == 0 {
			s.cmd.PrintErrln(line)
		}
	})
	status.clear()
	result := l.result()
	if err == nil && float64(result.Sent) < 0.95*float64(o.Rate)*o.duration.Seconds() {
		s.cmd.PrintErrf("warning: the rate of %d/s was not reached; more producers, more consumers or a larger batch may help\n", o.Rate)
	}
	return errors.Join(s.Show(result, result.table()), err)
}

func (s *session) pooledClient(connections int) (*client.Client, error) {
	c, err := s.profile.httpClient()
	if err != nil {
		return nil, err
	}
	transport, ok := c.Transport.(*http.Transport)
	if !ok {
		transport = http.DefaultTransport.(*http.Transport).Clone()
	}
	transport.MaxIdleConns, transport.MaxIdleConnsPerHost = connections, connections
	c.Transport = transport
	return client.New(client.Options{Endpoint: s.profile.Endpoint, Project: s.profile.Project, Token: s.token, HTTP: c})
}

// deleteBenchQueue finds the queue by its name, because a creation that failed may have succeeded. It retries transient errors.
func (s *session) deleteBenchQueue(name string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(s.cmd.Context()), benchCleanup)
	defer cancel()
	for {
		queues, err := s.Queues(ctx)
		for _, q := range queues {
			if q.Name == name {
				err = s.DeleteQueue(ctx, q.ID)
			}
		}
		if err == nil {
			return nil
		}
		if !transient(err) || !tick.Sleep(ctx, time.Second) {
			return fmt.Errorf(`the queue was not deleted; run "dms queue delete %s": %w`, name, err)
		}
	}
}

type benchResult struct {
	benchOptions
	Seconds       float64          `json:"seconds"`
	Sent          int64            `json:"sent"`
	Received      int64            `json:"received"`
	Failed        int64            `json:"failed_requests"`
	SentPerSecond float64          `json:"sent_per_second"`
	ReceivedRate  float64          `json:"received_per_second"`
	Send          load.Percentiles `json:"send_latency_ms"`
	EndToEnd      load.Percentiles `json:"end_to_end_latency_ms"`
}

func (r benchResult) table() [][]string {
	throughput := func(label string, n int64, perSecond float64) []string {
		return []string{fmt.Sprintf("%-9s %s, %.0f/s, %s/s", label, Counted(n, "message"), perSecond, byteSize(int64(perSecond*float64(r.Size))))}
	}
	return [][]string{
		throughput("Sent:", r.Sent, r.SentPerSecond), throughput("Received:", r.Received, r.ReceivedRate),
		{fmt.Sprintf("%-9s %s", "Failed:", Counted(r.Failed, "request"))}, {},
		{"LATENCY", "P50", "P90", "P99", "P99.9", "MAX"}, latencyRow("send", r.Send), latencyRow("end to end", r.EndToEnd),
	}
}
