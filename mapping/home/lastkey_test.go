package home

import (
	"math/rand/v2"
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
func announced(t *testing.T, key string) (a, b testNode, held taken) {
	t.Helper()
	a, b = twoNodes(t, dms.NewQueue{Mode: dms.FIFO})
	a.sendKeyed(t, key, 1)
	held = a.await(t, 1)
	var heard atomic.Int64
	_, err := a.Conn.Subscribe(layout.WakeQueue+">", func(m *nats.Msg) {
		if m.Header.Get(layout.HeaderKey) != layout.GroupKeyHeader("lost") {
			queue, _, _ := strings.Cut(strings.TrimPrefix(m.Subject, layout.WakeQueue), ".")
			a.HearMessage(queue, m.Header)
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
	return a, b, held
}

// pollWithoutSearch polls while a batch is outstanding, which must bring nothing and have little read for the group.
func (s testNode) pollWithoutSearch(t *testing.T, key string) {
	t.Helper()
	for range 3 {
		if got := s.consume(t, 1, 300*time.Millisecond); len(got.Messages) > 0 {
			t.Errorf("message %d came", got.Messages[0].Seq)
		}
	}
	s.withLine(func(v *bufferedLine) {
		if v.ReadFrom() > 3*readAhead {
			t.Errorf("with the key %q the home has read %d messages", key, v.ReadFrom()-1)
		}
	})
}

func TestAFIFOBacklogOfOneKeyIsNotSearchedForAnother(t *testing.T) {
	for _, key := range []string{"", "noisy"} {
		a, _, held := announced(t, key)
		a.pollWithoutSearch(t, key)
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
			a, _, _ := announced(t, "")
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

// The next home hears no announcements here, and the journal lacks the last messages.
func TestTheNextHomeDoesNotSearchAnAnnouncedBacklog(t *testing.T) {
	for _, key := range []string{"", "noisy"} {
		a, b, held := announced(t, key)
		a.settle(t, held, 0)
		a.await(t, 1)
		a.sendKeyed(t, key, 3*readAhead)
		b.takeOver(t)
		b.pollWithoutSearch(t, key)
	}
}

func TestTheNextHomeDoesNotRepeatASearch(t *testing.T) {
	a, b := twoNodes(t, dms.NewQueue{Mode: dms.FIFO})
	a.sendKeyed(t, "", announcedBacklog)
	held := a.await(t, 1)
	enginetest.Wait(t, func() (problem string) {
		a.consume(t, 1, 100*time.Millisecond)
		a.withLine(func(v *bufferedLine) {
			if v.ReadFrom() <= announcedBacklog {
				problem = "the first home has not searched all"
			}
		})
		return problem
	})
	a.settle(t, held, 0)
	a.await(t, 1)
	b.takeOver(t)
	b.pollWithoutSearch(t, "")
}

func TestTheNextHomeFindsAKeyThatTheJournalLacks(t *testing.T) {
	for name, behind := range map[string]int{"at the end": 0, "in a gap": readAhead, "in a gap larger than what is known": 2 * announcedBacklog} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, b, held := announced(t, "")
			a.settle(t, held, 0)
			a.await(t, 1)
			a.sendKeyed(t, "", 2*readAhead)
			a.sendKeyed(t, "quiet", 1)
			a.sendKeyed(t, "", behind)
			b.takeOver(t)
			if got := b.await(t, 10).bodies(); !slices.Equal(got, []string{"quiet"}) {
				t.Errorf("%q came", got)
			}
		})
	}
}

func TestWhatAHomeKnowsOfKeysIsTrueInWhateverOrderItLearnsIt(t *testing.T) {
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
				if k.Runs.Has(seq) && (key != k.Key || !noted[i] || seq <= k.After) || noted[i] && (seq > k.last() || key != k.Key && seq > k.After) {
					t.Fatalf("after message %d it knows %+v, but message %d has the key %d (noted: %t)", next, k.keyRuns, seq, key, noted[i])
				}
			}
			if len(k.Runs) > mostKeyRuns {
				t.Fatalf("it keeps %d runs", len(k.Runs))
			}
		}
	}
}
