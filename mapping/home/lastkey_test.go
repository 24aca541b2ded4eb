package home

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/dms"
	"dms/mapping/layout"

	"github.com/nats-io/nats.go"
)

const announcedBacklog = 10 * readAhead

// announced returns the home of a FIFO queue that has a batch outstanding, and has heard of a backlog of its key. It does not hear of
// messages with the key "lost".
func announced(t *testing.T, key string) (a testNode, held taken) {
	t.Helper()
	a, _ = twoNodes(t, dms.NewQueue{Mode: dms.FIFO})
	a.sendKeyed(t, key, 1)
	held = a.await(t, 1)
	var heard atomic.Int64
	_, err := a.Conn.Subscribe(layout.WakeQueue+">", func(m *nats.Msg) {
		if m.Header.Get(layout.HeaderKey) != layout.GroupKeyHeader("lost") {
			queue, _, _ := strings.Cut(strings.TrimPrefix(m.Subject, layout.WakeQueue), ".")
			a.HearMessage(queue, m.Header)
			a.WakeHome(queue)
			heard.Add(1)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	enginetest.Wait(t, func() string { // until the stream's leader knows who listens
		if a.sendKeyed(t, key, 1); heard.Load() == 0 {
			return "nothing is announced"
		}
		return ""
	})
	a.sendKeyed(t, key, announcedBacklog)
	enginetest.Wait(t, func() string {
		if heard.Load() <= announcedBacklog {
			return "announcements are on their way"
		}
		return ""
	})
	return a, held
}

func TestAFIFOBacklogOfOneKeyIsNotSearchedForAnother(t *testing.T) {
	for _, key := range []string{"", "noisy"} {
		a, held := announced(t, key)
		for range 3 {
			if got := a.consume(t, 1, 300*time.Millisecond); len(got.Messages) > 0 {
				t.Errorf("message %d came", got.Messages[0].Seq)
			}
		}
		a.withLine(func(v *bufferedLine) {
			if v.ReadFrom() > 3*readAhead {
				t.Errorf("with the key %q the home has read %d messages", key, v.ReadFrom()-1)
			}
		})
		for next := uint64(2); next <= 4*readAhead; { // and yet they all come
			places := []int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9}
			a.settle(t, held, places[:len(held.Messages)]...)
			held = a.await(t, len(places))
			if held.Messages[0].Seq != next {
				t.Fatalf("message %d came, want %d", held.Messages[0].Seq, next)
			}
			next += uint64(len(held.Messages))
		}
	}
}

func TestAKeyIsFoundBehindAnAnnouncedBacklog(t *testing.T) {
	for name, keys := range map[string][]string{"announced": {"quiet", ""}, "in a gap": {"lost", ""}, "at the end, unannounced": {"lost"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, _ := announced(t, "")
			a.consume(t, 1, 300*time.Millisecond)
			for _, key := range keys {
				a.sendKeyed(t, key, 1)
			}
			if got := a.await(t, 10).bodies(); !slices.Equal(got, keys[:1]) {
				t.Errorf("%q came, want %q", got, keys[:1])
			}
		})
	}
}
