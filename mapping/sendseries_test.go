package mapping

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/testkit"
)

// newSeries returns the requests for parts with the given numbers of messages. Each body starts with its position.
func newSeries(key, filler string, counts ...int) (parts []domain.Send) {
	series := &domain.Series{Digest: fmt.Sprint(len(filler), counts)}
	for part, count := range counts {
		req := domain.Send{Key: key, Series: series, Part: part}
		for i := range count {
			req.Messages = append(req.Messages, domain.Message{Payload: payload(fmt.Sprintf("%02d-%04d%s", part, i, filler))})
		}
		series.Parts = append(series.Parts, domain.PartSize{Messages: count, Bytes: count * len(req.Messages[0].Payload)})
		parts = append(parts, req)
	}
	return parts
}

// sendParts sends parts as one request, which lasts until ctx ends.
func sendParts(ctx context.Context, b *Broker, queue domain.QueueRef, parts []domain.Send) error {
	series := *parts[0].Series
	for _, req := range parts {
		req.Series = &series
		sent, err := b.Send(ctx, queue, req)
		if err != nil {
			return err
		}
		if sent[0].Err != nil {
			return sent[0].Err
		}
	}
	return nil
}

// seriesNodes is a FIFO queue on three nodes.
type seriesNodes struct {
	*testing.T
	brokers []*Broker
	queue   domain.QueueRef
	group   domain.GroupRef
	session *session
}

func newSeriesNodes(t *testing.T, quota int64) seriesNodes {
	t.Parallel()
	p := enginetest.NewProject()
	p.Limits.StoredBytes = quota
	cluster.Provision(t, p)
	n := seriesNodes{T: t}
	for i := range 3 {
		b := newBroker(t, p, i, 3)
		s, release, err := b.session(t.Context(), p.ID)
		n.must(err)
		t.Cleanup(release)
		n.brokers, n.session = append(n.brokers, b), s
	}
	n.queue, n.group = newQueue(t, n.brokers[0], p, domain.NewQueue{Mode: domain.FIFO})
	return n
}

func (n seriesNodes) must(err error) {
	n.Helper()
	if err != nil {
		n.Fatal(err)
	}
}

func (n seriesNodes) send(node int, parts []domain.Send) error {
	ctx, cancel := context.WithCancel(n.Context())
	defer cancel()
	return sendParts(ctx, n.brokers[node], n.queue, parts)
}

// wantStored checks how many messages the queue has ever stored, and returns its size.
func (n seriesNodes) wantStored(want uint64) int64 {
	n.Helper()
	info, err := n.session.store.Streams.StreamInfo(n.Context(), n.queue.Queue, nil)
	n.must(err)
	if info.State.LastSeq != want {
		n.Fatalf("%d messages were stored, want %d", info.State.LastSeq, want)
	}
	return int64(info.State.Bytes)
}

func TestASeriesResumesOnAnotherNode(t *testing.T) {
	n := newSeriesNodes(t, 8<<20)
	parts := newSeries("key", "", 20, 3, 20, 1)
	for i, stored := range []uint64{20, 23, 43, 44} {
		n.must(n.send(i%3, parts[:i+1]))
		wantCode(t, n.send(1, newSeries("key", "", 20, 3, 20, 2)), errcode.KeyReused)
		wantCode(t, n.send(2, newSeries("key", "", 20)), errcode.KeyReused)
		n.wantStored(stored)
	}
	for i := range parts {
		parts[i].Rejection = &errcode.Error{Code: errcode.Unavailable} // the disks are full
	}
	n.must(n.send(1, parts))
	n.wantStored(44)
	var got []string
	for len(got) < 44 {
		batch := receive(t, n.brokers[0], n.group, live(10, 30*time.Second))
		if len(batch) == 0 {
			t.Fatalf("received only %v", got)
		}
		acknowledge(t, n.brokers[0], n.group, domain.Live, acks(batch, slices.Repeat([]bool{true}, len(batch))...), len(batch))
		got = append(got, bodies(batch)...)
	}
	if !slices.IsSorted(got) {
		t.Errorf("received %v", got)
	}
}

func TestConcurrentRetriesStoreASeriesOnce(t *testing.T) {
	n := newSeriesNodes(t, 8<<20)
	var all sync.WaitGroup
	for node := range 3 {
		all.Go(func() {
			if err := n.send(node, newSeries("key", "", 100, 100, 100, 5)); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	n.wantStored(305)
}

func TestASeriesResumesAfterItsPartsWerePurged(t *testing.T) {
	n := newSeriesNodes(t, 8<<20)
	two, one := newSeries("two", "", 20, 20, 20), newSeries("one", "", 20, 20)
	n.must(n.send(0, two[:2]))
	n.must(n.send(0, one[:1]))
	n.must(n.session.store.Account.PurgeFront(t.Context(), schema.StreamName(n.queue.Queue), 61))
	n.must(n.send(1, two))
	wantCode(t, n.send(1, one), errcode.Unavailable)
	n.wantStored(80)
}

func TestASeriesReservesItsQuotaOnceOnAllNodes(t *testing.T) {
	n := newSeriesNodes(t, 4<<20)
	filler := strings.Repeat("x", 50_000)
	if err := n.send(0, newSeries("", filler, 50, 50)); !store.Has(err, errcode.QuotaExceeded) || !strings.Contains(err.Error(), "must be split") {
		t.Fatalf("a series above the quota: %v", err)
	}
	interrupted := newSeries("key", filler, 1, 1, 68)
	running, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	n.must(sendParts(running, n.brokers[0], n.queue, interrupted[:2]))
	var others sync.WaitGroup // the reserved space is not stored yet, so they may retry
	for node := range 3 {
		others.Go(func() { wantCode(t, n.send(node, newSeries("", filler, 1, 20)), errcode.Unavailable) })
		others.Go(func() {
			_, err := n.brokers[node].Send(t.Context(), n.queue, domain.Send{Messages: interrupted[2].Messages[:15]})
			wantCode(t, err, errcode.Unavailable)
		})
	}
	others.Wait()
	n.wantStored(2)

	interrupt()
	testkit.Eventually(t, func() (string, bool) {
		err := n.send(1, newSeries("", filler, 75)) // one part that would not fit three times
		return fmt.Sprint(err), err == nil
	})
	for node := range 3 { // the quota is full now
		n.must(n.send(node, interrupted))
	}
	n.wantStored(145)
}

func TestSeriesSizeCoversTheStoredBytes(t *testing.T) {
	n := newSeriesNodes(t, 8<<20)
	var before int64
	for node, trace := range []string{"", "", strings.Repeat("0", 55)} {
		parts := newSeries(fmt.Sprint("key", node), "", 1000, 10)
		for i := range parts[0].Messages {
			parts[0].Messages[i].Trace = trace
		}
		n.must(n.send(node, parts))
		stored := n.wantStored(uint64(node+1)*1010) - before
		if size := seriesSize(parts[0], parts[0].Series.Parts); size < stored || size > stored*5/4 {
			t.Errorf("node %d reserves %d bytes and stores %d", node, size, stored)
		}
		before += stored
	}
}
