package mapping

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/testkit"
)

func TestTargetReceivesMatchingMessagesWithoutPolls(t *testing.T) {
	t.Parallel()
	ps := pubSubOf(t, newProject(t), 2)
	other := ps.start(1, 2)
	source, to := ps.queue("source", domain.Normal), ps.queue("to", domain.Normal)
	send(t, ps.b, source, "eu-before")
	r := targeting(to)
	r.Filter = `body.startsWith("eu")`
	g := ps.group(source, "eu", r)
	send(t, other, source, slices.Concat(series("us", 5), series("eu", 40))...)
	ps.wantStored(to, series("eu", 40)...)

	ps.b = other
	if s := ps.awaitSettled(g, 0); s.Delivered != 40 || s.Filtered != 5 || s.LastSuccess.IsZero() {
		t.Errorf("status: %+v", s)
	}
	_, err := other.Receive(t.Context(), g, live(1, 0))
	wantCode(t, err, errcode.BadParameters)

	_, err = other.MoveGroup(t.Context(), g, domain.Position{To: domain.AtBegin}, false)
	ps.check(err)
	ps.wantStored(to, slices.Concat(series("eu", 40), series("eu", 40), []string{"eu-before"})...)
}

func TestGroupFilterAppliesToConsumers(t *testing.T) {
	t.Parallel()
	ps := newPubSub(t)
	source := ps.queue("source", domain.Normal)
	g := ps.group(source, "g", domain.Routing{Filter: `body == "a"`})
	round := func(want string) {
		send(t, ps.b, source, "a", "b", want)
		got := receiveExactly(t, ps.b, g, 2)
		if !slices.Equal(bodies(got), []string{want, want}) {
			t.Fatalf("received %q, want only %q", bodies(got), want)
		}
		acknowledge(t, ps.b, g, domain.Live, acks(got), 2)
	}
	testkit.Eventually(t, func() (string, bool) {
		round("a")
		consumer, _ := ps.b.Node.MessagesRead()
		return "the durable consumer was not used", consumer >= 3
	})
	ps.update(g, func(r *domain.Routing) { r.Filter = `body == "b"` })
	round("b")
	ps.restart()
	round("b")
}

func TestGroupFilterPassesAMessageThatExceedsItsCostLimit(t *testing.T) {
	t.Parallel()
	ps := newPubSub(t)
	source := ps.queue("source", domain.Normal)
	g := ps.group(source, "g", domain.Routing{Filter: `body.contains(body + "y")`})
	send(t, ps.b, source, "small", strings.Repeat("x", 100_000))
	if got := receiveExactly(t, ps.b, g, 1); len(got[0].Payload) < 100_000 || ps.b.Node.RoutingTotals().TooCostly == 0 {
		t.Errorf("received %.20q with the totals %+v", bodies(got), ps.b.Node.RoutingTotals())
	}
}

func TestTargetGetsEqualDeduplicationIDsFromTwoTopics(t *testing.T) {
	t.Parallel()
	ps := newPubSub(t)
	to := ps.queue("to", domain.FIFO)
	for _, name := range []string{"a.fifo", "b.fifo"} {
		topic := ps.create(newTopic(name))
		g := ps.group(topic, "g", subscribing("to", ""))
		for range 2 {
			_, err := ps.b.Send(t.Context(), topic, domain.Send{InOrder: true, Messages: []domain.Message{{Payload: payload(name), Once: "same"}}})
			ps.check(err)
		}
		ps.awaitSettled(g, 0)
	}
	ps.wantStored(to, "a.fifo", "b.fifo")
}

func TestTopicWithoutSubscribersDropsMessages(t *testing.T) {
	t.Parallel()
	ps := newPubSub(t)
	topic, to := ps.create(newTopic("t")), ps.queue("to", domain.Normal)
	send(t, ps.b, topic, "unheard")
	ps.awaitEmpty(topic)
	g := ps.group(topic, "g", subscribing("to", ""))
	send(t, ps.b, topic, "heard")
	ps.awaitEmpty(topic)
	ps.check(ps.b.DeleteGroup(t.Context(), g))
	send(t, ps.b, topic, "unheard")
	ps.awaitEmpty(topic)
	ps.wantStored(to, "heard")
}

func TestTargetCatchesUpBeforeAChange(t *testing.T) {
	t.Parallel()
	ps := newPubSub(t)
	ps.b.drainFor = time.Hour
	topic, to := ps.create(newTopic("t")), ps.queue("to", domain.Normal)
	g := ps.group(topic, "g", subscribing("to", "a"))
	ps.storeSilently(topic, "a1", "c1")
	ps.update(g, func(r *domain.Routing) { r.Target.SNS["contains"] = "c" })
	ps.storeSilently(topic, "a2", "c2")
	ps.check(ps.b.DeleteGroup(t.Context(), g))
	ps.group(topic, "last", subscribing("to", "a"))
	ps.pause(ps.group(topic, "paused", subscribing("to", "")), true)
	ps.storeSilently(topic, "a3", "c3")
	ps.check(ps.b.DeleteQueue(t.Context(), topic))
	ps.wantStored(to, "a1", "c2", "a3")
}

func TestTargetIgnoresOutdatedRecords(t *testing.T) {
	t.Parallel()
	ps := newPubSub(t)
	source, to := ps.queue("source", domain.Normal), ps.queue("to", domain.Normal)
	changed, deleted := ps.group(source, "changed", subscribing("to", "a")), ps.group(source, "deleted", targeting(to))
	s, q := ps.open(source)
	old, err := s.store.FreshRecord(t.Context(), q)
	ps.check(err)
	ps.update(changed, func(r *domain.Routing) { r.Target.SNS["contains"] = "c" })
	ps.check(ps.b.DeleteGroup(t.Context(), deleted))
	h := s.coordinators.CoordinatorOf(source.Queue)
	h.ApplyRoutes(old)
	if _, revived := s.coordinators.ReportTargets(t.Context(), q).Targets[deleted.Group]; revived {
		t.Error("the deleted group is served again")
	}
	send(t, ps.b, source, "a", "c")
	ps.awaitSettled(changed, 0)
	ps.wantStored(to, "c")
}

func TestTargetsRejectInvalidRouting(t *testing.T) {
	t.Parallel()
	ps := newPubSub(t)
	a, b, topic := ps.queue("a", domain.Normal), ps.queue("b", domain.FIFO), ps.create(newTopic("t"))
	g := ps.group(a, "g", targeting(b))
	for want, c := range map[string]struct {
		source domain.QueueRef
		domain.Routing
	}{
		"its own target":     {b, targeting(b)},
		"a topic cannot":     {b, targeting(topic)},
		"targets of its own": {b, targeting(a)},
		"does not exist":     {b, targeting(domain.QueueRef{Queue: domain.NewQueueID()})},
		"standard topic":     {topic, subscribing("b", "")},
		"invalid filter":     {b, domain.Routing{Filter: "body =="}},
		"bytes in total":     {topic, subscribing("x", strings.Repeat("x", domain.MaxRoutingBytes))},
	} {
		if _, err := ps.b.CreateGroupsAt(t.Context(), c.source, []domain.NewGroup{{Name: "x", Routing: c.Routing}}); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	_, err := ps.b.UpdateGroup(t.Context(), g, func(r *domain.Routing) error { r.Target = nil; return nil })
	wantCode(t, err, errcode.BadManageBody)
	_, err = ps.b.UpdateQueue(t.Context(), topic, domain.QueueChange{Keep: new(domain.KeepRetained)})
	wantCode(t, err, errcode.BadManageBody)
}

func TestTargetsAndTopicsHaveTheirOwnLimits(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.Limits.Queues, p.Limits.GroupsPerQueue = 1, 1
	ps := pubSubOf(t, p, 1)
	nodeOf(ps.b).hibernates = true
	ps.create(newTopic("same"))
	source := ps.queue("same", domain.Normal)
	ps.create(newTopic(strings.Repeat("n", 256)))
	_, err := ps.b.CreateQueue(t.Context(), p.ID, domain.NewQueue{Name: "second", Mode: domain.Normal})
	wantCode(t, err, errcode.QuotaExceeded)

	var groups []domain.NewGroup
	for _, name := range series("g", tenancy.DefaultSubscriptionsPerTopic+1) {
		groups = append(groups, domain.NewGroup{Name: name, Routing: subscribing("absent", "")})
	}
	_, err = ps.b.CreateGroupsAt(t.Context(), source, groups[1:])
	ps.check(err)
	_, err = ps.b.CreateGroupsAt(t.Context(), source, groups[:1])
	wantCode(t, err, errcode.TooManyGroups)
	_, err = ps.b.CreateSQSGroup(t.Context(), source)
	ps.check(err)

	for _, name := range series("t", tenancy.MaxTopics-2) {
		ps.create(newTopic(name))
	}
	_, err = ps.b.CreateQueue(t.Context(), p.ID, newTopic("extra"))
	wantCode(t, err, errcode.QuotaExceeded)
}

func TestTargetsNeedPubSubEnabled(t *testing.T) {
	t.Parallel()
	ps := newPubSub(t)
	nodeOf(ps.b).pubSubErr = &errcode.Error{Code: errcode.Unavailable}
	source := ps.queue("source", domain.Normal)
	plain := ps.group(source, "plain", domain.Routing{})
	_, err := ps.b.CreateQueue(t.Context(), ps.p.ID, newTopic("t"))
	wantCode(t, err, errcode.Unavailable)
	_, err = ps.b.CreateGroupsAt(t.Context(), source, []domain.NewGroup{{Name: "g", Routing: subscribing("to", "")}})
	wantCode(t, err, errcode.Unavailable)
	_, err = ps.b.UpdateGroup(t.Context(), plain, func(r *domain.Routing) error { r.Filter = "true"; return nil })
	wantCode(t, err, errcode.Unavailable)
	_, err = ps.b.RestoreQueue(t.Context(), ps.p.ID, QueueBackup{Name: "topic:t", Config: schema.QueueConfig(domain.NewQueueID(), newTopic("t"), time.Now())})
	wantCode(t, err, errcode.Unavailable)
}

func TestTargetsAllowHibernation(t *testing.T) {
	t.Parallel()
	ps := newPubSub(t)
	topic, to := ps.create(newTopic("t")), ps.queue("to", domain.Normal)
	ps.group(topic, "first", subscribing("to", "a"))
	for _, ref := range []domain.QueueRef{topic, to} {
		testkit.Eventually(t, func() (string, bool) {
			hibernated, err := ps.b.Hibernate(t.Context(), ref, 0)
			return fmt.Sprint("still active: ", err), hibernated
		})
	}
	g := ps.group(topic, "second", subscribing("to", ""))
	ps.update(g, func(r *domain.Routing) { r.Target.SNS["contains"] = "c" })
	ps.awaitSettled(g, 0)
	ps.awaitCaughtUp(topic, 0)
	for _, ref := range []domain.QueueRef{topic, to} {
		s, q := ps.open(ref)
		if r, err := s.store.FreshRecord(t.Context(), q); err != nil || !r.Stream.Hibernated() {
			t.Errorf("%s was resumed: %v", q.Name, err)
		}
	}
	send(t, ps.b, topic, "a", "c")
	ps.wantStored(to, "a", "c")
}
