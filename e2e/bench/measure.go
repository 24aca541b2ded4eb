package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime/pprof"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unicode"

	"dms/cmd/dms/load"
	"dms/e2e/seccomp"
)

// A measurement prepares one side of a row, measures it once and cleans up.
type measurement func(context.Context, *service) (result, error)

type result struct {
	rate     float64       // messages a second
	cpu      time.Duration // per message, for the whole process: three servers, the API and the clients
	p50, p99 float64       // latency in milliseconds; not measured under closed-loop load
	// fsyncs and raftFsyncs are per message, for all three servers. They are 0 unless fsyncs are intercepted.
	fsyncs, raftFsyncs float64
}

func (r result) withLatencies(latencies *load.Latencies) result {
	p := latencies.Percentiles()
	r.p50, r.p99 = p.P50, p.P99
	return r
}

func milliseconds(ms float64) string { return fmt.Sprintf("%.1f", ms) }

// inParallel calls f for each number below n, eight at a time, and returns the first error.
func inParallel(n int, f func(int) error) error {
	_, err := load.Each(context.Background(), n, 8, func(_ context.Context, i int) error { return f(i) })
	return err
}

// heading names the columns of a result.
func (o options) heading(side string) string {
	text := fmt.Sprintf("%12s %7s", side+" msg/s", "CPU µs")
	if o.countFsyncs {
		text += " fsyncs/msg"
	}
	return text
}

func (o options) columns(r result) string {
	text := fmt.Sprintf("%12.0f %7d", r.rate, r.cpu.Microseconds())
	if o.countFsyncs {
		text += fmt.Sprintf(" %10.3f", r.fsyncs)
	}
	return text
}

// side is one of two things to compare.
type side struct {
	measure measurement
	on      *service
}

// compare measures the two sides of a row in turn and returns their medians. Only the second side is profiled.
func (o options) compare(ctx context.Context, row string, a, b side) (first, second result, err error) {
	var of [2][]result
	for round := range o.rounds {
		for i, s := range [...]side{a, b} {
			if i == 1 {
				s.on.profile = o.profileFile(row, round)
			}
			r, err := s.measure(ctx, s.on)
			s.on.profile = ""
			if err != nil {
				return result{}, result{}, err
			}
			of[i] = append(of[i], r)
		}
	}
	return medians(of[0]), medians(of[1]), nil
}

// profileFile returns a name such as PREFIX.send-1-64-queues.2, or "" if no profiles are wanted.
func (o options) profileFile(row string, round int) string {
	if o.profile == "" {
		return ""
	}
	words := strings.FieldsFunc(row, func(c rune) bool { return !unicode.IsLetter(c) && !unicode.IsDigit(c) })
	return fmt.Sprintf("%s.%s.%d", o.profile, strings.Join(words, "-"), round+1)
}

// timed measures f, whose context ends after the length of a measurement.
func timed(ctx context.Context, s *service, f func(context.Context) (int64, error)) (result, error) {
	return s.measure(func() (int64, error) {
		ctx, cancel := context.WithTimeout(ctx, s.options.length)
		defer cancel()
		return f(ctx)
	})
}

// measure runs f, which returns the number of messages that it moved. Fsyncs are delayed only meanwhile, which keeps the
// preparation of a row short.
func (s *service) measure(f func() (int64, error)) (r result, err error) {
	if s.profile != "" {
		out, failure := os.Create(s.profile)
		if failure != nil {
			return result{}, failure
		}
		defer func() { err = errors.Join(err, out.Close()) }()
		if err := pprof.StartCPUProfile(out); err != nil {
			return result{}, err
		}
		defer pprof.StopCPUProfile()
	}
	defer disk.slowDown(s.options.fsyncDelay)()
	fsyncs, raftFsyncs := disk.all.Load(), disk.raft.Load()
	before, errBefore := cpuTime()
	start := time.Now()
	n, err := f()
	took := time.Since(start)
	after, errAfter := cpuTime()
	messages := max(n, 1)
	return result{
		rate:       float64(n) / took.Seconds(),
		cpu:        (after - before) / time.Duration(messages),
		fsyncs:     float64(disk.all.Load()-fsyncs) / float64(messages),
		raftFsyncs: float64(disk.raft.Load()-raftFsyncs) / float64(messages),
	}, errors.Join(err, errBefore, errAfter)
}

// cpuTime returns the user and system time that the process has used.
func cpuTime() (time.Duration, error) {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		return 0, fmt.Errorf("read the CPU time: %w", err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano()), nil
}

// medians returns the median of each field.
func medians(all []result) result {
	return result{
		rate: median(all, func(r result) float64 { return r.rate }),
		cpu:  median(all, func(r result) time.Duration { return r.cpu }),
		p50:  median(all, func(r result) float64 { return r.p50 }),
		p99:  median(all, func(r result) float64 { return r.p99 }),

		fsyncs:     median(all, func(r result) float64 { return r.fsyncs }),
		raftFsyncs: median(all, func(r result) float64 { return r.raftFsyncs }),
	}
}

func median[T cmp.Ordered](all []result, field func(result) T) T {
	var values []T
	for _, r := range all {
		values = append(values, field(r))
	}
	slices.Sort(values)
	return values[len(values)/2]
}

// disk counts and delays the fsyncs of this process, once interceptFsyncs has succeeded.
var disk fsyncMeter

// interceptFsyncs routes every later fsync through disk. That cannot be undone, and costs CPU time for each fsync.
var interceptFsyncs = sync.OnceValue(func() error {
	_, err := seccomp.DelayFsyncs(true, disk.observe)
	return err
})

type fsyncMeter struct {
	delay     atomic.Int64 // nanoseconds
	all, raft atomic.Int64
}

// observe counts an fsync of a file descriptor, and returns how long it must wait.
func (m *fsyncMeter) observe(fd int) time.Duration {
	m.all.Add(1)
	path, _ := os.Readlink(fmt.Sprint("/proc/self/fd/", fd)) // a file that was closed meanwhile counts as no Raft log
	if strings.Contains(path, "/_js_/") && strings.HasSuffix(path, ".blk") {
		m.raft.Add(1)
	}
	return time.Duration(m.delay.Load())
}

// slowDown delays every fsync until restore is called.
func (m *fsyncMeter) slowDown(delay time.Duration) (restore func()) {
	before := m.delay.Swap(int64(delay))
	return func() { m.delay.Store(before) }
}
