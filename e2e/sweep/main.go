package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"
)

type options struct {
	only, binary   string
	factor, rounds int
	// shrink divides all sizes, for the test of this command.
	shrink int
}

func main() {
	o := options{shrink: 1}
	flag.StringVar(&o.only, "only", "", "time only the rows whose names contain this text")
	flag.StringVar(&o.binary, "binary", "", "time this program instead of the source")
	flag.IntVar(&o.factor, "factor", 10, "how many times the usual size the large one is")
	flag.IntVar(&o.rounds, "rounds", 1, "measurements of each row and size; the median counts")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := sweep(ctx, o, os.Stdout, os.Stderr)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "sweep:", err)
		os.Exit(1)
	}
}

// The usual sizes of rows.
const (
	messages = 2000
	requests = 200 // for rows that need a request or a write for each message
	queues   = 30
)

// A job prepares work of size n, and returns the part that is timed.
type job func(r *run, n int) (timed func())

// A yardstick is a job with which rows are compared.
type yardstick struct {
	name string
	job  job
}

// A row is a feature through one interface.
type row struct {
	name    string
	usual   int
	against yardstick
	job     job
}

func allRows() []row {
	return slices.Concat(messageRows(), triageRows(), routingRows(), managementRows())
}

// A result has the time of a row and its ratio to the yardstick, at the usual and at the large size.
type result struct {
	row
	took  [2]time.Duration
	ratio [2]float64
}

func sweep(ctx context.Context, o options, out, progress io.Writer) (err error) {
	rows := slices.DeleteFunc(allRows(), func(r row) bool { return !strings.Contains(r.name, o.only) })
	if len(rows) == 0 || o.factor < 2 || o.factor > 100 || o.rounds < 1 {
		return errors.New("-only must match a row, -factor must be from 2 to 100, and -rounds must be positive")
	}
	s, err := startSite(ctx, o.binary)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.close()) }()
	var results []result
	for _, r := range rows {
		r.usual = max(r.usual/o.shrink, batch)
		measured, failure := s.compare(ctx, r, o)
		if ctx.Err() != nil { // report the rows so far
			err = errors.Join(err, ctx.Err())
			break
		}
		if failure != nil {
			fmt.Fprintf(progress, "%s: %v\n", r.name, failure)
			err = errors.Join(err, fmt.Errorf("%s: %w", r.name, failure))
			continue
		}
		fmt.Fprintf(progress, "%s: %.1f\n", r.name, measured.ratio)
		results = append(results, measured)
	}
	return errors.Join(err, report(out, results, o.factor))
}

// compare times the yardstick directly before each measurement of the row, because the speed of the machine changes.
func (s *site) compare(ctx context.Context, r row, o options) (measured result, _ error) {
	measured.row = r
	for size, n := range []int{r.usual, r.usual * o.factor} {
		var times [2][]time.Duration
		for range o.rounds {
			for side, j := range []job{r.against.job, r.job} {
				took, err := s.time(ctx, j, n)
				if err != nil {
					return measured, fmt.Errorf("size %d: %w", n, err)
				}
				times[side] = append(times[side], took)
			}
		}
		median := func(side int) time.Duration { return slices.Sorted(slices.Values(times[side]))[o.rounds/2] }
		measured.took[size], measured.ratio[size] = median(1), float64(median(1))/float64(median(0))
	}
	return measured, nil
}

func report(out io.Writer, results []result, factor int) error {
	slices.SortStableFunc(results, func(a, b result) int { return cmp.Compare(slices.Max(b.ratio[:]), slices.Max(a.ratio[:])) })
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "Feature, interface\tSize\tTime\tRatio\tTime at %d times the size\tRatio\tYardstick\n", factor)
	for _, r := range results {
		fmt.Fprintf(w, "%s\t%d\t%v\t%.1f\t%v\t%.1f\t%s\n", r.name, r.usual,
			r.took[0].Round(time.Millisecond), r.ratio[0], r.took[1].Round(time.Millisecond), r.ratio[1], r.against.name)
	}
	return w.Flush()
}
