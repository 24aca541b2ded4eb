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
	"time"

	"dms/e2e/workload"
)

type options struct {
	prefix             string // of the RabbitMQ installation
	against, only      string
	profiles           string
	rounds, idleQueues int
	each               time.Duration
}

func installation() string { return cmp.Or(os.Getenv("RABBITMQ_PREFIX"), "/opt/dms-rabbitmq") }

func main() {
	o := options{prefix: installation()}
	flag.IntVar(&o.rounds, "rounds", 3, "measurements of each workload and broker")
	flag.DurationVar(&o.each, "each", 4*time.Second, "duration of a measurement")
	flag.IntVar(&o.idleQueues, "idle", 300, "number of queues in the idle rows")
	flag.StringVar(&o.against, "against", "", "compare with this build of DMS instead: a program, or the full hash of a commit")
	flag.StringVar(&o.only, "only", "", "measure only the rows whose names contain this text")
	flag.StringVar(&o.profiles, "profiles", "", "write CPU profiles of the source's three nodes under each throughput row to this `folder`")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := compare(ctx, o, os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// compare prints a line for each figure.
func compare(ctx context.Context, o options, out io.Writer) error {
	if o.rounds < 1 || o.idleQueues < 1 || o.each < 100*time.Millisecond {
		return errors.New("-rounds and -idle must be positive, and -each at least 100ms")
	}
	if o.only != "" && !slices.ContainsFunc(slices.Concat(loadRows, idleRows), o.wants) {
		return fmt.Errorf("no row has %q in its name", o.only)
	}
	if o.against != "" {
		return compareBuilds(ctx, o, out)
	}
	fmt.Fprintf(out, "%-56s %-24s %-24s %s\n", "Median (range)", "DMS", "RabbitMQ", "Ratio")
	err := withBroker(ctx, o, startDMS, func(dms broker) error {
		return withBroker(ctx, o, startRabbitMQ, func(rabbit broker) error {
			return compareLoad(ctx, o, []broker{dms, rabbit}, func(r row, all results) { all.print(out, r.name, r.figures) })
		})
	})
	if err != nil {
		return err
	}
	for _, r := range idleRows {
		if !o.wants(r) {
			continue
		}
		var results results
		for side, start := range []starter{startDMS, startRabbitMQ} { // one at a time, so that neither pays for the other's start
			if err := withBroker(ctx, o, start, func(b broker) error { return results.add(ctx, o, r, side, b) }); err != nil {
				return err
			}
		}
		results.print(out, fmt.Sprint(o.idleQueues, " ", r.name), r.figures)
	}
	return nil
}

func (o options) wants(r row) bool { return strings.Contains(r.name, o.only) }

type starter func(context.Context, options) (broker, error)

func withBroker(ctx context.Context, o options, start starter, use func(broker) error) error {
	b, err := start(ctx, o)
	if err != nil {
		return err
	}
	return errors.Join(use(b), b.close())
}

// compareLoad lets the brokers take turns, and changes which of them is first.
func compareLoad(ctx context.Context, o options, brokers []broker, report func(row, results)) error {
	for _, r := range loadRows {
		if !o.wants(r) {
			continue
		}
		var results results
		for round := range o.rounds {
			for turn := range brokers {
				side := (round + turn) % len(brokers)
				if err := results.add(ctx, o, r, side, brokers[side]); err != nil {
					return err
				}
				workload.Pause(ctx, o.each/3) // the broker deletes its queues
			}
		}
		report(r, results)
	}
	return nil
}

// results are the measurements of one row, by figure and broker.
type results [2][3][]float64

func (all *results) add(ctx context.Context, o options, r row, side int, b broker) error {
	figures, err := r.measure(ctx, b, o)
	if err != nil {
		return fmt.Errorf("%s, %s: %w", b.name(), r.name, err)
	}
	for i, value := range figures {
		all[i][side] = append(all[i][side], value)
	}
	return nil
}

func (all *results) print(out io.Writer, name string, labels [2]string) {
	for i, sides := range all {
		var medians [2]float64
		fmt.Fprintf(out, "%-56s", name+": "+labels[i])
		for side, values := range sides[:len(medians)] {
			slices.Sort(values)
			medians[side] = values[len(values)/2]
			fmt.Fprintf(out, " %-24s", fmt.Sprintf("%.5g (%.5g-%.5g)", medians[side], values[0], values[len(values)-1]))
		}
		fmt.Fprintf(out, " %.2f\n", medians[0]/medians[1])
	}
}
