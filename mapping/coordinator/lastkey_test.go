package coordinator

import (
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
	"dms/mapping/schema"

	"github.com/nats-io/nats.go"
)

const announcedBacklog = 10 * messagesPerRead

// announced returns a FIFO queue with a batch in flight, and an announced backlog of the same key. Announcements of messages
// with the key "lost" are dropped.
func withAnnouncedBacklog(t *testing.T, key string) (a, b testNode, inFlight receivedBatch) {
	t.Helper()
	a, b = twoNodes(t, domain.NewQueue{Mode: domain.FIFO})
	a.sendKeyed(t, key, 1)
	inFlight = a.await(t, 1)
	var announcements atomic.Int64
	_, err := a.Store.Account.Conn.Subscribe(schema.WakeQueue+">", func(m *nats.Msg) {
		if m.Header.Get(schema.HeaderKey) != schema.GroupKeyHeader("lost") {
			queue, _, _ := strings.Cut(strings.TrimPrefix(m.Subject, schema.WakeQueue), ".")
			a.OnMessage(queue, m.Header)
			announcements.Add(1)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	enginetest.Wait(t, func() string { // until the subscription has reached the stream's leader
		if a.sendKeyed(t, key, 1); announcements.Load() == 0 {
			return "nothing is announced"
		}
		return ""
	})
	a.sendKeyed(t, key, announcedBacklog)
	enginetest.Wait(t, func() string {
		if announcements.Load() <= announcedBacklog {
			return "announcements are on their way"
		}
		return ""
	})
	return a, b, inFlight
}

// pollWithoutScan polls while a batch is in flight. The polls must be empty, and must not read the backlog.
func (s testNode) pollWithoutScan(t *testing.T, key string) {
	t.Helper()
	for range 3 {
		if got := s.consume(t, 1, 300*time.Millisecond); len(got.Messages) > 0 {
			t.Errorf("message %d was received", got.Messages[0].Seq)
		}
	}
	s.withLine(func(buf *readBuffer) {
		if buf.ReadFrom() > 3*messagesPerRead {
			t.Errorf("with the key %q the coordinator has read %d messages", key, buf.ReadFrom()-1)
		}
	})
}

func TestSingleKeyFIFOBacklogIsNotScanned(t *testing.T) {
	t.Parallel()
	for _, key := range []string{"", "noisy"} {
		a, _, inFlight := withAnnouncedBacklog(t, key)
		a.pollWithoutScan(t, key)
		for next := uint64(2); next <= 4*messagesPerRead; { // all messages are still delivered
			indexes := []int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9}
			a.settle(t, inFlight, indexes[:len(inFlight.Messages)]...)
			inFlight = a.await(t, len(indexes))
			if inFlight.Messages[0].Seq != next {
				t.Fatalf("message %d was received, want %d", inFlight.Messages[0].Seq, next)
			}
			next += uint64(len(inFlight.Messages))
		}
	}
}

func TestAKeyIsFoundBehindAnAnnouncedBacklog(t *testing.T) {
	t.Parallel()
	for name, keys := range map[string][]string{"announced": {"quiet", ""}, "in a gap": {"lost", ""}, "at the end, unannounced": {"lost"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, _, _ := withAnnouncedBacklog(t, "")
			a.consume(t, 1, 300*time.Millisecond)
			for _, key := range keys {
				a.sendKeyed(t, key, 1)
			}
			if got := a.await(t, 10).bodies(); !slices.Equal(got, keys[:1]) {
				t.Errorf("%q was received, want %q", got, keys[:1])
			}
		})
	}
}

func TestSuccessorDoesNotRepeatScan(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.FIFO})
	a.sendKeyed(t, "", announcedBacklog)
	inFlight := a.await(t, 1)
	enginetest.Wait(t, func() (problem string) {
		a.consume(t, 1, 100*time.Millisecond)
		a.withLine(func(buf *readBuffer) {
			if buf.ReadFrom() <= announcedBacklog {
				problem = "the first coordinator has not searched all"
			}
		})
		return problem
	})
	a.settle(t, inFlight, 0)
	a.await(t, 1)
	b.takeOver(t)
	b.pollWithoutScan(t, "")
}

func TestKeyRunsAreCorrectInAnyOrder(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(1, 2))
	for range 500 {
		keys := make([]uint64, 201) // by sequence
		for range rng.IntN(4) {
			for seq, key := rng.IntN(len(keys)), rng.Uint64N(3); seq < len(keys) && rng.IntN(20) > 0; seq++ {
				keys[seq] = key
			}
		}
		var k lastKey
		noted := make([]bool, len(keys))
		for range 300 {
			next := 1 + rng.Uint64N(200)
			k.note(next, keys[next])
			noted[next] = true
			for i, key := range keys {
				seq := uint64(i)
				if k.Ranges.Has(seq) && (key != k.Key || !noted[i] || seq <= k.After) || noted[i] && (seq > k.last() || key != k.Key && seq > k.After) {
					t.Fatalf("after message %d it knows %+v, but message %d has the key %d (noted: %t)", next, k.keyRuns, seq, key, noted[i])
				}
			}
			if len(k.Ranges) > maxKeyRuns {
				t.Fatalf("it keeps %d runs", len(k.Ranges))
			}
		}
	}
}
