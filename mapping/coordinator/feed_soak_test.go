//go:build soak

package coordinator

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"dms/deploy/engine"
	"dms/deploy/engine/enginetest"
	"dms/mapping/coordinator/pull"
	"dms/mapping/domain"
	"dms/mapping/schema"

	"github.com/nats-io/nats.go/jetstream"
)

// spareServer is the NATS server that neither test node is connected to.
const spareServer = 2

func (s testNode) placeDurableOnSpareServer(t *testing.T) {
	t.Helper()
	enginetest.Wait(t, func() string {
		if err := s.durable().Create(t.Context(), true); err != nil {
			return err.Error()
		}
		if on := s.awaitDurable(t, anyDurable).Cluster.Leader; on != engine.LocalName(spareServer) {
			return "the consumer is on " + on
		}
		return ""
	})
}

func TestTheConsumerLeavesAKilledNode(t *testing.T) {
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.FIFO})
	a.placeDurableOnSpareServer(t)
	a.passThroughDurable(t, "x")
	cluster.Kill(spareServer)
	defer cluster.Restart(t, spareServer)
	a.passThroughDurable(t, "x")
}

func TestAConsumerOnACorruptReplicaLosesNothing(t *testing.T) {
	const body = "a body that is easy to find"
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.FIFO})
	a.placeDurableOnSpareServer(t)
	var last uint64
	for range 10 {
		last = a.store(t, body, messagesPerRead)
	}
	a.awaitDurable(t, func(c jetstream.ConsumerInfo) bool { return c.NumPending == last })
	member, err := cluster.Local().Server(spareServer).Jsz(nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := cluster.StopServer(t.Context(), spareServer); err != nil {
		t.Fatal(err)
	}
	blocks, _ := filepath.Glob(filepath.Join(member.Config.StoreDir, "*", "streams", a.durable().Stream, "msgs", "1.blk"))
	if len(blocks) != 1 {
		t.Fatalf("found the blocks %v", blocks)
	}
	data, err := os.ReadFile(blocks[0])
	if err != nil {
		t.Fatal(err)
	}
	data[len(data)/2+bytes.Index(data[len(data)/2:], []byte(body))] ^= 1
	if err := os.WriteFile(blocks[0], data, 0o600); err != nil {
		t.Fatal(err)
	}
	cluster.Restart(t, spareServer)
	a.expect(t, body, 1, 1)
	a.awaitLine(t, func(buf *readBuffer) bool { return buf.group.feed.puller != nil })
	a.expect(t, body, 2, last)
	a.passThroughDurable(t, body)
}

func TestAMillionMessagesPassAHeldOneThroughTheConsumer(t *testing.T) {
	const total, round = 1_000_000, 5000
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	p := enginetest.NewProject()
	p.ID, p.Limits.StoredBytes = a.Store.ID, 256<<20
	cluster.Provision(t, p)
	a.passThroughDurable(t, "x")
	last := a.store(t, "held", 1)
	inFlight := a.await(t, 1)
	a.withLine(func(buf *readBuffer) {
		buf.Extend(inFlight.batch.number(), last, time.Now().Add(time.Hour).UnixMilli())
	})
	subject := schema.MessageSubject(a.q.Ref.Queue, nil)
	for end := last + total; last < end; {
		for range round - 1 {
			if err := a.Store.Account.Conn.Publish(subject, []byte("x")); err != nil {
				t.Fatal(err)
			}
		}
		from := last + 1
		last = a.store(t, "x", 1)
		settle := SettleRequest{Group: a.group, Kind: domain.Live, Each: true} // one journal write for the round
		for from <= last {
			got := a.await(t, domain.MaxBatch)
			for i, m := range got.Messages {
				if m.Seq != from {
					t.Fatalf("got message %d, want %d", m.Seq, from)
				}
				settle.All = append(settle.All, Delivery{Batch: got.batch, Index: i, Seq: from, Gen: got.Gen, Until: got.Deadline, Success: true})
				from++
			}
		}
		if _, err := Call(t.Context(), a.Manager, a.q, MethodSettle, settle); err != nil {
			t.Fatal(err)
		}
		if n := a.awaitDurable(t, anyDurable).NumAckPending; n >= 2*pull.AckWindow {
			t.Fatalf("%d unacknowledged messages block the consumer", n)
		}
	}
	if consumer, direct := a.node.MessagesRead(); consumer < direct {
		t.Errorf("%d messages came through the consumer, and %d directly", consumer, direct)
	}
}

func TestKeepAlivePreservesAConsumerWithoutTakingMessages(t *testing.T) {
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	a.store(t, "x", 1)
	if err := a.durable().Create(t.Context(), false); err != nil {
		t.Fatal(err)
	}
	const by = 24
	a.shortenDurable(t, by)
	a.awaitDurable(t, func(c jetstream.ConsumerInfo) bool {
		a.durable().KeepAlive()
		return c.Delivered.Consumer == 0 && time.Since(c.Created) > 2*a.durable().Config().InactiveThreshold/by
	})
}
