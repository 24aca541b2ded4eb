package mapping

import (
	"fmt"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
	"dms/mapping/schema"
)

// heldFixture has a dead-letter queue, and another queue as the destination of redrives.
type heldFixture struct {
	fixture
	holder  *domain.Holder
	readers domain.GroupRef // of the destination
}

func newHeldFixture(t *testing.T) heldFixture {
	f := heldFixture{fixture: newFixture(t, domain.NewQueue{})}
	f.holder = &domain.Holder{Queue: f.queue.Queue}
	_, f.readers = newQueue(t, f.b, f.p, domain.NewQueue{Name: "other"})
	return f
}

// job returns a job that moves all messages, as a node that takes it over has it.
func (f heldFixture) job(t *testing.T) *redrive {
	s, _ := f.opened(t)
	r, err := s.openHolder(t.Context(), *f.holder, false)
	noError(t, err)
	r.id, r.Job = "job", schema.Job{Queue: f.queue.Queue, Backlog: r.ref.Group, State: domain.JobRunning}
	r.Request.Redrive = domain.Redrive{Target: domain.ToOther, Other: f.readers.Queue, Queued: true, Holder: f.holder}
	noError(t, r.measure(t.Context()))
	return r
}

func TestInterruptedRedriveFromADeadLetterQueueMovesOnce(t *testing.T) {
	t.Parallel()
	f := newHeldFixture(t)
	send(t, f.b, f.queue, "a", "b", "c")
	crashed, successor := f.job(t), f.job(t)
	noError(t, crashed.prepare(t.Context()))
	_, err := crashed.holdDeadLetters(t.Context())
	noError(t, err)
	_, err = crashed.storeBatch(t.Context(), nil)
	noError(t, err)
	noError(t, crashed.withdraw(t.Context(), crashed.unremoved[:1], true))
	if got := receive(t, f.b, crashed.ref, live(10, 0)); len(got) > 0 {
		t.Errorf("a consumer received %v during their move", bodies(got))
	}

	for !successor.complete() {
		_, err := successor.step(t.Context())
		noError(t, err)
	}
	if left, moved := counters(t, f.b, crashed.ref).Available, counters(t, f.b, f.readers).Available; left != 0 || moved != 3 {
		t.Errorf("%d messages are left and %d have arrived, want 0 and 3", left, moved)
	}
}

// The node of a job fails while it removes the dead letters of a batch, and before it saves their count.
func TestAJobCountsWhatItsFailedNodeHasMoved(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*testing.T) *redrive{
		"of a group": func(t *testing.T) *redrive {
			f := newFixture(t, domain.NewQueue{MaxConsumeCount: 1})
			send(t, f.b, f.queue, "a", "b", "c")
			deadLetterNext(t, f.b, f.group, 3)
			s, _ := f.opened(t)
			r, err := s.openDeadLetters(t.Context(), f.group, nil, false)
			noError(t, err)
			r.id, r.Job = "job", schema.Job{Queue: f.queue.Queue, Group: f.group.Group, State: domain.JobRunning}
			r.Request.Target = domain.ToGroup
			noError(t, r.measure(t.Context()))
			return r
		},
		"of a dead-letter queue": func(t *testing.T) *redrive {
			f := newHeldFixture(t)
			send(t, f.b, f.queue, "a", "b", "c")
			return f.job(t)
		},
		"move task": func(t *testing.T) *redrive {
			f := newHeldFixture(t)
			send(t, f.b, f.queue, "a", "b", "c")
			s, _ := f.opened(t)
			r := &redrive{s: s, id: "job", Job: schema.Job{Queue: f.queue.Queue, Group: f.group.Group, State: domain.JobRunning, Total: 3, End: 1}}
			r.Request.Redrive = domain.Redrive{Target: domain.ToOther, Other: f.readers.Queue, Queued: true}
			return r
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			crashed := start(t)
			noError(t, crashed.save(t.Context()))
			_, err := crashed.step(t.Context())
			noError(t, err)
			successor := &redrive{s: crashed.s, id: crashed.id}
			successor.Job, successor.revision, err = crashed.s.readJob(t.Context(), crashed.id)
			noError(t, err)
			noError(t, successor.run(t.Context()))
			if successor.State != domain.JobDone || successor.Moved != 3 || successor.Skipped != 0 {
				t.Errorf("the job is %+v, want it done with 3 moved", successor.Job)
			}
		})
	}
}

// Removing every other message leaves more settled ranges than one progress report has.
func TestRemovedMessagesOfALargeDeadLetterQueueStayRemoved(t *testing.T) {
	t.Parallel()
	const messages = 21_000
	f := newHeldFixture(t)
	batch := make([]domain.Message, domain.MaxBulkSend)
	for i := range batch {
		batch[i].Payload = payload("m")
	}
	for range messages / len(batch) {
		_, err := f.b.Send(t.Context(), f.queue, domain.Send{Messages: batch})
		noError(t, err)
	}
	even := domain.Purge{Source: domain.InDead, Holder: f.holder, Filter: "sequence % 2 == 0"}
	for _, want := range []int64{messages / 2, 0} {
		if n, err := f.b.Purge(t.Context(), f.queue, even); n != want || err != nil {
			t.Fatalf("purged %d, %v; want %d", n, err, want)
		}
	}
	for _, p := range []domain.Peek{{Newest: true}, {FromSequence: messages - 3}} {
		p.Source, p.Limit, p.Holders = domain.InDead, 2, []domain.Holder{*f.holder}
		page, err := f.b.Peek(t.Context(), f.queue, p)
		if err != nil || len(page.Messages) != 2 || page.Messages[0].Sequence+page.Messages[1].Sequence != 2*messages-4 {
			t.Errorf("%+v: %+v, %v", p, page.Messages, err)
		}
	}
}

func TestDeadLettersAreKeptAsLongAsTheirQueueKeepsMessages(t *testing.T) {
	t.Parallel()
	const week = 7 * 24 * time.Hour
	for name, c := range map[string]struct {
		keepFor, want time.Duration
		then          func(*testing.T, fixture)
	}{
		"default":   {want: domain.Retention},
		"two weeks": {keepFor: domain.MaxRetention, want: domain.MaxRetention},
		"raised later": {want: domain.MaxRetention, then: func(t *testing.T, f fixture) {
			_, err := f.b.UpdateQueue(t.Context(), f.queue, domain.QueueChange{Retention: new(week)})
			noError(t, err)
		}},
		"stored by 0.7.0": {keepFor: week, want: domain.MaxRetention, then: func(t *testing.T, f fixture) {
			s, _ := f.opened(t)
			noError(t, s.store.Streams.UpdateStream(t.Context(), schema.DeadConfig()))
			noError(t, f.b.Migrate(t.Context(), f.p.ID))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, domain.NewQueue{MaxConsumeCount: 1, KeepFor: c.keepFor})
			send(t, f.b, f.queue, "a")
			deadLetterNext(t, f.b, f.group, 1)
			s, _ := f.opened(t)
			enginetest.Wait(t, func() string {
				if n := len(peekAll(t, f.b, f.queue, domain.Peek{Source: domain.InDead, Limit: 1})); n != 1 {
					return fmt.Sprint(n, " dead letters")
				}
				return ""
			})
			if c.then != nil {
				c.then(t, f)
			}
			if info, err := s.store.Account.Info(t.Context(), schema.DeadStream, nil); err != nil || info.Config.MaxAge != c.want {
				t.Errorf("dead letters are kept for %v, want %v: %v", info.Config.MaxAge, c.want, err)
			}
		})
	}
}
