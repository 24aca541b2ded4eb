package coordinator

import (
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/forward"
	"dms/mapping/groupstate"
)

// groupWithRouting returns a group without a coordinator.
func groupWithRouting(r domain.Routing) *servedGroup {
	g := &servedGroup{}
	g.buffers = map[domain.Kind]*readBuffer{domain.Live: {State: groupstate.New(false), group: g, kind: domain.Live}}
	g.route.Store(&route{Route: &forward.Route{Routing: r}})
	g.applyPolicy(r.Delivery)
	return g
}

func TestPollEndsEmptyWhenBackoffFillsTheGroup(t *testing.T) {
	for retry, want := range map[domain.Backoff]error{{}: errNoRoom, {Min: time.Hour, Max: time.Hour}: nil} {
		g, now := groupWithRouting(domain.Routing{Delivery: domain.DeliveryPolicy{Retry: retry}}), time.Now()
		buf := g.buffers[domain.Live]
		buf.SetCapacity(1)
		buf.Read(1, 0, true, 0)
		buf.Lease(0, 1, now.UnixMilli(), now.UnixMilli(), buf.Next(now.UnixMilli(), 1))
		buf.Fail(1, 1, buf.retryAt(1, now, time.Minute, 0), "")
		if err := g.emptyPollError(&poll{request: ConsumeRequest{Kind: domain.Live}}); err != want {
			t.Errorf("with the backoff %v: got %v, want %v", retry, err, want)
		}
	}
}

func TestBackoffReplacesTheRetryPauseOfATarget(t *testing.T) {
	r := domain.Routing{Target: &domain.GroupTarget{}}
	if got := (&forwarder{group: groupWithRouting(r)}).retryPause(3, time.Second); got != time.Second {
		t.Errorf("without a policy: %v", got)
	}
	r.Delivery.Retry = domain.Backoff{Min: time.Minute, Max: time.Hour}
	f := &forwarder{group: groupWithRouting(r)}
	if got := f.retryPause(3, time.Second); got < 4*time.Minute || got > 5*time.Minute {
		t.Errorf("after three failures: %v", got)
	}
	if f.group.buffers[domain.Live].backsOff() {
		t.Error("an expired lease of a forwarder would be delayed")
	}
}

// Until a group has its route, it would get the queue's limit of attempts, which does not apply to an HTTP target.
func TestRemovalDeadLettersNothingWhileTheCoordinatorOpens(t *testing.T) {
	t.Parallel()
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.Normal, MaxConsumeCount: 1})
	c := newCoordinator(a.Manager, a.q)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.opening = true
	buf := c.group(a.group).buffer(domain.Live)
	buf.Begin(0, 1)
	buf.Read(1, 0, true, 0)
	buf.Read(2, 0, true, 0)
	buf.Lease(0, 1, 0, 1, []uint64{2})
	buf.Fail(1, 2, 0, "")
	if c.removeThrough(1, groupstate.Expired); !buf.Waits(2) || buf.IsDying(2) {
		t.Errorf("the failed message: waiting is %v, dying is %v", buf.Waits(2), buf.IsDying(2))
	}
}
