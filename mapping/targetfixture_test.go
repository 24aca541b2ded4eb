package mapping

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"dms/mapping/domain"
	"dms/mapping/push"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/base/testkit"
	"dms/tenancy/storage/jsclient"
)

// pubSub is a project whose subscriptions match the payloads that contain their attribute "contains".
type pubSub struct {
	t *testing.T
	b *Broker
	p tenancy.Project
	// pushing configures the HTTP targets of the next broker.
	pushing push.Config
	// beforeRender, if set, runs while a subscription holds a lease.
	beforeRender atomic.Pointer[func()]
	// beforeMatch, if set, runs while a subscription evaluates its filter.
	beforeMatch atomic.Pointer[func(payload []byte)]
}

type substringSubscription struct {
	ps       *pubSub
	contains string
}

func (s substringSubscription) Evaluate(_ context.Context, payload []byte, _ bool) (domain.Verdict, error) {
	if f := s.ps.beforeMatch.Load(); f != nil {
		(*f)(payload)
	}
	return domain.Verdict{Matches: bytes.Contains(payload, []byte(s.contains))}, nil
}

func (s substringSubscription) Render(m domain.Published, _ domain.Mode) (domain.Message, error) {
	if f := s.ps.beforeRender.Load(); f != nil {
		(*f)()
	}
	switch string(m.Payload) {
	case string(payload("unrenderable")):
		return domain.Message{}, errors.New("secret content")
	case string(payload("huge")):
		return domain.Message{Payload: payload(strings.Repeat("x", schema.LargestPayload))}, nil
	}
	return domain.Message{Payload: m.Payload, Once: "must be ignored"}, nil
}

func newPubSub(t *testing.T) *pubSub { return pubSubOf(t, newProject(t), 1) }

func pubSubOf(t *testing.T, p tenancy.Project, nodes int) *pubSub {
	ps := &pubSub{t: t, p: p}
	ps.b = ps.start(0, nodes)
	return ps
}

func (ps *pubSub) start(member, nodes int) *Broker {
	b := newBroker(ps.t, ps.p, member, nodes)
	b.Node.Targets.Pushing = ps.pushing
	b.Node.Targets.CompileSubscription = func(_ domain.GroupRef, _ domain.Mode, attributes map[string]string) (domain.Subscription, error) {
		return substringSubscription{ps, attributes["contains"]}, nil
	}
	return b
}

func (ps *pubSub) restart() {
	ps.check(ps.b.Close(testkit.Context(ps.t)))
	ps.b = ps.start(0, 1)
}

func (ps *pubSub) check(err error) {
	ps.t.Helper()
	if err != nil {
		ps.t.Fatal(err)
	}
}

func (ps *pubSub) open(ref domain.QueueRef) (*session, *store.Queue) {
	return (&fixture{b: ps.b, p: ps.p, queue: ref}).opened(ps.t)
}

func (ps *pubSub) create(q domain.NewQueue) domain.QueueRef {
	ps.t.Helper()
	created, err := ps.b.CreateQueue(ps.t.Context(), ps.p.ID, q)
	ps.check(err)
	return created.Ref
}

func (ps *pubSub) queue(name string, mode domain.Mode) domain.QueueRef {
	ps.t.Helper()
	return ps.create(domain.NewQueue{Name: name, Mode: mode})
}

func newTopic(name string) domain.NewQueue {
	q := domain.NewQueue{Name: domain.TopicPrefix + name, Mode: domain.Normal, Keep: domain.KeepUnread, SQS: map[string]string{"sns.Region": "r"}}
	if strings.HasSuffix(name, ".fifo") {
		q.Mode = domain.FIFO
	}
	return q
}

func targeting(to domain.QueueRef) domain.Routing {
	return domain.Routing{Target: &domain.GroupTarget{Queue: domain.Destination{ID: to.Queue}}}
}

func subscribing(name, contains string) domain.Routing {
	return domain.Routing{Target: &domain.GroupTarget{Queue: domain.Destination{Name: name, ByName: true}, SNS: map[string]string{"contains": contains}}}
}

func (ps *pubSub) group(source domain.QueueRef, name string, r domain.Routing) domain.GroupRef {
	ps.t.Helper()
	created, err := ps.b.CreateGroupsAt(ps.t.Context(), source, []domain.NewGroup{{Name: name, Routing: r}})
	ps.check(err)
	return created[0].Ref
}

func (ps *pubSub) update(g domain.GroupRef, change func(*domain.Routing)) {
	ps.t.Helper()
	_, err := ps.b.UpdateGroup(ps.t.Context(), g, func(r *domain.Routing) error { change(r); return nil })
	ps.check(err)
}

func (ps *pubSub) pause(g domain.GroupRef, paused bool) {
	ps.t.Helper()
	ps.update(g, func(r *domain.Routing) { r.Delivery.Paused = paused })
}

// storeSilently stores messages like a sender that crashes before it notifies the coordinator.
func (ps *pubSub) storeSilently(ref domain.QueueRef, bodies ...string) {
	s, q := ps.open(ref)
	var out []*store.Outgoing
	for _, body := range bodies {
		out = append(out, store.NewOutgoing(q, domain.Message{Payload: payload(body)}, store.MessageID(ref, "", 0)))
	}
	_, failed := s.store.Publisher.Publish(ps.t.Context(), q, store.Batch{Messages: out, Strategy: store.StopAtError})
	ps.check(failed)
}

// stored returns the bodies in a queue's stream. It involves no coordinator.
func (ps *pubSub) stored(ref domain.QueueRef) []string {
	s, _ := ps.open(ref)
	var all []domain.Delivery
	for from := uint64(1); ; {
		var got []jsclient.Message
		ps.check(testkit.Poll(testkit.Context(ps.t), func() (err error) { // a resuming queue may have no leader yet
			if got, err = s.store.Account.ScanToEnd(ps.t.Context(), schema.StreamName(ref.Queue), ">", from, 1000, 4<<20); jsclient.NoStream(err) {
				return nil
			}
			return err
		}))
		if len(got) == 0 {
			return bodies(all)
		}
		for _, m := range got {
			all, from = append(all, domain.Delivery{Payload: m.Payload}), m.Seq+1
		}
	}
}

// wantStored waits until a queue has as many messages as wanted, and compares them. Their order counts in a FIFO queue.
func (ps *pubSub) wantStored(ref domain.QueueRef, want ...string) {
	ps.t.Helper()
	var got []string
	testkit.Eventually(ps.t, func() (string, bool) {
		got = ps.stored(ref)
		return fmt.Sprintf("the queue has %.20q, want %.20q", got, want), len(got) >= len(want)
	})
	if _, q := ps.open(ref); q.Mode != domain.FIFO {
		got, want = slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))
	}
	if !slices.Equal(got, want) {
		ps.t.Fatalf("the queue has %.20q, want %.20q", got, want)
	}
}

func (ps *pubSub) await(ref domain.GroupRef, reached func(domain.Group) bool) (g domain.Group) {
	ps.t.Helper()
	testkit.Eventually(ps.t, func() (string, bool) {
		_, all, err := ps.b.Groups(ps.t.Context(), ref.QueueRef, domain.GroupView{Counters: true, DeadLetters: true})
		ps.check(err)
		g = all[slices.IndexFunc(all, func(g domain.Group) bool { return g.Ref == ref })]
		return fmt.Sprintf("%+v %+v", g.Counters, g.TargetStatus), reached(g)
	})
	return g
}

// awaitSettled waits until a group has no backlog and the given number of dead letters.
func (ps *pubSub) awaitSettled(ref domain.GroupRef, dead int64) domain.TargetStatus {
	ps.t.Helper()
	settled := func(g domain.Group) bool { return g.Available == 0 && g.DeadAvailable == dead }
	ps.await(ref, settled)
	return *ps.await(ref, settled).TargetStatus // read again, because a listing reads the status before the counters
}

func (ps *pubSub) awaitCaughtUp(ref domain.QueueRef, last uint64) {
	ps.t.Helper()
	testkit.Eventually(ps.t, func() (string, bool) {
		done, err := ps.b.ResumeDelivery(ps.t.Context(), ref, last)
		return fmt.Sprint("not caught up: ", err), done
	})
}

func (ps *pubSub) awaitEmpty(ref domain.QueueRef) {
	ps.t.Helper()
	testkit.Eventually(ps.t, func() (string, bool) {
		q, err := ps.b.Queue(ps.t.Context(), ref)
		return fmt.Sprint("messages: ", q.Messages, err), err == nil && q.Messages == 0
	})
}

func series(prefix string, n int) (all []string) {
	for i := range n {
		all = append(all, fmt.Sprint(prefix, i))
	}
	return all
}
