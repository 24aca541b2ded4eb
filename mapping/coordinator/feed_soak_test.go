//go:build soak

package coordinator

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/coordinator/pull"
	"dms/mapping/domain"
	"dms/mapping/schema"

	"github.com/nats-io/nats.go/jetstream"
)

func TestTheConsumerLeavesAKilledNode(t *testing.T) {
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.FIFO})
	a.placeDurableOnSpareServer(t)
	a.passThroughDurable(t, "x")
	cluster.Kill(spareServer)
	defer cluster.Restart(t, spareServer)
	a.passThroughDurable(t, "x")
}

// corruptReplica restarts a server with one bit changed in the middle of the queue's messages, which have the given body.
func (s testNode) corruptReplica(t *testing.T, server int, body string) {
	t.Helper()
	member, err := cluster.Local().Server(server).Jsz(nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := cluster.StopServer(t.Context(), server); err != nil {
		t.Fatal(err)
	}
	blocks, _ := filepath.Glob(filepath.Join(member.Config.StoreDir, "*", "streams", s.durable().Stream, "msgs", "1.blk"))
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
	cluster.Restart(t, server)
}

const findableBody = "a body that is easy to find"

// storeBacklog stores enough messages for a busy group, and returns the last sequence.
func (s testNode) storeBacklog(t *testing.T) (last uint64) {
	t.Helper()
	for range 10 {
		last = s.store(t, findableBody, messagesPerRead)
	}
	return last
}

func TestAConsumerOnACorruptReplicaLosesNothing(t *testing.T) {
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.FIFO})
	a.placeDurableOnSpareServer(t)
	last := a.storeBacklog(t)
	a.awaitDurable(t, func(c jetstream.ConsumerInfo) bool { return c.NumPending == last })
	a.corruptReplica(t, spareServer, findableBody)
	a.expect(t, findableBody, 1, 1)
	a.awaitLine(t, func(buf *readBuffer) bool {
		buf.group.feed.placement.notBefore = time.Now().Add(time.Hour) // the consumer stays on the corrupt replica
		return buf.group.feed.puller != nil
	})
	a.expect(t, findableBody, 2, last)
	a.passThroughDurable(t, findableBody)
}

// In the next two tests, node a coordinates the queue and so attracts the consumer to its replica. The polls come from node b.

func TestAConsumerThatMovesToACorruptReplicaLosesNothing(t *testing.T) {
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.FIFO})
	a.placeDurableOnSpareServer(t)
	last := a.storeBacklog(t)
	a.awaitReplicas(t, last)
	a.corruptReplica(t, 0, findableBody)
	a.expect(t, findableBody, 1, 1)
	a.awaitLine(t, func(buf *readBuffer) bool { // the move precedes the corrupt message
		buf.group.feed.placement.load, buf.group.feed.placement.notBefore = busyLoad, time.Time{}
		if !buf.group.feed.placement.here {
			buf.group.feed.demand()
		}
		return buf.group.feed.placement.here
	})
	b.expect(t, findableBody, 2, last)
	a.passThroughDurable(t, findableBody)
}

func TestACoordinatorWithALaggingReplicaLosesNothing(t *testing.T) {
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.FIFO})
	settled := a.attractDurable(t)
	if err := cluster.StopServer(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
	var last uint64
	for range 10 {
		last = b.storeBacklog(t)
	}
	if err := cluster.Local().Restart(0); err != nil { // the polls do not wait until it has caught up
		t.Fatal(err)
	}
	defer cluster.WaitReady(t)
	a.expect(t, findableBody, settled+1, settled+1)
	b.expect(t, findableBody, settled+2, last)
	if a.CoordinatorOf(a.q.Ref.Queue) == nil {
		t.Error("the node with the lagging replica did not coordinate the queue")
	}
}

// awaitReplicas waits until all replicas of the queue have the given number of messages.
func (s testNode) awaitReplicas(t *testing.T, messages uint64) {
	t.Helper()
	enginetest.Wait(t, func() string {
		info, err := s.Store.Account.Info(t.Context(), s.durable().Stream, nil)
		if err != nil || info.State.Msgs != messages || slices.ContainsFunc(info.Cluster.Replicas, func(r *jetstream.PeerInfo) bool { return !r.Current || r.Lag > 0 }) {
			return fmt.Sprintf("the stream is %+v, %v", info, err)
		}
		return ""
	})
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
