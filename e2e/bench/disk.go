package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"dms/cmd/dms/load"
	"dms/tenancy/base/tick"

	"golang.org/x/sync/errgroup"
)

// The rows in this file are light loads through three API nodes. Their cost is fsyncs and not CPU time, so their counts
// carry over to other machines.

const (
	clusterSize = 3
	// allDiskRows selects all of diskRows.
	allDiskRows = "disk"
)

type diskRow struct {
	name    string
	measure measurement
}

// diskRows returns the rows that were asked for. They are not part of a default run.
func (o options) diskRows() []diskRow {
	return slices.DeleteFunc([]diskRow{
		{"lone send", sending(overREST("/messages", 1), 1, clusterSize, oneAtATime)},
		{"quiet receipt", quietReceipt},
		{"random 100", sending(overREST("/messages", 1), 1, connections, openLoop(randomArrivals(100)))},
		{"quiet sqs", quietSQS},
	}, func(r diskRow) bool {
		return o.only != r.name && o.only != allDiskRows && (o.only != "" || !o.countFsyncs)
	})
}

// runDiskRows measures each row on a cluster of its own, so that it counts no fsyncs of an earlier row's housekeeping.
func (o options) runDiskRows(ctx context.Context) error {
	const format = "%-18s %8s %8s %8s %10s %11s %8s\n"
	o.length *= time.Duration(o.rounds)
	for i, row := range o.diskRows() {
		if err := interceptFsyncs(); err != nil {
			return err
		}
		if i == 0 {
			fmt.Printf(format, "fsync +"+o.fsyncDelay.String(), "msg/s", "p50 ms", "p99 ms", "in series", "fsyncs/msg", "Raft")
		}
		r, err := o.measureDiskRow(ctx, row)
		if err != nil {
			return fmt.Errorf("%s: %w", row.name, err)
		}
		fmt.Printf(format, row.name, fmt.Sprintf("%.1f", r.rate), milliseconds(r.p50), milliseconds(r.p99), o.inSeries(r),
			fmt.Sprintf("%.2f", r.fsyncs), fmt.Sprintf("%.2f", r.raftFsyncs))
	}
	return nil
}

func (o options) measureDiskRow(ctx context.Context, row diskRow) (result, error) {
	s, err := startService(ctx, false, clusterSize)
	if err != nil {
		return result{}, err
	}
	defer s.stop() //nolint:errcheck // the measurement is complete
	s.options, s.profile = o, o.profileFile(row.name, 0)
	return row.measure(ctx, s)
}

// inSeries returns the median latency in units of the fsync delay.
func (o options) inSeries(r result) string {
	if o.fsyncDelay == 0 {
		return "-"
	}
	return fmt.Sprintf("%.1f", r.p50/1000/o.fsyncDelay.Seconds())
}

// spacedOut repeats step, which moves one message and returns its latency. The pauses are random, so that the steps keep
// no phase with a timer of the service, and long enough for the queue to count as quiet.
func spacedOut(ctx context.Context, s *service, step func(n int) (time.Duration, error)) (result, error) {
	const pause = 250 * time.Millisecond
	var latencies load.Latencies
	r, err := s.measure(func() (n int64, _ error) {
		for end := time.Now().Add(s.options.length); n == 0 || time.Now().Before(end); n++ {
			if !tick.Sleep(ctx, pause+rand.N(pause)) {
				return 0, ctx.Err()
			}
			took, err := step(int(n))
			if err != nil {
				return 0, err
			}
			latencies.Add(took)
		}
		return n, nil
	})
	return r.withLatencies(&latencies), err
}

// oneAtATime lets the senders take turns, with a pause before each send.
func oneAtATime(ctx context.Context, s *service, senders int, send load.Step) (result, error) {
	return spacedOut(ctx, s, func(n int) (time.Duration, error) {
		start := time.Now()
		_, err := send(ctx, n%senders)
		return time.Since(start), err
	})
}

// quietReceipt measures the time from the start of a send until a waiting consumer has the message.
func quietReceipt(ctx context.Context, s *service) (result, error) {
	queue, group, _, err := s.queue(ctx, "NORMAL")
	if err != nil {
		return result{}, err
	}
	lines, closeLines, err := s.lines(ctx, clusterSize)
	if err != nil {
		return result{}, err
	}
	defer closeLines()
	body := sendBody(1)
	step := func(n int) (time.Duration, error) {
		var got []delivery
		var received time.Time
		var poll errgroup.Group
		poll.Go(func() error {
			err := s.call(ctx, http.MethodGet, group+"/messages?time_wait=30", nil, &got)
			received = time.Now()
			return err
		})
		time.Sleep(50 * time.Millisecond) // so that the poll is parked
		start := time.Now()
		if _, err := lines[n%len(lines)].call(http.MethodPost, queue+"/messages", body); err != nil {
			return 0, err
		}
		if err := poll.Wait(); err != nil {
			return 0, err
		}
		if len(got) != 1 {
			return 0, fmt.Errorf("the consumer received %d messages instead of 1", len(got))
		}
		return received.Sub(start), s.ackAll(ctx, group, got)
	}
	for n := range lines { // the first requests load the queue's state on each node
		if _, err := step(n); err != nil {
			return result{}, err
		}
	}
	return spacedOut(ctx, s, step)
}
