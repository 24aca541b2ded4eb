package home

import (
	"context"
	"errors"
	"testing"
	"time"

	"dms/mapping/dms"
	"dms/mapping/project"
)

func TestNoOtherHomeIsLookedForWhileOneOpens(t *testing.T) {
	a, b := twoNodes(t, dms.NewQueue{Mode: dms.Normal})
	a.consume(t, 1, 0)
	b.consume(t, 1, 0) // the nodes hear each other
	q := &project.Queue{Queue: dms.Queue{Ref: dms.QueueRef{Project: a.ID, Queue: dms.NewQueueID()}}}
	search := b.searchOf(q.Ref.Queue)
	search.node.Store(a.n.Name())
	for _, opens := range []bool{true, false} {
		a.searchOf(q.Ref.Queue).opensHere.Store(opens)
		_, err := askNode(t.Context(), b.Homes, q, a.n.Name(), ToDelay, DelayRequest{}, "once")
		if kept := search.found() != ""; !errors.Is(err, errNotHome) || kept != opens {
			t.Errorf("a home opens: %t; its node is asked next: %t, %v", opens, kept, err)
		}
	}
}

// That may take a poll more than a minute, at a node that is cut off.
func TestAQuestionEndsInItsTimeWhileAnotherLooksForTheHome(t *testing.T) {
	a, _ := twoNodes(t, dms.NewQueue{Mode: dms.Normal})
	q := &project.Queue{Queue: dms.Queue{Ref: dms.QueueRef{Project: a.ID, Queue: dms.NewQueueID()}}}
	search := a.searchOf(q.Ref.Queue)
	if err := search.turn.Take(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer search.turn.End()
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := Ask(ctx, a.Homes, q, ToDelay, DelayRequest{}); !project.Has(err, dms.Unavailable) {
		t.Errorf("it ends with %v", err)
	}
}

func TestADeletedQueueGetsNoHomeFromItsJournal(t *testing.T) {
	a, b := twoNodes(t, dms.NewQueue{Mode: dms.Normal})
	ctx, id := t.Context(), a.q.Ref.Queue
	b.send(t, "1") // it may use the stream from now on
	a.takeOver(t)
	a.end()
	if err := b.EndStreams(ctx, id, func() {}); err != nil {
		t.Fatal(err)
	}
	last, seq, err := b.latestPage(ctx, id)
	if err != nil || seq == 0 {
		t.Fatalf("the journal ends at %d: %v", seq, err)
	}
	if _, err := b.openHome(ctx, b.q, last, seq); !project.Has(err, dms.QueueNotFound) {
		t.Errorf("a home opens with %v", err)
	}
}
