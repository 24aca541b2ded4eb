//go:build soak

package overload

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"dms/e2e/cluster"
)

var (
	queueCount = flag.Int("overload.queues", 3000, "number of active queues")
	starveFor  = flag.Duration("overload.starve", 2*time.Minute, "duration of the CPU starvation")
	limit      = flag.Duration("overload.limit", 10*time.Minute, "time allowed for the recovery")
	keepIn     = flag.String("overload.folder", "", "keep the data in this directory, and reuse the queues that it holds")
	binary     = flag.String("overload.binary", "", "run this program instead of building dms")
)

const (
	perProject = 120 // queues
	pauseFor   = 8 * time.Second
	// A starved node runs for slice in every period.
	slice  = 20 * time.Millisecond
	period = 600 * time.Millisecond
)

// startActive starts a cluster in which every queue holds a message.
func startActive(t testing.TB) (*cluster.Cluster, []*queue) {
	folder := cmp.Or(*keepIn, t.TempDir())
	c, err := cluster.Start(t.Context(), cluster.Options{
		Folder: folder, Binary: *binary, Network: "127.78.0", Projects: (*queueCount + perProject - 1) / perProject, Queues: perProject,
		SleepAfter: 24 * time.Hour, MemoryBudget: 16 << 30, // a limit of 4,096 streams on any machine
		Profiles: true,
	})
	check(t, err)
	t.Cleanup(func() { check(t, c.Close()) })
	queues, err := openQueues(t.Context(), c, folder, *queueCount)
	check(t, err)
	check(t, each(t.Context(), len(queues), func(ctx context.Context, i int) error { return queues[i].send(ctx, c, i%len(c.Nodes)) }))
	return c, queues
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestTheClusterRecoversFromCPUStarvation(t *testing.T) {
	c, queues := startActive(t)
	nodes := len(c.Nodes)
	t.Logf("%d queues hold a message", len(queues))

	// Producers keep trying during the starvation. Each message that is confirmed must be delivered afterwards.
	starving, stop := context.WithTimeout(t.Context(), *starveFor)
	defer stop()
	var producers sync.WaitGroup
	producers.Go(func() {
		_ = each(starving, len(queues), func(ctx context.Context, i int) error {
			_ = queues[i].send(ctx, c, i%nodes)
			return nil
		})
	})
	err := starve(starving, c)
	stop()
	producers.Wait()
	check(t, err)
	t.Log("the starvation has ended")

	begin, cpu := time.Now(), c.CPUTime()
	report := func(event string) {
		t.Helper()
		t.Logf("%s after %.0f s and %.0f CPU-seconds of all nodes", event, time.Since(begin).Seconds(), (c.CPUTime() - cpu).Seconds())
	}
	ctx, cancel := context.WithTimeout(t.Context(), *limit)
	defer cancel()
	var done atomic.Int64
	err = each(ctx, len(queues), func(ctx context.Context, i int) error {
		if err := queues[i].send(ctx, c, i%nodes); err != nil {
			return err
		}
		if done.Add(1) == 1 {
			report("the first queue has stored a message")
		}
		return nil
	})
	if err != nil {
		report("gave up")
		t.Fatalf("only %d of %d queues stored a message: %v", done.Load(), len(queues), err)
	}
	report("every queue has stored a message")
	check(t, each(ctx, len(queues), func(ctx context.Context, i int) error { return queues[i].drain(ctx, c, i%nodes) }))
	report("every queue has delivered its messages")
	_, err = c.Run(ctx) // starts no node, and fails if one has exited
	check(t, err)
	report("every node is ready")
}

// starve lets the nodes run in turn for a short slice until ctx ends. The last node does not run at all at first.
func starve(ctx context.Context, c *cluster.Cluster) (err error) {
	signal := func(n *cluster.Node, s syscall.Signal) { err = errors.Join(err, n.Process.Signal(s)) }
	for _, n := range c.Nodes {
		signal(n, syscall.SIGSTOP)
		defer signal(n, syscall.SIGCONT)
	}
	for begin := time.Now(); ctx.Err() == nil && err == nil; {
		for i, n := range c.Nodes {
			if i < len(c.Nodes)-1 || time.Since(begin) > pauseFor {
				signal(n, syscall.SIGCONT)
			}
			time.Sleep(slice)
			signal(n, syscall.SIGSTOP)
			time.Sleep(period/time.Duration(len(c.Nodes)) - slice)
		}
	}
	return err
}
