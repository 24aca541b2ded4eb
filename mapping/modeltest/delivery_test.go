package modeltest

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"dms/mapping/domain"
)

// The delivery model changes the policy of an SQS group while REST and SQS clients consume through both nodes. It knows only when
// each request began and ended, so it keeps bounds that hold on a machine of any speed.
//
//   - Safety: no delivery happens while paused, beyond the token bucket or max_in_flight, before its backoff, or out of FIFO order.
//   - Progress: a long poll gets a message whenever the policy is certain to allow one.
type pacing struct {
	*service
	g        *apiGroup
	policy   domain.DeliveryPolicy
	messages []*pacedMessage // unsettled, in the order of the queue

	tokens   float64 // the most that the bucket can have held
	tokensAt time.Time
}

type pacedMessage struct {
	body, key string
	failures  int
	notBefore time.Time
	holder    *client // nil unless the model will answer for it
	handle    string
	timesOut  time.Time // of an abandoned delivery, at the earliest
}

func TestDeliveryModelSample(t *testing.T) {
	t.Parallel()
	for seed := range uint64(2) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			playPaced(t, seed, 120)
		})
	}
}

// playPaced plays n random operations, on a FIFO queue if the seed is odd, and then consumes the rest.
func playPaced(t *testing.T, seed uint64, n int) int {
	return runService(t, seed, seed%2 == 1, func(s *service) {
		p := &pacing{service: s, g: s.createQueue("paced", seed%2 == 1).groups[0]}
		p.changePolicy()
		for s.done < n {
			switch k := s.rng.IntN(100); {
			case k < 12:
				p.produce()
			case k < 42:
				p.poll(s.client(viaSQS), 0, leaseSeconds)
			case k < 46:
				p.poll(s.client(viaSQS), 0, 1)
			case k < 56:
				p.expectDelivery()
			case k < 90:
				p.answer(s.rng.IntN(3) == 0)
			case k < 98:
				p.changePolicy()
			default:
				p.restart()
			}
		}
		p.setPolicy(domain.DeliveryPolicy{Rate: 50, MaxInFlight: 3})
		for len(p.messages) > 0 {
			p.expectDelivery()
			p.answer(false)
		}
	})
}

func (p *pacing) produce() {
	for range 1 + p.rng.IntN(6) {
		m := &pacedMessage{body: p.unique("m"), key: fmt.Sprint(p.rng.IntN(3))}
		request := object{"MessageBody": m.body}
		if p.g.q.fifo {
			request["MessageGroupId"], request["MessageDeduplicationId"] = m.key, m.body
		}
		p.client(viaSQS).sqs("SendMessage", p.g.q, request).ok()
		p.messages = append(p.messages, m)
	}
	p.operation("send up to %s", p.messages[len(p.messages)-1].body)
}

func (p *pacing) changePolicy() {
	next := domain.DeliveryPolicy{Paused: p.oneIn(6), Rate: []float64{0, 0.9, 3, 8}[p.rng.IntN(4)], MaxInFlight: []int{0, 1, 4}[p.rng.IntN(3)]}
	if !p.oneIn(3) {
		next.Retry = domain.Backoff{Min: time.Second, Max: 3 * time.Second}
	}
	p.setPolicy(next)
}

func (p *pacing) setPolicy(next domain.DeliveryPolicy) {
	p.operation("set the policy %+v", next)
	policy := object{"paused": next.Paused, "rate": next.Rate, "max_in_flight": next.MaxInFlight, "retry": nil}
	if next.Retry != (domain.Backoff{}) {
		policy["retry"] = object{"min_seconds": next.Retry.Min.Seconds(), "max_seconds": next.Retry.Max.Seconds()}
	}
	began := time.Now()
	p.client(viaREST).rest(http.MethodPatch, p.g.path(), object{"delivery": policy}).ok()
	if p.refill(began); p.policy.Rate == 0 {
		p.tokens = 1
	}
	p.policy = next
	for _, m := range p.messages {
		if !m.timesOut.IsZero() && next.Retry == (domain.Backoff{}) {
			m.notBefore = m.timesOut // it may time out under this policy
		}
	}
}

// refill credits the time until now. The request that began at the given time may have had its effect at any moment since.
func (p *pacing) refill(began time.Time) {
	p.tokens, p.tokensAt = min(p.tokens+p.policy.Rate*time.Since(p.tokensAt).Seconds(), max(p.policy.Rate, 1)), began
}

func (p *pacing) restart() {
	p.operation("restart both nodes")
	for i := range nodeCount {
		p.stopNode(i)
	}
	p.tokens, p.tokensAt = 1, time.Now()
	for i := range nodeCount {
		p.startNode(i)
	}
}

// inFlight counts the messages that are certain to be in flight.
func (p *pacing) inFlight() (n int) {
	for _, m := range p.messages {
		if m.holder != nil || time.Now().Before(m.timesOut) {
			n++
		}
	}
	return n
}

// poll checks a batch against the policy. With a visibility other than leaseSeconds, it lets the batch time out.
func (p *pacing) poll(c client, wait, visibility int) int {
	limit, began := 1+p.rng.IntN(domain.MaxBatch), time.Now()
	var got []received
	if visibility == leaseSeconds {
		got = c.deliveries(c.poll(p.g, limit, wait))
	} else {
		got = c.deliveries(c.sqs("ReceiveMessage", p.g.q, object{"MaxNumberOfMessages": limit, "VisibilityTimeout": visibility}))
	}
	p.operation("%v polls for %d with a visibility of %d s, and receives %d", c, limit, visibility, len(got))
	p.refill(began)
	p.tokens -= float64(len(got))
	switch {
	case len(got) == 0:
	case p.policy.Paused:
		p.violated(safety, "a paused group delivered")
	case p.policy.Rate > 0 && p.tokens < -1e-6:
		p.violated(safety, "the rate was exceeded by %.2f messages", -p.tokens)
	case p.policy.MaxInFlight > 0 && p.inFlight()+len(got) > p.policy.MaxInFlight:
		p.violated(safety, "%d messages were delivered with %d in flight", len(got), p.inFlight())
	}
	var batch []*pacedMessage
	for _, d := range got {
		m := p.checkTurn(d.body, batch)
		batch, m.holder, m.handle, m.timesOut = append(batch, m), &c, d.handle, time.Time{}
		if visibility != leaseSeconds {
			m.timesOut = began.Add(time.Duration(visibility) * time.Second)
			p.backOff(m, m.timesOut)
		}
	}
	return len(got)
}

// checkTurn returns the message with a body, which must be deliverable after the earlier messages of its batch.
func (p *pacing) checkTurn(body string, batch []*pacedMessage) *pacedMessage {
	i := slices.IndexFunc(p.messages, func(m *pacedMessage) bool { return m.body == body })
	if i < 0 || p.messages[i].holder != nil {
		p.violated(safety, "%s is settled or in flight", body)
	}
	m := p.messages[i]
	if early := time.Until(m.notBefore); early > 2*time.Millisecond { // the service rounds to milliseconds
		p.violated(safety, "%s was redelivered %v early after %d failures", body, early, m.failures)
	}
	for _, earlier := range p.messages[:i] {
		if p.g.q.fifo && earlier.key == m.key && !slices.Contains(batch, earlier) {
			p.violated(safety, "%s overtook %s", body, earlier.body)
		}
	}
	return m
}

func (p *pacing) backOff(m *pacedMessage, from time.Time) {
	m.failures++
	m.holder, m.notBefore = nil, from
	if p.policy.Retry != (domain.Backoff{}) {
		m.notBefore = from.Add([]time.Duration{time.Second, 2 * time.Second, 2400 * time.Millisecond}[min(m.failures, 3)-1])
	}
}

// expectDelivery polls until it receives a message, if one becomes deliverable without the model's help.
func (p *pacing) expectDelivery() {
	held, free := 0, false
	busy := make(map[string]bool)
	for _, m := range p.messages {
		if m.holder != nil {
			held, busy[m.key] = held+1, p.g.q.fifo
		}
	}
	for _, m := range p.messages {
		free = free || m.holder == nil && !busy[m.key]
	}
	if !free || p.policy.Paused || p.policy.MaxInFlight > 0 && held >= p.policy.MaxInFlight {
		return
	}
	p.eventually(progress, func() string {
		if p.poll(p.anyClient(), 10, leaseSeconds) == 0 {
			return "the policy allows a message, but none is delivered"
		}
		return ""
	})
}

// answer acknowledges or fails the first message in flight, which must work under any policy.
func (p *pacing) answer(fail bool) {
	i := slices.IndexFunc(p.messages, func(m *pacedMessage) bool { return m.holder != nil })
	if i < 0 {
		return
	}
	m, began := p.messages[i], time.Now()
	p.operation("%v answers for %s; failure: %t", m.holder, m.body, fail)
	switch c := *m.holder; {
	case c.via == viaREST:
		c.ack(p.g, []*entry{{handle: m.handle}}, func(*entry) bool { return fail }, true, 1)
	case fail:
		c.sqs("ChangeMessageVisibility", p.g.q, object{"ReceiptHandle": m.handle, "VisibilityTimeout": 0}).ok()
	default:
		c.sqs("DeleteMessage", p.g.q, object{"ReceiptHandle": m.handle}).ok()
	}
	if fail {
		p.backOff(m, began)
	} else {
		p.messages = slices.Delete(p.messages, i, i+1)
	}
}
