package alarm

import (
	"fmt"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/monitor/sample"
)

func TestARuleFollowsItsNames(t *testing.T) {
	set := time.Unix(1_700_000_000, 0)
	row := func(queue domain.QueueID, group domain.GroupID) sample.Row {
		r := sample.Row{Key: sample.Key{Queue: queue, Group: group}, QueueName: "orders"}
		if group != "" {
			r.GroupName = "billing"
		}
		return r
	}
	named := Rule{Queue: "q1", Group: "g1", QueueName: "orders", GroupName: "billing", Changed: set}
	unnamed := Rule{Queue: "q1", Group: "g1", Changed: set}
	type rows = []sample.Row
	for name, c := range map[string]struct {
		rule    Rule
		rows    rows
		partial domain.QueueID
		stale   bool
		want    string
	}{
		"all queues":             {rule: Rule{}, want: `/ / ""`},
		"present":                {rule: named, rows: rows{row("q1", ""), row("q1", "g1")}, want: `q1/g1 orders/billing ""`},
		"learns the names":       {rule: unnamed, rows: rows{row("q1", ""), row("q1", "g1")}, want: `q1/g1 orders/billing ""`},
		"queue deleted":          {rule: named, want: `q1/g1 orders/billing "queue"`},
		"group deleted":          {rule: named, rows: rows{row("q1", "")}, want: `q1/g1 orders/billing "group"`},
		"group recreated":        {rule: named, rows: rows{row("q1", ""), row("q1", "g2")}, want: `q1/g2 orders/billing ""`},
		"only queue recreated":   {rule: named, rows: rows{row("q2", "")}, want: `q2/g1 orders/billing "group"`},
		"both recreated":         {rule: named, rows: rows{row("q2", ""), row("q2", "g2")}, want: `q2/g2 orders/billing ""`},
		"name was never known":   {rule: unnamed, rows: rows{row("q2", "")}, want: `q1/g1 / "queue"`},
		"queue is unavailable":   {rule: named, partial: "q1", want: "unknown"},
		"groups are unavailable": {rule: named, rows: rows{row("q1", "")}, partial: "q1", want: "unknown"},
		"sample precedes rule":   {rule: named, rows: rows{row("q0", "")}, stale: true, want: "unknown"},
	} {
		f := sample.Frame{At: set.Add(time.Second), Rows: c.rows, Partial: map[domain.QueueID]bool{c.partial: true}}
		if c.stale {
			f.At = set
		}
		r, missing, known := c.rule.Follow(f)
		got := fmt.Sprintf("%s/%s %s/%s %q", r.Queue, r.Group, r.QueueName, r.GroupName, missing)
		if !known {
			got = "unknown"
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
