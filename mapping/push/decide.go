package push

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"math/rand/v2"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/tenancy/base/errcode"
)

// DefaultRetry is the backoff of a REST target whose group has no policy for retries.
var DefaultRetry = domain.Backoff{Min: domain.MinRetryDelay, Max: 10 * time.Minute}

// Attempt is a request that has ended.
type Attempt struct {
	Message    Message
	Failures   int  // of the message in the journal, before this attempt
	Retry      bool // an earlier request for the message has failed, whether or not that counted
	Began      time.Time
	Status     int
	Class      domain.PushClass
	RetryAfter time.Duration
}

// Action is what happens to a message after an attempt.
type Action uint8

const (
	Acknowledge Action = iota
	Retry              // and count a failure
	Release            // retry without counting
	DeadLetter
)

// Apply ends the lease of a message.
func (a Action) Apply(l *groupstate.State, batch, seq uint64, retryAt time.Time, reason string) {
	at := retryAt.Add(time.Millisecond - 1).UnixMilli() // rounded up, so that no retry is early
	switch a {
	case Acknowledge:
		l.Settle(batch, seq)
	case Retry:
		l.Fail(batch, seq, at, reason)
	case Release:
		l.Release(batch, seq, at)
	case DeadLetter:
		l.GiveUp(batch, seq, reason)
	}
}

// Rules say how a target retries.
type Rules struct {
	Endpoint domain.Endpoint
	Policy   domain.Backoff // of the group; unless it is zero, it replaces the endpoint's delays
}

// Decide records an attempt in the breaker, and returns what happens to its message and after which delay. random is from 0 to 1.
func (r Rules) Decide(b *Breaker, now time.Time, a Attempt, random float64) (Action, time.Duration) {
	switch a.Class {
	case domain.PushDelivered:
		b.recordSuccess(now, a)
		return Acknowledge, 0
	case domain.PushRejected:
		b.recordDeadLetter(a)
		return DeadLetter, 0
	}
	a.RetryAfter = min(a.RetryAfter, cmp.Or(r.Policy, DefaultRetry).Max)
	counts, uncounted := b.recordFailure(now, a)
	failures, limit := b.Failures(a.Message, a.Failures)+1, r.Endpoint.MaxAttempts()
	switch {
	case !counts:
		// Uncounted failures lengthen the backoff only a little, so that the backlog is due soon after an outage.
		grown := min(r.backoff(failures-1+uncounted, random), longestProbePause)
		return Release, max(a.RetryAfter, r.backoff(failures, random), grown, firstProbePause)
	case failures >= limit:
		b.recordDeadLetter(a)
		return DeadLetter, 0
	}
	return Retry, max(a.RetryAfter, r.backoff(failures, random))
}

func (r Rules) backoff(failures int, random float64) time.Duration {
	if r.Policy != (domain.Backoff{}) {
		return r.Policy.Delay(failures, random)
	}
	return r.Endpoint.RetryDelay(failures)
}

// REST is the domain.Endpoint of a target of the REST API. The body of a request is the message as consumers receive it,
// or with Raw only its body.
type REST struct {
	Group    domain.GroupRef
	Attempts int
	Raw      bool
}

func (e REST) Request(_ context.Context, m domain.Published) (domain.PushRequest, error) {
	body, contentType := m.Payload, "application/json"
	if e.Raw {
		body, contentType = bareBody(m.Payload)
	}
	return domain.PushRequest{Body: body, Header: map[string]string{
		"Content-Type": contentType, "Dms-Message-Id": string(m.ID), "Dms-Queue-Id": string(e.Group.Queue), "Dms-Group-Id": string(e.Group.Group),
	}}, nil
}

// bareBody returns a string as its text, which may itself be JSON, and any other body as it was sent.
func bareBody(payload []byte) (body []byte, contentType string) {
	var fields map[string]json.RawMessage
	_ = json.Unmarshal(payload, &fields) // a stored payload is an object
	var text string
	if body = fields["body"]; bytes.HasPrefix(body, []byte(`"`)) && json.Unmarshal(body, &text) == nil {
		body = []byte(text)
	}
	if json.Valid(body) {
		return body, "application/json"
	}
	return body, "text/plain; charset=utf-8"
}

func (REST) Classify(r domain.PushResult) domain.PushClass { return domain.ClassifyPush(r) }

func (e REST) MaxAttempts() int { return e.Attempts }

func (REST) RetryDelay(failures int) time.Duration {
	return DefaultRetry.Delay(failures, rand.Float64())
}

func (REST) Rate() float64 { return 0 }

func (REST) DeadLetter(r domain.PushRequest) (domain.Message, error) {
	return domain.Message{Payload: r.Body}, nil
}

// Config is what a node needs to deliver to HTTP targets.
type Config struct {
	Pusher  domain.Pusher // nil disables HTTP targets
	Secrets Secrets
	Compile domain.EndpointCompiler // nil disables SNS subscriptions over HTTP
}

// ErrDisabled rejects a target that the node cannot serve.
var ErrDisabled = errcode.Errorf(errcode.BadManageBody, "HTTP targets are not enabled on this service")

// Endpoint returns the protocol of a group's HTTP target. topic is the Queue.SQS of its queue.
func (c Config) Endpoint(group domain.GroupRef, r domain.Routing, topic map[string]string) (domain.Endpoint, error) {
	switch {
	case c.Pusher == nil, r.Target.IsSubscription() && c.Compile == nil:
		return nil, ErrDisabled
	case r.Target.IsSubscription():
		return c.Compile(group, r.Target.SNS, topic)
	}
	return REST{Group: group, Attempts: r.EffectiveHTTP().MaxAttempts, Raw: r.Target.HTTP.Raw}, nil
}
