package audit

import "testing"

func TestQuerySelectsByKindAndQueue(t *testing.T) {
	browsed := Record{Kind: Use, Counts: []Count{{Calls: 9}, {Queue: "q", Calls: 1}}}
	for name, row := range map[string]struct {
		query  Query
		record Record
		want   bool
	}{
		"no filter":             {Query{}, browsed, true},
		"the kind":              {Query{Kind: Use}, browsed, true},
		"another kind":          {Query{Kind: Change}, browsed, false},
		"one of two actions":    {Query{Action: "a,b"}, Record{Kind: Change, Action: "b"}, true},
		"another action":        {Query{Action: "a,b"}, Record{Kind: Change, Action: "ab"}, false},
		"a browsed queue":       {Query{Queue: "q"}, browsed, true},
		"a changed queue":       {Query{Queue: "q"}, Record{Kind: Change, Object: Object{Queue: "q"}}, true},
		"one of several queues": {Query{Queue: "q"}, Record{Kind: Change, Object: Object{Queues: []string{"p", "q"}}}, true},
		"a target":              {Query{Queue: "q"}, Record{Kind: Change, Object: Object{Queue: "p", Targets: []string{"q"}}}, true},
		"a destination":         {Query{Queue: "q"}, Record{Kind: Change, Object: Object{Queue: "p", Destination: "q"}}, true},
		"another queue":         {Query{Queue: "q"}, Record{Kind: Change, Object: Object{Queue: "p"}}, false},
		"only the queue":        {Query{Queue: "q", Kind: Change}, browsed, false},
	} {
		if got := row.query.Selects(row.record); got != row.want {
			t.Errorf("%s: selected = %t, want %t", name, got, row.want)
		}
	}
}
