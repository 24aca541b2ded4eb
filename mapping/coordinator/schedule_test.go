package coordinator

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
)

// storeSilently stores messages without notifying the coordinator.
func (s testNode) storeSilently(t *testing.T, messages ...domain.Message) {
	t.Helper()
	for some := range slices.Chunk(messages, domain.MaxBatch) {
		var out []*store.Outgoing
		for _, m := range some {
			out = append(out, store.NewOutgoing(s.q, m, store.MessageID(s.q.Ref, "", 0)))
		}
		if _, err := s.Store.Publisher.Publish(t.Context(), s.q, store.Batch{Messages: out}); err != nil {
			t.Fatal(err)
		}
	}
}

// awaitLine waits until the line is not reading and meets a condition.
func (s testNode) awaitLine(t *testing.T, met func(*readBuffer) bool) {
	t.Helper()
	enginetest.Wait(t, func() (problem string) {
		s.withLine(func(buf *readBuffer) {
			if buf.ahead.running || !met(buf) {
				problem = fmt.Sprintf("the line is at %d, reading: %t", buf.ReadFrom(), buf.ahead.running)
			}
		})
		return problem
	})
}

// expireAll lets every stored message expire, using a short retention.
func (s testNode) expireAll(t *testing.T) {
	t.Helper()
	s.setRetention(t, 1)
	enginetest.Wait(t, func() string {
		all, err := cluster.Replicas(s.Store.ID)
		if err != nil {
			return err.Error()
		}
		for _, r := range all {
			if r.Stream == schema.StreamName(s.q.Ref.Queue) && r.Messages > 0 {
				return fmt.Sprint("a replica has ", r.Messages, " messages")
			}
		}
		return ""
	})
}

func (s testNode) setRetention(t *testing.T, seconds int) {
	t.Helper()
	r, err := s.Store.Change(t.Context(), s.q, func(r *schema.Record) error {
		r.Attributes.Seconds = &seconds
		return nil
	})
	if err == nil {
		s.q.Learn(r)
		err = s.Store.Streams.ApplyRetention(t.Context(), s.q)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestExpiredMessagesAreSkippedTogether(t *testing.T) {
	t.Parallel()
	const n = 300
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	a.sendKeyed(t, "old", n)
	a.settle(t, a.await(t, 1), 0)
	a.awaitLine(t, func(buf *readBuffer) bool { return buf.ReadFrom() > n })
	a.expireAll(t)
	before := a.Store.Account.Conn.Stats().OutMsgs
	if got := a.consume(t, 1, 0).bodies(); len(got) > 0 {
		t.Errorf("received expired messages %v", got)
	}
	a.awaitLine(t, func(buf *readBuffer) bool { return buf.Floor() == n })
	if requests := a.Store.Account.Conn.Stats().OutMsgs - before; requests > n/2 {
		t.Errorf("skipping %d messages took %d requests", n, requests)
	}
}

func TestAnExpiredInFlightMessageFreesItsKey(t *testing.T) {
	t.Parallel()
	for _, takeover := range []bool{false, true} {
		t.Run(fmt.Sprint("takeover=", takeover), func(t *testing.T) {
			t.Parallel()
			a, b := twoNodes(t, domain.NewQueue{Mode: domain.FIFO})
			a.sendKeyed(t, "key", 1)
			inFlight := a.await(t, 1)
			a.expireAll(t)
			if !takeover {
				a.consume(t, 1, 0)
				a.awaitLine(t, func(buf *readBuffer) bool {
					known, _ := buf.KnownFrom(0)
					return known == 0
				})
			}
			a.setRetention(t, 3600) // so that the next message cannot expire
			if takeover {
				b.takeOver(t)
				a = b
			}
			a.sendKeyed(t, "key", 1)
			if got := a.await(t, 1); got.Messages[0].Seq != 2 {
				t.Errorf("received message %d", got.Messages[0].Seq)
			}
			a.settle(t, inFlight, 0) // its visibility timeout has not ended
		})
	}
}

func TestRaisingTheRetentionDoesNotReviveExpiredMessages(t *testing.T) {
	t.Parallel()
	for _, mode := range []domain.Mode{domain.Normal, domain.FIFO} {
		a, _ := twoNodes(t, domain.NewQueue{Mode: mode})
		a.setRetention(t, 3600)
		a.sendKeyed(t, "key", 2)
		inFlight := a.await(t, 1)
		a.expireAll(t)
		a.setRetention(t, 3600)
		a.CoordinatorOf(a.q.Ref.Queue).SettingsChanged()
		a.sendKeyed(t, "key", 1)
		if got := a.await(t, 1); got.Messages[0].Seq != 3 {
			t.Errorf("%s: received message %d", mode, got.Messages[0].Seq)
		}
		a.settle(t, inFlight, 0)
	}
}

func TestAShortPollFindsAnUnannouncedMessage(t *testing.T) {
	t.Parallel()
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	a.consume(t, 1, 0)
	a.storeSilently(t, domain.Message{Payload: []byte("m")})
	a.withLine(func(buf *readBuffer) { buf.end.reachedAt = time.Now().Add(-recheck) })
	if got := a.consume(t, 1, 0).bodies(); len(got) != 1 {
		t.Errorf("received %v", got)
	}
}

func TestAShortPollSearchesBehindABlockedKey(t *testing.T) {
	t.Parallel()
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.FIFO})
	a.sendKeyed(t, "held", 1)
	a.await(t, 1)
	a.awaitLine(t, func(*readBuffer) bool { return true })
	a.sendKeyed(t, "held", 3*messagesPerRead)
	a.sendKeyed(t, "other", 1)
	for {
		start := time.Now()
		got := a.consume(t, 1, 0).bodies()
		if slices.Equal(got, []string{"other"}) {
			return
		}
		if t.Failed() || time.Since(start) < maxScanWait {
			t.Fatalf("the poll returned %v without finishing its search", got)
		}
	}
}

func TestABlockedKeyStaysWithinTheGroupBudget(t *testing.T) {
	t.Parallel()
	const n = 160
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.FIFO})
	pair := []domain.Message{{Payload: []byte(strings.Repeat("a", 50_000)), GroupKey: "a"}, {Payload: []byte("b"), GroupKey: "b"}}
	a.storeSilently(t, slices.Repeat(pair, n)...)
	inFlight := a.await(t, 1)
	a.withLine(func(buf *readBuffer) {
		buf.Extend(inFlight.batch.number(), 1, time.Now().Add(time.Hour).UnixMilli())
	})
	for left := n; left > 0; {
		got := a.await(t, min(left, 10))
		a.settle(t, got, []int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9}[:len(got.Messages)]...)
		left -= len(got.Messages)
		size := 0
		a.withLine(func(buf *readBuffer) {
			for _, b := range buf.cache.bodies {
				size += len(b.Payload)
			}
		})
		if size > groupBudget+domain.MaxMessageSize {
			t.Fatalf("%d bytes are cached", size)
		}
	}
}

func TestAnEarlierSQSHandleChangesTheCurrentDelivery(t *testing.T) {
	t.Parallel()
	for mode, want := range map[domain.Mode]rejection{domain.Normal: accepted, domain.FIFO: handleExpired} {
		a, _ := twoNodes(t, domain.NewQueue{Mode: mode})
		a.send(t, "m")
		first := a.await(t, 1)
		for _, want := range []rejection{accepted, want} {
			out, err := Call(t.Context(), a.Manager, a.q, MethodApplyHandles, UseRequest{Group: a.group, Kind: domain.Live, All: []Use{{Batch: first.batch, Seq: 1}}})
			if err != nil || out.Rejected[0] != want {
				t.Fatalf("%s: visibility change: %+v, %v; want %d", mode, out, err, want)
			}
			if got := a.consume(t, 1, 0).bodies(); (len(got) == 1) != (want == accepted) {
				t.Fatalf("%s: then received %v", mode, got)
			}
		}
	}
}
