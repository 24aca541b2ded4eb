package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"dms/tenancy/streams"

	"golang.org/x/sync/errgroup"
)

// latencyPairs compare single sends to one queue at fixed arrival rates: through the minimal handler and over REST.
func latencyPairs() (all []pair) {
	for _, rate := range []int{100, 1000} {
		all = append(all, pair{
			name:   fmt.Sprint("latency ", rate),
			first:  sending(rawHandler, 1, connections, openLoop(rate)),
			second: sending(overREST("/messages", 1), 1, connections, openLoop(rate)),
		})
	}
	return all
}

// openLoop schedules rate sends a second, regardless of the responses. Latency counts from the scheduled time,
// so it includes the wait for a free connection.
func openLoop(rate int) load {
	return func(ctx context.Context, s *service, senders int, send sendFunc) (result, error) {
		interval := time.Second / time.Duration(rate)
		latencies := make([]time.Duration, max(s.options.length/interval, 1))
		r, err := s.measure(func() (int64, error) {
			start := time.Now()
			scheduled := func(n int) time.Time { return start.Add(time.Duration(n) * interval) }
			due := make(chan int, len(latencies))
			all, ctx := errgroup.WithContext(ctx)
			all.Go(func() error {
				defer close(due)
				for n := range latencies {
					if wait := time.Until(scheduled(n)); wait > 0 && !streams.Sleep(ctx, wait) {
						break
					}
					due <- n
				}
				return ctx.Err()
			})
			for sender := range senders {
				all.Go(func() error {
					for n := range due {
						if _, err := send(ctx, sender); err != nil || ctx.Err() != nil {
							return cmp.Or(err, ctx.Err())
						}
						latencies[n] = time.Since(scheduled(n))
					}
					return nil
				})
			}
			return int64(len(latencies)), all.Wait()
		})
		slices.Sort(latencies)
		r.p50, r.p99 = latencies[len(latencies)/2], latencies[len(latencies)*99/100]
		return r, err
	}
}

// showLatency prints the table of latencyPairs. A rate below the scheduled one means that the side was overloaded.
func (o options) showLatency(ctx context.Context, s *service) error {
	const format = "%-18s %s %7s %7s %s %7s %7s\n"
	ms := func(d time.Duration) string { return fmt.Sprintf("%.1f", 1000*d.Seconds()) }
	for i, p := range o.chosen(latencyPairs()) {
		if i == 0 {
			fmt.Printf(format, "", heading("raw"), "p50 ms", "p99 ms", heading("REST"), "p50 ms", "p99 ms")
		}
		a, b, err := o.compare(ctx, p.name, side{p.first, s}, side{p.second, s})
		if err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
		fmt.Printf(format, p.name, a.columns(), ms(a.p50), ms(a.p99), b.columns(), ms(b.p50), ms(b.p99))
	}
	return nil
}
