package home

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/mapping/line"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"
)

// A home that has been replaced cannot store anything any more, and its callers are served by
// the other one.
func TestAReplacedHomeStoresNothing(t *testing.T) {
	a, b := twoNodes(t, dms.NewQueue{Mode: dms.FIFO})
	a.send(t, "a", "b")
	first := a.consume(t, 1, 5*time.Second)
	b.takeOver(t)
	a.settle(t, first, 0)
	if a.HomeOf(a.q.Ref.Queue) != nil {
		t.Error("the first node still takes itself for the home")
	}
	if got := a.consume(t, 10, 10*time.Second).bodies(); !slices.Equal(got, []string{"b"}) {
		t.Errorf("then came %v", got)
	}
}

// takeOver makes a node the home, as after a silence of the other one.
func (s testNode) takeOver(t *testing.T) {
	t.Helper()
	o := s.searchOf(s.q.Ref.Queue)
	if err := o.turn.Take(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer o.turn.End()
	o.opensHere.Store(true)
	defer o.opensHere.Store(false)
	if err := s.register(s.open(t)); err != nil {
		t.Fatal(err)
	}
}

// open opens a home that requests do not find yet.
func (s testNode) open(t *testing.T) *Home {
	t.Helper()
	last, seq, err := s.latestPage(t.Context(), s.q.Ref.Queue)
	if err != nil {
		t.Fatal(err)
	}
	h, err := s.openHome(t.Context(), s.q, last, seq)
	if err != nil {
		t.Fatal(err)
	}
	return h
}

func TestAHomeThatEndsWhileItOpensIsNotAsked(t *testing.T) {
	a, _ := twoNodes(t, dms.NewQueue{Mode: dms.Normal})
	a.send(t, "a")
	h := a.open(t)
	h.end(errReplaced)
	if a.register(h) == nil || a.HomeOf(a.q.Ref.Queue) == h {
		t.Fatal("requests find a home that has ended")
	}
	if got := a.consume(t, 1, 5*time.Second).bodies(); !slices.Equal(got, []string{"a"}) {
		t.Errorf("then came %v", got)
	}
}

// Others take over at once when nobody answers them under the name of the home. It may still reach the storage and its clients.
func TestAHomeThatOthersDidNotFindHandsOutNothingThatIsSettled(t *testing.T) {
	a, b := twoNodes(t, dms.NewQueue{Mode: dms.Normal})
	a.send(t, "a", "b", "c")
	a.settle(t, a.consume(t, 1, 5*time.Second), 0) // it has just stored something
	b.takeOver(t)
	b.settle(t, b.consume(t, 2, 5*time.Second), 0)
	if got := a.consume(t, 2, time.Second).bodies(); len(got) > 0 {
		t.Errorf("%v came after it was settled", got)
	}
}

// The journal stays small, and a snapshot says as much as the pages it replaces.
func TestASnapshotReplacesPages(t *testing.T) {
	a, b := twoNodes(t, dms.NewQueue{Mode: dms.Normal})
	a.send(t, "a", "b", "c")
	left := a.consume(t, 3, 5*time.Second)
	a.settle(t, left, 0)
	h := a.HomeOf(a.q.Ref.Queue)
	h.mu.Lock()
	h.journal.since = 2 * leastSince // as after much work
	h.mu.Unlock()
	a.settle(t, left, 1)
	enginetest.Wait(t, func() string {
		pages, err := a.Count(t.Context(), layout.GroupsStream, layout.JournalPrefix+layout.QueueToken(a.q.Ref.Queue), 1)
		if err != nil || pages > 2 {
			return fmt.Sprintf("%d pages, %v", pages, err)
		}
		return ""
	})
	a.end()
	b.settle(t, left, 2)
	l, err := Ask(t.Context(), b.Homes, b.q, ToTellProgress, ProgressRequest{Group: b.group, Kind: dms.Live})
	if err != nil || l.Floor != 3 {
		t.Errorf("the next home has settled %d of 3: %v", l.Floor, err)
	}
}

// What a home has in hand stays so when it lets go, and who waits there is served.
func TestWhoWaitsAtAHomeThatLetsGoIsServed(t *testing.T) {
	a, b := twoNodes(t, dms.NewQueue{Mode: dms.Normal})
	a.send(t, "held")
	held := a.consume(t, 1, 5*time.Second)
	polled := make(chan []string, 1)
	go func() { polled <- b.consume(t, 1, 30*time.Second).bodies() }()
	h := a.HomeOf(a.q.Ref.Queue)
	enginetest.Wait(t, func() string {
		h.mu.Lock()
		defer h.mu.Unlock()
		if !h.hasPolls() {
			return "nobody waits"
		}
		return ""
	})
	h.letGo((*Home).hasPolls)
	enginetest.Wait(t, func() string {
		if a.HomeOf(a.q.Ref.Queue) == h {
			return "it is still the home"
		}
		return ""
	})
	b.send(t, "new")
	if d := cmp.Diff([]string{"new"}, <-polled); d != "" {
		t.Errorf("the poll got (-want +got):\n%s", d)
	}
	b.settle(t, held, 0)
}

// A group that has as much in hand as it may is told so, and not that there is nothing.
func TestAPollOfACrowdedGroupIsToldSo(t *testing.T) {
	a, _ := twoNodes(t, dms.NewQueue{Mode: dms.Normal})
	if got := a.consume(t, 1, time.Second).bodies(); len(got) > 0 {
		t.Fatalf("an empty queue gives %v", got)
	}
	a.send(t, "a")
	h := a.HomeOf(a.q.Ref.Queue)
	h.mu.Lock()
	v, now := h.group(a.group).line(dms.Live), time.Now()
	for seq := uint64(1); seq <= line.MaxKnown; seq++ {
		v.Read(seq, 0, true)
		v.Lease(seq, now.UnixMilli(), now.Add(time.Minute).UnixMilli(), []uint64{seq})
	}
	h.mu.Unlock()
	batch := RandomBatch()
	_, err := Ask(t.Context(), a.Homes, a.q, ToConsume, ConsumeRequest{
		Group: a.group, Kind: dms.Live, Batch: batch[:], Most: 1, Wait: time.Second, AckWait: time.Minute, Labels: line.Labels{Chosen: 1},
	})
	if !errors.Is(err, &dms.Error{Code: dms.ConsumeFailed}) {
		t.Errorf("the poll ends with %v", err)
	}
}

// A message that is stored while the home finds that there is none does not wait for the next look.
func TestNewsDuringAReadingAreNotMissed(t *testing.T) {
	a, _ := twoNodes(t, dms.NewQueue{Mode: dms.Normal})
	if got := a.consume(t, 1, 100*time.Millisecond).bodies(); len(got) > 0 {
		t.Fatalf("an empty queue gives %v", got)
	}
	h := a.HomeOf(a.q.Ref.Queue)
	h.mu.Lock()
	v, begun := h.group(a.group).line(dms.Live), time.Now()
	if v.endSeen.IsZero() {
		t.Error("the home has not found out that the queue is empty")
	}
	h.mu.Unlock()
	a.send(t, "new")
	h.mu.Lock()
	v.noteEnd(begun)
	h.mu.Unlock()
	if got := a.consume(t, 1, recheck-time.Second).bodies(); !slices.Equal(got, []string{"new"}) {
		t.Errorf("before the next look comes %v", got)
	}
}

// However often it is extended, a delivery ends twelve hours after it was handed out.
func TestADeliveryIsNotHeldForEver(t *testing.T) {
	a, _ := twoNodes(t, dms.NewQueue{Mode: dms.Normal})
	a.send(t, "held")
	a.consume(t, 1, 5*time.Second)
	h, now := a.HomeOf(a.q.Ref.Queue), time.Now()
	h.mu.Lock()
	h.group(a.group).line(dms.Live).Apply(line.Op{Do: "lease", Batch: 7, Seqs: []uint64{1}, At: now.Add(-11 * time.Hour).UnixMilli(), Until: now.Add(time.Hour).UnixMilli()})
	h.mu.Unlock()
	for wait, want := range map[time.Duration]bool{30 * time.Minute: true, 2 * time.Hour: false} {
		out, err := Ask(t.Context(), a.Homes, a.q, ToExtend, ExtendRequest{Group: a.group, Kind: dms.Live, Until: []int64{now.Add(wait).UnixMilli()}, All: []Delivery{
			{Batch: []byte{7: 7}, Seq: 1, Until: now.Add(time.Hour).UnixMilli(), Success: true},
		}})
		if err != nil || (out.Refused[0].Error() == nil) != want {
			t.Errorf("%v more after eleven hours: %v, %v", wait, out.Refused, err)
		}
	}
}

// loseOf loses a question, or the answer, when one of the two is put into the channel.
func loseOf(t *testing.T, a testNode) chan<- string {
	t.Helper()
	lose := make(chan string, 1)
	if err := a.n.questionSub.Unsubscribe(); err != nil {
		t.Fatal(err)
	}
	var err error
	a.n.questionSub, err = a.n.otherNodes.Conn.Subscribe(nodePrefix+a.n.Name(), func(m *nats.Msg) {
		what := ""
		if m.Header.Get(askTopic) != "" {
			select {
			case what = <-lose:
			default:
			}
		}
		switch what {
		case "question":
			return
		case "answer":
			m.Reply = "node.nobody"
		}
		a.n.answer(m)
	})
	if err != nil {
		t.Fatal(err)
	}
	return lose
}

// A question that is lost on its way to the home, or whose answer is, is asked again soon and does no
// more than the first time.
func TestWhatNobodyHeardIsAskedAgain(t *testing.T) {
	a, b := twoNodes(t, dms.NewQueue{Mode: dms.Normal})
	a.send(t, "1", "2", "3", "4", "5")
	a.settle(t, a.consume(t, 1, 5*time.Second), 0) // it is the home from now on
	lose := loseOf(t, a)
	var got []string
	for _, what := range []string{"question", "answer"} {
		lose <- what
		held := b.consume(t, 1, 20*time.Second)
		got = append(got, held.bodies()...)
		lose <- what
		b.settle(t, held, 0)
	}
	if len(lose) > 0 {
		t.Error("nothing was lost")
	}
	if d := cmp.Diff([]string{"2", "3"}, got); d != "" {
		t.Errorf("messages (-want +got):\n%s", d)
	}
	if a.HomeOf(a.q.Ref.Queue) == nil {
		t.Error("the home has changed")
	}
}

// A node that ends while it is asked whether it is the home says nothing. Only who asks again hears that nobody listens.
func TestAHomeIsAskedAgainWhetherItIsThere(t *testing.T) {
	a, b := twoNodes(t, dms.NewQueue{Mode: dms.Normal})
	const node = "deaf-at-first"
	conn, lost := a.n.otherNodes.Conn, false
	sub, err := conn.Subscribe(nodePrefix+node, func(m *nats.Msg) {
		if lost {
			_ = m.Respond(nil) // or the test fails
		}
		lost = true
	})
	if err != nil {
		t.Fatal(err)
	}
	enginetest.Wait(t, func() string { // the other member has to hear of the subscription
		if !b.answersAsHome(t.Context(), node, b.q.Ref.Queue) {
			if n, _ := sub.Delivered(); n == 0 {
				return "nobody listens"
			}
			t.Error("the question was not asked again")
		}
		return ""
	})
	if err := sub.Unsubscribe(); err != nil {
		t.Error(err)
	}
}

// A question whose answer is late or lost has the answer of the first time when it is asked again.
func TestWhatIsAskedAgainIsDoneOnce(t *testing.T) {
	a, b := twoNodes(t, dms.NewQueue{Mode: dms.FIFO})
	a.send(t, "1", "2")
	a.settle(t, a.consume(t, 2, 5*time.Second), 0, 1)
	lose := loseOf(t, a)
	lose <- "answer"
	moved := make(chan error, 1)
	go func() {
		_, err := Ask(t.Context(), b.Homes, b.q, ToMove, MoveRequest{Group: b.group, Kind: dms.Live, Seq: 1})
		moved <- err
	}()
	h := a.HomeOf(a.q.Ref.Queue)
	enginetest.Wait(t, func() string {
		h.mu.Lock()
		defer h.mu.Unlock()
		if h.group(a.group).line(dms.Live).Gen() == 0 {
			return "the group has not moved"
		}
		return ""
	})
	a.settle(t, a.consume(t, 1, 5*time.Second), 0)
	if err := <-moved; err != nil {
		t.Fatal(err)
	}
	got := a.consume(t, 1, 5*time.Second)
	if !slices.Equal(got.bodies(), []string{"2"}) {
		t.Errorf("after the move, and a message that was settled before its answer, comes %v", got.bodies())
	}
	lose <- "answer"
	out, err := Ask(t.Context(), b.Homes, b.q, ToSettle, SettleRequest{Group: b.group, Kind: dms.Live, All: []Delivery{
		{Batch: got.batch, Seq: got.Messages[0].Seq, Gen: got.Gen, Until: time.Now().Add(time.Minute).UnixMilli(), Release: true},
	}})
	if err != nil || out.Settled != 0 || out.Refused[0] != notRefused {
		t.Errorf("a message that was given back: %+v, %v", out, err)
	}
	if len(lose) > 0 {
		t.Error("nothing was lost")
	}
}

// That a settlement is asked for again does not make a handle good that had ended when it was asked for first.
func TestAnExpiredHandleStaysExpiredWhenItIsAskedForAgain(t *testing.T) {
	a, _ := twoNodes(t, dms.NewQueue{Mode: dms.Normal})
	a.send(t, "held")
	got := a.consume(t, 1, 5*time.Second)
	ended := time.Now().Add(-time.Second).UnixMilli()
	for ago, good := range map[time.Duration]bool{0: false, 2 * time.Second: true} {
		out, err := Ask(t.Context(), a.Homes, a.q, ToSettle, SettleRequest{Group: a.group, Kind: dms.Live, Again: true, Ago: ago, All: []Delivery{
			{Batch: got.batch, Seq: got.Messages[0].Seq, Gen: got.Gen, Until: ended, Success: true},
		}})
		if err != nil || (out.Refused[0].Error() == nil) != good {
			t.Errorf("asked for first %v ago: %+v, %v", ago, out, err)
		}
	}
}

// Nor does it fail what was settled.
func TestWhatWasSettledCannotFailWhenThatIsAskedForAgain(t *testing.T) {
	for _, mode := range []dms.Mode{dms.Normal, dms.FIFO} {
		a, _ := twoNodes(t, dms.NewQueue{Mode: mode})
		a.send(t, "settled")
		got := a.consume(t, 1, 5*time.Second)
		a.settle(t, got, 0)
		out, err := Ask(t.Context(), a.Homes, a.q, ToSettle, SettleRequest{Group: a.group, Kind: dms.Live, Again: true, All: []Delivery{
			{Batch: got.batch, Seq: got.Messages[0].Seq, Gen: got.Gen, Until: time.Now().Add(time.Minute).UnixMilli()},
		}})
		if err != nil || out.Refused[0] != usedBefore {
			t.Errorf("%s: %+v, %v", mode, out, err)
		}
	}
}

// A failure that is asked for again is confirmed only if it has counted. A home that was replaced before it could store
// its delivery has not stored the failure either.
func TestAFailureThatNoHomeHasStoredIsNotConfirmed(t *testing.T) {
	a, _ := twoNodes(t, dms.NewQueue{Mode: dms.Normal})
	a.send(t, "fails")
	got := a.consume(t, 1, 5*time.Second)
	fail := func(batch []byte, count uint32) refused {
		out, err := Ask(t.Context(), a.Homes, a.q, ToSettle, SettleRequest{Group: a.group, Kind: dms.Live, Again: true, All: []Delivery{
			{Batch: batch, Seq: got.Messages[0].Seq, Count: count, Gen: got.Gen, Until: got.Deadline},
		}})
		if err != nil {
			t.Fatal(err)
		}
		return out.Refused[0]
	}
	unstored := RandomBatch()
	if fail(unstored[:], 1) == notRefused {
		t.Error("it is confirmed while somebody else has the message")
	}
	for range 2 {
		if why := fail(got.batch, 1); why != notRefused {
			t.Errorf("the failure that counts is refused: %v", why.Error())
		}
	}
	if fail(unstored[:], 2) == notRefused {
		t.Error("it is confirmed while the message waits")
	}
}

// A home that does not know a delivery takes its handle, unless the message has failed since.
func TestAFailureCountsAlsoWhereItsDeliveryIsNotKnown(t *testing.T) {
	a, _ := twoNodes(t, dms.NewQueue{Mode: dms.Normal})
	a.send(t, "fails")
	got := a.consume(t, 1, 5*time.Second)
	settle := func(d Delivery) refused {
		d.Seq, d.Gen, d.Until = got.Messages[0].Seq, got.Gen, got.Deadline
		out, err := Ask(t.Context(), a.Homes, a.q, ToSettle, SettleRequest{Group: a.group, Kind: dms.Live, Each: true, All: []Delivery{d}})
		if err != nil {
			t.Fatal(err)
		}
		return out.Refused[0]
	}
	if why := settle(Delivery{Batch: got.batch, Count: 1}); why != notRefused {
		t.Fatalf("the failure is refused: %v", why.Error())
	}
	unknown := []byte{7: 7}
	if settle(Delivery{Batch: unknown, Count: 1, Success: true}) == notRefused {
		t.Error("the delivery that has failed is settled")
	}
	if why := settle(Delivery{Batch: unknown, Count: 2, Success: true}); why != notRefused {
		t.Errorf("the one after it is refused: %v", why.Error())
	}
}

// A request that a home was never asked is not taken for one that was carried out.
func TestARequestThatNoHomeHasHeardIsNew(t *testing.T) {
	for _, nodeStops := range []bool{false, true} {
		a, b := twoNodes(t, dms.NewQueue{Mode: dms.FIFO})
		a.send(t, "given back")
		first := a.consume(t, 1, 5*time.Second)
		settle := func(got ...taken) (verdicts, error) {
			w := SettleRequest{Group: b.group, Kind: dms.Live}
			for i, g := range got {
				w.All = append(w.All, Delivery{Batch: g.batch, Seq: g.Messages[0].Seq, Gen: g.Gen, Until: g.Deadline, Success: i > 0, Release: i == 0})
			}
			return Ask(t.Context(), b.Homes, b.q, ToSettle, w)
		}
		if out, err := settle(first); err != nil || out.Refused[0] != notRefused {
			t.Fatalf("the message is not taken back: %+v, %v", out, err)
		}
		second := a.consume(t, 1, 5*time.Second)
		a.end()
		if nodeStops {
			a.n.StopAnswering()
			enginetest.Wait(t, func() string {
				if _, err := b.n.otherNodes.Conn.Request(nodePrefix+a.n.Name(), nil, time.Second); !errors.Is(err, nats.ErrNoResponders) {
					return fmt.Sprintf("the node seems to be there: %v", err)
				}
				return ""
			})
		}
		if out, err := settle(first, second); err != nil || out.Refused[0] == notRefused {
			t.Errorf("the handle that was used is taken again: %+v, %v", out, err)
		}
	}
}
