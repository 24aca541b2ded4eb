package mapping

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"
)

// loseJournal restarts the node as if none of the queue's settlements had been journaled.
func (ps *pubSub) loseJournal(ref domain.QueueRef) {
	s, q := ps.open(ref)
	ps.check(ps.b.Close(ps.t.Context()))
	a, err := jsclient.Open(cluster.ConnVia(ps.t, 0, s.store.ID), schema.StreamOf, schema.OwnSubject)
	ps.check(err)
	ps.check(a.Purge(ps.t.Context(), schema.GroupsStream, schema.JournalPrefix+schema.QueueToken(q.Ref.Queue), 0))
	ps.b = ps.start(0, 1)
}

func TestTargetStoresOnceAfterACrashBeforeSettling(t *testing.T) {
	t.Parallel()
	for _, mode := range []domain.Mode{domain.Normal, domain.FIFO} {
		ps := newPubSub(t)
		source, to := ps.queue("source", mode), ps.queue("to", mode)
		ps.group(source, "g", targeting(to))
		all := series("m", 30)
		send(t, ps.b, source, all[:7]...)
		ps.wantStored(to, all[:7]...)
		ps.loseJournal(source)
		ps.storeSilently(source, all[7:]...) // the next batch then mixes already forwarded and new messages
		ps.awaitCaughtUp(source, 30)
		ps.wantStored(to, all...)
		if n := ps.b.Node.RoutingTotals().Delivered; n != 30 {
			t.Errorf("%s: the successor delivered %d messages, want all 30", mode, n)
		}
	}
}

// After a restore, a new message can have the sequence of one that is still in the target's deduplication window.
func TestTargetDistinguishesMessagesWithTheSameSequence(t *testing.T) {
	t.Parallel()
	ps := newPubSub(t)
	source, to := ps.queue("source", domain.Normal), ps.queue("to", domain.Normal)
	ps.group(source, "g", targeting(to))
	send(t, ps.b, source, "old")
	ps.wantStored(to, "old")
	ps.loseJournal(source)
	s, _ := ps.open(source)
	info, err := s.store.Streams.PresentInfo(t.Context(), source.Queue)
	ps.check(err)
	ps.check(s.store.Streams.EndStream(t.Context(), source.Queue, info.Config.Name))
	ps.check(s.store.Streams.Create(t.Context(), info.Config))
	send(t, ps.b, source, "new")
	ps.wantStored(to, "old", "new")
}

func TestTargetResumesALeaseOfAStoppedCoordinator(t *testing.T) {
	t.Parallel()
	ps := newPubSub(t)
	source, to := ps.queue("source", domain.FIFO), ps.queue("to", domain.FIFO)
	ps.group(source, "g", subscribing("to", ""))
	leased, stopped := make(chan struct{}), ps.b.base.Done()
	ps.beforeRender.Store(new(sync.OnceFunc(func() {
		close(leased)
		<-stopped
	})))
	send(t, ps.b, source, series("m", 30)...)
	<-leased
	ps.restart()
	ps.wantStored(to, series("m", 30)...) // opens the project, and the pending work in the journal starts a coordinator
}

func TestTargetGetsACoordinatorFromASendOrTheScan(t *testing.T) {
	t.Parallel()
	ps := newPubSub(t)
	nodeOf(ps.b).hibernates = true // so creating a group starts no coordinator
	sent, scanned, to := ps.queue("sent", domain.Normal), ps.queue("scanned", domain.Normal), ps.queue("to", domain.Normal)
	ps.group(sent, "g", targeting(to))
	ps.group(scanned, "g", targeting(to))
	ps.restart()
	ps.storeSilently(scanned, "no coordinator")
	send(t, ps.b, sent, "sent")
	ps.wantStored(to, "sent")
	ps.awaitCaughtUp(scanned, 1)
	ps.storeSilently(scanned, "no notification")
	ps.awaitCaughtUp(scanned, 2)
	ps.wantStored(to, "sent", "no coordinator", "no notification")
}

func TestTargetKeepsFIFOOrderWhenOneCopyIsRejected(t *testing.T) {
	t.Parallel()
	ps := newPubSub(t)
	source, to, healthy := ps.queue("source", domain.FIFO), ps.queue("to", domain.FIFO), ps.queue("healthy", domain.FIFO)
	s, _ := ps.open(to)
	limitSize := func(size int32) {
		info, err := s.store.Streams.PresentInfo(t.Context(), to.Queue)
		ps.check(err)
		info.Config.MaxMsgSize = size
		_, err = s.store.JS.UpdateStream(t.Context(), info.Config)
		ps.check(err)
	}
	limitSize(1000)
	g := ps.group(source, "g", targeting(to))
	ps.group(source, "healthy", targeting(healthy))
	all := []string{"first", strings.Repeat("x", 2000), "third"}
	send(t, ps.b, source, all...)
	ps.await(g, func(g domain.Group) bool { return !g.TargetStatus.FailingSince.IsZero() })
	ps.wantStored(healthy, all...)
	ps.wantStored(to, "first")
	limitSize(schema.MaxStored)
	ps.wantStored(to, all...)
	ps.await(g, func(g domain.Group) bool { return g.TargetStatus.FailingSince.IsZero() && g.DeadProduced == 0 })
}

func TestTargetDeadLettersUnblockTheirFIFOKey(t *testing.T) {
	t.Parallel()
	ps := newPubSub(t)
	topic, to := ps.create(newTopic("t.fifo")), ps.queue("to", domain.FIFO)
	g := ps.group(topic, "g", subscribing("to", ""))
	send(t, ps.b, topic, "1", "huge", "2", "unrenderable")
	send(t, ps.b, topic, "3")
	ps.wantStored(to, "1", "2", "3")
	if s := ps.awaitSettled(g, 2); s.LastError == "" || strings.Contains(s.LastError, "secret") {
		t.Errorf("the last error is %q", s.LastError)
	}
	if got := bodies(receive(t, ps.b, g, dead(1, time.Minute))); !slices.Equal(got, []string{"huge"}) {
		t.Errorf("dead letters: %q", got)
	}
}

func TestTargetDeletionMakesDeadLettersThatCanBeRedriven(t *testing.T) {
	t.Parallel()
	ps := newPubSub(t)
	source, to := ps.queue("source", domain.FIFO), ps.queue("to", domain.FIFO)
	g := ps.group(source, "g", targeting(to))
	send(t, ps.b, source, "1")
	ps.awaitSettled(g, 0)
	ps.check(ps.b.DeleteQueue(t.Context(), to))
	to = ps.queue("to", domain.FIFO) // the group is bound to the old ID
	send(t, ps.b, source, "2", "3")
	if s := ps.awaitSettled(g, 2); s.DeadLettered != 2 {
		t.Errorf("status: %+v", s)
	}
	ps.update(g, func(r *domain.Routing) { *r = targeting(to) })
	_, err := ps.b.Redrive(t.Context(), g, domain.Redrive{Target: domain.ToGroup})
	ps.check(err)
	ps.wantStored(to, "2", "3")
	ps.awaitSettled(g, 0)
}

// The queues delay their messages, because the delay stream accepts copies even for a deleted queue.
func TestTargetOfASubscriptionCanBeDeletedAndRecreated(t *testing.T) {
	t.Parallel()
	ps := newPubSub(t)
	delaying := func(name string) domain.QueueRef {
		return ps.create(domain.NewQueue{Name: name, Mode: domain.Normal, SQS: map[string]string{domain.SQSDelay: "1"}})
	}
	topic, r := ps.create(newTopic("t")), subscribing("to", "")
	r.Target.DeadLetter = domain.Destination{Name: "fallback", ByName: true}
	g := ps.group(topic, "g", r)
	send(t, ps.b, topic, "kept")
	if s := ps.awaitSettled(g, 1); s.DeadLettered != 1 {
		t.Errorf("status: %+v", s)
	}
	fallback := delaying("fallback")
	for _, body := range []string{"created", "recreated"} {
		to, began := delaying("to"), time.Now()
		send(t, ps.b, topic, body)
		if ps.wantStored(to, body); time.Since(began) < time.Second-time.Millisecond {
			t.Error("the copy was not delayed")
		}
		ps.awaitSettled(g, 1)
		ps.check(ps.b.DeleteQueue(t.Context(), to))
	}
	send(t, ps.b, topic, "redirected")
	ps.wantStored(fallback, "redirected")
}

func TestTargetsForwardAMessageOnlyOnce(t *testing.T) {
	t.Parallel()
	ps := newPubSub(t)
	a, parked, end := ps.queue("a", domain.Normal), ps.queue("parked", domain.Normal), ps.queue("end", domain.Normal)
	b := ps.create(domain.NewQueue{Name: "b", Mode: domain.Normal, MaxConsumeCount: 1, SQS: map[string]string{domain.SQSDelay: "1", domain.SQSDeadQueue: string(parked.Queue)}})
	afterDelay, afterFailure := ps.group(b, "g", targeting(end)), ps.group(parked, "g", targeting(end))
	first := ps.group(a, "g", targeting(end))
	// The broker rejects a second hop, but concurrent changes and earlier versions can store one.
	ps.check(ps.b.withRecord(t.Context(), a, func(s *session, q *store.Queue, _ *schema.Record) error {
		r, err := s.store.Change(t.Context(), q, func(r *schema.Record) error {
			r.Find(first.Group).SetRouting(targeting(b))
			return nil
		})
		ps.check(err)
		return s.announceRoutes(t.Context(), q, r, false)
	}))
	id, err := ps.b.CreateSQSGroup(t.Context(), b)
	ps.check(err)
	send(t, ps.b, a, "m")
	ps.awaitSettled(afterDelay, 1)
	consumers := domain.GroupRef{QueueRef: b, Group: id}
	acknowledge(t, ps.b, consumers, domain.Live, acks(receiveExactly(t, ps.b, consumers, 1), false), 0)
	ps.awaitSettled(afterFailure, 1)
	ps.wantStored(end)
	_, err = ps.b.Redrive(t.Context(), afterDelay, domain.Redrive{Target: domain.ToGroup})
	ps.check(err)
	ps.wantStored(end, "m")
}

// crowdedTenants fails the creation of streams while full is set.
type crowdedTenants struct {
	store.Projects
	full *atomic.Bool
}

func (c crowdedTenants) Settle(ctx context.Context, id tenancy.ProjectID) error {
	if c.full.Load() {
		return store.ErrNoRoom
	}
	return c.Projects.Settle(ctx, id)
}

func TestTargetThatCannotResumeIsRetried(t *testing.T) {
	t.Parallel()
	ps := newPubSub(t)
	var full atomic.Bool
	ps.b.Host.Projects = crowdedTenants{ps.b.Host.Projects, &full}
	topic := ps.create(newTopic("t"))
	nodeOf(ps.b).hibernates = true
	to := ps.queue("to", domain.Normal)
	g := ps.group(topic, "g", subscribing("to", ""))
	full.Store(true)
	send(t, ps.b, topic, "m")
	ps.await(g, func(g domain.Group) bool { return !g.TargetStatus.FailingSince.IsZero() })
	full.Store(false)
	ps.wantStored(to, "m")
}

func TestTargetsInAFullProjectLeaveRoomForDeadLetters(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.Limits.StoredBytes = 1 << 20
	ps := pubSubOf(t, p, 1)
	topic := ps.create(newTopic("t"))
	to, readers := newQueue(t, ps.b, p, domain.NewQueue{Name: "to", Mode: domain.FIFO, MaxConsumeCount: 1, Keep: domain.KeepUnread})
	const copies = 24 // 400 KiB each: in total more than the quota plus an eighth of the reserve
	var groups []domain.NewGroup
	for _, name := range series("g", copies) {
		groups = append(groups, domain.NewGroup{Name: name, Routing: targeting(to)})
	}
	_, err := ps.b.CreateGroupsAt(t.Context(), topic, groups)
	ps.check(err)
	send(t, ps.b, topic, strings.Repeat("x", 400<<10))
	ps.await(readers, func(g domain.Group) bool { return g.Available > 4 && ps.b.Node.RoutingTotals().FailedAttempts > 0 })
	if _, err = ps.b.Send(t.Context(), topic, domain.Send{Messages: []domain.Message{{Payload: payload("m")}}}); !store.Has(err, errcode.QuotaExceeded) {
		t.Fatalf("send to a full project: %v", err)
	}
	if n := counters(t, ps.b, readers).Available; n == copies {
		t.Error("the copies exceeded their share of the reserve")
	}
	acknowledge(t, ps.b, readers, domain.Live, acks(receiveExactly(t, ps.b, readers, 1), false), 0)
	for range copies - 1 {
		acknowledge(t, ps.b, readers, domain.Live, acks(receive(t, ps.b, readers, live(1, time.Minute))), 1)
	}
	if totals := ps.b.Node.RoutingTotals(); totals.DeadLettered+totals.Discarded > 0 {
		t.Errorf("totals: %+v", totals)
	}
}

// The backup reads the target, then the message is forwarded and removed from its source, and then the backup reads the source.
func TestTargetCopiesAreBackedUpWhenTheSourceIsTrimmed(t *testing.T) {
	t.Parallel()
	for _, delay := range []string{"0", "900"} {
		ps := newPubSub(t)
		var queues []domain.QueueRef
		for _, name := range []string{"a", "b"} {
			queues = append(queues, ps.create(domain.NewQueue{Name: name, Mode: domain.Normal, SQS: map[string]string{domain.SQSDelay: delay}}))
		}
		slices.SortFunc(queues, func(a, b domain.QueueRef) int { return strings.Compare(string(a.Queue), string(b.Queue)) })
		to, source := queues[0], queues[1]
		s, q := ps.open(to)
		g := ps.group(source, "g", subscribing(q.Name, ""))
		forward := make(chan struct{})
		ps.beforeRender.Store(new(func() {
			select {
			case <-forward:
			case <-t.Context().Done():
			}
		}))
		send(t, ps.b, source, "confirmed")
		mark := sync.OnceFunc(func() { send(t, ps.b, to, "marker") })
		trim := sync.OnceFunc(func() {
			close(forward)
			send(t, ps.b, source, "later")
			ps.awaitSettled(g, 0)
			ps.check(s.store.Account.Purge(t.Context(), schema.StreamName(source.Queue), "", 0))
		})
		b := make(memoryBackup)
		all, err := ps.b.Backup(t.Context(), ps.p.ID, nil, func(stream string, restart bool, some []jsclient.Message) error {
			if restart {
				mark()
			} else if stream == schema.StreamName(to.Queue) {
				trim()
			}
			return b.take(stream, restart, some)
		})
		if n := b.bodies(all)[string(payload("confirmed"))]; err != nil || n == 0 {
			t.Errorf("delay %s: the backup lacks the message: %v", delay, err)
		}
	}
}
