package home

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/mapping/line"

	"github.com/google/go-cmp/cmp"
)

func TestPagesKeepTheirReleasedFormat(t *testing.T) {
	t.Parallel()
	if d := cmp.Diff(readGolden(t, "pages.txt"), storedPages(t)); d != "" {
		t.Errorf("(-released +current):\n%s", d)
	}
}

// storedPages performs each kind of write, and returns the stored messages.
func storedPages(t *testing.T) string {
	a, _ := twoNodes(t, dms.NewQueue{})
	const queue, group = "00000000-0000-4000-8000-000000000001", "g-00000000-0000-4000-8000-000000000002"
	ctx, subject := t.Context(), layout.JournalPrefix+layout.QueueToken(queue)
	var out strings.Builder
	var seen uint64
	record := func(name string, err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		for {
			m, err := a.Next(ctx, layout.GroupsStream, ">", seen+1)
			if err != nil {
				t.Fatal(err)
			}
			if m == nil {
				return
			}
			seen = m.Seq
			delete(m.Header, "Nats-Batch-Id") // random
			fmt.Fprintf(&out, "%s: %d %s %v\n%s\n\n", name, m.Seq, m.Subject, m.Header, regexp.MustCompile("x{9,}").ReplaceAll(m.Payload, []byte("...")))
		}
	}
	claim := func(ctx context.Context, j *journal) error {
		last, seq, err := a.latestPage(ctx, queue)
		if err != nil {
			return err
		}
		return j.claim(ctx, queue, last, seq)
	}
	record("create", a.GroupsStore.Ensure(ctx))
	j := &journal{s: a.Homes, subject: subject, home: "node1.a"}
	record("first claim", claim(ctx, j))
	extent := Extent{Removed: 9, Count: 2, First: 3, Epoch: "e", Copies: line.Runs{{3, 4}}}
	ops := map[string][]line.Op{
		journalName(group, dms.Live):     {{Do: "lease", Batch: 7, Seqs: []uint64{10, 11}, At: 1000, Until: 2000}, line.Failures(12, 2, 500, "failed")},
		journalName(group, dms.Redriven): {{Do: "finish", Runs: line.Runs{{1, 5}}}},
	}
	record("changes", j.write(ctx, queue, ops, page{Out: true, Extent: extent, LastKey: &keyRuns{Key: 5, Runs: line.Runs{{2, 300}}, After: 1}}))
	large := line.Op{Do: "past", Reason: strings.Repeat("x", maxPage/2)}
	record("snapshot", j.write(ctx, queue, map[string][]line.Op{journalName(group, dms.Dead): {large, large}}, page{Snapshot: true, Out: true, Extent: extent}))
	j = &journal{s: a.Homes, subject: subject, home: "node2.b"}
	record("second claim", claim(ctx, j))
	record("last page", j.write(ctx, queue, nil, page{Ended: true}))
	return out.String()
}
