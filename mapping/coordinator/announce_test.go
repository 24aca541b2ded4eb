package coordinator

import (
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
)

// Confirming that there are no new messages takes a request to the leader, which every NATS server must process.
func TestAnnouncementRereadsOnlyItsLine(t *testing.T) {
	t.Parallel()
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	a.takeOver(t)
	c := a.CoordinatorOf(a.q.Ref.Queue)
	queue, group := schema.QueueToken(a.q.Ref.Queue), schema.GroupToken(a.group)
	kinds := [...]domain.Kind{domain.Live, domain.Dead, domain.Redriven}
	sent := func() { a.NotifySent(a.q.Ref.Queue) }
	for name, row := range map[string]struct {
		readAgo time.Duration
		notify  func()
		want    [len(kinds)]bool
	}{
		"a message":                      {0, sent, [...]bool{true, false, false}},
		"a dead letter":                  {0, func() { a.WakeGroup(queue, group, domain.Dead) }, [...]bool{false, true, false}},
		"one that is redriven":           {0, func() { a.WakeGroup(queue, group, domain.Redriven) }, [...]bool{false, false, true}},
		"one of another group":           {0, func() { a.WakeGroup(queue, queue, domain.Dead) }, [...]bool{false, false, false}},
		"a message long after the reads": {recheck, sent, [...]bool{true, true, true}},
	} {
		c.mu.Lock()
		for _, kind := range kinds {
			c.group(a.group).buffer(kind).end.reachedAt = time.Now().Add(-row.readAgo)
		}
		c.mu.Unlock()
		row.notify()
		c.mu.Lock()
		for i, kind := range kinds {
			if got := c.group(a.group).buffer(kind).end.reachedAt.IsZero(); got != row.want[i] {
				t.Errorf("%s: line %v is read again: %t", name, kind, got)
			}
		}
		c.mu.Unlock()
	}
}
