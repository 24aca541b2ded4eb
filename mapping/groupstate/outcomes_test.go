package groupstate_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"dms/mapping/groupstate"
)

// countedLine is a Line with its journal, and the expected outcome of each message since the group's start.
type countedLine struct {
	*groupstate.State
	t        *testing.T
	journal  []groupstate.Op
	start    uint64
	last     uint64
	outcomes map[uint64]groupstate.Outcome
	observed map[uint64]groupstate.Outcome
}

func (c *countedLine) settle(from, to uint64, o groupstate.Outcome) {
	for seq := max(from, c.start); seq <= to; seq++ {
		if _, settled := c.outcomes[seq]; !settled {
			c.outcomes[seq] = o
		}
	}
}

// takeOver simulates a failover by replaying the journal. An earlier version ignores the outcome counters and writes
// none.
func (c *countedLine) takeOver(earlierVersion bool) {
	c.journal = append(c.journal, copied(c.t, c.Unsaved())...)
	c.State = groupstate.New(c.Ordered())
	for _, o := range c.journal {
		if earlierVersion {
			o.Counters = nil
		}
		c.Apply(o)
	}
	if !earlierVersion {
		c.OpenCounters(c.start, true, false)
		c.Observe(c.observe)
	}
}

func (c *countedLine) observe(r groupstate.Run, o groupstate.Outcome) {
	for seq := range (groupstate.SeqRanges{r}).All() {
		if _, twice := c.observed[seq]; twice || c.outcomes[seq] != o {
			c.t.Fatalf("message %d gets outcome %d, want %d once", seq, o, c.outcomes[seq])
		}
		c.observed[seq] = o
	}
}

func (c *countedLine) snapshot() {
	c.Unsaved()
	c.journal = copied(c.t, c.Snapshot())
}

func (c *countedLine) check() {
	var want groupstate.Counts
	for _, o := range c.outcomes {
		want[o]++
	}
	got, backlog, _ := c.Account(1, c.last, nil)
	if got.SinceSeek() != want || backlog != c.last+1-c.start-uint64(len(c.outcomes)) {
		c.t.Fatalf("%v and a backlog of %d, want %v of the messages %d to %d", got.SinceSeek(), backlog, want, c.start, c.last)
	}
}

// work reads and settles some messages, and leaves others in flight.
func (c *countedLine) work(r *rand.Rand, acknowledged, filtered groupstate.Outcome) {
	for c.last += r.Uint64N(6); c.ReadFrom() <= c.last && r.IntN(8) > 0; {
		seq := c.ReadFrom()
		if !wanted(seq) {
			c.settle(seq, seq, filtered)
		}
		c.Read(seq, seq%3, wanted(seq), 0)
	}
	if seqs := slices.Clone(c.Next(1, 1+r.IntN(4))); len(seqs) > 0 {
		c.Lease(0, 1<<32+r.Uint64N(1<<60), 1, 1000, seqs)
	}
	views, _ := c.Views()
	for _, v := range views {
		if id, inFlight := c.BatchOf(v.Seq); inFlight && r.IntN(3) > 0 {
			c.settle(v.Seq, v.Seq, acknowledged)
			c.Settle(id, v.Seq)
		}
	}
}

func TestEveryMessageHasOneOutcome(t *testing.T) {
	for seed := range uint64(60) {
		r := rand.New(rand.NewPCG(seed, 0))
		c := &countedLine{State: groupstate.New(seed%2 == 0), t: t, start: 5, last: 4, outcomes: map[uint64]groupstate.Outcome{}, observed: map[uint64]groupstate.Outcome{}}
		c.takeOver(false)
		c.Begin(0, c.start)
		for range 150 {
			switch some := c.last - r.Uint64N(4); r.IntN(16) {
			case 0:
				c.settle(1, some, groupstate.Expired)
				c.Purged(some)
			case 1:
				c.settle(1, some, groupstate.Expired)
				c.CountRemoved(some, nil, groupstate.Expired)
			case 2:
				c.settle(1, some, groupstate.Skipped)
				c.ExpectPurge(some)
				c.Purged(some)
			case 3:
				c.settle(some, some, groupstate.Skipped)
				c.Withdraw(some, groupstate.Skipped)
			case 4:
				c.settle(1, some, groupstate.Skipped)
				c.CountRemoved(some, nil, groupstate.Skipped)
				if tally, _, _ := c.Account(1, 0, nil); tally.Counted <= some && some >= c.start {
					c.SkipTo(c.Gen()+1, some+1)
				}
			case 5:
				c.start, c.outcomes, c.observed = c.last+1, map[uint64]groupstate.Outcome{}, map[uint64]groupstate.Outcome{}
				c.Begin(c.Gen()+1, c.start)
			case 6:
				c.snapshot()
			case 7:
				c.takeOver(false)
			case 8:
				c.takeOver(true)
				c.work(r, groupstate.Unknown, groupstate.Unknown)
				c.takeOver(false)
			default:
				c.work(r, groupstate.Acknowledged, groupstate.Filtered)
			}
			c.check()
		}
	}
}

func TestOutcomesAreUnknownAfterASnapshotOfAnEarlierVersion(t *testing.T) {
	c := &countedLine{State: groupstate.New(false), t: t, start: 5, last: 20, outcomes: map[uint64]groupstate.Outcome{}, observed: map[uint64]groupstate.Outcome{}}
	r := rand.New(rand.NewPCG(1, 0))
	c.takeOver(false)
	c.Begin(0, c.start)
	for range 10 {
		c.work(r, groupstate.Acknowledged, groupstate.Filtered)
	}
	c.takeOver(true)
	c.snapshot()
	for seq := range c.outcomes {
		c.outcomes[seq] = groupstate.Unknown
	}
	c.takeOver(false)
	c.work(r, groupstate.Acknowledged, groupstate.Filtered)
	c.check()
}

func TestCountingAddsNoOperation(t *testing.T) {
	var journals [2][]groupstate.Op
	for i := range journals {
		l := groupstate.New(false)
		if i == 1 {
			l.OpenCounters(1, true, false)
		}
		l.Begin(0, 1)
		for seq := range (groupstate.SeqRanges{{1, 20}}).All() {
			l.Read(seq, 0, true, 0)
			l.CountFilterErrors(1)
			journals[i] = append(journals[i], l.Unsaved()...)
			l.Lease(0, 1<<32+seq, 1, 1000, []uint64{seq})
			journals[i] = append(journals[i], l.Unsaved()...)
			l.Settle(1<<32+seq, seq)
			journals[i] = append(journals[i], l.Unsaved()...)
		}
	}
	if len(journals[0]) != len(journals[1]) {
		t.Errorf("%d operations with counts, and %d without", len(journals[1]), len(journals[0]))
	}
}

func TestMessagesBeforeAnUnknownStartHaveNotExpired(t *testing.T) {
	l := groupstate.New(false)
	l.OpenCounters(0, false, false)
	l.Begin(0, 0)
	l.Read(11, 0, true, 0)
	l.Read(14, 0, true, 0)
	if got, _, _ := l.Account(11, 14, nil); got.Total != (groupstate.Counts{groupstate.Unknown: 10, groupstate.Expired: 2}) {
		t.Errorf("the counts are %v, want 10 unknown and 2 expired", got.Total)
	}
}

// Replay counts a finished sequence as Unknown unless a tally follows it, so an operation that changes no count needs one too.
func TestReplayRestoresTheTallyAfterEachOperation(t *testing.T) {
	const batch = 1 << 32
	deliver := func(l *groupstate.State) {
		l.Read(7, 0, true, 0)
		l.Lease(0, batch, 1, 1000, []uint64{7})
	}
	for name, steps := range map[string][]func(*groupstate.State){
		"read past a gap":  {deliver, func(l *groupstate.State) { l.Settle(batch, 7) }},
		"read to the end":  {func(l *groupstate.State) { l.ReadTo(5) }, func(l *groupstate.State) { l.ReadTo(9) }},
		"filter":           {func(l *groupstate.State) { l.Read(7, 0, false, 0) }},
		"finish as absent": {func(l *groupstate.State) { l.FinishAs(groupstate.SeqRanges{{1, 2}, {4, 5}}, groupstate.Absent) }},
		"remove as absent": {func(l *groupstate.State) { l.CountRemoved(5, nil, groupstate.Absent) }, deliver},
		"purge":            {func(l *groupstate.State) { l.Purged(3) }, deliver, func(l *groupstate.State) { l.Purged(9) }, func(l *groupstate.State) { l.ReturnBatch(batch) }},
		"expire":           {func(l *groupstate.State) { l.Read(7, 0, true, 0) }, func(l *groupstate.State) { l.Expired(7) }},
		"withdraw":         {func(l *groupstate.State) { l.Withdraw(7, groupstate.Skipped) }, func(l *groupstate.State) { l.SkipTo(1, 3) }},
	} {
		for _, redriven := range []bool{false, true} {
			l, replayed := groupstate.New(false), groupstate.New(false)
			start := func(l *groupstate.State) {
				if redriven {
					l.OpenSharedCounters()
					l.Expect(groupstate.SeqRanges{{7, 7}})
				}
				l.OpenCounters(1, true, false)
				l.Begin(0, 1)
			}
			for i, step := range slices.Insert(slices.Clone(steps), 0, start) {
				step(l)
				for _, o := range copied(t, l.Unsaved()) {
					replayed.Apply(o)
				}
				want, _, _ := l.Account(1, 9, nil)
				if got, _, _ := replayed.Account(1, 9, nil); got != want || got.Partial {
					t.Errorf("%s, redriven %t, step %d: replay has %+v, want %+v", name, redriven, i, got, want)
				}
			}
		}
	}
}
