package chaos

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"dms/e2e"
	"dms/e2e/workload"
)

// rotReadEvery is how often nodes read all their messages in a run whose disks rot under
// them. They do so once a day otherwise, which no run can wait for.
const rotReadEvery = 20 * time.Second

// rot flips one bit in what a replica of a queue has stored while its node runs. Nothing
// tells the node: it comes to the place by itself, or reads all its messages in time.
func rot(ctx context.Context, f *field) error {
	all, err := f.awaitBlocks(ctx)
	if err != nil {
		return err
	}
	begin, before := time.Now(), f.cluster.leaders.said(f.victim.index)
	was, err := f.victim.readings(ctx)
	if err != nil {
		return err
	}
	path := all[f.rng.IntN(len(all))]
	if err := f.flip(path); err != nil {
		return err
	}
	f.damaged[streamOf(path)] = true
	return f.repaired(ctx, before, begin, func() error {
		if f.cluster.leaders.said(f.victim.index).found > before.found {
			return nil
		}
		workload.Pause(ctx, time.Second) // the question costs the node something
		now, err := f.victim.readings(ctx)
		if err == nil && now < was+2 { // one may have been past the place already
			err = fmt.Errorf("%s has read its messages %d times since", f.victim.name, now-was)
		}
		return err
	})
}

// readings is how often the node has read all its messages since it started.
func (n *node) readings(ctx context.Context) (int, error) {
	a, err := e2e.NewClient("http://"+net.JoinHostPort(n.net.address(n.index), adminPort), "", probes).Do(ctx, http.MethodGet, "/metrics", "")
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(a.Body)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "} ")
		if strings.HasPrefix(name, "dms_node_scrub_passes_total{") && strings.Contains(name, `kind="content"`) {
			return strconv.Atoi(value)
		}
	}
	return 0, fmt.Errorf("%s does not tell how often it has read its messages", n.name)
}
