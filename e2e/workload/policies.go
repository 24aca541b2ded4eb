package workload

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"time"

	"dms/e2e/history"
)

// A polled group under a delivery policy, and the client that pauses groups.

const (
	pacedRate      = 25 // about three times what is sent, so that the group catches up after a pause
	pacedInFlight  = 12
	pacedConsumers = 4
	pacedThink     = 300 * time.Millisecond

	pollerPause = 4 * time.Second
	// A request can arrive long after its lease, so only the end of a target's pause shows anything.
	targetPause = 12 * time.Second
	pauseEvery  = 3 // a group runs for this many times the length of its pause
)

func policyJSON(p history.Policy) object {
	return object{
		"rate": p.Rate, "max_in_flight": p.MaxInFlight,
		"retry": object{"min_seconds": p.RetryMin.Seconds(), "max_seconds": p.RetryMax.Seconds()},
	}
}

// AddPacedQueue creates a standard queue whose group has a rate, a limit of messages in flight and a backoff. Call it before Load.
func (w *World) AddPacedQueue(ctx context.Context) (err error) {
	q := &queue{tenant: w.tenants[len(w.tenants)-1]}
	g := &group{queue: q, policy: history.Policy{Rate: pacedRate, MaxInFlight: pacedInFlight, RetryMin: 2 * time.Second, RetryMax: 8 * time.Second}}
	q.groups, w.paced = []*group{g}, g
	g.id, err = w.caller(q.tenant, "setup-paced").createWithGroup(ctx, q, "paced", object{"delivery": policyJSON(g.policy)})
	return err
}

// createWithGroup creates a queue with one group, whose ID it returns.
func (c *caller) createWithGroup(ctx context.Context, q *queue, name string, group object) (string, error) {
	mode := "NORMAL"
	if q.fifo {
		mode = "FIFO"
	}
	var created struct {
		ID     string
		Groups []struct{ ID string }
	}
	err := c.create(ctx, history.CreateQueue, "", "/queues", func(try int) string {
		return fmt.Sprintf(`{"name":"%s-%s-%s-%d","queue_mode":%q}`, q.tenant.mark, name, mode, try, mode)
	}, &created)
	if err != nil {
		return "", err
	}
	q.id, group["name"] = created.ID, name // a second attempt must not create a second group
	body, err := json.Marshal(object{"groups": []object{group}})
	if err != nil {
		return "", err
	}
	path := "/queues/" + q.id + "/groups"
	out := c.insist(ctx, request{method: http.MethodPost, path: path, body: string(body)})
	if json.Unmarshal(c.insist(ctx, request{method: http.MethodGet, path: path}).body, &created) != nil || len(created.Groups) != 1 {
		return "", fmt.Errorf("create the group of queue %s: %d %.300s", q.id, out.status, out.body)
	}
	return created.Groups[0].ID, nil
}

// consumePaced asks for more than the policy allows. It fails some messages, several times in a row.
func (c *caller) consumePaced(ctx context.Context, g *group) {
	calls := context.WithoutCancel(ctx)
	for ctx.Err() == nil {
		got, _ := c.receive(calls, g, live, poll{most: 1 + c.rng.IntN(10), wait: time.Second, ackWait: 15 * time.Second})
		Pause(ctx, time.Duration(c.rng.Int64N(int64(pacedThink))))
		var failed []entry
		if bad := slices.IndexFunc(got, func(d delivery) bool { return d.body.Seq%10 == 0 }); bad >= 0 && c.chance(.6) {
			failed = append(failed, entry{of: got[bad], negative: true})
			got = slices.Delete(got, bad, bad+1)
		}
		if entries := append(successes(got), failed...); len(entries) > 0 {
			c.ack(calls, g, live, entries...)
		}
	}
}

// pauseAndResume pauses a group again and again, and leaves it running.
func (c *caller) pauseAndResume(ctx context.Context, g *group, pause time.Duration) {
	for ctx.Err() == nil {
		if c.setPaused(g, history.Pause) {
			Pause(ctx, pause)
		}
		for end := time.Now().Add(c.w.plan.Drain); !c.setPaused(g, history.Resume) && time.Now().Before(end); {
			Pause(context.Background(), mostPause)
		}
		Pause(ctx, pauseEvery*pause)
	}
}

// keepResumed undoes a request to pause that arrives after its client gave up.
func (c *caller) keepResumed(ctx context.Context, g *group) {
	for Pause(ctx, 10*time.Second); ctx.Err() == nil; Pause(ctx, 10*time.Second) {
		c.setPaused(g, history.Resume)
	}
}

func (c *caller) setPaused(g *group, op history.Op) bool {
	body := fmt.Sprintf(`{"delivery":{"paused":%t}}`, op == history.Pause)
	out := c.record(context.Background(), history.Call{Op: op, Queue: g.queue.id, Group: g.id},
		request{method: http.MethodPatch, path: live.path(g), body: body, limit: c.w.plan.CallLimit}, nil)
	return out.status == http.StatusOK
}
