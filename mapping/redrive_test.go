package mapping

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/coordinator"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/testkit"

	"github.com/google/go-cmp/cmp"
)

// deadLetterNext dead-letters the group's next n messages, one at a time.
func deadLetterNext(t testing.TB, b *Broker, ref domain.GroupRef, n int) {
	t.Helper()
	for range n {
		acknowledge(t, b, ref, domain.Live, acks(receiveExactly(t, b, ref, 1), false), 0)
	}
}

// finished waits until the job has ended.
func finished(t testing.TB, b *Broker, ref domain.GroupRef, id domain.JobID) (j domain.Job) {
	t.Helper()
	enginetest.Wait(t, func() string {
		var err error
		if j, err = b.Job(t.Context(), ref.QueueRef, id); err == nil && j.State != domain.JobRunning {
			return ""
		}
		return fmt.Sprintf("%+v, %v", j, err)
	})
	return j
}

func TestRedriveToGroupAffectsOnlyThatGroup(t *testing.T) {
	t.Parallel()
	modes(t, func(t *testing.T, mode domain.Mode) {
		p := newProject(t)
		a, b := newBroker(t, p, 0, 2), newBroker(t, p, 1, 2)
		queue, group := newQueue(t, a, p, domain.NewQueue{Mode: mode, MaxConsumeCount: 1})
		others, err := a.CreateGroupsAt(t.Context(), queue, []domain.NewGroup{{Name: "others"}})
		if err != nil {
			t.Fatal(err)
		}
		other := others[0].Ref
		send(t, a, queue, "a", "b")
		acknowledge(t, a, other, domain.Live, acks(receiveExactly(t, a, other, 2)), 2)
		deadLetterNext(t, a, group, 2)
		got := make(chan []domain.Delivery, 1)
		go func() { got <- receive(t, b, group, live(10, 50*time.Second)) }() // the redrive must wake this waiting poll

		dry, err := a.Redrive(t.Context(), group, domain.Redrive{Target: domain.ToGroup, DryRun: true})
		if err != nil || dry.Moved != 2 || dry.ID != "" {
			t.Errorf("dry run: %+v, %v", dry, err)
		}
		job, err := a.Redrive(t.Context(), group, domain.Redrive{Target: domain.ToGroup})
		if err != nil {
			t.Fatal(err)
		}
		if j := finished(t, b, group, job.ID); j.State != domain.JobDone || j.Moved != 2 {
			t.Errorf("the job is %+v", j)
		}
		ds := <-got
		back := bodies(ds)
		if len(ds) == 1 { // the job had redriven only one message so far, and only one batch can be in flight
			acknowledge(t, b, group, domain.Live, acks(ds), 1)
			ds = receiveExactly(t, b, group, 1)
			back = append(back, bodies(ds)...)
		}
		if d := cmp.Diff([]string{"a", "b"}, back); d != "" {
			t.Errorf("given back (-want +got):\n%s", d)
		}
		if ds := receive(t, a, other, live(1, time.Second)); len(ds) > 0 {
			t.Errorf("the other group got %v", bodies(ds))
		}
		// A redriven message that fails is dead-lettered again.
		as := acks(ds)
		as[len(as)-1].Success = false
		acknowledge(t, a, group, domain.Live, as, len(as)-1)
		again := receive(t, a, group, dead(10, 20*time.Second))
		if d := cmp.Diff([]string{"b"}, bodies(again)); d != "" {
			t.Errorf("dead again (-want +got):\n%s", d)
		}
		want := domain.Counters{Produced: 2, Consumed: 2, DeadProduced: 1, DeadAvailable: 1}
		if d := cmp.Diff(want, counters(t, a, group)); d != "" {
			t.Errorf("counters (-want +got):\n%s", d)
		}
	})
}

// Each redriven message is delivered once, regardless of waiting polls and the group's start position.
func TestRedrivenMessagesAreDeliveredOnce(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{MaxConsumeCount: 1})
	send(t, f.b, f.queue, "1", "2", "3", "4", "5")
	groups, err := f.b.CreateGroupsAt(t.Context(), f.queue, []domain.NewGroup{{Name: "late", Position: &domain.Position{To: domain.AtEnd}}})
	if err != nil {
		t.Fatal(err)
	}
	late := groups[0].Ref
	send(t, f.b, f.queue, "a", "b")
	deadLetterNext(t, f.b, late, 2)
	got := make(chan []domain.Delivery, 1)
	go func() { got <- receive(t, f.b, late, live(1, 30*time.Second)) }()
	enginetest.Wait(t, waits(f.b, late))
	job, err := f.b.Redrive(t.Context(), late, domain.Redrive{Target: domain.ToGroup})
	if err != nil {
		t.Fatal(err)
	}
	finished(t, f.b, late, job.ID)
	var back []string
	for ds := <-got; len(ds) > 0; ds = receive(t, f.b, late, live(1, time.Second)) {
		back = append(back, bodies(ds)...)
		acknowledge(t, f.b, late, domain.Live, acks(ds), 1)
	}
	if d := cmp.Diff([]string{"a", "b"}, back); d != "" {
		t.Errorf("given back (-want +got):\n%s", d)
	}
}

func TestRedriveUsesRequestedDestination(t *testing.T) {
	t.Parallel()
	modes(t, func(t *testing.T, mode domain.Mode) {
		f := newFixture(t, domain.NewQueue{Mode: mode, MaxConsumeCount: 1})
		elsewhere, reader := newQueue(t, f.b, f.p, domain.NewQueue{Name: "elsewhere", Mode: mode})
		send(t, f.b, f.queue, "a", "b", "c")
		deadLetterNext(t, f.b, f.group, 3)
		letters := peekAll(t, f.b, f.queue, domain.Peek{Source: domain.InDead, Limit: 10, Search: domain.Search{Text: "B"}})
		// Redrive one dead letter by sequence to its own queue, and one by search to another queue.
		job, err := f.b.Redrive(t.Context(), f.group, domain.Redrive{Target: domain.ToQueue, Sequences: []uint64{letters[0].Sequence}})
		if err != nil {
			t.Fatal(err)
		}
		if j := finished(t, f.b, f.group, job.ID); j.Moved != 1 {
			t.Errorf("chosen: %+v", j)
		}
		if d := cmp.Diff([]string{"b"}, bodies(receiveExactly(t, f.b, f.group, 1))); d != "" {
			t.Errorf("chosen (-want +got):\n%s", d)
		}
		job, err = f.b.Redrive(t.Context(), f.group, domain.Redrive{Target: domain.ToOther, Other: elsewhere.Queue, Search: domain.Search{Text: "C"}, Rate: 100})
		if err != nil {
			t.Fatal(err)
		}
		if j := finished(t, f.b, f.group, job.ID); j.Moved != 1 || j.Skipped != 1 {
			t.Errorf("searched: %+v", j)
		}
		if d := cmp.Diff([]string{"c"}, bodies(receiveExactly(t, f.b, reader, 1))); d != "" {
			t.Errorf("searched (-want +got):\n%s", d)
		}
		if d := cmp.Diff([]string{"a"}, peekedBodies(peekAll(t, f.b, f.queue, domain.Peek{Source: domain.InDead, Limit: 10}))); d != "" {
			t.Errorf("left (-want +got):\n%s", d)
		}
		jobs, err := f.b.Jobs(t.Context(), domain.QueueRef{Project: f.p.ID})
		if err != nil || len(jobs) != 2 || jobs[0].ID != job.ID {
			t.Errorf("jobs: %+v, %v", jobs, err)
		}
	})
}

// buryAll stores a dead letter for each body, in that order.
func buryAll(t testing.TB, s *session, ref domain.GroupRef, from int, bodies []string) {
	t.Helper()
	for i, body := range bodies {
		l := schema.DeadLetter{At: schema.GroupGeneration{GroupRef: ref}, Seq: uint64(from + i), Payload: payload(body)}
		if err := s.store.StoreDeadLetter(t.Context(), l); err != nil {
			t.Fatal(err)
		}
	}
}

// A large batch is deleted with one purge, which must spare every dead letter that the job did not move.
func TestLargeRedriveRemovesOnlyWhatItMoved(t *testing.T) {
	t.Parallel()
	const letters, last = redriveBatch + 50, redriveBatch + 49
	for name, c := range map[string]struct {
		stay   []int // the positions of the dead letters that must not move
		choose string
	}{
		"all":                        {},
		"search skips the first":     {[]int{0}, "search"},
		"search skips one inside":    {[]int{100}, "search"},
		"search skips a batch's end": {[]int{redriveBatch - 1}, "search"},
		"search skips the last":      {[]int{last}, "search"},
		"the first is leased":        {[]int{0}, "lease"},
		"sequences omit one inside":  {[]int{10}, "sequences"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, domain.NewQueue{MaxConsumeCount: 1})
			s, _ := f.opened(t)
			other := addGroup(t, f.b, f.queue, "others")
			var all, stay, move []string
			for i := range letters {
				if slices.Contains(c.stay, i) {
					all = append(all, fmt.Sprintf("stay%03d", i))
					stay = append(stay, all[i])
				} else {
					all = append(all, fmt.Sprintf("move%03d", i))
					move = append(move, all[i])
				}
			}
			buryAll(t, s, f.group, 1, all[:50])
			buryAll(t, s, other, 1, []string{"other"})
			buryAll(t, s, f.group, 51, all[50:])

			req := domain.Redrive{Target: domain.ToQueue}
			switch c.choose {
			case "search":
				req.Search.Text = "move"
			case "lease":
				if leased := bodies(receive(t, f.b, f.group, dead(len(stay), 10*time.Second))); !slices.Equal(leased, stay) {
					t.Fatalf("leased %v, want %v", leased, stay)
				}
			case "sequences":
				for i := range 50 { // these are the first messages of the dead-letter stream
					if !slices.Contains(c.stay, i) {
						req.Sequences = append(req.Sequences, uint64(i+1))
					}
				}
				stay, move = append(stay, move[len(req.Sequences):]...), move[:len(req.Sequences)]
			}
			job, err := f.b.Redrive(t.Context(), f.group, req)
			if err != nil {
				t.Fatal(err)
			}
			if j := finished(t, f.b, f.group, job.ID); j.State != domain.JobDone || j.Moved != int64(len(move)) {
				t.Errorf("the job is %+v, want it done with %d moved", j, len(move))
			}
			enginetest.Wait(t, func() string { // a replica may still have the removed dead letters
				in := func(source domain.Source, group domain.GroupID) []string {
					return peekedBodies(peekAll(t, f.b, f.queue, domain.Peek{Source: source, Group: group, Limit: 200}))
				}
				want := map[string][]string{"moved": move, "left": stay, "other group": {"other"}}
				got := map[string][]string{"moved": in(domain.InQueue, ""), "left": in(domain.InDead, f.group.Group), "other group": in(domain.InDead, other.Group)}
				slices.Sort(got["moved"]) // a retry may change the order
				return cmp.Diff(want, got)
			})
		})
	}
}

func TestARedrivenMessageKeepsItsSequence(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{MaxConsumeCount: 1})
	send(t, f.b, f.queue, "a")
	deadLetterNext(t, f.b, f.group, 1)
	if _, err := f.b.Redrive(t.Context(), f.group, domain.Redrive{Target: domain.ToGroup}); err != nil {
		t.Fatal(err)
	}
	want := live(1, time.Minute)
	want.Meta = true
	batch, err := f.b.Receive(t.Context(), f.group, want)
	if err != nil || len(batch.Deliveries) != 1 {
		t.Fatalf("received %+v, %v", batch, err)
	}
	if got := batch.Deliveries[0].Meta.Sequence; got != 1 {
		t.Errorf("the sequence is %d, want 1", got)
	}
}

func TestAJobCanBeCancelled(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{MaxConsumeCount: 1})
	send(t, f.b, f.queue, "a", "b", "c", "d")
	deadLetterNext(t, f.b, f.group, 4)
	job, err := f.b.Redrive(t.Context(), f.group, domain.Redrive{Target: domain.ToQueue, Rate: 1})
	if err != nil {
		t.Fatal(err)
	}
	if j, err := f.b.CancelJob(t.Context(), f.queue, job.ID); err != nil || j.State != domain.JobCancelled {
		t.Errorf("cancelled: %+v, %v", j, err)
	}
	moved := int64(0)
	enginetest.Wait(t, func() string {
		busy := f.b.sessions[f.p.ID].jobs.busy() // check this before reading the job, because its last step still changes the record
		j, err := f.b.Job(t.Context(), f.queue, job.ID)
		moved = j.Moved
		if err == nil && j.State == domain.JobCancelled && !busy {
			return ""
		}
		return fmt.Sprintf("%+v, %v", j, err)
	})
	left := peekAll(t, f.b, f.queue, domain.Peek{Source: domain.InDead, Limit: 10})
	if int64(len(left)) != 4-moved || len(left) == 0 {
		t.Errorf("%d are left and %d were moved, of 4", len(left), moved)
	}
}

func TestAJobStopsAtItsFirstFailure(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{MaxConsumeCount: 1})
	elsewhere, _ := newQueue(t, f.b, f.p, domain.NewQueue{Name: "elsewhere"})
	send(t, f.b, f.queue, "a")
	deadLetterNext(t, f.b, f.group, 1)
	job, err := f.b.Redrive(t.Context(), f.group, domain.Redrive{Target: domain.ToOther, Other: domain.NewQueueID()})
	if !store.Has(err, errcode.QueueNotFound) {
		t.Errorf("a target that is not there: %+v, %v", job, err)
	}
	if err := f.b.DeleteQueue(t.Context(), elsewhere); err != nil {
		t.Fatal(err)
	}
	s, release, err := f.b.session(t.Context(), f.p.ID)
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	// As if the target were deleted after the job began.
	j := schema.Job{Queue: f.queue.Queue, Group: f.group.Group, State: domain.JobRunning, Owner: f.b.Node.Name(), End: 1,
		Request: schema.JobRequest{Redrive: domain.Redrive{Target: domain.ToOther, Other: elsewhere.Queue}}}
	id := domain.JobID(domain.NewQueueID())
	revision, err := s.writeJob(t.Context(), id, &j, 0)
	if err != nil {
		t.Fatal(err)
	}
	s.jobs.start(id, j, revision)
	if got := finished(t, f.b, f.group, id); got.State != domain.JobFailed || got.Moved != 0 {
		t.Errorf("the job is %+v", got)
	}
	if left := peekAll(t, f.b, f.queue, domain.Peek{Source: domain.InDead, Limit: 10}); len(left) != 1 {
		t.Errorf("%d dead letters are left, want 1", len(left))
	}
}

// Another node takes over a job whose node has failed.
func TestAJobOutlivesItsNode(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	a, b := newBroker(t, p, 0, 2), newBroker(t, p, 1, 2)
	queue, group := newQueue(t, a, p, domain.NewQueue{MaxConsumeCount: 1})
	if _, err := b.Queues(t.Context(), p.ID); err != nil { // makes node b open the project
		t.Fatal(err)
	}
	send(t, a, queue, "a", "b", "c", "d", "e", "f")
	deadLetterNext(t, a, group, 6)
	job, err := a.Redrive(t.Context(), group, domain.Redrive{Target: domain.ToQueue, Rate: 2})
	if err != nil {
		t.Fatal(err)
	}
	if err := a.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	s, _ := (&fixture{b: b, p: p, queue: queue}).opened(t)
	enginetest.Wait(t, func() string { // age the job's record, instead of waiting for jobTakeoverAfter
		s.jobs.mu.Lock()
		defer s.jobs.mu.Unlock()
		if seen, watched := s.jobs.others[job.ID]; watched {
			s.jobs.others[job.ID] = seenRevision{seen.revision, seen.at.Add(-jobTakeoverAfter)}
			return "the job has not been taken over"
		}
		return ""
	})
	if j := finished(t, b, group, job.ID); j.State != domain.JobDone || j.Moved+j.Failed < 4 {
		t.Errorf("the job is %+v", j)
	}
	if left := peekAll(t, b, queue, domain.Peek{Source: domain.InDead, Limit: 10}); len(left) != 0 {
		t.Errorf("%d dead letters are left", len(left))
	}
	got := bodies(receiveExactly(t, b, group, 6))
	slices.Sort(got) // a NORMAL queue dead-letters messages in any order
	if d := cmp.Diff([]string{"a", "b", "c", "d", "e", "f"}, got); d != "" {
		t.Errorf("redriven (-want +got):\n%s", d)
	}
}

// waits returns a condition for enginetest.Wait that is met once a poll is waiting on the group.
func waits(b *Broker, group domain.GroupRef) func() string {
	return func() string {
		told := b.NotifyGroups([]StreamStats{{Project: group.Project, Name: schema.StreamName(group.Queue)}})
		if !slices.ContainsFunc(told[0].Groups, func(g coordinator.GroupSummary) bool { return g.ID == group.Group && g.Waiting > 0 }) {
			return "nobody waits"
		}
		return ""
	}
}

// The dead letters are removed, but the job gets no response, as with an overloaded leader.
func TestJobCountsMessagesMovedInAFailedStep(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{MaxConsumeCount: 1})
	send(t, f.b, f.queue, "a", "b", "c")
	deadLetterNext(t, f.b, f.group, 3)
	s, _ := f.opened(t)
	store := schema.DeadConfig()
	store.DenyDelete = true
	if _, err := s.store.JS.UpdateStream(testkit.Context(t), store); err != nil {
		t.Fatal(err)
	}
	job, err := f.b.Redrive(t.Context(), f.group, domain.Redrive{Target: domain.ToQueue})
	if err != nil {
		t.Fatal(err)
	}
	enginetest.Wait(t, func() string {
		if j, err := f.b.Job(t.Context(), f.queue, job.ID); err != nil || j.Problem == "" {
			return fmt.Sprintf("no step has failed: %+v, %v", j, err)
		}
		return ""
	})
	if err := s.store.Account.Purge(t.Context(), schema.DeadStream, schema.DeadFilter(f.group), 0); err != nil {
		t.Fatal(err)
	}
	if j := finished(t, f.b, f.group, job.ID); j.State != domain.JobDone || j.Moved != 3 || j.Skipped != 0 || j.Problem != "" {
		t.Errorf("the job is %+v, want it done with 3 moved", j)
	}
	if got := peekedBodies(peekAll(t, f.b, f.queue, domain.Peek{Source: domain.InQueue, Limit: 10})); len(got) != 6 {
		t.Errorf("the queue has %v, want each message twice: as sent, and as moved", got)
	}
}
