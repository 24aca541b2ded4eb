package mapping

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dms/mapping/dms"
	"dms/tenancy/testkit"
)

// A forwarder reads and leases only while it holds a slot, so memory does not grow with the number of waiting subscriptions.
func TestTargetFanOutHasBoundedCost(t *testing.T) {
	t.Parallel()
	const subscriptions, slots, messages = 24, 16, 5
	ps := newPubSub(t)
	topic, to := ps.create(newTopic("t")), ps.queue("to", dms.Normal)
	for i := range subscriptions {
		ps.group(topic, fmt.Sprint("g", i), subscribing("to", ""))
	}
	var rendering atomic.Int64
	stalled := make(chan struct{})
	resume := sync.OnceFunc(func() { close(stalled) })
	defer resume()
	ps.beforeRender.Store(new(func() {
		defer rendering.Add(-1)
		if n := rendering.Add(1); n > slots {
			t.Errorf("%d batches are in memory, want at most %d", n, slots)
		}
		<-stalled
	}))
	read := func() int64 {
		consumer, direct := ps.b.MessagesRead()
		return consumer + direct
	}

	send(t, ps.b, topic, series("m", messages)...)
	testkit.Eventually(t, func() (string, bool) {
		return fmt.Sprint("batches in memory: ", rendering.Load()), rendering.Load() >= slots
	})
	if got := read(); got > slots*messages {
		t.Errorf("%d messages were read for %d slots, want at most %d", got, slots, slots*messages)
	}
	resume()
	ps.wantStored(to, slices.Repeat(series("m", messages), subscriptions)...)
}

func TestFiltersOfAProjectUseAtMostHalfOfTheCores(t *testing.T) {
	t.Parallel()
	const subscriptions = 12
	ps := newPubSub(t)
	topic, to := ps.create(newTopic("t")), ps.queue("to", dms.Normal)
	for i := range subscriptions {
		ps.group(topic, fmt.Sprint("g", i), subscribing("to", "wanted"))
	}
	var running atomic.Int64
	ps.beforeMatch.Store(new(func([]byte) {
		defer running.Add(-1)
		if n, limit := running.Add(1), max(1, runtime.GOMAXPROCS(0)/2); n > int64(limit) {
			t.Errorf("%d filters run at once, want at most %d", n, limit)
		}
		time.Sleep(20 * time.Millisecond) // a costly filter
	}))
	send(t, ps.b, topic, "other", "wanted")
	ps.wantStored(to, slices.Repeat([]string{"wanted"}, subscriptions)...)
}

func TestSlowFilterDeliversItsBatchInParts(t *testing.T) {
	t.Parallel()
	for name, mode := range map[string]dms.Mode{"t": dms.Normal, "t.fifo": dms.FIFO} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ps := newPubSub(t)
			topic, to := ps.create(newTopic(name)), ps.queue("to", mode)
			g := ps.group(topic, "g", subscribing("to", "wanted"))
			stalled := make(chan struct{})
			resume := sync.OnceFunc(func() { close(stalled) })
			defer resume()
			ps.beforeMatch.Store(new(func(p []byte) {
				if bytes.Contains(p, []byte("slow")) {
					time.Sleep(600 * time.Millisecond) // more than a batch may take
				} else if bytes.Contains(p, []byte("stalled")) {
					<-stalled
				}
			}))
			ps.pause(g, true)
			send(t, ps.b, topic, "wanted 1", "slow", "wanted 2, slow", "stalled", "wanted 3")
			ps.pause(g, false)
			ps.wantStored(to, "wanted 1", "wanted 2, slow")
			resume()
			ps.wantStored(to, "wanted 1", "wanted 2, slow", "wanted 3")
			if status := ps.awaitSettled(g, 0); status.Delivered != 3 || status.Filtered != 2 {
				t.Errorf("got %+v, want 3 delivered and 2 filtered", status)
			}
		})
	}
}

func TestTargetWaitsForMemory(t *testing.T) {
	t.Parallel()
	ps := newPubSub(t)
	var pressure atomic.Bool
	pressure.Store(true)
	ps.b.MemoryPressure = pressure.Load
	source, to := ps.queue("source", dms.Normal), ps.queue("to", dms.Normal)
	g := ps.group(source, "g", targeting(to))
	send(t, ps.b, source, "a")
	ps.await(g, func(g dms.Group) bool {
		return g.TargetStatus != nil && strings.Contains(g.TargetStatus.LastError, "memory budget")
	})
	ps.wantStored(to)
	pressure.Store(false)
	ps.wantStored(to, "a")
}
