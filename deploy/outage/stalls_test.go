//go:build soak || durability

package outage

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dms/deploy/deploytest"
	"dms/deploy/engine"
)

// After a power cut of all nodes none may hold what the snapshots of a stream say,
// since files were removed whose successors were not synced. No member could lead it then.
func TestAStreamThatNoMemberCouldLeadGoesOn(t *testing.T) {
	t.Parallel() // it waits more than it works
	stallAndGoOn(t, deploytest.Size)
}

// Two that are stalled do not vote for a third one whose Raft log is shorter.
func TestAStreamGoesOnWhoseOnlyWholeReplicaIsBehind(t *testing.T) {
	t.Parallel()
	stallAndGoOn(t, deploytest.Size-1)
}

// stallAndGoOn takes their messages from the first replicas of a queue. The others have stopped before these were sent.
func stallAndGoOn(t *testing.T, stalled int) {
	t.Helper()
	c := deploytest.Start(t)
	via := func(i int) *deploytest.Caller { return c.Manager(t, i) }
	queue, group := via(0).MakeQueue()
	for i := stalled; i < deploytest.Size; i++ {
		store(via(0), queue, 0, 1) // so that there is a stream
		via(0).Must(200, "POST", queue+"/purge", `{"source":"queue"}`, nil)
		deploytest.WaitWithin(t, deploytest.Recovery, "an empty replica", func() (string, bool) {
			all, err := c.Member(t, i).Replicas()
			return fmt.Sprint(all, err), slices.ContainsFunc(all, func(r engine.Replica) bool { return strings.HasPrefix(r.Stream, "q_") && r.First == 2 })
		})
		c.Stop(t, i)
	}
	store(via(0), queue, 0, 50)
	drain(t, via(0), group, 50)
	c.StopAll(t)
	emptied := 0
	for i := range stalled {
		folders, err := filepath.Glob(filepath.Join(c.DataFolder(i), "member", "store", "jetstream", "*", "streams", "q_*", "msgs"))
		if err != nil {
			t.Fatal(err)
		}
		for _, folder := range folders {
			files, err := filepath.Glob(filepath.Join(folder, "*"))
			if err != nil {
				t.Fatal(err)
			}
			for _, file := range files {
				if err := os.Remove(file); err != nil {
					t.Fatal(err)
				}
			}
			emptied++
		}
	}
	if emptied != stalled {
		t.Fatalf("%d replicas are emptied, want %d", emptied, stalled)
	}
	c.StartAll(t)
	waitVerdict(t, c, 0, "3 of 3, can lose 1")
	for i := range deploytest.Size {
		i := 1_000 + i
		deploytest.WaitWithin(t, deploytest.Recovery, "a send", func() (string, bool) {
			status := send(via(i%deploytest.Size), queue, i)
			return fmt.Sprintf("the answer is %d", status), status == 201
		})
	}
	var metrics string
	for i := range stalled {
		_, text := getAdmin(t, c, i, "/metrics")
		metrics += text
	}
	if !regexp.MustCompile(`(?m)^dms_node_gap_skipped_timestamp_seconds\S* [1-9]`).MatchString(metrics) {
		t.Error("no node reports the skipped gap in its metrics")
	}
	for n, times := range drain(t, via(1), group, deploytest.Size) {
		if n < 1_000 || times != 1 {
			t.Errorf("message %d comes %d times", n, times)
		}
	}
}
