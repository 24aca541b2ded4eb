package chaos

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"dms/e2e/history"
	"dms/e2e/workload"

	"github.com/google/go-cmp/cmp"
)

func TestLeadersAreReadFromTheLog(t *testing.T) {
	l := newLeaders()
	var kept strings.Builder
	first, second := l.follow(0, &kept), l.follow(1, &kept)
	for _, part := range []string{
		`{"level":"INFO","msg":"engine","text":"JetStream cluster new stream leader for 'AAX > q_12_1'"}` + "\n" + `{"text":"Self is new JetStream cluster meta`,
		`data leader"}` + "\n",
	} {
		if _, err := first.Write([]byte(part)); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := second.Write([]byte(`{"text":"JetStream cluster new stream leader for 'AAX > q_34_2'"}` + "\npanic: no\n")); err != nil {
		t.Fatal(err)
	}
	for what, want := range map[string]int{"q_12": 0, metaGroup: 0, "q_34": 1} {
		if got, ok := l.leads(what); !ok || got != want {
			t.Errorf("%s is led by %d (%t), want %d", what, got, ok, want)
		}
	}
	if l.woke("q_12") || !l.woke("q_34") {
		t.Errorf("q_12 and q_34 woke: %t, %t", l.woke("q_12"), l.woke("q_34"))
	}
	if got, ok := l.leads("q_99"); ok {
		t.Errorf("a queue that no line names is led by %d", got)
	}
	if diff := cmp.Diff([]string{"n2: panic: no"}, l.alarms()); diff != "" {
		t.Errorf("alarms (-want +got):\n%s", diff)
	}
	if !strings.Contains(kept.String(), "metadata leader") {
		t.Error("the log is not kept")
	}
}

func TestAStrikeIsWeighedByWhatClientsFelt(t *testing.T) {
	const s = time.Second
	strikes := []strike{{From: 10 * s, Whole: 20 * s}, {From: 40 * s, Whole: 41 * s}}
	weigh(strikes, []workload.Operation{
		{Start: 1 * s, End: 9 * s, Known: true}, // before
		{Start: 9 * s, End: 12 * s, Known: true},
		{Start: 19 * s, End: 26 * s, Known: true}, // begun in it
		{Start: 11 * s, End: 13 * s, Op: history.Send},
		{Start: 11 * s, End: 13 * s, Op: history.Ack}, // its lease ended
		{Start: 21 * s, End: 39 * s},                  // between
	})
	if got := strikes[0]; got.Worst != 7*s || got.Errors != 1 {
		t.Errorf("the first strike is weighed %v and %d errors, want 7s and 1", got.Worst, got.Errors)
	}
	if got := strikes[1]; got.Worst != 0 || got.Errors != 0 {
		t.Errorf("a strike that nobody felt is weighed %v and %d errors", got.Worst, got.Errors)
	}
}

func TestADeckRepeatsWithItsSeed(t *testing.T) {
	names := func(seed uint64) (all []string) {
		for _, f := range shuffled(faults(), rand.New(rand.NewPCG(seed, 0))) {
			all = append(all, f.name)
		}
		return all
	}
	if diff := cmp.Diff(names(1), names(1)); diff != "" {
		t.Errorf("two decks of one seed differ:\n%s", diff)
	}
	if cmp.Equal(names(1), names(2)) {
		t.Error("two seeds give one deck")
	}
	for _, f := range faults() {
		if n := strings.Count("|"+strings.Join(names(1), "|")+"|", "|"+f.name+"|"); n == 0 {
			t.Errorf("%s is not in the deck", f.name)
		}
	}
}

func TestUnknownFaultsAreRefused(t *testing.T) {
	if got, err := named("N02", "N99"); err == nil {
		t.Errorf("N99 is found among %v", got)
	}
}

func TestPercentilesAreNearestRanks(t *testing.T) {
	var all []time.Duration
	for i := range 10 {
		all = append(all, time.Duration(i+1))
	}
	for p, want := range map[int]time.Duration{0: 1, 50: 5, 51: 6, 99: 10, 100: 10} {
		if got := percentile(all, p); got != want {
			t.Errorf("percentile %d is %d, want %d", p, got, want)
		}
	}
	if got := percentile(nil, 50); got != 0 {
		t.Errorf("a percentile of nothing is %d", got)
	}
}

// An operation that a fault held is not counted again for the next fault, which began
// before it ended.
func TestAWaitBelongsToTheFaultThatItBeganIn(t *testing.T) {
	at := func(from, to int) (a, b time.Duration) {
		return time.Duration(from) * time.Second, time.Duration(to) * time.Second
	}
	var strikes [2]strike
	strikes[0].From, strikes[0].Whole = at(10, 15)
	strikes[1].From, strikes[1].Whole = at(17, 20)
	var all [5]workload.Operation
	for i, times := range [][2]int{{9, 12}, {11, 18}, {16, 18}, {18, 19}, {21, 30}} {
		all[i] = workload.Operation{Op: history.Send, Known: true, Status: 201}
		all[i].Start, all[i].End = at(times[0], times[1])
	}
	weigh(strikes[:], all[:])
	for i, want := range []time.Duration{7 * time.Second, 2 * time.Second} {
		if got := strikes[i].Worst; got != want {
			t.Errorf("in fault %d something waited %v, want %v", i+1, got, want)
		}
	}
}
