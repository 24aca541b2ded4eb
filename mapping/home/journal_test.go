package home

import (
	"slices"
	"strings"
	"testing"
	"time"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/mapping/line"
	"dms/tenancy/streams"
)

// What does not fit into one page reaches the next home whole, as changes and as a snapshot.
func TestTheNextHomeKnowsAllThatIsHandedOut(t *testing.T) {
	const out = 20_000
	for name, snapshot := range map[string]bool{"changes": false, "snapshot": true} {
		t.Run(name, func(t *testing.T) {
			a, b := twoNodes(t, dms.NewQueue{Mode: dms.Normal})
			a.consume(t, 1, 0)
			h := a.HomeOf(a.q.Ref.Queue)
			stored := make(chan error, 1)
			h.mu.Lock()
			v, now := h.group(a.group).line(dms.Live), time.Now()
			for first := uint64(1); first < out; first += 2 {
				v.Read(first, 0, true)
				v.Read(first+1, 0, true)
				v.Lease(1<<40+first, now.UnixMilli(), now.Add(time.Hour).UnixMilli(), []uint64{first, first + 1})
			}
			h.noteChange(v)
			h.whenStored(func(err error) { stored <- err })
			h.mu.Unlock()
			if err := <-stored; err != nil {
				t.Fatal(err)
			}
			if snapshot {
				a.end()
			}
			b.takeOver(t)
			l, err := Ask(t.Context(), b.Homes, b.q, ToTellProgress, ProgressRequest{Group: b.group, Kind: dms.Live})
			if err != nil || l.Out != out {
				t.Errorf("the next home knows of %d messages that are handed out, want %d: %v", l.Out, out, err)
			}
		})
	}
}

// The most that a group may remember fits into pages that JetStream takes together.
func TestPagesCanBeStored(t *testing.T) {
	const mostPages = 1000 // of an atomic batch
	ops := []line.Op{{Do: "finish"}}
	reason := strings.Repeat("x", dms.MaxReason)
	for i := range uint64(line.MaxKnown) {
		seq := 1e10 + 2*i
		ops[0].Runs = append(ops[0].Runs, line.Run{seq, seq})
		ops = append(ops, line.Op{Do: "past", Seqs: []uint64{seq + 1}, Count: 1, Reason: reason})
	}
	pages := splitPages(map[string][]line.Op{"a": ops}, page{})
	var runs []line.Run
	for _, p := range pages {
		if size := len(streams.JSON(p)); size > layout.FormerMaxStored {
			t.Errorf("page %d has %d bytes", p.Part, size)
		}
		for _, o := range p.Lines["a"] {
			runs = append(runs, o.Runs...)
		}
	}
	if len(pages) > mostPages || !slices.Equal(runs, ops[0].Runs) {
		t.Errorf("%d pages have %d runs of %d", len(pages), len(runs), len(ops[0].Runs))
	}
}

// Otherwise homes that die one after the other write no snapshot, and each has more to read than the one before.
func TestTheNextHomeKnowsHowMuchTheJournalHasGrown(t *testing.T) {
	a, _ := twoNodes(t, dms.NewQueue{Mode: dms.Normal})
	ctx, queue := t.Context(), dms.QueueID("00000000-0000-4000-8000-000000000001")
	if err := a.GroupsStore.Ensure(ctx); err != nil {
		t.Fatal(err)
	}
	next := func() *journal {
		j := &journal{s: a.Homes, subject: layout.JournalPrefix + layout.QueueToken(queue), home: "n1.a"}
		last, seq, err := a.latestPage(ctx, queue)
		if err == nil {
			err = j.claim(ctx, queue, last, seq)
		}
		if err == nil {
			_, err = j.takeOver(ctx, seq > 0)
		}
		if err != nil {
			t.Fatal(err)
		}
		return j
	}
	for i, step := range []struct {
		bytes           int
		snapshot, wants bool
	}{
		{leastSince / 2, false, false},
		{leastSince / 2, false, true},
		{leastSince, true, false},
		{leastSince + 1000, false, false}, // little beside so large a snapshot
	} {
		ops := map[string][]line.Op{"a": {{Do: "past", Reason: strings.Repeat("x", step.bytes)}}}
		if err := next().write(ctx, queue, ops, page{Snapshot: step.snapshot}); err != nil {
			t.Fatal(err)
		}
		if got := next().wantsSnapshot(); got != step.wants {
			t.Errorf("after write %d the next home wants a snapshot: %t", i, got)
		}
	}
}
