package repair

import (
	"fmt"
	"testing"

	"dms/deploy/engine"
)

func TestStalledReplicaResumesOnlyIfNoPeerCanFillItsGap(t *testing.T) {
	own := engine.Stalled{Account: "A", Stream: "q_1", Last: 7, Snapshot: 100}
	whole := func(first, last uint64) stallReport {
		return stallReport{Whole: []engine.Whole{{Account: "B", Stream: "q_1", First: 1, Last: 99}, {Account: "A", Stream: "q_1", First: first, Last: last}}}
	}
	at := func(last uint64) stallReport {
		return stallReport{Stalled: []engine.Stalled{
			{Account: "B", Stream: "q_1", Last: 99, Snapshot: 100}, {Account: "A", Stream: "q_1", Last: last, Snapshot: 100},
		}}
	}
	for name, c := range map[string]struct {
		all  map[string]stallReport
		want bool
	}{
		"all hold as much":              {map[string]stallReport{"n1": at(7), "n2": at(7), "n3": at(7)}, true},
		"others hold less":              {map[string]stallReport{"n1": at(7), "n2": at(0), "n3": at(6)}, true},
		"one holds more":                {map[string]stallReport{"n1": at(7), "n2": at(8), "n3": at(7)}, false},
		"one does not answer":           {map[string]stallReport{"n1": at(7), "n2": at(7)}, false},
		"a whole one is behind the gap": {map[string]stallReport{"n1": at(7), "n2": at(6), "n3": whole(101, 200)}, true},
		"a whole one is before it":      {map[string]stallReport{"n1": at(7), "n2": at(6), "n3": whole(1, 7)}, true},
		"a whole one is empty":          {map[string]stallReport{"n1": at(7), "n2": at(6), "n3": whole(51, 50)}, true},
		"a whole one has its first":     {map[string]stallReport{"n1": at(7), "n2": at(6), "n3": whole(1, 8)}, false},
		"a whole one has its last":      {map[string]stallReport{"n1": at(7), "n2": at(6), "n3": whole(100, 200)}, false},
		"one is listed twice":           {map[string]stallReport{"n1": at(7), "n2": {Stalled: at(7).Stalled, Whole: whole(101, 100).Whole}}, false},
		"one went on, and has none":     {map[string]stallReport{"n1": at(7), "n2": at(7), "n3": {Stalled: at(9).Stalled, Whole: whole(101, 100).Whole}}, true},
		"one went on, and has some":     {map[string]stallReport{"n1": at(7), "n2": at(7), "n3": {Stalled: at(9).Stalled, Whole: whole(9, 100).Whole}}, false},
		"one has a leader":              {map[string]stallReport{"n1": at(7), "n2": at(7), "n3": {}}, false},
		"another stream is, there":      {map[string]stallReport{"n1": at(7), "n2": at(7), "n3": {Stalled: []engine.Stalled{{Account: "B", Stream: "q_1"}}}}, false},
	} {
		if got := mayResume(c.all, peers(3), own); got != c.want {
			t.Errorf("%s: it goes on is %t", name, got)
		}
	}
}

func TestSingleStalledReplicaWaitsForAnElection(t *testing.T) {
	own := stallState{Stalled: engine.Stalled{Account: "A", Stream: "q_1", Last: 7, Snapshot: 100}}
	stalled := stallReport{Stalled: []engine.Stalled{own.Stalled}}
	whole := stallReport{Whole: []engine.Whole{{Account: "A", Stream: "q_1", First: 1, Last: 5}}}
	if !own.due(map[string]stallReport{"n1": stalled, "n2": stalled, "n3": whole}, peers(3)) {
		t.Error("two that are stalled wait")
	}
	if own.due(map[string]stallReport{"n1": stalled, "n2": stalled}, peers(3)) {
		t.Error("it goes on while a node is away")
	}
	for i := 1; i <= aloneChecks; i++ {
		if got := own.due(map[string]stallReport{"n1": stalled, "n2": whole, "n3": whole}, peers(3)); got != (i == aloneChecks) {
			t.Errorf("at look %d it goes on is %t", i, got)
		}
	}
}

func peers(n int) (ids []string) {
	for i := range n {
		ids = append(ids, engine.PeerID(fmt.Sprint("n", i+1)))
	}
	return ids
}

func TestSkippingAGapNeedsAReportFromEveryPeer(t *testing.T) {
	own := engine.Stalled{Account: "A", Stream: "q_1", Last: 7, Snapshot: 100}
	same := stallReport{Stalled: []engine.Stalled{own}}
	for name, c := range map[string]struct {
		peers int
		all   map[string]stallReport
		want  bool
	}{
		"all four report during a move": {4, map[string]stallReport{"n1": same, "n2": same, "n3": same, "n4": same}, true},
		"the fourth is down":            {4, map[string]stallReport{"n1": same, "n2": same, "n3": same}, false},
		"the fourth omits the stream":   {4, map[string]stallReport{"n1": same, "n2": same, "n3": same, "n4": {}}, false},
		"a former peer reports instead": {3, map[string]stallReport{"n1": same, "n2": same, "n4": same}, false},
	} {
		if got := mayResume(c.all, peers(c.peers), own); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
