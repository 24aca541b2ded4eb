package chaos

import (
	"testing"
	"time"

	"dms/e2e/history"
	"dms/e2e/workload"
)

func TestAGapIsWhenNobodyIsServedWhoWaits(t *testing.T) {
	const s = time.Second
	ok := func(queue string, op history.Op, start, end time.Duration) workload.Operation {
		return workload.Operation{Op: op, Queue: queue, Start: start, End: end, Known: true, Status: 201}
	}
	for _, row := range []struct {
		name string
		all  []workload.Operation
		want time.Duration
	}{
		{"nobody asked", nil, 0},
		{"nobody waited in between", []workload.Operation{ok("q", history.Send, 11*s, 12*s), ok("q", history.Send, 18*s, 19*s)}, s},
		{"one waited while others were served", []workload.Operation{
			ok("q", history.Send, 11*s, 17*s), ok("q", history.Send, 12*s, 13*s), ok("q", history.Send, 14*s, 15*s),
		}, 2 * s},
		{"one waited while others acknowledged", []workload.Operation{ok("q", history.Send, 11*s, 17*s), ok("q", history.Ack, 13*s, 14*s)}, 6 * s},
		{"one waited while other queues served", []workload.Operation{ok("q", history.Send, 11*s, 17*s), ok("r", history.Send, 13*s, 14*s)}, 6 * s},
		{"what was refused ends no gap", []workload.Operation{
			ok("q", history.Send, 11*s, 17*s), {Op: history.Send, Queue: "q", Start: 12 * s, End: 13 * s, Status: 503},
		}, 6 * s},
		{"it began before the fault", []workload.Operation{ok("q", history.Send, 5*s, 11*s)}, s},
		{"it began during the previous fault", []workload.Operation{ok("q", history.Send, 2*s, 15*s)}, 0},
		{"it was over before the fault", []workload.Operation{ok("q", history.Send, 5*s, 9*s)}, 0},
		{"nobody is served any more", []workload.Operation{{Op: history.Send, Queue: "q", Start: 12 * s, End: 72 * s}}, 60 * s},
	} {
		strikes := []strike{{From: s, Whole: 3 * s}, {From: 10 * s, Whole: 20 * s}}
		weigh(strikes, row.all)
		if got := strikes[1]; got.Gap != row.want || got.Gap > got.Worst {
			t.Errorf("%s: a gap of %v and a longest wait of %v, want a gap of %v", row.name, got.Gap, got.Worst, row.want)
		}
	}
}

func TestDeathsWithTooLongAGapAreCounted(t *testing.T) {
	deck, err := named("N02", "N07", "N06")
	if err != nil {
		t.Fatal(err)
	}
	sum := tally{Strikes: []strike{{Fault: deck[0], Gap: 2 * time.Second}, {Fault: deck[1], Gap: time.Second}, {Fault: deck[2], Gap: time.Minute}}}
	if all, late, longest := sum.deaths(); all != 2 || late != 1 || longest != 2*time.Second {
		t.Errorf("%d deaths, %d late, the longest gap %v; want 2, 1 and 2s", all, late, longest)
	}
}
