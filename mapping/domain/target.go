package domain

import (
	"context"
	"strings"
	"time"

	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// TopicPrefix starts the name of the queue that stores an SNS topic. No other queue name contains a colon.
const TopicPrefix = "topic:"

// Limits of topics, filters and targets.
const (
	MaxFilterPolicy = 16 << 10  // bytes of a subscription's filter policy
	MaxRoutingBytes = 256 << 10 // of a queue's groups as stored, except the subscriptions that other projects have created
	maxTopicName    = 256

	MaxSharedTopics        = 100  // of one other project that a queue lists
	MaxAllSharedTopics     = 1000 // of all other projects
	MaxSharedSubscriptions = 10   // that one project can create on a topic of another

	MaxPartnerRoutingBytes = 64 << 10  // of those subscriptions, as stored
	MaxSharedRoutingBytes  = 512 << 10 // of those of all other projects
)

func (q NewQueue) IsTopic() bool { return strings.HasPrefix(q.Name, TopicPrefix) }

// CountTopics returns how many of the queues are topics.
func CountTopics(queues []Queue) (n int) {
	for _, q := range queues {
		if q.IsTopic() {
			n++
		}
	}
	return n
}

// Destination is a queue that receives copies. The zero value is none.
type Destination struct {
	ID     QueueID // ignored if ByName
	Name   string  // filled in by the broker unless ByName
	ByName bool    // whichever queue has the name at the time of delivery; it need not exist
	// Project is set for a queue of another project. Its Name is ACCOUNT:NAME, which no queue of the source's project can have.
	Project tenancy.ProjectID
}

// SharedDestination returns the destination for a queue of another project.
func SharedDestination(project tenancy.ProjectID, account, name string) Destination {
	return Destination{Project: project, Name: account + ":" + name, ByName: true}
}

// Shared returns the account and the name of a queue of another project.
func (d Destination) Shared() (account, name string) {
	account, name, _ = strings.Cut(d.Name, ":")
	return account, name
}

// GroupTarget is where the queue coordinator delivers a group's messages.
type GroupTarget struct {
	Queue Destination // zero if HTTP is set
	HTTP  *HTTPTarget // a target never changes its kind
	// DeadLetter receives the copies of a subscription whose Queue is missing.
	DeadLetter Destination
	// SNS holds the attributes of a subscription, and is empty for other targets. Only the SubscriptionCompiler interprets it.
	SNS map[string]string
	// Subscriber is set if the project of Queue has subscribed to another project's topic: the JSON of that policy.Request.
	Subscriber string
}

// DeliversTo reports whether the target, which can be nil, is a queue of the given project, which does not own the source.
func (t *GroupTarget) DeliversTo(project tenancy.ProjectID) bool {
	return t != nil && t.Queue.Project == project
}

// IsSubscription reports whether the target is an SNS subscription.
func (t *GroupTarget) IsSubscription() bool { return t != nil && len(t.SNS) > 0 }

// SNSPendingUntil is the key of GroupTarget.SNS that holds when an unconfirmed subscription expires, in Unix seconds. The
// confirmation removes it, and clients never see it.
const SNSPendingUntil = "PendingUntil"

// Unconfirmed reports whether the target is an SNS subscription that its endpoint has not confirmed.
func (t *GroupTarget) Unconfirmed() bool { return t != nil && t.SNS[SNSPendingUntil] != "" }

// Label names a group for people. The name of an SNS subscription is generated, so its queue or the origin of its URL stands for it.
func (g Group) Label() string {
	switch t := g.Routing.Target; {
	case !t.IsSubscription():
		return g.Name
	case t.IsHTTP():
		return t.HTTP.Origin()
	default:
		return t.Queue.Name
	}
}

// Routing selects a group's messages, and says where and how they are delivered.
type Routing struct {
	Filter   string       // a CEL expression; "" selects all messages
	Target   *GroupTarget // nil for a group that consumers poll
	Delivery DeliveryPolicy
}

// TargetStatus describes delivery to a target since the queue's coordinator started.
type TargetStatus struct {
	LastSuccess  time.Time `json:"LastSuccess"`
	LastErrorAt  time.Time `json:"LastErrorAt"`
	FailingSince time.Time `json:"FailingSince"` // zero unless the latest attempt failed
	LastError    string    `json:"LastError"`    // never contains message content
	Delivered    int64     `json:"Delivered"`
	Filtered     int64     `json:"Filtered"`     // did not match
	Discarded    int64     `json:"Discarded"`    // see OutcomeDiscarded
	DeadLettered int64     `json:"DeadLettered"` // to the group's dead letters or a subscription's dead-letter queue

	// For HTTP targets only.
	LastStatus  int  `json:"LastStatus,omitempty"`  // of the latest response; 0 if there was none
	Probing     bool `json:"Probing,omitempty"`     // the endpoint is failing, so it receives one retry at a time
	NeedsSecret bool `json:"NeedsSecret,omitempty"` // the stored secret cannot be opened

	NeedsAuthorization bool `json:"NeedsAuthorization,omitempty"` // the stored Authorization value cannot be opened

	// LastResponse is the start of the response behind LastError, without the target's secrets. It may quote messages.
	LastResponse     string `json:"LastResponse,omitempty"`
	ResponseWithheld bool   `json:"ResponseWithheld,omitempty"` // see PushResponse.Withheld
}

// Published is a message of a topic as it was first stored, also after a redrive.
type Published struct {
	ID       MessageID
	Sequence uint64
	Sent     time.Time
	Payload  []byte
}

// Subscription selects and formats messages for an SNS subscriber. It is deterministic, does no I/O and is safe for concurrent use.
type Subscription interface {
	// Evaluate applies the filter policy, within the limit of a Meter. It returns an error only if the context ends.
	Evaluate(ctx context.Context, payload []byte, explain bool) (Verdict, error)
	// Render returns the copy, of which only Payload and GroupKey are used. An error is permanent.
	Render(m Published, target Mode) (Message, error)
}

// Reversible is a Subscription to which its dead-letter queue can return messages.
type Reversible interface {
	// Original returns a payload that renders as the given copy of message id did, whatever format the subscription had then.
	Original(payload []byte, id MessageID, groupKey string) []byte
}

// SubscriptionCompiler builds a Subscription from GroupTarget.SNS.
type SubscriptionCompiler func(group GroupRef, topic Mode, attributes map[string]string) (Subscription, error)

// CheckQueue returns why a queue cannot receive the target's copies from source, or nil.
func (t *GroupTarget) CheckQueue(source, to Queue) error {
	switch {
	case to.Ref == source.Ref:
		return errcode.Errorf(errcode.BadManageBody, "a queue cannot be its own target")
	case to.IsTopic():
		return errcode.Errorf(errcode.BadManageBody, "a topic cannot be a target")
	case t.IsSubscription() && source.Mode != FIFO && to.Mode == FIFO:
		return errcode.Errorf(errcode.BadManageBody, "a FIFO queue cannot receive messages from a standard topic")
	}
	return nil
}

// RoutingTotals counts what the coordinators of a node have done since it started.
type RoutingTotals struct {
	Delivered, Filtered, Discarded, DeadLettered int64 // messages of groups with a target
	FailedAttempts                               int64 // batches that had to be retried
	TooCostly                                    int64 // messages that passed a filter because they exceeded its cost limit

	PushRequests, PushFailures, PushInFlight int64 // requests to HTTP targets
}

// ErrNoTargetQueue rejects a destination that does not exist, or that the caller may not see.
var ErrNoTargetQueue = errcode.Errorf(errcode.BadManageBody, "the target queue does not exist")
