package coordinator

import (
	"errors"
	"math/rand/v2"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/journal"
	"dms/mapping/schema"
)

func TestAnExtentLosesOnlySettledMessagesAndNeverRegainsOne(t *testing.T) {
	t.Parallel()
	const last = 40
	random := rand.New(rand.NewPCG(1, 2))
	some := func() (r groupstate.SeqRanges) {
		for seq, share := uint64(1), random.Float64(); seq <= last; seq++ {
			if random.Float64() < share {
				r.Add(seq, seq)
			}
		}
		return r
	}
	for range 1000 {
		var retained RetainedRange
		for range 5 {
			settled, copied := some(), some()
			next := retained.advance(settled, copied)
			var left uint64
			for seq := uint64(1); seq <= last; seq++ {
				excluded := retained.excludes(seq) || seq <= next.Removed && settled.Has(seq)
				invented := next.Copies.Has(seq) && !retained.Copies.Has(seq) && !copied.Has(seq)
				stopsEarly := seq == next.Removed+1 && (settled.Has(seq) || copied.Has(seq))
				if next.excludes(seq) != excluded || invented || stopsEarly {
					t.Fatalf("message %d: %+v with %v settled and %v copied becomes %+v", seq, retained, settled, copied, next)
				}
				if !excluded {
					left++
				}
			}
			if retained = next; (Contents{RetainedRange: retained}).CountBetween(1, last) != left {
				t.Fatalf("%+v does not count %d messages", retained, left)
			}
		}
	}
}

func TestAPrefixIsMostlySettledAndNeedsFewCopies(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		have    RetainedRange
		settled groupstate.SeqRanges
		want    uint64
	}{
		"nothing pinned":         {RetainedRange{}, groupstate.SeqRanges{{1, 50}}, 0},
		"one in ten":             {RetainedRange{}, groupstate.SeqRanges{{2, 10}}, 10},
		"one in nine":            {RetainedRange{}, groupstate.SeqRanges{{2, 9}}, 0},
		"stops before a backlog": {RetainedRange{Removed: 5}, groupstate.SeqRanges{{1, 5}, {7, 50}, {90, 91}}, 50},
		"limit of copies":        {RetainedRange{Count: maxCopies - 1}, groupstate.SeqRanges{{2, 50}, {52, 99}}, 50},
	} {
		if got, _ := c.have.longestPrefix(c.settled, 100, settledPerCopy); got != c.want {
			t.Errorf("%s: the prefix ends at %d, want %d", name, got, c.want)
		}
	}
}

func TestAReplacedCoordinatorDeletesNoCopy(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.Normal, Keep: domain.KeepUnread})
	ctx, id := t.Context(), a.q.Ref.Queue
	a.send(t, "held", "settled")
	a.consume(t, 1, time.Minute)
	a.settle(t, a.consume(t, 1, time.Minute), 0)
	old := a.CoordinatorOf(id)
	var c copied
	_, err := a.Store.PrepareCopies(ctx)
	for range 2 { // the second attempt finds the copy of the first
		err = errors.Join(err, old.copyMessages(ctx, groupstate.SeqRanges{{1, 1}}, &c))
	}
	err = errors.Join(err, old.removeSettled(ctx, old.settledByAll(), c))
	if retained, failed := old.journaledRetained(ctx, false); err != nil || failed != nil || retained.Count != 1 {
		t.Fatalf("extent %+v: %v, %v", retained, err, failed)
	}
	last, seq, err := b.lastPage(ctx, id)
	if err != nil {
		t.Fatal(err)
	}
	next, err := b.openCoordinator(ctx, b.q, last, seq)
	if err != nil {
		t.Fatal(err)
	}
	old.mu.Lock()
	old.removeThrough(2, groupstate.Expired)
	old.mu.Unlock()
	if err := old.sweepCopies(ctx); !errors.Is(err, journal.ErrFenced) {
		t.Errorf("error is %v, want %v", err, journal.ErrFenced)
	}
	if err := b.Store.Account.Purge(ctx, schema.StreamName(id), "", 3); err != nil {
		t.Fatal(err)
	}
	if got, err := next.readLive(ctx, []uint64{1, 2}); err != nil || len(got) != 1 || string(got[0].Payload) != "held" {
		t.Errorf("the new coordinator reads %v, %v", got, err)
	}
}
