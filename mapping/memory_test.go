package mapping

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/testkit"
)

// testLedgers holds the memory ledgers that tests have configured, by project.
var testLedgers sync.Map

// ledgerOf returns the memory ledger for a new broker of the project.
func ledgerOf(id tenancy.ProjectID) *tenancy.MemoryLedger {
	if l, ok := testLedgers.Load(id); ok {
		return l.(*tenancy.MemoryLedger)
	}
	return tenancy.NewMemoryLedger(4 << 30)
}

// budgeted is a project on a node with a given memory budget.
type budgeted struct {
	*pubSub
	ledger *tenancy.MemoryLedger
	*tenancy.MemoryAccount
}

// newBudgeted creates a project with a memory budget. Its cleanup checks that closing the broker releases all memory.
func newBudgeted(t *testing.T, budget int64) budgeted {
	p, l := newProject(t), tenancy.NewMemoryLedger(budget)
	testLedgers.Store(p.ID, l)
	t.Cleanup(func() {
		if left := l.Charges(); left != nil {
			t.Errorf("a closed broker still holds %+v", left)
		}
	})
	return budgeted{pubSubOf(t, p, 1), l, l.Account(p.ID)}
}

// fill sends the messages "0" to n-1, each after shape has changed it.
func (m budgeted) fill(to domain.QueueRef, n int, shape func(i int, m *domain.Message)) {
	m.t.Helper()
	var all []domain.Message
	for i := range n {
		all = append(all, domain.Message{Payload: payload(strconv.Itoa(i))})
		shape(i, &all[i])
	}
	for chunk := range slices.Chunk(all, 1000) {
		_, err := m.b.Send(m.t.Context(), to, domain.Send{Messages: chunk})
		m.check(err)
	}
}

func keyEach(i int, m *domain.Message) { m.GroupKey = strconv.Itoa(i) }

func (m budgeted) awaitHeld(use tenancy.MemoryUse, least, limit int64) {
	m.t.Helper()
	testkit.Eventually(m.t, func() (string, bool) {
		held := m.Held(use)
		return fmt.Sprintf("%s has %d bytes, want %d to %d", use, held, least, limit), least <= held && held <= limit
	})
}

func TestIdleSubscriptionsCostLittle(t *testing.T) {
	t.Parallel()
	const subscriptions = 20
	m := newBudgeted(t, 4<<30)
	topic, to := m.create(newTopic("t")), m.queue("to", domain.Normal)
	for i := range subscriptions {
		m.group(topic, fmt.Sprint("g", i), subscribing("to", ""))
	}
	for n := range 2 {
		send(t, m.b, topic, "a")
		m.wantStored(to, slices.Repeat([]string{"a"}, (n+1)*subscriptions)...)
	}
	s, _ := m.open(topic)
	info, err := s.store.Streams.StreamInfo(t.Context(), topic.Queue, nil)
	if m.check(err); info.State.Consumers != 0 || m.Held(tenancy.MemoryConsumers) != 0 {
		t.Errorf("the topic has %d durable consumers, charged as %d bytes", info.State.Consumers, m.Held(tenancy.MemoryConsumers))
	}
	m.awaitHeld(tenancy.MemoryGroups, subscriptions<<10, subscriptions*8<<10)
}

func TestMessagesInFlightStopAtTheBudget(t *testing.T) {
	t.Parallel()
	m := newBudgeted(t, 8<<20)
	queue, group := newQueue(t, m.b, m.p, domain.NewQueue{})
	m.fill(queue, 3000, keyEach)
	poll := domain.Receive{Kind: domain.Live, Max: domain.MaxBulkReceive, Wait: time.Second, AckWait: time.Hour}
	var held []domain.Delivery
	testkit.Eventually(t, func() (string, bool) {
		batch, err := m.b.Receive(t.Context(), group, poll)
		held = append(held, batch.Deliveries...)
		return fmt.Sprint(len(held), " in flight: ", err), store.Has(err, errcode.TooManyRequests)
	})
	if len(held) < 1000 || len(held) > 1200 {
		t.Fatalf("%d messages are in flight", len(held))
	}
	for chunk := range slices.Chunk(held, 100) {
		acknowledge(t, m.b, group, domain.Live, acks(chunk), len(chunk))
	}
	receiveExactly(t, m.b, group, 10)
}

func TestLargeCachesAreDroppedAndReadAgain(t *testing.T) {
	t.Parallel()
	m := newBudgeted(t, 4<<30)
	topic, to := m.create(newTopic("t")), m.queue("to", domain.Normal)
	m.group(topic, "large", subscribing("to", strings.Repeat("x", 50_000)))
	m.group(topic, "all", subscribing("to", ""))
	tag := func(i int, one *domain.Message) { one.MessageTags = []string{fmt.Sprint("tag", i)} }
	tagged := m.queue("tagged", domain.Normal)
	m.fill(tagged, 300, tag)
	s, q := m.open(topic)
	_, err := s.store.RecordOf(t.Context(), q)
	m.check(err)
	s.store.TrimCaches()
	m.awaitHeld(tenancy.MemoryCaches, 150_000, 1<<20)
	m.ledger.SetPressure(true)
	m.awaitHeld(tenancy.MemoryCaches, 1, 20_000)
	m.fill(tagged, 10, tag)
	send(t, m.b, topic, "a")
	m.wantStored(to, "a")
}
