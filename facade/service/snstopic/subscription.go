package snstopic

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"strings"

	"dms/facade/aws/awserr"
	"dms/mapping/domain"
)

// Subscription attributes that clients can set.
const (
	RawMessageDelivery = "RawMessageDelivery"
	FilterPolicy       = "FilterPolicy"
	FilterPolicyScope  = "FilterPolicyScope"
	RedrivePolicy      = "RedrivePolicy"
	signMessages       = "SignMessages" // not an SNS attribute
)

// Subscription attributes that are fixed at creation.
const (
	Endpoint  = "Endpoint"
	topicARN  = "TopicArn" // as envelopes have it
	Principal = "SubscriptionPrincipal"
	Owner     = "Owner"   // stored only if another project has subscribed
	baseURL   = "BaseURL" // of the URLs in messages; not an SNS attribute
)

const queueProtocol = "sqs"

var subscriptionRules = rules{
	RawMessageDelivery:    boolean,
	FilterPolicy:          {object: true, maxBytes: domain.MaxFilterPolicy},
	FilterPolicyScope:     {choices: []string{scopeAttributes, scopeBody}},
	RedrivePolicy:         {object: true, namesQueue: true},
	deliveryPolicy:        {object: true},
	signMessages:          {choices: []string{"true", "false"}},
	"ReplayPolicy":        {object: true, unsupported: true},
	"SubscriptionRoleArn": {unsupported: true},
}

// Subscription holds the stored attributes of a subscription.
type Subscription map[string]string

// NewSubscription returns a subscription with default attributes. base is the scheme and host of the service.
func NewSubscription(topic ARN, endpoint, principalARN, base string) Subscription {
	return Subscription{topicARN: topic.String(), Endpoint: endpoint, Principal: principalARN, baseURL: base}
}

// SubscriptionOf returns the subscription that a group stores, or nil for any other group.
func SubscriptionOf(r domain.Routing) Subscription {
	if r.Target == nil || len(r.Target.SNS) == 0 {
		return nil
	}
	return r.Target.SNS
}

// InAccount returns the subscription with the ARNs of the account that owns it now. A restore can move it to another project.
func (s Subscription) InAccount(account string) Subscription {
	parts := strings.Split(s[topicARN], ":")
	if len(parts) != 6 || parts[4] == account {
		return s
	}
	moved := maps.Clone(s)
	for _, name := range []string{topicARN, Endpoint, RedrivePolicy} {
		if value, ok := s[name]; ok && (name != Endpoint || !s.IsHTTP()) {
			moved[name] = strings.ReplaceAll(value, ":"+parts[4]+":", ":"+account+":")
		}
	}
	return moved
}

// TopicARN returns the ARN of the subscription's topic.
func (s Subscription) TopicARN() string { return s[topicARN] }

// CheckEndpoint rejects an endpoint that cannot be stored as an attribute.
func CheckEndpoint(endpoint string) error {
	_, err := rule{}.normalize(Endpoint, endpoint)
	return err
}

// RedrivePolicyTo returns the RedrivePolicy for a dead-letter queue.
func RedrivePolicyTo(queueARN string) string {
	return fmt.Sprintf(`{"deadLetterTargetArn":%q}`, queueARN)
}

// Configure changes the attributes of a subscription's target. If they name a dead-letter queue, bind resolves its ARN.
func Configure(target *domain.GroupTarget, changes map[string]string, bind func(arn string) (domain.Destination, error)) error {
	next, err := Subscription(target.SNS).With(changes)
	if err != nil {
		return err
	}
	target.SNS = next
	if arn := next.DeadLetterARN(); arn == "" {
		target.DeadLetter = domain.Destination{}
	} else if changes[RedrivePolicy] != "" {
		target.DeadLetter, err = bind(arn)
	}
	return err
}

// With returns a validated copy with changed attributes. An empty value removes one.
func (s Subscription) With(changes map[string]string) (next Subscription, err error) {
	if next, err = subscriptionRules.apply(s, changes); err != nil {
		return nil, err
	}
	toFIFO := !next.IsHTTP() && isFIFO(next[Endpoint])
	switch dead := next.DeadLetterARN(); {
	case next[RedrivePolicy] != "" && dead == "":
		return nil, awserr.Invalid(RedrivePolicy, "deadLetterTargetArn must be the ARN of a queue")
	case toFIFO && !isFIFO(next[topicARN]):
		return nil, awserr.Invalid(Endpoint, "a FIFO queue cannot subscribe to a standard topic")
	case dead != "" && isFIFO(dead) != toFIFO:
		return nil, awserr.Invalid(RedrivePolicy, "the dead-letter queue must be a FIFO queue if and only if the subscribed queue is one")
	}
	if next.IsHTTP() {
		if _, err := parseHTTPPolicy(next[deliveryPolicy]); err != nil {
			return nil, err
		}
	}
	if next[FilterPolicy] != s[FilterPolicy] || next[FilterPolicyScope] != s[FilterPolicyScope] {
		err = checkNewFilter(next[FilterPolicy], next[FilterPolicyScope])
	}
	return next, err
}

// DeadLetterARN returns the queue of the redrive policy, or "".
func (s Subscription) DeadLetterARN() string {
	var policy struct{ DeadLetterTargetArn string }
	if json.Unmarshal([]byte(s[RedrivePolicy]), &policy) != nil {
		return ""
	}
	return policy.DeadLetterTargetArn
}

// Differences returns the names of the settable attributes in which two subscriptions differ.
func (s Subscription) Differences(other Subscription) []string {
	own := maps.Clone(subscriptionRules)
	if !s.IsHTTP() {
		own[signMessages] = boolean // off by default
	}
	return own.differences(s, other)
}

// Describe returns the result of GetSubscriptionAttributes. Only a subscription over HTTP needs the settings of its topic.
func (s Subscription) Describe(topic ARN, settings Topic, group domain.GroupID) map[string]string {
	all := map[string]string{
		"SubscriptionArn": SubscriptionARN(topic.String(), group), Owner: topic.Account, protocol: queueProtocol,
		pending: "false", authenticated: "true", RawMessageDelivery: "false",
	}
	maps.Copy(all, s.InAccount(topic.Account))
	delete(all, baseURL)
	delete(all, pendingUntil)
	delete(all, pendingFailure)
	if s.IsHTTP() {
		all["EffectiveDeliveryPolicy"] = jsonText(s.effectivePolicy(settings))
	}
	all[topicARN], all[FilterPolicyScope] = topic.String(), cmp.Or(s[FilterPolicyScope], scopeAttributes)
	if s[FilterPolicy] == "" {
		delete(all, FilterPolicyScope)
	}
	return all
}
