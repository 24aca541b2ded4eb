package domain

import (
	"context"
	"fmt"
	"strings"
	"time"

	"dms/tenancy/audit"
)

// QueueStats is the state of a queue and its groups at one moment. Unknown values are omitted, so a group may exist unlisted.
type QueueStats struct {
	Ref  QueueRef
	Name string
	Mode Mode
	// Retention is how long messages are kept.
	Retention time.Duration
	Keep      Keep
	MaxBytes  int64
	Messages  int64  // retained
	Bytes     int64  // of the retained messages, counted once and not per replica
	First     uint64 // sequence of the oldest retained message
	Last      uint64 // sequence of the newest message ever stored
	Scheduled int64  // sent with a delay and not yet due; not part of Messages
	Groups    []GroupStats
	Complete  bool // Groups has every group of the queue
	Unknown   bool // nothing but Ref is known: the queue has no leader at this moment

	// For subscriptions across projects:
	Account      string // of the queue's project
	SharedTopics []SharedTopicRef
	// Missing means that the queue does not exist. The entry only holds a subscription that waits for it, and its ID is made up.
	Missing bool
}

// GroupStats is the state of a consumer group at one moment.
type GroupStats struct {
	ID          GroupID
	Name        string
	Created     time.Time
	Available   int64     // retained messages the group has not settled
	Outstanding int64     // of Available, those in flight or being requeued
	Floor       uint64    // everything up to this sequence is settled or has expired
	Waiting     int64     // polls that wait for messages of the queue
	Oldest      time.Time // when the oldest unsettled message was stored; zero without one
	DeadMade    int64     // retained dead letters, settled or not
	DeadWaiting int64     // dead letters not yet acknowledged; includes Available if DeadQueue is set

	Delayed      int64     // of Available, those hidden by a retry delay or the delay of a FIFO queue
	Retrying     int64     // of Outstanding, those that have failed before
	KeysBusy     bool      // every ready message waits for an earlier one of its group key
	BlockedKeys  int64     // group keys whose first message has failed
	BlockedSince time.Time // the earliest first delivery among those messages
	LastFailure  time.Time // zero if unknown
	DeadQueue    bool      // the backlog is the content of a dead-letter queue

	HeldSince       time.Time // when the oldest delivery in flight began; zero without one
	UnattendedSince time.Time // the same, among those whose consumer has not changed the visibility timeout
	ExtendedAt      time.Time // when a consumer last changed a visibility timeout; zero if unknown
	Failing         FailingMessages

	HasTarget    bool // the coordinator delivers the messages; no consumer polls
	HTTPTarget   bool
	Subscription bool      // the group is an SNS subscription, whose Name is a digest
	TargetQueue  string    // the name of the target, if that is a queue
	Unconfirmed  bool      // an SNS subscription that its endpoint has not confirmed
	Held         bool      // an HTTP target of a held project
	NeedsSecret  bool      // an HTTP target whose secret or Authorization value cannot be opened
	FailingSince time.Time // zero unless every attempt to deliver to the target fails

	// For a subscription across projects:
	Subscriber  Destination
	Requested   bool        // the subscriber has created it
	Redirects   bool        // it has a dead-letter queue
	Suspended   bool        // a grant is missing, so its messages wait
	SharedTopic *QueueStats // without its groups; set where the subscribed queue lists the subscription

	HasPolicy bool      // it has a delivery policy
	Paused    bool      // by its delivery policy
	PausedAt  time.Time // start of the pause; zero if unknown
	Throttled Throttle

	Outcomes OutcomeTotals
}

// Label names the group for operators. It has no part of an endpoint's URL, which can be a secret.
func (g GroupStats) Label() string {
	switch {
	case g.SharedTopic != nil:
		return "from " + g.Name
	case !g.Subscription:
		return g.Name
	case g.TargetQueue != "":
		return "to " + g.TargetQueue
	}
	return fmt.Sprintf("subscription#%.8s", strings.TrimPrefix(g.Name, "sns-"))
}

// FailingMessages describes the unsettled messages of a standard queue that have failed at least five times.
type FailingMessages struct {
	Count int64
	Since time.Time // the earliest first delivery
	// The one that has failed most often. Sequence is 0 if all are redriven messages.
	Sequence uint64
	Attempts int
}

// Ready is the number of unsettled messages that are neither in flight nor delayed.
func (g GroupStats) Ready() int64 { return max(g.Available-g.Outstanding-g.Delayed, 0) }

// Outcome is how a message left a consumer group's backlog. The first outcome is final.
type Outcome string

const (
	OutcomeAcknowledged Outcome = "acknowledged"  // by a consumer, or delivered to the group's target
	OutcomeDeadLettered Outcome = "dead_lettered" // to the group's dead letters or a dead-letter queue
	OutcomeFiltered     Outcome = "filtered"      // by the group's filter, filter policy or tags
	OutcomeDiscarded    Outcome = "discarded"     // from another project's backlog in a nearly full project or topic
	OutcomeSkipped      Outcome = "skipped"       // or purged, or missed by an unconfirmed subscription
	OutcomeExpired      Outcome = "expired"       // read or not
	OutcomeUnknown      Outcome = "unknown"       // not recorded, for example by an earlier version
)

// OutcomeCounts has the number of messages with each outcome.
type OutcomeCounts struct {
	Acknowledged int64 `json:"Acknowledged"`
	DeadLettered int64 `json:"DeadLettered"`
	Filtered     int64 `json:"Filtered"`
	Discarded    int64 `json:"Discarded"`
	Skipped      int64 `json:"Skipped"`
	Expired      int64 `json:"Expired"`
	Unknown      int64 `json:"Unknown"`
}

func (c OutcomeCounts) Sum() int64 {
	return c.Acknowledged + c.DeadLettered + c.Filtered + c.Discarded + c.Skipped + c.Expired + c.Unknown
}

// Account divides a set of messages into the backlog and the outcomes.
type Account struct {
	OutcomeCounts
	Backlog int64 `json:"Backlog"` // includes messages that the group's filter or tags have not been applied to yet
	// Incomplete means that some outcomes were not recorded, so each count is a lower bound.
	Incomplete bool `json:"Incomplete"`
}

// OutcomeTotals are a group's counts since its creation, including redriven messages. A seek does not reset them.
type OutcomeTotals struct {
	Known bool // false if the coordinator has reported none
	OutcomeCounts
	FilterErrors int64
}

// GroupOutcomes accounts for every message of a consumer group.
type GroupOutcomes struct {
	Account              // the queue's messages since the group's start or last seek
	Redriven     Account `json:"Redriven"`     // dead letters that were redriven to the group
	FilterErrors int64   `json:"FilterErrors"` // evaluations that failed, and so selected their message
}

// Caller is who moves messages, and from where.
type Caller struct {
	Actor   audit.Actor `json:"Actor"`   // without the name of the token, which changes often
	Address string      `json:"Address"` // of the client
	// UserAgent names the client program. It does not distinguish consumers: a Consumer has that of its latest poll.
	UserAgent string `json:"UserAgent,omitempty"`
}

type callerKey struct{}

func WithCaller(ctx context.Context, c Caller) context.Context {
	return context.WithValue(ctx, callerKey{}, c)
}

// CallerOf returns the caller, and false if the service itself calls.
func CallerOf(ctx context.Context) (Caller, bool) {
	c, ok := ctx.Value(callerKey{}).(Caller)
	return c, ok
}

type waitKey struct{}

// OnStreamWait returns a context for a request that wants to know when it has to wait for its queue's stream or record.
// notify can be called several times, concurrently, and after the request has ended.
func OnStreamWait(ctx context.Context, notify func()) context.Context {
	return context.WithValue(ctx, waitKey{}, notify)
}

// NotifyStreamWait calls the function of OnStreamWait, if there is one.
func NotifyStreamWait(ctx context.Context) {
	if notify, ok := ctx.Value(waitKey{}).(func()); ok {
		notify()
	}
}

// Consumer is what is remembered of a caller who consumes from a group. Unknown times are zero.
type Consumer struct {
	Caller
	Waiting  int       `json:"Waiting"`  // polls that wait for messages now
	Polled   time.Time `json:"Polled"`   // when a poll last began or ended
	Acked    time.Time `json:"Acked"`    // when an acknowledgement last succeeded
	InFlight int       `json:"InFlight"` // messages that were handed to the caller and are not settled
	Since    time.Time `json:"Since"`    // when the first of these was delivered
	Until    time.Time `json:"Until"`    // when the last of these is offered again
}

// Consumers are the consumers of one group. The most recently active one comes first.
type Consumers struct {
	Consumers []Consumer `json:"Consumers"`
	Since     time.Time  `json:"Since"`    // from when on everybody is remembered
	Complete  bool       `json:"Complete"` // every node has sent its complete list
}
