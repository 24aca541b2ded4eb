package incidents

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"dms/facade/api"
	"dms/facade/client"
	"dms/tenancy"
)

func TestIncidentsOfGroups(t *testing.T) {
	startSite(t).run(t, quickIncidents())
}

// quickIncidents show within a minute.
func quickIncidents() []incident {
	stuck := threshold.Seconds()
	return withBothAPIs([]incident{
		{
			name: "hung-with-a-backlog", cause: hangWithABacklog, health: "stuck", reason: "not_acknowledging",
			metric: "stuck_for", above: stuck, alerts: []string{"DMSConsumerStuck"}, details: holderIsNamed,
		},
		{
			name: "failing-message", cause: failOneMessage, health: "blocked", reason: "failing_message",
			metric: "failing_messages", alerts: []string{"DMSMessageKeepsFailing"}, details: attemptsAreShown,
		},
	}, []incident{
		{
			name: "no-consumer", cause: runNoConsumer, health: "stuck", reason: "no_consumer",
			metric: "stuck_for", above: stuck, alerts: []string{"DMSGrowingWithoutConsumer", "DMSConsumerStuck"},
		},
		{
			name: "timeout-too-short", isSQS: true, cause: timeOutEveryMessage, health: "stuck", reason: "not_acknowledging",
			metric: "stuck_for", above: stuck, alerts: []string{"DMSConsumerStuck"},
		},
		{
			name: "blocked-key.fifo", cause: blockOneKey, health: "blocked", reason: "failing_message",
			metric: "blocked_for", above: stuck, alerts: []string{"DMSKeyBlocked"},
		},
		{
			name: "slow-consumer", cause: consumeSlowly, health: "falling_behind", reason: "backlog_growing",
			metric: "growing_for", alerts: []string{"DMSFallingBehind"},
		},
		{
			name: "dead-letters", cause: deadLetterInTheGroup, health: "dead_letters", reason: "has_dead_letters",
			metric: "dead_avail_messages", alerts: []string{"DMSDeadLetters"},
		},
		{
			name: "dead-letter-queue", cause: deadLetterToAQueue, health: "dead_letters", reason: "dead_letter_queue",
			metric: "dead_avail_messages", alerts: []string{"DMSDeadLetters"},
		},
		{name: "paused", cause: pause, health: "paused", reason: "paused", metric: "paused"},
		{
			name: "failing-webhook", cause: failTheWebhook, health: "failing", reason: "target_failing",
			metric: "stuck_for", above: stuck, alerts: []string{"DMSConsumerStuck"},
		},
		{name: "unconfirmed", cause: leaveUnconfirmed, health: "unconfirmed", reason: "not_confirmed", metric: "needs_attention"},
		{name: "suspended", cause: withdrawTheGrant, health: "suspended", reason: "grant_missing", metric: "suspended"},
		{
			name: "discarding", cause: overfillTheTopic, health: "discarding", reason: "grant_missing",
			metric: "recently_discarded", alerts: []string{"DMSMessagesDiscarded"},
		},
	})
}

// withBothAPIs adds a REST and an SQS version of each incident of both to the others.
func withBothAPIs(both, others []incident) []incident {
	for _, rest := range both {
		sqs := rest
		rest.name, sqs.name, sqs.isSQS = rest.name+"-rest", sqs.name+"-sqs", true
		others = append(others, rest, sqs)
	}
	return others
}

func runNoConsumer(q *queue, broken bool) {
	q.create()
	if q.produce(); !broken {
		q.work()
	}
}

func hangWithABacklog(q *queue, broken bool) {
	q.create()
	if q.produce(); broken {
		q.take()
	} else {
		q.work()
	}
}

// holderIsNamed checks the consumer of one message in /health and in the events. Only a manager sees its address.
func holderIsNamed(q *queue) {
	for _, role := range []tenancy.Role{tenancy.Manager, tenancy.Viewer} {
		reader := *q
		reader.project = q.site.project(q.t, q.key, role)
		for source, read := range map[string]func() api.GroupStats{"/health": reader.health, "the events": func() api.GroupStats { return q.event(role) }} {
			var g api.GroupStats
			await(q.t, "the holder in "+source, func() (string, bool) {
				g = read()
				return jsonOf(g), g.Holder != nil
			})
			h := g.Holder
			isCaller := q.isSQS && h.Actor.KeyID == q.key.ID || !q.isSQS && h.Actor.Subject == "test"
			isHeld := h.InFlight == 1 && time.Since(g.HeldSince) > threshold && h.LeasedSince.Sub(g.HeldSince).Abs() < 5*time.Second && time.Until(h.LeasedUntil) > 50*time.Minute
			if manages := role == tenancy.Manager; !isCaller || !isHeld || (h.Address == "127.0.0.1") != manages || (h.UserAgent != "") != manages {
				q.t.Errorf("a %s sees in %s: %s", role, source, jsonOf(g))
			}
		}
	}
}

// event returns the group as a new event stream reports it, or the zero value.
func (q *queue) event(role tenancy.Role) api.GroupStats {
	url := fmt.Sprintf("%s/v2/%s/events?seconds=2", q.site.url(2), q.key.Project)
	stream, err := q.site.get(q.t.Context(), url, http.Header{"X-Auth-Token": {q.site.Token(q.t, q.key.Project, role)}})
	check(q.t, err)
	for event := range strings.SplitSeq(string(stream), "\n\n") {
		if _, data, _ := strings.Cut(event, "data: "); strings.HasPrefix(event, "event: groups\n") {
			var update struct{ Changed []api.GroupStats }
			check(q.t, json.Unmarshal([]byte(data), &update))
			for _, g := range update.Changed {
				if string(g.ID) == q.group {
					return g
				}
			}
		}
	}
	return api.GroupStats{}
}

// consumeWithPoison lets the queue's first message time out at every delivery, or only at the first, while the others succeed.
func consumeWithPoison(q *queue, forEver bool) {
	check(q.t, q.send(q.t.Context(), "poison"))
	q.produce()
	timeout, failed := 2*time.Second, false
	q.consume(timeout, func(m message) bool {
		if m.body != "poison" || failed && !forEver {
			return true
		}
		failed = true
		return false
	})
}

func failOneMessage(q *queue, broken bool) {
	q.create()
	consumeWithPoison(q, broken)
}

func attemptsAreShown(q *queue) {
	failing := api.Value(q.health().FailingMessages)
	if failing.Count != 1 || failing.Sequence != 1 || failing.Attempts < 5 {
		q.t.Errorf("the failing messages are %+v", failing)
	}
	sources := []client.Peek{{Source: "backlog", Group: q.group, Limit: 1}}
	if q.isSQS {
		sources = append(sources, client.Peek{Source: "queue", Limit: 1})
	}
	for _, p := range sources {
		page, err := q.Peek(q.t.Context(), q.id, p)
		if check(q.t, err); len(page.Messages) != 1 || page.Messages[0].Sequence != 1 || page.Messages[0].Failures < failing.Attempts {
			q.t.Errorf("the source %s lists %s after %d attempts", p.Source, jsonOf(page), failing.Attempts)
		}
	}
	if n := q.metric("failed_messages"); n != 0 { // as the runbook warns
		q.t.Errorf("failed_messages is %v, although no consumer has reported a failure", n)
	}
}

func blockOneKey(q *queue, broken bool) {
	q.createSQS(object{"FifoQueue": "true"})
	consumeWithPoison(q, broken)
}

func timeOutEveryMessage(q *queue, broken bool) {
	q.create()
	q.produce()
	q.consume(2*time.Second, func(message) bool { return !broken })
}

func consumeSlowly(q *queue, broken bool) {
	q.create()
	q.produce()
	q.produce()
	if !broken {
		q.work()
		return
	}
	q.repeat(2*time.Second, func(ctx context.Context) error {
		got, err := q.receive(ctx, 1, time.Minute)
		if len(got) == 0 {
			return err
		}
		return q.acknowledge(ctx, got[0])
	})
}

// failRegularly adds a message that always times out to the traffic every few seconds.
func failRegularly(q *queue, broken bool) {
	q.produce()
	q.repeat(5*time.Second, func(ctx context.Context) error { return q.send(ctx, "poison") })
	q.consume(3*time.Second, func(m message) bool { return m.body != "poison" || !broken })
}

func deadLetterInTheGroup(q *queue, broken bool) {
	q.createREST(api.QueueChange{RedrivePolicy: new("enable"), MaxConsumeCount: new(3)}, api.GroupChange{})
	failRegularly(q, broken)
}

func deadLetterToAQueue(q *queue, broken bool) {
	q.createSQS(object{})
	source := &queue{project: q.project, t: q.t, name: q.name + "-source"}
	source.createSQS(object{"RedrivePolicy": jsonOf(object{"deadLetterTargetArn": q.arn(), "maxReceiveCount": 3})})
	failRegularly(source, broken)
}

// The twin's policy holds messages back too, but on purpose and without stopping them.
func pause(q *queue, broken bool) {
	q.create()
	q.setDelivery(api.DeliveryChange{Paused: api.Set(broken), Rate: api.Set(1.0)})
	q.produce()
	q.work()
}

// serve returns the URL of an endpoint.
func (q *queue) serve(handler http.HandlerFunc) string {
	endpoint := httptest.NewServer(handler)
	q.t.Cleanup(endpoint.Close)
	return endpoint.URL
}

var webhookSecret = "whsec_" + base64.StdEncoding.EncodeToString([]byte("a secret that has enough bytes"))

func failTheWebhook(q *queue, broken bool) {
	url := q.serve(func(w http.ResponseWriter, _ *http.Request) {
		if broken {
			w.WriteHeader(http.StatusInternalServerError)
		}
	})
	q.createREST(api.QueueChange{}, api.GroupChange{Target: &api.TargetChange{URL: &url, Secret: new(webhookSecret)}})
	q.produce()
}

func leaveUnconfirmed(q *queue, broken bool) {
	q.createTopic()
	url := q.serve(func(w http.ResponseWriter, r *http.Request) {
		var m struct{ Token string }
		if json.NewDecoder(r.Body).Decode(&m) != nil || m.Token == "" || broken {
			return
		}
		if _, err := q.sns(r.Context(), "ConfirmSubscription", "TopicArn", q.topic, "Token", m.Token); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	})
	_, err := q.sns(q.t.Context(), "Subscribe", "TopicArn", q.topic, "Protocol", "http", "Endpoint", url)
	check(q.t, err)
	q.find("topic:" + q.name)
	q.produce()
}

// withdrawTheGrant lets another project subscribe a queue. The topic then stops allowing that, unless it is the twin.
func withdrawTheGrant(q *queue, broken bool) {
	q.createTopic()
	inbox := &queue{project: q.site.partner(q.t), t: q.t, name: q.name + "-inbox"}
	inbox.createSQS(object{"Policy": jsonOf(object{"Statement": object{
		"Effect": "Allow", "Principal": object{"Service": "sns.amazonaws.com"}, "Action": "sqs:SendMessage",
		"Condition": object{"ArnEquals": object{"aws:SourceArn": q.topic}},
	}})})
	allow := func(action string) {
		policy := object{"Statement": object{"Effect": "Allow", "Principal": object{"AWS": inbox.account()}, "Action": action}}
		_, err := q.sns(q.t.Context(), "SetTopicAttributes", "TopicArn", q.topic, "AttributeName", "Policy", "AttributeValue", jsonOf(policy))
		check(q.t, err)
	}
	allow("sns:Subscribe")
	_, err := inbox.sns(q.t.Context(), "Subscribe", "TopicArn", q.topic, "Protocol", "sqs", "Endpoint", inbox.arn())
	if check(q.t, err); broken {
		allow("sns:Publish")
	}
	q.find("topic:" + q.name)
	inbox.work()
	q.produce()
}

func overfillTheTopic(q *queue, broken bool) {
	withdrawTheGrant(q, broken)
	check(q.t, q.Call(q.t.Context(), "PATCH", "/queues/"+q.id, object{"max_bytes": 1 << 20}, nil))
	q.repeat(time.Second, func(ctx context.Context) error { return q.send(ctx, strings.Repeat("x", 50_000)) })
}
