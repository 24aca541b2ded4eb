package mapping

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
	"dms/mapping/quota"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/testkit"
	"dms/tenancy/storage/jsclient"
)

// largeBody fills a small quota with few messages.
var largeBody = strings.Repeat("x", 500_000)

func projectWithQuota(t testing.TB, quota int64) tenancy.Project {
	t.Helper()
	p := enginetest.NewProject()
	p.Limits.StoredBytes, p.Limits.GroupsPerQueue = quota, 20
	cluster.Provision(t, p)
	return p
}

func addGroup(t testing.TB, b *Broker, queue domain.QueueRef, name string) domain.GroupRef {
	t.Helper()
	created, err := b.CreateGroupsAt(t.Context(), queue, []domain.NewGroup{{Name: name}})
	if err != nil {
		t.Fatal(err)
	}
	return created[0].Ref
}

// sendWhenThereIsRoom retries a send that the quota rejects.
func sendWhenThereIsRoom(t testing.TB, b *Broker, queue domain.QueueRef, m domain.Message) {
	t.Helper()
	enginetest.Wait(t, func() string {
		sent, err := b.Send(t.Context(), queue, domain.Send{Messages: []domain.Message{m}})
		if quota.NoSpace(err) {
			return err.Error()
		}
		if err != nil || sent[0].Err != nil {
			t.Fatalf("send: %v, %v", sent, err)
		}
		return ""
	})
}

func TestDeadLettersLeaveRoomToConsumePurgeAndRedrive(t *testing.T) {
	t.Parallel()
	const quota, messages = 4 << 20, 6
	p := projectWithQuota(t, quota)
	b := newBroker(t, p, 0, 1)
	healthy, readers := newQueue(t, b, p, domain.NewQueue{Name: "healthy"})
	send(t, b, healthy, "a")
	queue, first := newQueue(t, b, p, domain.NewQueue{MaxConsumeCount: 1})
	for range messages {
		sendWhenThereIsRoom(t, b, queue, domain.Message{Payload: payload(largeBody)})
	}
	s, _ := (&fixture{b: b, p: p, queue: queue}).opened(t)
	deadLetterNext(t, b, first, 2)

	// Another group's dead letters use up the storage reserve for dead letters.
	filler := addGroup(t, b, queue, "filler")
	letter := schema.DeadLetter{At: schema.GroupGeneration{GroupRef: filler}, Seq: 100, Payload: payload(largeBody)}
	enginetest.Wait(t, func() string {
		letter.Seq++
		err := s.store.StoreDeadLetter(t.Context(), letter)
		info, _ := s.store.Account.Info(t.Context(), schema.DeadStream, nil)
		used := int(info.State.Bytes) + messages*len(largeBody)
		if used > quota+24<<20 {
			t.Fatalf("dead letters fill the reserve: %d bytes are used", used)
		}
		if !store.Has(err, errcode.QuotaExceeded) || used+len(largeBody) < quota+16<<20 {
			return fmt.Sprintf("%d bytes are used: %v", used, err)
		}
		return ""
	})
	wantCode(t, b.DeadLetterMessage(t.Context(), first, messages, ""), errcode.QuotaExceeded)
	deadLetterNext(t, b, first, 1)
	if c := counters(t, b, first); c.DeadAvailable != 2 || c.Available != messages-2 {
		t.Errorf("a message without room for its dead letter must stay in the queue: %+v", c)
	}

	acknowledge(t, b, readers, domain.Live, acks(receiveExactly(t, b, readers, 1)), 1)
	acknowledge(t, b, first, domain.Dead, acks(receive(t, b, first, dead(1, time.Minute))), 1)
	job, err := b.Redrive(t.Context(), first, domain.Redrive{Target: domain.ToOther, Other: healthy.Queue, Stop: true})
	if err != nil {
		t.Fatal(err)
	}
	if job = finished(t, b, first, job.ID); job.State != domain.JobDone || job.Moved != 1 {
		t.Errorf("redrive in a full project: %+v", job)
	}
	awaitQuotaError(t, b, healthy, `dead letters use the most space and the oldest belong to queue "orders", consumer group "readers"`)
	if _, err := b.Purge(t.Context(), queue, domain.Purge{Source: domain.InDead, Group: filler.Group}); err != nil {
		t.Fatal(err)
	}
	if got := receive(t, b, first, dead(1, time.Minute)); len(got) != 1 {
		t.Error("the waiting message was not dead-lettered after the purge")
	}
}

// awaitQuotaError sends until the quota rejects a message with the given text.
func awaitQuotaError(t testing.TB, b *Broker, queue domain.QueueRef, want string) {
	t.Helper()
	enginetest.Wait(t, func() string {
		_, err := b.Send(t.Context(), queue, domain.Send{Messages: []domain.Message{{Payload: payload(largeBody)}}})
		if !store.Has(err, errcode.QuotaExceeded) || !strings.Contains(err.Error(), want) {
			return fmt.Sprintf("error is %v, want %s", err, want)
		}
		return ""
	})
}

func TestAQuotaErrorNamesTheQueueAndGroupToCallersWhoMaySeeThem(t *testing.T) {
	t.Parallel()
	p := projectWithQuota(t, 2<<20)
	b := newBroker(t, p, 0, 1)
	other, _ := newQueue(t, b, p, domain.NewQueue{Name: "other"})
	queue, group := newQueue(t, b, p, domain.NewQueue{Keep: domain.KeepUnread})
	addGroup(t, b, queue, "idle")
	send(t, b, queue, "a")
	acknowledge(t, b, group, domain.Live, acks(receiveExactly(t, b, group, 1)), 1)
	awaitQuotaError(t, b, queue, `queue "orders" uses the most space and its consumer group "idle"`)
	awaitQuotaError(t, b, queue, `the largest queues are "orders" (1.`)

	grant := tenancy.Grant{Queues: map[string][]tenancy.Permission{string(other.Queue): {tenancy.Produce}}}
	ctx := tenancy.NewContext(t.Context(), tenancy.Identity{Grants: map[tenancy.ProjectID]tenancy.Grant{p.ID: grant}})
	m := domain.Message{Payload: payload(largeBody)}
	_, err := b.Send(ctx, other, domain.Send{Messages: []domain.Message{m, m, m, m}})
	if !store.Has(err, errcode.QuotaExceeded) || strings.Contains(err.Error(), "orders") {
		t.Errorf("a caller that is limited to another queue gets: %v", err)
	}
}

func TestSettledRedrivenMessagesFreeTheirSpace(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{MaxConsumeCount: 1})
	send(t, f.b, f.queue, "a", "b")
	deadLetterNext(t, f.b, f.group, 2)
	s, _ := f.opened(t)
	awaitStored(t, s, schema.DeadStream, 2)
	job, err := f.b.Redrive(t.Context(), f.group, domain.Redrive{Target: domain.ToGroup})
	if err != nil {
		t.Fatal(err)
	}
	finished(t, f.b, f.group, job.ID)
	for _, left := range []uint64{1, 0} {
		acknowledge(t, f.b, f.group, domain.Live, acks(receiveExactly(t, f.b, f.group, 1)), 1)
		awaitStored(t, s, schema.DeadStream, left)
	}
}

func TestDeadLettersWaitWhileTheDisksAreFull(t *testing.T) {
	t.Parallel()
	var full atomic.Bool
	p := projectWithQuota(t, 64<<20)
	b := newBroker(t, p, 0, 1)
	nodeOf(b).hasSpace = func() bool { return !full.Load() }
	queue, group := newQueue(t, b, p, domain.NewQueue{MaxConsumeCount: 1})
	send(t, b, queue, "fails", "succeeds")

	full.Store(true)
	_, err := b.Send(t.Context(), queue, domain.Send{Messages: []domain.Message{{Payload: payload("a")}}})
	wantCode(t, err, errcode.Unavailable)
	deadLetterNext(t, b, group, 1)
	acknowledge(t, b, group, domain.Live, acks(receiveExactly(t, b, group, 1)), 1)
	if c := counters(t, b, group); c.DeadAvailable != 0 {
		t.Errorf("a dead letter was stored on full disks: %+v", c)
	}
	full.Store(false)
	testkit.Eventually(t, func() (string, bool) {
		c := counters(t, b, group)
		return fmt.Sprintf("%+v", c), c.DeadAvailable == 1 && c.Available == 0
	})
}

// Reading the usage visits every stream of the project.
func TestRejectedSendsShareTheReadOfTheUsage(t *testing.T) {
	t.Parallel()
	p := projectWithQuota(t, 1<<20)
	b := newBroker(t, p, 0, 1)
	queue, _ := newQueue(t, b, p, domain.NewQueue{})
	send(t, b, queue, largeBody)
	send(t, b, queue, largeBody)
	var reads atomic.Int64
	b.Host.Coordinators = reclaimer{b.Host.Coordinators, func() bool { reads.Add(1); return false }}
	began := time.Now()
	for range 200 {
		_, err := b.Send(t.Context(), queue, domain.Send{Messages: []domain.Message{{Payload: payload(largeBody)}}})
		wantCode(t, err, errcode.QuotaExceeded)
	}
	if took := time.Since(began); reads.Load() > 2+int64(took/(250*time.Millisecond)) {
		t.Errorf("the usage was read %d times in %v", reads.Load(), took)
	}
}

// A starved coordinator can need longer to delete consumed messages than a send waits.
func TestASendGetsNoFinalErrorWhileStorageIsBeingFreed(t *testing.T) {
	t.Parallel()
	p := projectWithQuota(t, 1<<20)
	b := newBroker(t, p, 0, 1)
	queue, _ := newQueue(t, b, p, domain.NewQueue{})
	send(t, b, queue, largeBody)
	send(t, b, queue, largeBody)
	b.Host.Coordinators = reclaimer{b.Host.Coordinators, func() bool { return true }}
	_, err := b.Send(t.Context(), queue, domain.Send{Messages: []domain.Message{{Payload: payload(largeBody)}}})
	wantCode(t, err, errcode.Unavailable)
}

// connectedTo replaces the number of peers that have a route to a node.
type connectedTo struct {
	store.Cluster
	peers int
}

func (c connectedTo) ConnectedPeers() int { return c.peers }

// A node that does not respond but is connected may only be slow, and have consumed messages to delete.
func TestASilentNodePreventsTheFinalErrorUnlessItIsDown(t *testing.T) {
	t.Parallel()
	p := projectWithQuota(t, 1<<20)
	b := newBroker(t, p, 0, 2)
	queue, _ := newQueue(t, b, p, domain.NewQueue{})
	for range 2 {
		sendWhenThereIsRoom(t, b, queue, domain.Message{Payload: payload(largeBody)})
	}
	awaitQuotaError(t, b, queue, "is exhausted")

	const nodes = 1000 // the brokers of other tests respond too, because all share the control account
	b = newBroker(t, p, 1, nodes)
	b.Host.Cluster = connectedTo{b.Host.Cluster, nodes - 1}
	_, err := b.Send(t.Context(), queue, domain.Send{Messages: []domain.Message{{Payload: payload(largeBody)}}})
	wantCode(t, err, errcode.Unavailable)
}

// A message in flight pins a consumed one, and the first attempt to copy it times out.
func TestATimeoutWhileFreeingStorageGivesNoFinalError(t *testing.T) {
	t.Parallel()
	f := fixture{p: projectWithQuota(t, 1<<20)}
	f.b = newBroker(t, f.p, 0, 1)
	f.queue, f.group = newQueue(t, f.b, f.p, domain.NewQueue{Keep: domain.KeepUnread})
	s, _ := f.opened(t)
	var armed atomic.Bool
	present := s.store.Account.Present
	s.store.Account.Present = func(stream string) string {
		if stream == schema.SpillStream && armed.CompareAndSwap(true, false) {
			time.Sleep(jsclient.FailoverTimeout)
		}
		return present(stream)
	}
	for _, body := range []string{"held", largeBody, largeBody} {
		sendWhenThereIsRoom(t, f.b, f.queue, domain.Message{Payload: payload(body)})
	}
	receive(t, f.b, f.group, live(1, time.Hour))
	consumed := receiveExactly(t, f.b, f.group, 1)
	armed.Store(true)
	acknowledge(t, f.b, f.group, domain.Live, acks(consumed), 1)
	enginetest.Wait(t, func() string {
		_, err := f.b.Send(t.Context(), f.queue, domain.Send{Messages: []domain.Message{{Payload: payload(largeBody)}}})
		if err == nil {
			return ""
		}
		if !store.Has(err, errcode.Unavailable) {
			t.Fatalf("the send failed with a final error: %v", err)
		}
		return err.Error()
	})
	if armed.Load() {
		t.Error("no copy was attempted")
	}
}

// Far above its quota, a project has no room to copy the message that pins a consumed one, so nothing will be freed.
func TestAPinnedMessageThatCannotBeFreedGivesTheFinalError(t *testing.T) {
	t.Parallel()
	p := projectWithQuota(t, 64<<20)
	filler := newBroker(t, p, 0, 1)
	queue, group := newQueue(t, filler, p, domain.NewQueue{Keep: domain.KeepUnread})
	for range 72 {
		send(t, filler, queue, largeBody)
	}
	if err := filler.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	p.Limits.StoredBytes = 1 << 20
	b := newBroker(t, p, 0, 1)
	held := receive(t, b, group, live(1, time.Hour))
	acknowledge(t, b, group, domain.Live, acks(receiveExactly(t, b, group, 1)), len(held))
	awaitQuotaError(t, b, queue, "is exhausted")
}

// reclaimer replaces the coordinators' response to the request to free space.
type reclaimer struct {
	store.Coordinators
	reclaim func() bool
}

func (r reclaimer) ReclaimOnAll(context.Context, tenancy.ProjectID, int, int) bool {
	return r.reclaim()
}
