package mapping

import (
	"strings"
	"testing"

	"dms/mapping/domain"
)

func TestAFullSubscriberInTheSameProjectLosesNothing(t *testing.T) {
	t.Parallel()
	ps := newPubSub(t)
	limited := newTopic("events")
	limited.MaxBytes = 100_000
	topic, full := ps.create(limited), ps.queue("full", domain.Normal)
	send(t, ps.b, full, "old")
	limit := func(bytes int64) {
		_, err := ps.b.UpdateQueue(t.Context(), full, domain.QueueChange{MaxBytes: &bytes})
		ps.check(err)
	}
	limit(1)
	g := ps.group(topic, "full", subscribing("full", ""))
	accepted := fillQueue(t, ps.b, topic, 0)
	ps.await(g, func(g domain.Group) bool {
		return g.TargetStatus != nil && strings.Contains(g.TargetStatus.LastError, "is full")
	})
	limit(0)
	if s := ps.awaitSettled(g, 0); s.Delivered != int64(accepted) || len(ps.stored(full)) != accepted+1 {
		t.Errorf("the topic has accepted %d messages: %+v", accepted, s)
	}
}
