package mapping

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
)

// sendWithKeys sends two-character bodies whose first character is the group key. As with the API, the payload has the key too.
func (f fixture) sendWithKeys(t *testing.T, bodies ...string) {
	t.Helper()
	for _, body := range bodies {
		m := domain.Message{Payload: fmt.Appendf(nil, `{"body":%q,"group_key":%q}`, body, body[:1]), GroupKey: body[:1]}
		if sent, err := f.b.Send(t.Context(), f.queue, domain.Send{Messages: []domain.Message{m}}); err != nil || sent[0].Err != nil {
			t.Fatalf("send: %+v, %v", sent, err)
		}
	}
}

func shortBody(payload []byte) string { return string(payload[len(`{"body":"`):][:2]) }

// expectNext receives one message and holds it for an hour. An empty body means that none may be deliverable.
func (f fixture) expectNext(t *testing.T, want string) []domain.Delivery {
	t.Helper()
	req := domain.Receive{Kind: domain.Live, Max: 1, AckWait: time.Hour}
	if want != "" {
		req.Wait = 30 * time.Second
	}
	got, ds := "", receive(t, f.b, f.group, req)
	if len(ds) > 0 {
		got = shortBody(ds[0].Payload)
	}
	if got != want {
		t.Fatalf("received %q, want %q", got, want)
	}
	return ds
}

func (f fixture) redriveToGroup(t *testing.T) {
	t.Helper()
	job, err := f.b.Redrive(t.Context(), f.group, domain.Redrive{Target: domain.ToGroup})
	if err != nil {
		t.Fatal(err)
	}
	finished(t, f.b, f.group, job.ID)
}

func TestMessagesPassOneThatAlwaysFails(t *testing.T) {
	t.Parallel()
	modes(t, func(t *testing.T, mode domain.Mode) {
		f := newFixture(t, domain.NewQueue{Mode: mode})
		f.sendWithKeys(t, "x1")
		deadLetterNext(t, f.b, f.group, 5)
		for _, size := range []int{1, 3} {
			f.sendWithKeys(t, "a1", "b1", "a2", "c1")
			for left, polls := 4, 0; left > 0; polls++ {
				if polls == 30 {
					t.Fatalf("batches of %d: %d good messages starve", size, left)
				}
				ds := receive(t, f.b, f.group, live(size, 30*time.Second))
				as := acks(ds)
				for i, d := range ds {
					as[i].Success = shortBody(d.Payload) != "x1"
				}
				n, err := f.b.Acknowledge(t.Context(), f.group, domain.Live, as)
				if err != nil {
					t.Fatal(err)
				}
				left -= n
			}
		}
	})
}

func TestKeysPassAFIFOMessageThatIsNeverAcknowledged(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{Mode: domain.FIFO})
	f.sendWithKeys(t, "x1", "x2", "a1")
	s, _ := f.opened(t)
	awaitReplicas(t, s, f.queue, 3)
	for range 4 {
		acknowledge(t, f.b, f.group, domain.Live, acks(receiveExactly(t, f.b, f.group, 2)[1:]), 0)
	}
	f.expectNext(t, "a1")
}

func TestAPurgeFreesAFIFOKey(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{Mode: domain.FIFO})
	f.sendWithKeys(t, "a1")
	old := f.expectNext(t, "a1")
	if _, err := f.b.Purge(t.Context(), f.queue, domain.Purge{Source: domain.InQueue}); err != nil {
		t.Fatal(err)
	}
	f.sendWithKeys(t, "a2", "a3")
	f.expectNext(t, "a2")
	acknowledge(t, f.b, f.group, domain.Live, acks(old, false), 0)
	f.expectNext(t, "")
}

func TestARedrivenMessageBlocksOnlyItsKey(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{Mode: domain.FIFO, MaxConsumeCount: 2})
	f.sendWithKeys(t, "a1", "a2", "b1", "a3")
	deadLetterNext(t, f.b, f.group, 2)
	enginetest.Wait(t, func() string {
		if c := counters(t, f.b, f.group); c.Available != 3 {
			return fmt.Sprintf("%+v", c)
		}
		return ""
	})
	a2 := f.expectNext(t, "a2")
	f.expectNext(t, "b1")
	f.redriveToGroup(t)
	f.expectNext(t, "")
	acknowledge(t, f.b, f.group, domain.Live, acks(a2), 1)
	failure := acks(f.expectNext(t, "a1"), false)
	f.sendWithKeys(t, "c1")
	f.expectNext(t, "c1")
	failure[0].Delay = time.Second
	acknowledge(t, f.b, f.group, domain.Live, failure, 0)
	a1 := f.expectNext(t, "a1")
	if err := f.b.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	f.b = newBroker(t, f.p, 1, 1)
	f.expectNext(t, "")
	acknowledge(t, f.b, f.group, domain.Live, acks(a1), 1)
	f.expectNext(t, "a3")
}

func TestRedrivenMessagesAreListedAndPurged(t *testing.T) {
	t.Parallel()
	for _, source := range []domain.Source{domain.InQueue, domain.InBacklog} {
		t.Run(fmt.Sprint(source), func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, domain.NewQueue{Mode: domain.FIFO, MaxConsumeCount: 1})
			f.sendWithKeys(t, "a1", "a2", "a3", "a4", "a5")
			deadLetterNext(t, f.b, f.group, 3)
			acknowledge(t, f.b, f.group, domain.Live, acks(f.expectNext(t, "a4")), 1)
			f.redriveToGroup(t)
			acknowledge(t, f.b, f.group, domain.Live, acks(f.expectNext(t, "a1")), 1)
			f.expectNext(t, "a2")
			lists := func(p domain.Peek, want ...uint64) {
				t.Helper()
				p.Group = f.group.Group
				for _, p.Limit = range []int{1, 2, 10} {
					var got []uint64
					for _, m := range peekAll(t, f.b, f.queue, p) {
						got = append(got, m.Sequence)
					}
					if !slices.Equal(got, want) {
						t.Errorf("%+v lists %v, want %v", p, got, want)
					}
				}
			}
			lists(domain.Peek{Source: domain.InBacklog}, 2, 3, 5)
			lists(domain.Peek{Source: domain.InBacklog, Newest: true}, 5, 3, 2)
			lists(domain.Peek{Source: domain.InBacklog, FromSequence: 3}, 3, 5)
			lists(domain.Peek{Source: domain.InFlight}, 2)
			p, want := domain.Purge{Source: source}, int64(5+2)
			if source == domain.InBacklog {
				p.Group, want = f.group.Group, 1+2
			}
			for _, p.DryRun = range []bool{true, false} {
				if n, err := f.b.Purge(t.Context(), f.queue, p); err != nil || n != want {
					t.Fatalf("%+v: %d, %v; want %d", p, n, err, want)
				}
			}
			if c := counters(t, f.b, f.group); c.Available != 0 || c.OutstandingNow != 0 {
				t.Errorf("after the purge: %+v", c)
			}
			f.sendWithKeys(t, "a6")
			f.expectNext(t, "a6")
		})
	}
}

func TestEnablingDeadLettersStartsANewCount(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{})
	f.sendWithKeys(t, "x1")
	deadLetterNext(t, f.b, f.group, 3)
	if _, err := f.b.UpdateQueue(t.Context(), f.queue, domain.QueueChange{MaxConsumeCount: new(3)}); err != nil {
		t.Fatal(err)
	}
	deadLetterNext(t, f.b, f.group, 3)
	f.expectNext(t, "")
	if ds := receive(t, f.b, f.group, dead(1, 30*time.Second)); len(ds) != 1 {
		t.Errorf("%d dead letters, want 1", len(ds))
	}
}

func TestTheDelayOfAFIFOQueueDoesNotDependOnPolls(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{Mode: domain.FIFO})
	var err error
	if f.group.Group, err = f.b.CreateSQSGroup(t.Context(), f.queue); err != nil {
		t.Fatal(err)
	}
	setDelay := func(seconds string) {
		t.Helper()
		if err := f.b.ChangeSQS(t.Context(), f.queue, func(map[string]string) (domain.SQSChange, error) {
			return domain.SQSChange{Attributes: map[string]string{domain.SQSDelay: seconds}}, nil
		}); err != nil {
			t.Fatal(err)
		}
	}
	hidden := func(want int64) {
		t.Helper()
		if c := counters(t, f.b, f.group); c.OutstandingNow != want {
			t.Errorf("%+v, want %d messages that are not visible", c, want)
		}
	}
	setDelay("900")
	f.sendWithKeys(t, "a1")
	hidden(1)
	f.expectNext(t, "")
	f.sendWithKeys(t, "b1")
	hidden(2)
	setDelay("0")
	hidden(0)
	f.expectNext(t, "a1")
	setDelay("900")
	f.expectNext(t, "")
}
