package mapping

import (
	"fmt"
	"testing"

	"dms/deploy/engine/enginetest"
	"dms/mapping/dms"
)

func TestAQueueThatSleepsIsReadAgainOnlyIfAnAnnouncementWasMissed(t *testing.T) {
	t.Parallel()
	id, log := dms.NewQueueID(), LogFigures{Led: true, Last: 7}
	var r rounds
	reads := func(passes int) (n int) {
		for range passes {
			r.pass++
			if r.lookAtRecords(&log); r.of(id, true).record {
				n++
			}
		}
		return n
	}
	write := func() uint64 {
		log.Last++
		return log.Last
	}
	const after = asleepRound + figuresRound + 1
	for _, step := range []struct {
		name   string
		change func() (reads int)
		again  bool
	}{
		{"the start", func() int { return 0 }, false},
		{"a write that was announced", func() int { r.heard.hear(write()); return 0 }, false},
		{"a write that was announced late", func() int { defer r.heard.hear(write()); return reads(1) }, false},
		{"a write that was announced before it was seen", func() int { r.heard.hear(log.Last + 1); defer write(); return reads(1) }, false},
		{"a write that was not announced", func() int { write(); return 0 }, true},
		{"such a write, and another one", func() int { write(); r.heard.hear(write()); return 0 }, true},
		{"a time without a leader", func() int { log.Led = false; defer func() { log.Led = true }(); return reads(1) }, true},
		{"a new stream", func() int { log.Last = 1; return 0 }, true},
		{"a write to that one", func() int { r.heard.hear(write()); return 0 }, false},
		{"a pass that failed", func() int { r.repeat(); return 0 }, true},
		{"a long time of announced writes", func() (n int) {
			for range quietFor {
				r.heard.hear(write())
				n += reads(1)
			}
			return n
		}, true},
	} {
		if n := step.change() + reads(after); (n > 0) != step.again {
			t.Errorf("after %s it is read %d times", step.name, n)
		}
	}
}

func TestFiguresFollowAQueueThatIsAwakeOnlyBetweenTwoPasses(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	nodes := threeNodes(t, p)
	queue, group := newQueue(t, nodes[0], p, dms.NewQueue{Name: "rare", Keep: dms.KeepUnread})
	await := func(groups int, floor uint64) {
		t.Helper()
		enginetest.Wait(t, func() string {
			all, err := nodes[1].Figures(t.Context(), p.ID, readLogs(t, p.ID))
			if err != nil || len(all) != 1 || all[0].Name != "rare" || len(all[0].Groups) != groups || all[0].Groups[0].Floor != floor {
				return fmt.Sprintf("the figures are %+v, %v; want %d groups at %d", all, err, groups, floor)
			}
			return ""
		})
	}
	await(1, 0)
	more, err := nodes[0].CreateGroups(t.Context(), queue, []string{"more"})
	if err != nil {
		t.Fatal(err)
	}
	await(2, 0)
	if err := nodes[0].DeleteGroup(t.Context(), more[0].Ref); err != nil {
		t.Fatal(err)
	}
	for floor := range uint64(2) {
		send(t, nodes[0], queue, "a")
		acknowledge(t, nodes[0], group, dms.Live, acks(receiveExactly(t, nodes[0], group, 1)), 1)
		awaitSleep(t, nodes[0], queue)
		await(1, floor+1)
	}
}
