//go:build soak && !race

package mapping

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/base/testkit"
)

func TestGroupsOfStandardQueuesShedTheirLookAhead(t *testing.T) {
	t.Parallel()
	t.Run("all messages", func(t *testing.T) { shedLookAhead(t, domain.Normal, nil) })
	t.Run("tag filter", func(t *testing.T) { shedLookAhead(t, domain.Normal, []string{"a"}) })
}

func TestDelayedMessagesBeyondTheBudgetAreMovedInOrder(t *testing.T) {
	t.Parallel()
	const messages = 2700 // more than the 2,000 delayed messages that are always kept in memory
	m := newBudgeted(t, 1<<20)
	queue := m.queue("q", domain.FIFO)
	s, q := m.open(queue)
	m.check(testkit.Poll(testkit.Context(t), func() error { return s.store.DelayStore.Ensure(t.Context()) }))
	want, last := series("", messages), time.Now().Add(-time.Minute)
	var out []*store.Outgoing
	for i, body := range slices.Backward(want) {
		due := last.Add(time.Duration(i-messages) * time.Millisecond)
		out = append(out, &store.Outgoing{Delayed: true, Message: schema.Delayed(queue.Queue, domain.MessageID(body), schema.MessageSubject(queue.Queue, nil), domain.Message{Payload: payload(body)}, due)})
	}
	for chunk := range slices.Chunk(out, 500) {
		_, failed := s.store.Publisher.Publish(t.Context(), q, store.Batch{Messages: chunk})
		m.check(failed)
	}
	m.check(s.coordinators.PrepareDelay(t.Context(), q))
	var limit int64
	testkit.Eventually(t, func() (string, bool) {
		limit = max(limit, m.Held(tenancy.MemoryGroups)+m.Held(tenancy.MemoryReadAhead))
		info, err := s.store.Streams.StreamInfo(t.Context(), queue.Queue, nil)
		return fmt.Sprint("not all are moved: ", err), err == nil && info.State.Msgs >= messages
	})
	if m.wantStored(queue, want...); limit == 0 || limit > 600<<10 {
		t.Errorf("the timetable held %d bytes", limit)
	}
}

func TestForwardersTrackOnlyTheirNextBatch(t *testing.T) {
	t.Parallel()
	const messages, subscriptions = 5000, 4
	m := newBudgeted(t, 4<<30)
	topic, to := m.create(newTopic("t")), m.queue("to", domain.Normal)
	var groups []domain.GroupRef
	for i := range subscriptions {
		groups = append(groups, m.group(topic, fmt.Sprint("g", i), subscribing("to", `"4999"`)))
		m.pause(groups[i], true)
	}
	m.fill(topic, messages, keyEach)
	var exceeded sync.Once
	m.beforeMatch.Store(new(func([]byte) {
		if held := m.Held(tenancy.MemoryGroups); held > subscriptions*600*groupstate.EntryCost {
			exceeded.Do(func() { t.Errorf("the forwarders hold %d bytes", held) })
		}
	}))
	for _, g := range groups {
		m.pause(g, false)
	}
	m.wantStored(to, slices.Repeat([]string{"4999"}, subscriptions)...)
}
