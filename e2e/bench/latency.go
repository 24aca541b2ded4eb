package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"dms/cmd/dms/load"
)

// latencyPairs compare single sends to one queue at fixed arrival rates: through the minimal handler and over REST.
func latencyPairs() (all []pair) {
	for _, rate := range []int{100, 1000} {
		all = append(all, pair{
			name:   fmt.Sprint("latency ", rate),
			first:  sending(rawHandler, 1, connections, openLoop(evenArrivals(rate))),
			second: sending(overREST("/messages", 1), 1, connections, openLoop(evenArrivals(rate))),
		})
	}
	return all
}

// A schedule returns the times of all sends within a measurement of this length, counted from its start.
type schedule func(length time.Duration) []time.Duration

func evenArrivals(rate int) schedule {
	return arrivals(func() time.Duration { return time.Second / time.Duration(rate) })
}

// randomArrivals is a Poisson process, which is how independent clients send.
func randomArrivals(rate int) schedule {
	return arrivals(func() time.Duration { return time.Duration(rand.ExpFloat64() * float64(time.Second) / float64(rate)) })
}

func arrivals(gap func() time.Duration) schedule {
	return func(length time.Duration) []time.Duration {
		times := []time.Duration{0}
		for at := gap(); at < length; at += gap() {
			times = append(times, at)
		}
		return times
	}
}

// openLoop sends on a schedule, regardless of the responses. Latency counts from the scheduled time,
// so it includes the wait for a free connection.
func openLoop(plan schedule) driver {
	return func(ctx context.Context, s *service, senders int, send load.Step) (result, error) {
		times := append(plan(s.options.length), s.options.length)
		var latencies load.Latencies
		r, err := s.measure(func() (int64, error) {
			requests := load.Schedule{Start: time.Now(), Length: s.options.length, Due: func(n int64) time.Duration { return times[min(int(n), len(times)-1)] }}
			return load.Run(ctx, senders, func(ctx context.Context, sender int) (n int64, err error) {
				due, err := requests.Next(ctx)
				if err == nil {
					n, err = send(ctx, sender)
					latencies.Add(time.Since(requests.Start) - due)
				}
				return n, err
			})
		})
		return r.withLatencies(&latencies), err
	}
}

// showLatency prints the table of latencyPairs. A rate below the scheduled one means that the side was overloaded.
func (o options) showLatency(ctx context.Context, s *service) error {
	const format = "%-18s %s %7s %7s %s %7s %7s %10s\n"
	for i, p := range o.chosen(latencyPairs()) {
		if i == 0 {
			fmt.Printf(format, "", o.heading("raw"), "p50 ms", "p99 ms", o.heading("REST"), "p50 ms", "p99 ms", "in series")
		}
		a, b, err := o.compare(ctx, p.name, side{p.first, s}, side{p.second, s})
		if err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
		fmt.Printf(format, p.name, o.columns(a), milliseconds(a.p50), milliseconds(a.p99),
			o.columns(b), milliseconds(b.p50), milliseconds(b.p99), o.inSeries(b))
	}
	return nil
}
