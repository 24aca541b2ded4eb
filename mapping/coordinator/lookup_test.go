package coordinator

import (
	"context"
	"errors"
	"testing"
	"time"

	"dms/mapping/coordinator/peer"
	"dms/mapping/delay"
	"dms/mapping/domain"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
)

func TestCallerWaitsForTakeoverInProgress(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	a.consume(t, 1, 0)
	b.consume(t, 1, 0) // the nodes can now reach each other
	q := &store.Queue{Queue: domain.Queue{Ref: domain.QueueRef{Project: a.Store.ID, Queue: domain.NewQueueID()}}}
	search := b.lookupOf(q.Ref.Queue)
	search.node.Store(a.node.Name())
	for _, takesOver := range []bool{true, false} {
		a.lookupOf(q.Ref.Queue).takingOver.Store(takesOver)
		_, err := callNode(t.Context(), b.Manager, q, a.node.Name(), MethodDelay, delay.Notice{}, "once")
		if kept := search.cachedNode() != ""; !errors.Is(err, peer.ErrNotApplied) || kept != takesOver {
			t.Errorf("a coordinator opens: %t; its node is asked next: %t, %v", takesOver, kept, err)
		}
	}
}

// On a partitioned node, the lookup of a poll can take more than a minute.
func TestRequestTimesOutDuringAnotherLookup(t *testing.T) {
	t.Parallel()
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	q := &store.Queue{Queue: domain.Queue{Ref: domain.QueueRef{Project: a.Store.ID, Queue: domain.NewQueueID()}}}
	search := a.lookupOf(q.Ref.Queue)
	if err := search.turn.Take(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer search.turn.End()
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := Call(ctx, a.Manager, q, MethodDelay, delay.Notice{}); !store.Has(err, errcode.Unavailable) {
		t.Errorf("it ends with %v", err)
	}
}

func TestDeletedQueueGetsNoCoordinator(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	ctx, id := t.Context(), a.q.Ref.Queue
	b.send(t, "1") // b now uses the stream
	a.takeOver(t)
	a.end()
	if err := b.Store.Streams.EndStreams(ctx, id, func() {}); err != nil {
		t.Fatal(err)
	}
	last, seq, err := b.lastPage(ctx, id)
	if err != nil || seq == 0 {
		t.Fatalf("the journal ends at %d: %v", seq, err)
	}
	if _, err := b.openCoordinator(ctx, b.q, last, seq); !store.Has(err, errcode.QueueNotFound) {
		t.Errorf("a coordinator opens with %v", err)
	}
}
