package coordinator

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/journal"
)

// journalEnd returns the last page of the queue's journal.
func (s testNode) journalEnd(t *testing.T) journal.Page {
	t.Helper()
	last, _, err := s.lastPage(t.Context(), s.q.Ref.Queue)
	if err != nil {
		t.Fatal(err)
	}
	return last
}

// makeQuiet puts the coordinator into the state that it has after a long time without messages.
func (c *Coordinator) makeQuiet() {
	c.locked(func() { c.lastWrite, c.space.floorRaised = time.Time{}, time.Time{} })
}

// A starved machine can miss recordWait, so each case repeats until one message takes the intended path.
func TestQuietQueueWritesOnlyLeaseAndAcknowledgement(t *testing.T) {
	t.Parallel()
	deleteMessage := func(s testNode, t *testing.T, g receivedBatch, _ ...int) {
		use := UseRequest{Group: s.group, Kind: domain.Live, All: []Use{{Batch: g.batch, Seq: g.Messages[0].Seq, Gen: g.Gen, Delete: true}}}
		if _, err := Call(t.Context(), s.Manager, s.q, MethodApplyHandles, use); err != nil {
			t.Fatal(err)
		}
	}
	for name, tc := range map[string]struct {
		mode   domain.Mode
		groups int
		settle func(testNode, *testing.T, receivedBatch, ...int)
	}{
		"standard":   {domain.Normal, 1, testNode.settle},
		"FIFO":       {domain.FIFO, 1, testNode.settle},
		"SQS":        {domain.Normal, 1, deleteMessage},
		"two groups": {domain.Normal, 2, testNode.settle},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, other := twoNodes(t, domain.NewQueue{Mode: tc.mode, Keep: domain.KeepUnread})
			groups := []testNode{a}
			if tc.groups == 2 {
				groups = append(groups, a.addGroup(t))
			}
			a.takeOver(t)
			c := a.CoordinatorOf(a.q.Ref.Queue)
			enginetest.Wait(t, func() string {
				before := a.journalEnd(t).Number
				a.send(t, "message")
				var seq uint64
				for _, g := range groups {
					if retained := c.RetainedRange(); seq > 0 && retained.Removed >= seq {
						t.Fatalf("message %d was removed before the last group received it", seq)
					}
					c.makeQuiet()
					got := g.consume(t, 1, 5*time.Second)
					tc.settle(g, t, got, 0)
					seq = got.Messages[0].Seq
				}
				last := other.journalEnd(t)
				if pages := last.Number - before; pages != uint64(2*tc.groups) || last.RetainedRange.Removed != seq {
					return fmt.Sprintf("message %d took %d pages, and the last has the extent %+v", seq, pages, last.RetainedRange)
				}
				return ""
			})
		})
	}
}

func TestRemovalBeforeWriteSparesGroupMissingFromCachedRecord(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.Normal, Keep: domain.KeepUnread})
	a.send(t, "1")
	got := a.consume(t, 1, 5*time.Second)
	late := b.addGroup(t)
	a.settle(t, got, 0)
	if bodies := late.consume(t, 1, 5*time.Second).bodies(); len(bodies) != 1 {
		t.Errorf("the group that was created before the acknowledgement gets %v", bodies)
	}
}

func TestPurgesScaleWithFreedBytes(t *testing.T) {
	t.Parallel()
	const window = 100 * time.Millisecond // the shortest that JetStream allows
	for name, tc := range map[string]struct {
		size           int
		sinceLastPurge time.Duration
		purges         bool
	}{
		"small, soon after a purge":     {10, -time.Hour, false},
		"small, a window after a purge": {10, window, true},
		"large, soon after a purge":     {purgeBytes / 2, -time.Hour, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, _ := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
			// Send first: a publish that is retried after the short deduplication window would be stored twice.
			body := strings.Repeat("x", tc.size)
			a.send(t, body, body)
			info, err := a.Store.Streams.StreamInfo(t.Context(), a.q.Ref.Queue, nil)
			if err == nil {
				info.Config.Duplicates = window
				_, err = a.Store.JS.UpdateStream(t.Context(), info.Config)
			}
			if err != nil {
				t.Fatal(err)
			}
			a.takeOver(t)
			c := a.CoordinatorOf(a.q.Ref.Queue)
			state := &c.space.remover
			c.locked(func() {
				c.space.running = true // the test runs the purges instead of the rounds
				c.removeThrough(2, groupstate.Skipped)
			})
			state.lastPurge, state.removals.old = time.Now().Add(-tc.sinceLastPurge), 2
			enginetest.Wait(t, func() string {
				if info, err := a.Store.Streams.StreamInfo(t.Context(), a.q.Ref.Queue, nil); err != nil || time.Since(info.State.LastTime) < 2*window {
					return fmt.Sprint("the messages are within the window: ", err)
				}
				return ""
			})
			if err := c.purgeRemoved(t.Context()); err != nil {
				t.Fatal(err)
			}
			info, err = a.Store.Streams.StreamInfo(t.Context(), a.q.Ref.Queue, nil)
			if purged := info.State.Msgs == 0; err != nil || purged != tc.purges {
				t.Errorf("the stream has %d messages: %v", info.State.Msgs, err)
			}
			if c.hasPendingWork() == tc.purges {
				t.Errorf("the coordinator has pending work: %t", tc.purges)
			}
		})
	}
}
