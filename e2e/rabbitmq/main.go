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
	flag.StringVar(&o.only, "only", "", "measure only the row with this name or, if there is none, the rows whose names contain this text")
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
	if !slices.ContainsFunc(o.rows(), o.wants) {
		return fmt.Errorf("no row has %q in its name", o.only)
	}
	if o.against != "" {
		return compareBuilds(ctx, o, out)
	}
	fmt.Fprintf(out, lineFormat, "Median (range)", "DMS", "RabbitMQ", "Ratio", "Floor", "DMS to floor")
	report := func(r row, all results) { all.print(out, r.name, r.figures) }
	err := withBroker(ctx, o, startDMS, func(dms broker) error {
		return withBroker(ctx, o, startRabbitMQ, func(rabbit broker) error {
			if slices.ContainsFunc(sendRows, o.wants) {
				err := withBroker(ctx, o, startFloor, func(floor broker) error { return compareLoad(ctx, o, sendRows, []broker{dms, rabbit, floor}, report) })
				if err != nil {
					return err
				}
			}
			return compareLoad(ctx, o, deliveryRows, []broker{dms, rabbit}, report)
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
		for i, start := range []starter{startDMS, startRabbitMQ} { // one at a time, so that neither pays for the other's start
			if err := withBroker(ctx, o, start, func(b broker) error { return results.add(ctx, o, r, i, &side{broker: b}) }); err != nil {
				return err
			}
		}
		results.print(out, fmt.Sprint(o.idleQueues, " ", r.name), r.figures)
	}
	return nil
}

// rows returns the rows of the comparison that the options select.
func (o options) rows() []row {
	if o.against != "" {
		return slices.Concat(sendRows, deliveryRows, variantRows)
	}
	return slices.Concat(sendRows, deliveryRows, idleRows)
}

func (o options) wants(r row) bool {
	if slices.ContainsFunc(o.rows(), func(r row) bool { return r.name == o.only }) {
		return r.name == o.only
	}
	return strings.Contains(r.name, o.only)
}

func (o options) warmUp() time.Duration { return o.each / 8 }

type starter func(context.Context, options) (broker, error)

func withBroker(ctx context.Context, o options, start starter, use func(broker) error) error {
	b, err := start(ctx, o)
	if err != nil {
		return err
	}
	return errors.Join(use(b), b.close())
}

// compareLoad lets the brokers take turns, and changes which of them is first.
func compareLoad(ctx context.Context, o options, rows []row, brokers []broker, report func(row, results)) error {
	sides := make([]side, len(brokers))
	for i, b := range brokers {
		sides[i].broker = b
	}
	for _, r := range rows {
		if !o.wants(r) {
			continue
		}
		var results results
		for round := range o.rounds {
			for turn := range brokers {
				i := (round + turn) % len(brokers)
				if err := results.add(ctx, o, r, i, &sides[i]); err != nil {
					return err
				}
				workload.Pause(ctx, o.each/3) // the broker finishes its background work
			}
		}
		report(r, results)
		for i := range sides {
			if err := sides[i].deleteQueues(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// results are the measurements of one row, by figure and broker.
type results [2][3][]float64

func (all *results) add(ctx context.Context, o options, r row, column int, b *side) error {
	figures, err := r.measure(ctx, b, o)
	if err != nil {
		return fmt.Errorf("%s, %s: %w", b.name(), r.name, err)
	}
	for i, value := range figures {
		all[i][column] = append(all[i][column], value)
	}
	return nil
}

const lineFormat = "%-64s %-24s %-24s %-6s %-24s %s\n"

// print writes the medians of DMS, RabbitMQ and, if it was measured, the floor. Each ratio is that of DMS to the column before it.
func (all *results) print(out io.Writer, name string, labels [2]string) {
	for i, sides := range all {
		ranges, ratios := [3]string{"-", "-", "-"}, [3]string{"-", "-", "-"}
		for column, values := range sides {
			if slices.Sort(values); len(values) > 0 {
				median := values[len(values)/2]
				ranges[column] = fmt.Sprintf("%.5g (%.5g-%.5g)", median, values[0], values[len(values)-1])
				ratios[column] = fmt.Sprintf("%.2f", sides[0][len(sides[0])/2]/median)
			}
		}
		fmt.Fprintf(out, lineFormat, name+": "+labels[i], ranges[0], ranges[1], ratios[1], ranges[2], ratios[2])
	}
}
