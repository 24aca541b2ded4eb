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
	g.buffers = map[domain.Kind]*readBuffer{domain.Live: {State: groupstate.New(false), g: g, kind: domain.Live}}
	g.route.Store(&route{Route: &forward.Route{Routing: r}})
	g.applyPolicy(r.Delivery)
	return g
}

func TestPollEndsEmptyWhenBackoffFillsTheGroup(t *testing.T) {
	for retry, want := range map[domain.Backoff]error{{}: errNoRoom, {Min: time.Hour, Max: time.Hour}: nil} {
		g, now := groupWithRouting(domain.Routing{Delivery: domain.DeliveryPolicy{Retry: retry}}), time.Now()
		v := g.buffers[domain.Live]
		v.SetCapacity(1)
		v.Read(1, 0, true, 0)
		v.Lease(0, 1, now.UnixMilli(), now.UnixMilli(), v.Next(now.UnixMilli(), 1))
		v.Fail(1, 1, v.retryAt(1, now, time.Minute, 0), "")
		if err := g.emptyPollError(&poll{request: ConsumeRequest{Kind: domain.Live}}); err != want {
			t.Errorf("with the backoff %v: got %v, want %v", retry, err, want)
		}
	}
}

func TestBackoffReplacesTheRetryPauseOfATarget(t *testing.T) {
	r := domain.Routing{Target: &domain.GroupTarget{}}
	if got := (&forwarder{g: groupWithRouting(r)}).retryPause(3, time.Second); got != time.Second {
		t.Errorf("without a policy: %v", got)
	}
	r.Delivery.Retry = domain.Backoff{Min: time.Minute, Max: time.Hour}
	f := &forwarder{g: groupWithRouting(r)}
	if got := f.retryPause(3, time.Second); got < 4*time.Minute || got > 5*time.Minute {
		t.Errorf("after three failures: %v", got)
	}
	if f.g.buffers[domain.Live].backsOff() {
		t.Error("an expired lease of a forwarder would be delayed")
	}
}

// Until a group has its route, it would get the queue's limit of attempts, which does not apply to an HTTP target.
func TestRemovalDeadLettersNothingWhileTheCoordinatorOpens(t *testing.T) {
	t.Parallel()
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.Normal, MaxConsumeCount: 1})
	h := newCoordinator(a.Manager, a.q)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.opening = true
	v := h.group(a.group).buffer(domain.Live)
	v.Begin(0, 1)
	v.Read(1, 0, true, 0)
	v.Read(2, 0, true, 0)
	v.Lease(0, 1, 0, 1, []uint64{2})
	v.Fail(1, 2, 0, "")
	if h.removeThrough(1, groupstate.Expired); !v.Waits(2) || v.IsDying(2) {
		t.Errorf("the failed message: waiting is %v, dying is %v", v.Waits(2), v.IsDying(2))
	}
}
