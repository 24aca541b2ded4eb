package coordinator

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/journal"
	"dms/mapping/schema"
	"dms/tenancy/base/errcode"

	"github.com/google/go-cmp/cmp"
)

// The callers of the replaced coordinator are served by its successor.
func TestReplacedCoordinatorCannotWrite(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.FIFO})
	a.send(t, "a", "b")
	first := a.consume(t, 1, 5*time.Second)
	b.takeOver(t)
	a.settle(t, first, 0)
	if a.CoordinatorOf(a.q.Ref.Queue) != nil {
		t.Error("the first node is still the coordinator")
	}
	if got := a.consume(t, 10, 10*time.Second).bodies(); !slices.Equal(got, []string{"b"}) {
		t.Errorf("then received %v", got)
	}
}

// takeOver makes the node the coordinator, as if the other one had been silent.
func (s testNode) takeOver(t *testing.T) {
	t.Helper()
	l := s.lookupOf(s.q.Ref.Queue)
	if err := l.turn.Take(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer l.turn.End()
	l.takingOver.Store(true)
	defer l.takingOver.Store(false)
	if err := s.register(s.open(t)); err != nil {
		t.Fatal(err)
	}
}

// open opens a coordinator without registering it.
func (s testNode) open(t *testing.T) *Coordinator {
	t.Helper()
	last, seq, err := s.lastPage(t.Context(), s.q.Ref.Queue)
	if err != nil {
		t.Fatal(err)
	}
	c, err := s.openCoordinator(t.Context(), s.q, last, seq)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestCoordinatorThatEndsWhileOpeningIsNotRegistered(t *testing.T) {
	t.Parallel()
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	a.send(t, "a")
	c := a.open(t)
	c.end(journal.ErrFenced)
	if a.register(c) == nil || a.CoordinatorOf(a.q.Ref.Queue) == c {
		t.Fatal("an ended coordinator is registered")
	}
	if got := a.consume(t, 1, 5*time.Second).bodies(); !slices.Equal(got, []string{"a"}) {
		t.Errorf("then received %v", got)
	}
}

// Other nodes take over at once if they cannot reach the coordinator. It may still reach storage and its clients.
func TestUnreachableCoordinatorDoesNotRedeliverSettledMessages(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	a.send(t, "a", "b", "c")
	a.settle(t, a.consume(t, 1, 5*time.Second), 0) // the coordinator has just written
	b.takeOver(t)
	b.settle(t, b.consume(t, 2, 5*time.Second), 0)
	if got := a.consume(t, 2, time.Second).bodies(); len(got) > 0 {
		t.Errorf("%v was received after it was settled", got)
	}
}

// The journal stays small, and a snapshot holds the same state as the pages that it replaces.
func TestASnapshotReplacesPages(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	a.send(t, "a", "b", "c")
	left := a.consume(t, 3, 5*time.Second)
	a.settle(t, left, 0)
	c := a.CoordinatorOf(a.q.Ref.Queue)
	grown := make(chan error, 1)
	c.flush(func(error) { // runs on the writer's goroutine
		large := map[string][]groupstate.Op{journal.StateName(a.group, domain.Dead): {groupstate.Failures(1, 1, 1, strings.Repeat("x", 64<<10))}}
		grown <- c.journal.Write(t.Context(), large, journal.Page{Pending: true})
	})
	if err := <-grown; err != nil {
		t.Fatal(err)
	}
	a.settle(t, left, 1)
	enginetest.Wait(t, func() string {
		pages, err := a.Store.Account.Count(t.Context(), schema.GroupsStream, schema.JournalPrefix+schema.QueueToken(a.q.Ref.Queue), 1)
		if err != nil || pages > 2 {
			return fmt.Sprintf("%d pages, %v", pages, err)
		}
		return ""
	})
	a.end()
	b.settle(t, left, 2)
	p, err := Call(t.Context(), b.Manager, b.q, MethodProgress, ProgressRequest{Group: b.group, Kind: domain.Live})
	if err != nil || p.Floor != 3 {
		t.Errorf("the successor has settled %d of 3: %v", p.Floor, err)
	}
}

// In-flight messages also stay in flight.
func TestWaitingPollSurvivesHandover(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	a.send(t, "held")
	inFlight := a.consume(t, 1, 5*time.Second)
	polled := make(chan []string, 1)
	go func() { polled <- b.consume(t, 1, 30*time.Second).bodies() }()
	c := a.CoordinatorOf(a.q.Ref.Queue)
	enginetest.Wait(t, func() string {
		c.mu.Lock()
		defer c.mu.Unlock()
		if !c.hasPolls() {
			return "no poll waits"
		}
		return ""
	})
	c.handOverIf((*Coordinator).hasPolls)
	enginetest.Wait(t, func() string {
		if a.CoordinatorOf(a.q.Ref.Queue) == c {
			return "the coordinator has not ended"
		}
		return ""
	})
	b.send(t, "new")
	if d := cmp.Diff([]string{"new"}, <-polled); d != "" {
		t.Errorf("the poll got (-want +got):\n%s", d)
	}
	b.settle(t, inFlight, 0)
}

// A group at its limit of in-flight messages returns an error, and not an empty response. The next poll after a call that
// makes room does not.
func TestPollFailsAtInFlightLimit(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	if got := a.consume(t, 1, time.Second).bodies(); len(got) > 0 {
		t.Fatalf("an empty queue gives %v", got)
	}
	a.send(t, "a")
	c := a.CoordinatorOf(a.q.Ref.Queue)
	c.mu.Lock()
	buf, now := c.group(a.group).buffer(domain.Live), time.Now()
	var seqs []uint64
	for seq := uint64(1); seq <= groupstate.MaxKnown; seq++ {
		buf.Read(seq, 0, true, 0)
		seqs = append(seqs, seq)
	}
	for part := range slices.Chunk(seqs, domain.MaxBulkReceive) {
		buf.Lease(0, part[0], now.UnixMilli(), now.Add(time.Minute).UnixMilli(), part)
	}
	c.mu.Unlock()
	wantAtLimit := func(when string, want bool) {
		t.Helper()
		batch := NewBatchID()
		_, err := Call(t.Context(), b.Manager, b.q, MethodReceive, ConsumeRequest{
			Group: a.group, Kind: domain.Live, Batch: batch, Limit: 1, AckWait: time.Minute, TagFilter: groupstate.TagFilter{Revision: 1},
		})
		if want && !errors.Is(err, &errcode.Error{Code: errcode.ConsumeFailed}) || !want && err != nil {
			t.Errorf("%s: the poll ends with %v", when, err)
		}
	}
	use := func(u Use) {
		t.Helper()
		u.Batch = BatchIDOf([16]byte{7: 1})
		if out, err := Call(t.Context(), a.Manager, a.q, MethodApplyHandles, UseRequest{Group: a.group, Kind: domain.Live, All: []Use{u}}); err != nil || out.Rejected[0] != accepted {
			t.Fatal(out, err)
		}
	}
	wantAtLimit("at the limit", true)
	use(Use{Seq: 1})
	wantAtLimit("after a release", false)
	wantAtLimit("after the redelivery", true)
	use(Use{Seq: 2, Delete: true})
	wantAtLimit("after a deletion", false)
	a.withLine(func(buf *readBuffer) {
		buf.Read(groupstate.MaxKnown+1, 0, true, 0)
		buf.Lease(0, groupstate.MaxKnown+1, now.UnixMilli(), now.Add(time.Minute).UnixMilli(), []uint64{groupstate.MaxKnown + 1})
	})
	wantAtLimit("after another delivery", true)
	a.seekTo(t, 1)
	wantAtLimit("after a seek", false)
}

// A message that is stored while a read finds none must not wait for the periodic check.
func TestAnnouncementDuringReadIsNotMissed(t *testing.T) {
	t.Parallel()
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	if got := a.consume(t, 1, 100*time.Millisecond).bodies(); len(got) > 0 {
		t.Fatalf("an empty queue gives %v", got)
	}
	c := a.CoordinatorOf(a.q.Ref.Queue)
	c.mu.Lock()
	buf, started := c.group(a.group).buffer(domain.Live), time.Now()
	if buf.end.reachedAt.IsZero() {
		t.Error("the coordinator has not found out that the queue is empty")
	}
	c.mu.Unlock()
	a.send(t, "new")
	c.mu.Lock()
	buf.end.recordEmptyRead(started)
	c.mu.Unlock()
	if got := a.consume(t, 1, recheck-time.Second).bodies(); !slices.Equal(got, []string{"new"}) {
		t.Errorf("before the periodic check, received %v", got)
	}
}

// However often it is extended, a delivery expires after twelve hours.
func TestExtensionIsLimitedToTwelveHours(t *testing.T) {
	t.Parallel()
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	a.send(t, "held")
	a.consume(t, 1, 5*time.Second)
	c, now := a.CoordinatorOf(a.q.Ref.Queue), time.Now()
	c.mu.Lock()
	c.group(a.group).buffer(domain.Live).Apply(groupstate.Op{Do: "lease", Batch: 7, Seqs: []uint64{1}, At: now.Add(-11 * time.Hour).UnixMilli(), Until: now.Add(time.Hour).UnixMilli()})
	c.mu.Unlock()
	for wait, want := range map[time.Duration]bool{30 * time.Minute: true, 2 * time.Hour: false} {
		out, err := Call(t.Context(), a.Manager, a.q, MethodExtend, ExtendRequest{Group: a.group, Kind: domain.Live, Until: []int64{now.Add(wait).UnixMilli()}, All: []Delivery{
			{Batch: BatchIDOf([16]byte{7: 7}), Seq: 1, Until: now.Add(time.Hour).UnixMilli(), Success: true},
		}})
		if err != nil || (out.Rejected[0].Error() == nil) != want {
			t.Errorf("%v more after eleven hours: %v, %v", wait, out.Rejected, err)
		}
	}
}
