package mapping

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dms/mapping/browse"
	"dms/mapping/domain"
	"dms/mapping/filter"
	"dms/mapping/schema"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/testkit"

	"github.com/google/go-cmp/cmp"
)

// Acknowledged dead letters remain in the stream, but no longer count as dead letters.
func TestAcknowledgedDeadLettersAreExcluded(t *testing.T) {
	t.Parallel()
	modes(t, func(t *testing.T, mode domain.Mode) {
		f := newFixture(t, domain.NewQueue{Mode: mode, MaxConsumeCount: 1})
		send(t, f.b, f.queue, "a", "b", "c", "d")
		deadLetterNext(t, f.b, f.group, 4)
		letters := peekAll(t, f.b, f.queue, domain.Peek{Source: domain.InDead, Limit: 10})
		var places []uint64
		for _, m := range letters {
			places = append(places, m.Sequence)
		}
		s, q := f.opened(t)
		all, err := filter.Compile(domain.Search{})
		if err != nil {
			t.Fatal(err)
		}
		job := &redrive{s: s, q: q, ref: f.group, wanted: all}
		if err := job.measure(t.Context()); err != nil {
			t.Fatal(err)
		}

		acknowledge(t, f.b, f.group, domain.Dead, acks(receive(t, f.b, f.group, dead(2, 10*time.Second))), 2)
		left := peekedBodies(letters[2:])

		chosen, err := job.choose(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		var moved []string
		for _, c := range chosen {
			m, _ := browse.InDead(c)
			moved = append(moved, peekedBodies([]domain.Peeked{m})...)
		}
		if d := cmp.Diff(left, moved); d != "" {
			t.Errorf("a job that had begun before moves (-want +got):\n%s", d)
		}
		for _, p := range []domain.Peek{{}, {Group: f.group.Group}, {Newest: true}, {Search: domain.Search{Filter: "true"}}} {
			p.Source, p.Limit = domain.InDead, 10
			got := peekedBodies(peekAll(t, f.b, f.queue, p))
			if p.Newest {
				slices.Reverse(got)
			}
			if d := cmp.Diff(left, got); d != "" {
				t.Errorf("%+v lists (-want +got):\n%s", p, d)
			}
		}
		for _, r := range []domain.Redrive{{}, {Sequences: places}, {Search: domain.Search{Filter: "true"}}} {
			r.Target, r.DryRun = domain.ToGroup, true
			if j, err := f.b.Redrive(t.Context(), f.group, r); err != nil || j.Moved != 2 || j.Total != 2 {
				t.Errorf("a dry run of %+v is %+v, %v; want 2 of 2", r, j, err)
			}
		}
		for i, m := range letters {
			want := domain.Settled
			if i >= 2 {
				want = domain.DeadLettered
			}
			h, err := f.b.Message(t.Context(), f.queue, m.Dead.Sequence)
			if err != nil || h.Groups[0].State != want {
				t.Errorf("the message of dead letter %d is %+v, %v; want %s", i, h.Groups, err, want)
			}
		}
		for _, p := range []domain.Purge{{DryRun: true}, {Group: f.group.Group}} {
			p.Source = domain.InDead
			if n, err := f.b.Purge(t.Context(), f.queue, p); err != nil || n != 2 {
				t.Errorf("%+v throws %d away, %v; want 2", p, n, err)
			}
		}
	})
}

// The dead letters of a FIFO queue keep the queue's order, whether failures are reported individually or as a batch.
func TestDeadLettersOfOneRequestAreInOrder(t *testing.T) {
	t.Parallel()
	for _, alone := range []bool{false, true} {
		f := newFixture(t, domain.NewQueue{Mode: domain.FIFO, MaxConsumeCount: 1})
		send(t, f.b, f.queue, "a", "b", "c")
		as := acks(receiveExactly(t, f.b, f.group, 3), false, false, false)
		as[1], as[2] = as[2], as[1]
		if alone {
			slices.Reverse(as)
			ackEach(t, f.b, f.group, domain.Live, as...)
		} else {
			acknowledge(t, f.b, f.group, domain.Live, as, 0)
		}
		got := peekedBodies(peekAll(t, f.b, f.queue, domain.Peek{Source: domain.InDead, Limit: 10}))
		if d := cmp.Diff([]string{"a", "b", "c"}, got); d != "" {
			t.Errorf("counting by themselves %t, the dead letters are (-want +got):\n%s", alone, d)
		}
	}
}

// Messages that fail together are read together, up to the size of one batch. The others are read one by one.
func TestFailedMessagesBeyondOneReadBecomeDeadLetters(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{Mode: domain.Normal, MaxConsumeCount: 1})
	var want []string
	var failures []domain.Ack
	for _, letter := range "abcdefgh" {
		want = append(want, strings.Repeat(string(letter), domain.MaxMessageSize/4))
		send(t, f.b, f.queue, want[len(want)-1])
		failures = append(failures, acks(receiveExactly(t, f.b, f.group, 1), false)...)
	}
	acknowledge(t, f.b, f.group, domain.Live, failures, 0)
	var got []string
	for range want {
		letters := receive(t, f.b, f.group, dead(1, 10*time.Second))
		acknowledge(t, f.b, f.group, domain.Dead, acks(letters), 1)
		got = append(got, bodies(letters)...)
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("the %d dead letters differ from the %d messages", len(got), len(want))
	}
}

func TestDeadLetterKeepsSendTimeAndTags(t *testing.T) {
	t.Parallel()
	modes(t, func(t *testing.T, mode domain.Mode) {
		f := newFixture(t, domain.NewQueue{Mode: mode, MaxConsumeCount: 1})
		tags := []string{"eu"}
		message := domain.Message{Payload: []byte(`{"body":"a","tags":["eu"]}`), MessageTags: tags}
		if _, err := f.b.Send(t.Context(), f.queue, domain.Send{Messages: []domain.Message{message}}); err != nil {
			t.Fatal(err)
		}
		sent := peekAll(t, f.b, f.queue, domain.Peek{Source: domain.InQueue, Limit: 1})[0].Sent
		selected := live(1, 20*time.Second)
		selected.MessageTags, selected.Meta = tags, true
		// The message is dead-lettered twice: from the queue, and after a redrive to its group.
		for _, where := range []string{"in the queue", "given back"} {
			ds := receive(t, f.b, f.group, selected)
			if len(ds) != 1 || !ds[0].Meta.Sent.Equal(sent) {
				t.Fatalf("%s it comes as %+v, want it as sent at %v", where, ds, sent)
			}
			acknowledge(t, f.b, f.group, domain.Live, acks(ds, false), 0)
			consume := dead(1, 20*time.Second)
			consume.Meta = true
			batch, err := f.b.Receive(t.Context(), f.group, consume)
			if err != nil || len(batch.Deliveries) != 1 {
				t.Fatalf("%s it is no dead letter: %+v, %v", where, batch, err)
			}
			if m := batch.Deliveries[0].Meta; !m.Sent.Equal(sent) || !slices.Equal(m.MessageTags, tags) {
				t.Errorf("%s it is consumed as a dead letter with %+v, want %v and %v", where, m, sent, tags)
			}
			acknowledge(t, f.b, f.group, domain.Dead, acks(batch.Deliveries, false), 0) // failing a dead letter leaves it in place
			m := peekAll(t, f.b, f.queue, domain.Peek{Source: domain.InDead, Limit: 10, Search: domain.Search{MessageTags: tags}})
			if len(m) != 1 || !m[0].Sent.Equal(sent) || !m[0].Dead.Died.After(sent) {
				t.Fatalf("%s it is listed as %+v, want it as sent at %v", where, m, sent)
			}
			target := domain.ToGroup
			if where == "given back" {
				target = domain.ToQueue
			}
			job, err := f.b.Redrive(t.Context(), f.group, domain.Redrive{Target: target})
			if err != nil {
				t.Fatal(err)
			}
			if j := finished(t, f.b, f.group, job.ID); j.Moved != 1 {
				t.Fatalf("the job is %+v", j)
			}
		}
		if ds := receive(t, f.b, f.group, selected); len(ds) != 1 || string(ds[0].Payload) != string(message.Payload) {
			t.Errorf("as new in its queue it does not pass the labels of its group: %+v", ds)
		}
	})
}

// If a consumer races with a redrive job, each dead letter goes to exactly one of them.
func TestADeadLetterIsEitherConsumedOrMoved(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{MaxConsumeCount: 1})
	s, _ := f.opened(t)
	const letters = 600
	var work sync.WaitGroup
	for part := range 20 {
		work.Go(func() {
			for i := part; i < letters; i += 20 {
				l := schema.DeadLetter{At: schema.GroupGeneration{GroupRef: f.group}, Seq: uint64(i + 1), Payload: payload(fmt.Sprint(i))}
				if err := s.store.StoreDeadLetter(t.Context(), l); err != nil {
					t.Error(err)
				}
			}
		})
	}
	work.Wait()
	job, err := f.b.Redrive(t.Context(), f.group, domain.Redrive{Target: domain.ToQueue, Rate: 100})
	if err != nil {
		t.Fatal(err)
	}
	var consumed []string
	for {
		ds := receive(t, f.b, f.group, dead(10, time.Second))
		if len(ds) == 0 {
			break
		}
		acknowledge(t, f.b, f.group, domain.Dead, acks(ds), len(ds))
		consumed = append(consumed, bodies(ds)...)
	}
	if j := finished(t, f.b, f.group, job.ID); j.State != domain.JobDone {
		t.Errorf("the job is %+v", j)
	}
	all := append(consumed, peekedBodies(peekAll(t, f.b, f.queue, domain.Peek{Source: domain.InQueue, Limit: 200}))...)
	slices.Sort(all)
	if once := slices.Compact(slices.Clone(all)); len(once) != letters || len(all) != letters {
		t.Errorf("of %d dead letters %d were consumed or moved, %d of them both", letters, len(once), len(all)-len(once))
	}
}

func TestSelectedDeadLettersArePurged(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{Mode: domain.Normal, MaxConsumeCount: 1})
	send(t, f.b, f.queue, "a", "b", "c")
	deadLetterNext(t, f.b, f.group, 3)
	letters := peekAll(t, f.b, f.queue, domain.Peek{Source: domain.InDead, Limit: 10})
	if len(letters) != 3 {
		t.Fatalf("%d dead letters, want 3", len(letters))
	}
	chosen := domain.Purge{Source: domain.InDead, Group: f.group.Group, Sequences: []uint64{letters[2].Sequence, letters[0].Sequence, letters[0].Sequence, 99}}
	for _, dry := range []bool{true, false} {
		chosen.DryRun = dry
		if n, err := f.b.Purge(t.Context(), f.queue, chosen); err != nil || n != 2 {
			t.Errorf("dry run %t: %d are thrown away, %v; want 2", dry, n, err)
		}
	}
	left := peekAll(t, f.b, f.queue, domain.Peek{Source: domain.InDead, Limit: 10})
	if len(left) != 1 || left[0].Sequence != letters[1].Sequence {
		t.Errorf("the dead letters are %+v, want the second", left)
	}
	if got := receive(t, f.b, f.group, dead(5, 10*time.Second)); len(got) != 1 {
		t.Errorf("%d dead letters are consumed, want 1", len(got))
	}
	for _, wrong := range []domain.Purge{{Source: domain.InQueue, Sequences: []uint64{1}}, {Source: domain.InDead, Sequences: []uint64{1}}} {
		if _, err := f.b.Purge(t.Context(), f.queue, wrong); !errors.Is(err, &errcode.Error{Code: errcode.BadManageBody}) {
			t.Errorf("%+v is answered %v", wrong, err)
		}
	}
}

func TestGroupKeepsDeadLettersIfDeadLetterQueueIsDeleted(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{Name: "orders"})
	target, _ := newQueue(t, f.b, f.p, domain.NewQueue{Name: "dead"})
	limit := 1
	err := f.b.ChangeSQS(t.Context(), f.queue, func(map[string]string) (domain.SQSChange, error) {
		return domain.SQSChange{Attributes: map[string]string{domain.SQSDeadQueue: string(target.Queue)}, MaxConsumeCount: &limit}, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := f.b.DeleteQueue(t.Context(), target); err != nil {
		t.Fatal(err)
	}
	send(t, f.b, f.queue, "a")
	acknowledge(t, f.b, f.group, domain.Live, acks(receiveExactly(t, f.b, f.group, 1), false), 0)
	if got := bodies(receive(t, f.b, f.group, dead(1, 20*time.Second))); !slices.Equal(got, []string{"a"}) {
		t.Errorf("the dead letters of the group are %v, want a", got)
	}
}

// failAll sends messages with the given number of keys, fails each once, and returns how long failing took.
func failAll(t testing.TB, f fixture, messages, keys int) (spent time.Duration) {
	var all []domain.Message
	for i := range messages {
		key := fmt.Sprint(i % keys)
		all = append(all, domain.Message{Payload: fmt.Appendf(nil, `{"body":"%s %04d","group_key":%[1]q}`, key, i), GroupKey: key})
	}
	for part := range slices.Chunk(all, domain.MaxBulkSend) {
		if _, err := f.b.Send(t.Context(), f.queue, domain.Send{Messages: part}); err != nil {
			t.Fatal(err)
		}
	}
	for messages > 0 {
		got := receive(t, f.b, f.group, live(domain.MaxBulkReceive, 20*time.Second))
		begin := time.Now()
		acknowledge(t, f.b, f.group, domain.Live, acks(got, make([]bool, len(got))...), 0)
		spent, messages = spent+time.Since(begin), messages-len(got)
	}
	return spent
}

func TestDeadLettersOfEachKeyAreInOrder(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{Mode: domain.FIFO, MaxConsumeCount: 1})
	failAll(t, f, 200, 5)
	testkit.Eventually(t, func() (string, bool) { // an acknowledgement waits only a few seconds for its dead letters
		c := counters(t, f.b, f.group)
		return fmt.Sprintf("%+v", c), c.DeadAvailable == 200
	})
	got, last := peekedBodies(peekAll(t, f.b, f.queue, domain.Peek{Source: domain.InDead, Limit: 100})), make(map[byte]string)
	for _, body := range got {
		if body <= last[body[0]] {
			t.Errorf("%q follows %q", body, last[body[0]])
		}
		last[body[0]] = body
	}
	if len(got) != 200 {
		t.Errorf("got %d dead letters, want 200", len(got))
	}
}

// BenchmarkFIFODeadLetters reports the time for 5,000 dead letters with a key each, relative to a standard queue.
func BenchmarkFIFODeadLetters(b *testing.B) {
	spent := make(map[domain.Mode]time.Duration)
	for b.Loop() {
		for _, mode := range []domain.Mode{domain.Normal, domain.FIFO} {
			spent[mode] += failAll(b, newFixture(b, domain.NewQueue{Mode: mode, MaxConsumeCount: 1}), 5000, 5000)
		}
	}
	b.ReportMetric(spent[domain.FIFO].Seconds()/spent[domain.Normal].Seconds(), "ratio")
}
