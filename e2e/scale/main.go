package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"sync"
	"syscall"
	"time"

	"dms/cmd/dms/load"
	"dms/e2e/cluster"
)

type options struct {
	queues, awake, busy int
	backlog, nodes, old int
	callers, active     int
	settle, idle, sleep time.Duration
	traffic             time.Duration
	kill                bool
	folder              string
	sample              int
	body                bodySize
	phases              string
	memory              int64 // MiB
	measureRest         bool  // with -backlog, only if -settle is given
}

func main() {
	var o options
	flag.IntVar(&o.queues, "queues", 1000, "how many queues there are")
	flag.IntVar(&o.awake, "awake", 0, "if not 0, measure instead what so many queues cost that hold a message, without polls")
	flag.DurationVar(&o.traffic, "traffic", 10*time.Minute, "how long messages are sent to the polled queues")
	flag.BoolVar(&o.kill, "kill", false, "kill and restart a node during that time")
	flag.IntVar(&o.active, "active", 0, "check instead that so many queues can each hold a message at once and deliver it")
	flag.IntVar(&o.busy, "busy", 100, "how many of these are sent to while a node dies")
	flag.IntVar(&o.nodes, "nodes", 3, "how many nodes there are")
	flag.IntVar(&o.old, "old", 0, "how many of the queues with a message the first release makes, whose data this version then takes over")
	flag.IntVar(&o.callers, "callers", 64, "how many calls that make queues are on their way at a time")
	flag.IntVar(&o.backlog, "backlog", 0, "measure instead what so many waiting messages cost, spread over the queues")
	flag.DurationVar(&o.idle, "idle", 2*time.Minute, "how long nothing is done, to see what that costs: garbage is collected once in two minutes")
	flag.DurationVar(&o.settle, "settle", 4*time.Minute, "how long before that nothing is done either: the engine forgets ids and cuts its logs within three minutes")
	flag.DurationVar(&o.sleep, "sleep", 24*time.Hour, "after which time queues sleep that nobody uses; 0 is never, also when they are new")
	flag.StringVar(&o.folder, "folder", "", "keep the data in this directory; with -backlog, resume the run that it holds")
	flag.IntVar(&o.sample, "sample", 200_000, "with -backlog, the most messages to consume in each measurement")
	flag.IntVar((*int)(&o.body), "body", 100, fmt.Sprintf("with -backlog, the size of a message body in bytes, %d to %d", minBody, maxBody))
	flag.StringVar(&o.phases, "phases", defaultPhases, "with -backlog, the phases to run; tenth runs them with a tenth of the messages first")
	flag.Int64Var(&o.memory, "memory", 0, "with -backlog, each node's memory.budget in MiB; the run fails if a node exceeds it")
	flag.Parse()
	flag.Visit(func(f *flag.Flag) { o.measureRest = o.measureRest || f.Name == "settle" })
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	f := measurePolled
	if o.awake > 0 {
		f = measure
	}
	if o.backlog > 0 {
		f = measureBacklog
	}
	if o.active > 0 {
		f = checkActive
	}
	if err := f(ctx, o); err != nil {
		fmt.Fprintln(os.Stderr, "scale:", err)
		os.Exit(1)
	}
}

func measure(ctx context.Context, o options) (err error) {
	if o.old > o.awake || o.awake > o.queues {
		return fmt.Errorf("%d old queues are not among %d with a message, or these not among %d", o.old, o.awake, o.queues)
	}
	if o.callers < 1 {
		return fmt.Errorf("%d callers make no queues", o.callers)
	}
	nodes, err := cluster.Start(ctx, cluster.Options{
		Folder: o.folder, Nodes: o.nodes, Network: "127.77.0", Projects: (o.queues + perProject - 1) / perProject, Queues: perProject, SleepAfter: o.sleep, First: o.old > 0,
	})
	if err != nil {
		return err
	}
	defer nodes.Close()
	c := scaled{nodes}

	queues := make([]string, o.queues)
	if o.old > 0 {
		if err := c.takeOver(ctx, queues[:o.old]); err != nil {
			return err
		}
	}
	if err := c.makeQueues(ctx, queues, o.old, o.callers); err != nil {
		return err
	}

	awake := queues[:o.awake]
	took, err := load.Each(ctx, o.awake-o.old, 64, func(ctx context.Context, i int) error { return c.send(ctx, 0, o.old+i, awake[o.old+i]) })
	if err != nil {
		return err
	}
	row("queues get their first message", "%.0f a second", rate(o.awake-o.old, took))
	c.tellIdle(ctx, fmt.Sprintf("at rest, %d of %d with a message", len(awake), o.queues), o)

	pauses, err := c.killOne(ctx, awake[:min(o.busy, len(awake))])
	if err != nil {
		return err
	}
	row("a node is killed: longest pause of a queue", "median %v, 99 %% %v, all %v", pauses[len(pauses)/2], pauses[len(pauses)*99/100], pauses[len(pauses)-1])

	if took, err = c.RestartAll(ctx); err != nil {
		return err
	}
	row("all nodes are started again", "ready after %.1f s", took.Seconds())
	return nil
}

// makeQueues makes the queues from a number on. Calls of one project share writes, so half are made in each of two orders.
func (c scaled) makeQueues(ctx context.Context, queues []string, from, callers int) error {
	numbers := make([]int, len(queues)-from)
	for i := range numbers {
		numbers[i] = from + i
	}
	timed := func(what string, some []int) error {
		took, err := load.Each(ctx, len(some), callers, func(ctx context.Context, i int) (err error) {
			queues[some[i]], err = c.makeQueue(ctx, some[i])
			return err
		})
		if err == nil {
			row(what, "%.0f a second", rate(len(some), took))
		}
		return err
	}
	spread, inTurn := numbers[:len(numbers)/2], numbers[len(numbers)/2:]
	if err := timed("queues with a group are made in all projects", spread); err != nil {
		return err
	}
	slices.SortStableFunc(inTurn, func(a, b int) int { return a%len(c.Projects) - b%len(c.Projects) })
	return timed("  in one project after the other", inTurn)
}

func row(what, format string, args ...any) {
	fmt.Printf("%-44s %s\n", what, fmt.Sprintf(format, args...))
}

func rate(n int, took time.Duration) float64 { return float64(n) / took.Seconds() }

// killOne ends a node while all queues are sent to through another one, and returns the longest pause of each
// queue, the shortest first. A pause lasts from a request, or from the death if that came while the sender rested, to the stored message.
func (c scaled) killOne(ctx context.Context, queues []string) ([]time.Duration, error) {
	const (
		before, after = 5 * time.Second, 15 * time.Second
		between       = 200 * time.Millisecond // two messages of a queue
	)
	ctx, cancel := context.WithTimeout(ctx, before+after)
	defer cancel()
	pauses := make([]time.Duration, len(queues))
	death := time.Now().Add(before)
	var all sync.WaitGroup
	for i, queue := range queues {
		all.Go(func() {
			for since := time.Now(); ctx.Err() == nil; {
				err := c.send(ctx, 0, i, queue)
				pauses[i] = max(pauses[i], time.Since(since).Round(10*time.Millisecond))
				rested := time.Now()
				select {
				case <-ctx.Done():
				case <-time.After(between):
				}
				if err != nil {
					continue
				}
				if since = time.Now(); rested.Before(death) && since.After(death) {
					since = death
				}
			}
		})
	}
	time.Sleep(time.Until(death))
	err := c.Nodes[2].Process.Kill()
	all.Wait()
	slices.Sort(pauses)
	return pauses, err
}
