package membership

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"dms/tenancy/storage/noderpc"
)

const (
	// ClockEvery is the interval between calls of Clock.Compare.
	ClockEvery = 10 * time.Second
	// maxSkew is how far a clock may differ from two that agree. Each node expires receipt handles and tokens by its own clock.
	maxSkew = 5 * time.Second
)

type clockReport struct {
	Node string `json:"node"`
	At   int64  `json:"at"` // nanoseconds of Unix time
}

// Clock detects skew by comparing this node's clock with those of the others. The zero value reports no skew.
type Clock struct {
	off    atomic.Int64 // nanoseconds by which the others are ahead; 0 while it is right
	behind atomic.Pointer[time.Duration]
}

var clockTopic = noderpc.Topic[struct{}, clockReport]{Name: "clock"}

// ServeClock reports this node's time to the others until stop is called.
func ServeClock(nodes *noderpc.Endpoint) (stop func(), err error) {
	return clockTopic.Serve(nodes, func(struct{}) (clockReport, error) {
		return clockReport{nodes.Name, time.Now().UnixNano()}, nil
	})
}

// Compare requests the time of all nodes. With too few responses, the last verdict remains.
func (c *Clock) Compare(ctx context.Context, nodes *noderpc.Endpoint) {
	requested := time.Now()
	all, err := clockTopic.Call(ctx, nodes, struct{}{})
	if err != nil {
		nodes.Log.Debug("failed to compare clocks", "err", err)
		return
	}
	// Each response was created between the request and now, so the midpoint is off by at most half a second.
	middle := requested.Add(time.Since(requested) / 2).UnixNano()
	var ahead []time.Duration
	for _, a := range all.All {
		if a.Node != nodes.Name {
			ahead = append(ahead, time.Duration(a.At-middle))
		}
	}
	c.Observe(ctx, ahead, nodes.Log)
}

// Observe updates the verdict, given how far the clock of each other node is ahead.
func (c *Clock) Observe(ctx context.Context, ahead []time.Duration, log *slog.Logger) {
	off, known := measureSkew(ahead)
	if !known {
		return
	}
	behind := medianOffset(ahead)
	c.behind.Store(&behind)
	switch before := c.off.Swap(int64(off)); {
	case before == 0 && off != 0:
		log.LogAttrs(ctx, slog.LevelError, "clock skew exceeds the limit; rejecting requests", slog.Duration("others_ahead", off))
	case before != 0 && off == 0:
		log.LogAttrs(ctx, slog.LevelWarn, "clock skew is within the limit again")
	}
}

// measureSkew returns how far the other clocks are ahead if they agree that this one is wrong, or else 0. The skew is unknown if
// present are fewer than two others, or if they disagree.
func measureSkew(ahead []time.Duration) (off time.Duration, known bool) {
	if len(ahead) < 2 {
		return 0, false
	}
	least, limit := slices.Min(ahead), slices.Max(ahead)
	switch {
	case least <= maxSkew && limit >= -maxSkew && (least >= -maxSkew || limit <= maxSkew):
		return 0, true // one of them agrees with it
	case limit-least > maxSkew:
		return 0, false
	}
	return least + (limit-least)/2, true
}

// medianOffset returns how far the median of all clocks is ahead of this one.
func medianOffset(ahead []time.Duration) time.Duration {
	all := append([]time.Duration{0}, ahead...)
	slices.Sort(all)
	if n := len(all); n%2 == 0 {
		return all[n/2-1] + (all[n/2]-all[n/2-1])/2
	}
	return all[len(all)/2]
}

// Wrong describes excessive clock skew, or returns "".
func (c *Clock) Wrong() string {
	switch off := time.Duration(c.off.Load()).Round(time.Second); {
	case off > 0:
		return fmt.Sprintf("this node's clock is %v behind the other nodes", off)
	case off < 0:
		return fmt.Sprintf("this node's clock is %v ahead of the other nodes", -off)
	}
	return ""
}

// Behind returns how far the clock is behind the median of all nodes, or nil if that is unknown.
func (c *Clock) Behind() *time.Duration { return c.behind.Load() }
