package workload

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"sync/atomic"
	"time"

	"dms/e2e/history"
)

const (
	pushTimeout     = 4 * time.Second
	pushAttempts    = 3
	pushConcurrency = 8
	snsRetries      = 50
	snsTimeout      = 15 * time.Second
)

// target is a queue whose only group pushes to this process.
type target struct {
	w      *World
	queue  *queue
	group  *group
	policy history.Policy
	secret string

	topic         *sqsQueue // the credentials and the topic of an SNS subscription; otherwise nil
	confirmations chan []byte

	healthy   atomic.Bool // the endpoint fails only poison messages
	confirmed atomic.Int64
}

// endpoint is the HTTP server of the targets.
type endpoint struct {
	server *http.Server
	mux    *http.ServeMux
	url    string
}

// AddTargets creates a standard and a FIFO queue with an HTTP target, and an SNS topic with an HTTP subscription. The nodes
// must be allowed to reach the host. The access key belongs to the first admitted project. Call it before Load.
func (w *World) AddTargets(ctx context.Context, host, keyID, secret string) error {
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		return err
	}
	mux := http.NewServeMux()
	w.endpoint = &endpoint{&http.Server{Handler: mux}, mux, "http://" + l.Addr().String()}
	go w.endpoint.server.Serve(l) //nolint:errcheck // Close ends it

	first, last := w.tenants[0], w.tenants[len(w.tenants)-1] // some faults need the first project's quota of queues
	policy := history.Policy{MaxInFlight: pushConcurrency, RetryMin: time.Second, RetryMax: 4 * time.Second}
	if err := w.addTarget(ctx, &queue{tenant: last}, policy); err != nil {
		return err
	}
	policy.MaxInFlight = pushConcurrency / 2
	if err := w.addTarget(ctx, &queue{tenant: last, fifo: true}, policy); err != nil {
		return err
	}
	return w.addSubscription(ctx, &sqsQueue{tenant: first, keyID: keyID, secret: secret, name: first.mark + "-http"})
}

// newTarget returns a target without an ID for its group, and its URL.
func (w *World) newTarget(q *queue) (*target, string) {
	t := &target{w: w, queue: q, group: &group{queue: q}, secret: history.NewNonce(), confirmations: make(chan []byte, 1)}
	path := "/" + strconv.Itoa(len(w.targets))
	w.targets = append(w.targets, t)
	w.endpoint.mux.HandleFunc("POST "+path, t.receive)
	return t, w.endpoint.url + path
}

func (w *World) addTarget(ctx context.Context, q *queue, policy history.Policy) (err error) {
	t, address := w.newTarget(q)
	t.policy = policy
	t.group.id, err = w.caller(q.tenant, "setup-target").createWithGroup(ctx, q, "push", object{
		"delivery": policyJSON(policy),
		"target": object{
			"url": address, "secret": t.secret, "timeout": pushTimeout.Seconds(), "max_attempts": pushAttempts,
		},
	})
	return err
}

// addSubscription creates a topic, and subscribes and confirms the endpoint. Its messages get enough retries to need no dead letters.
func (w *World) addSubscription(ctx context.Context, q *sqsQueue) error {
	t, address := w.newTarget(&queue{tenant: q.tenant, id: q.name})
	t.topic, t.group.id = q, "subscription"
	c := w.caller(q.tenant, "setup-topic-%s", q.name)
	err := c.createTopic(ctx, q, q, url.Values{
		"Protocol": {"http"}, "Endpoint": {address}, "Attributes.entry.2.key": {"DeliveryPolicy"},
		"Attributes.entry.2.value": {fmt.Sprintf(`{"healthyRetryPolicy":{"numRetries":%d,"minDelayTarget":1,"maxDelayTarget":2}}`, snsRetries)},
	})
	if err != nil {
		return err
	}
	var confirmation struct{ Token string }
	select {
	case body := <-t.confirmations:
		_ = json.Unmarshal(body, &confirmation) // without a token, the call below fails
	case <-time.After(2 * time.Minute):
		return fmt.Errorf("topic %s sent no SubscriptionConfirmation", q.name)
	}
	out := c.insist(ctx, c.snsRequest(q, "ConfirmSubscription", url.Values{"TopicArn": {q.topic.arn}, "Token": {confirmation.Token}}))
	if out.status != http.StatusOK {
		return fmt.Errorf("confirm the subscription of %s: %d %.300s", q.name, out.status, out.body)
	}
	return nil
}

// progress returns the backlog of a target's group, and its unread dead letters.
func (c *caller) progress(ctx context.Context, t *target) (backlog, deadLetters int, ok bool) {
	path := "/queues/" + t.queue.id + "/groups"
	if t.topic != nil {
		path = t.topic.topic.groups
	}
	var list struct {
		Groups []struct {
			Outcomes *struct{ Backlog int }
			Dead     int `json:"available_deadletters"`
		}
	}
	out := c.do(ctx, c.node(ctx), request{method: http.MethodGet, path: path + "?include_outcomes=true&include_deadletter=true", limit: c.w.plan.CallLimit})
	if json.Unmarshal(out.body, &list) != nil || len(list.Groups) != 1 || list.Groups[0].Outcomes == nil {
		return 0, 0, false
	}
	return list.Groups[0].Outcomes.Backlog, list.Groups[0].Dead, true
}

// collectDead reads and acknowledges a target's dead letters, and reports whether its group had nothing left. It polls only
// if there are some, because a waiting poll would let the balancer move the coordinator, which can repeat requests.
func (c *caller) collectDead(ctx context.Context, t *target) (finished bool) {
	backlog, deadLetters, ok := c.progress(ctx, t)
	if deadLetters > 0 && t.topic == nil {
		got, _ := c.receive(ctx, t.group, dead, poll{most: min(deadLetters, 10), wait: time.Second, ackWait: 15 * time.Second, op: history.PushDead})
		if len(got) > 0 {
			c.ack(ctx, t.group, dead, successes(got)...)
		}
	}
	return ok && backlog == 0 && deadLetters == 0
}

func (w *World) drainTarget(ctx context.Context, t *target) {
	t.healthy.Store(true)
	c := w.caller(t.queue.tenant, "drain-%s", t.queue.id)
	// A delayed message or a dead letter can appear between two figures of one response, so the end must be seen twice.
	for ends := 0; ends < 2; Pause(ctx, 200*time.Millisecond) {
		if ctx.Err() != nil {
			return
		}
		if ends++; t.group.awaited() > 0 || !c.collectDead(context.WithoutCancel(ctx), t) {
			ends = 0
		}
	}
	t.group.drained.Store(true)
}

func (t *target) expected() history.Queue {
	x := &history.Target{Group: t.group.id, Open: !t.group.drained.Load(), Ordered: t.queue.fifo, MaxAttempts: pushAttempts, Timeout: pushTimeout, Policy: t.policy}
	if t.topic != nil {
		x.MaxAttempts, x.Timeout = snsRetries+1, snsTimeout
	}
	return history.Queue{Tenant: t.queue.tenant.id, ID: t.queue.id, Target: x}
}
