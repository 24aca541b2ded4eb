package api

import (
	"time"

	"dms/mapping/domain"
	"dms/tenancy/audit"
)

// ReplacedFields maps the removed fields of a group to their replacements.
var ReplacedFields = map[string]string{"target.paused": "delivery.paused", "target.concurrency": "delivery.max_in_flight"}

type NewGroups struct {
	Groups []NewGroup `json:"groups"`
}

// NewGroup is a group to create. By default it starts at the oldest message or, with a target, after the newest.
type NewGroup struct {
	Name     string    `json:"name"`
	Position *Position `json:"position,omitzero"`
	GroupChange
}

type CreatedGroups struct {
	Groups []Ref `json:"groups"`
}

type GroupChange struct {
	Filter   *string                  `json:"filter,omitzero"` // a CEL expression; "" removes the filter
	Target   *TargetChange            `json:"target,omitzero"`
	Delivery Nullable[DeliveryChange] `json:"delivery,omitzero"` // null removes the policy
}

type TargetChange struct {
	QueueID       *string `json:"queue_id,omitzero"`
	URL           *string `json:"url,omitzero"`
	Secret        *string `json:"secret,omitzero"`
	Authorization *string `json:"authorization,omitzero"` // the value of that header; "" removes it
	Timeout       *int    `json:"timeout,omitzero"`       // seconds
	MaxAttempts   *int    `json:"max_attempts,omitzero"`
	Raw           *bool   `json:"raw,omitzero"`
}

// DeliveryChange sets parts of a delivery policy. null resets a field.
type DeliveryChange struct {
	Paused      Nullable[bool]    `json:"paused,omitzero"`
	Rate        Nullable[float64] `json:"rate,omitzero"`
	MaxInFlight Nullable[int]     `json:"max_in_flight,omitzero"`
	Retry       Nullable[Retry]   `json:"retry,omitzero"`
}

// DeliveryPolicy limits how a group's messages are delivered. Only a definitions file can omit Paused.
type DeliveryPolicy struct {
	Paused      *bool   `json:"paused,omitempty"`
	Rate        float64 `json:"rate,omitempty"` // messages a second
	MaxInFlight int     `json:"max_in_flight,omitempty"`
	Retry       *Retry  `json:"retry,omitempty"`
}

// Retry has the bounds of a retry delay that doubles with each failure. An absent bound has its default.
type Retry struct {
	MinSeconds *int `json:"min_seconds,omitempty"`
	MaxSeconds *int `json:"max_seconds,omitempty"`
}

// DeliveryPolicyOf returns nil for a group without a policy.
func DeliveryPolicyOf(p domain.DeliveryPolicy) *DeliveryPolicy {
	if p == (domain.DeliveryPolicy{}) {
		return nil
	}
	return &DeliveryPolicy{Paused: &p.Paused, Rate: p.Rate, MaxInFlight: p.MaxInFlight, Retry: RetryOf(p.Retry)}
}

// RetryOf returns nil for no delay.
func RetryOf(b domain.Backoff) *Retry {
	if b == (domain.Backoff{}) {
		return nil
	}
	return &Retry{new(int(b.Min / time.Second)), new(int(b.Max / time.Second))}
}

// Backoff validates the bounds. A nil Retry is no delay.
func (r *Retry) Backoff() (domain.Backoff, error) {
	if r == nil {
		return domain.Backoff{}, nil
	}
	return domain.NewBackoff(r.MinSeconds, r.MaxSeconds)
}

// GroupList lists the groups of a queue in the order of their creation.
type GroupList struct {
	QueueID       string  `json:"queue_id"`
	QueueName     string  `json:"queue_name"`
	RedrivePolicy string  `json:"redrive_policy,omitempty"`
	Groups        []Group `json:"groups"`
}

type Group struct {
	ID            string    `json:"id"`
	Name          string    `json:"name"`
	Produced      int64     `json:"produced_messages"`
	Consumed      int64     `json:"consumed_messages"`
	Available     int64     `json:"available_messages"`
	DeadProduced  *int64    `json:"produced_deadletters,omitempty"`
	DeadAvailable *int64    `json:"available_deadletters,omitempty"`
	Tags          []string  `json:"tags,omitempty"`     // the message tags that the group consumes
	TagType       string    `json:"tag_type,omitempty"` // "and" if a message needs all of them
	Outcomes      *Outcomes `json:"outcomes,omitempty"`
	Routing
}

// GroupSettings is a group without its counters.
type GroupSettings struct {
	Ref
	Routing
}

type Routing struct {
	Filter          string          `json:"filter,omitempty"`
	Target          *GroupTarget    `json:"target,omitempty"`
	Delivery        *DeliveryPolicy `json:"delivery,omitempty"`
	DeliveryState   string          `json:"delivery_state,omitempty"` // paused or throttled
	LastFilterError *FilterFailure  `json:"last_filter_error,omitempty"`
}

// FilterFailure describes the last message that a group received because its filter failed on it.
type FilterFailure struct {
	Reason    string    `json:"reason"`
	OverLimit bool      `json:"over_limit"`
	At        time.Time `json:"at"`
}

// GroupTarget is the queue or URL that a group delivers to. It never has the secret or the Authorization value.
type GroupTarget struct {
	QueueID         string            `json:"queue_id,omitempty"`
	QueueName       string            `json:"queue_name"`
	Subscription    map[string]string `json:"subscription,omitempty"` // the attributes of an SNS subscription
	DeadLetterQueue string            `json:"dead_letter_queue_name,omitempty"`
	Status          *TargetStatus     `json:"status,omitempty"`

	// For an HTTP target:
	Host             string             `json:"host,omitempty"` // with scheme and port
	URL              string             `json:"url,omitempty"`  // only for callers that manage the queue
	Timeout          int                `json:"timeout,omitempty"`
	MaxAttempts      int                `json:"max_attempts,omitempty"`
	Raw              bool               `json:"raw,omitempty"`
	HasAuthorization bool               `json:"has_authorization,omitempty"`
	Protocol         string             `json:"protocol,omitempty"` // of an SNS subscription
	PendingUntil     time.Time          `json:"pending_until,omitzero"`
	Effective        *EffectiveSettings `json:"effective,omitempty"`
}

// TargetStatus describes delivery since the queue's coordinator started.
type TargetStatus struct {
	Delivered          int64     `json:"delivered"`
	Filtered           int64     `json:"filtered"`
	Discarded          int64     `json:"discarded"`
	DeadLettered       int64     `json:"dead_lettered"`
	Failing            bool      `json:"failing"`
	LastSuccess        time.Time `json:"last_success_at,omitzero"`
	LastError          string    `json:"last_error,omitempty"`
	LastErrorAt        time.Time `json:"last_error_at,omitzero"`
	LastStatus         int       `json:"last_status,omitempty"`
	Probing            bool      `json:"probing,omitempty"`
	NeedsSecret        bool      `json:"needs_secret,omitempty"`
	NeedsAuthorization bool      `json:"needs_authorization,omitempty"`
	LastResponse       string    `json:"last_response,omitempty"` // only for callers that manage the queue and may read its messages
	ResponseWithheld   bool      `json:"last_response_withheld,omitempty"`
}

// EffectiveSettings are the values that apply to an HTTP target. A source is "delivery", "target", "subscription", "topic" or "default".
type EffectiveSettings struct {
	Rate        EffectiveNumber `json:"rate"`
	MaxInFlight EffectiveNumber `json:"max_in_flight"`
	Retry       EffectiveRetry  `json:"retry"`
	MaxAttempts EffectiveNumber `json:"max_attempts"`
}

type EffectiveNumber struct {
	Value  float64 `json:"value"`
	Source string  `json:"source"`
}

type EffectiveRetry struct {
	Retry
	Source string `json:"source"`
}

// Outcomes accounts for every message since a group's start or last seek.
type Outcomes struct {
	Account
	Redriven     Account `json:"redriven"`
	FilterErrors int64   `json:"filter_errors"`
}

// Account divides a group's messages into its backlog and their outcomes. Unless it is Complete, each count is a lower bound, or nil.
type Account struct {
	Messages     int64  `json:"messages"`
	Backlog      int64  `json:"backlog"`
	Acknowledged *int64 `json:"acknowledged"` // or delivered to the target
	DeadLettered *int64 `json:"dead_lettered"`
	Filtered     *int64 `json:"filtered"`
	Discarded    *int64 `json:"discarded"`
	Skipped      *int64 `json:"skipped"` // or purged
	Expired      *int64 `json:"expired"`
	Unknown      int64  `json:"unknown"`
	Complete     bool   `json:"complete"`
}

// Position is where a group continues reading.
type Position struct {
	To       string  `json:"to"`            // begin, end, time or sequence
	Time     *string `json:"time,omitzero"` // RFC 3339
	Sequence *uint64 `json:"sequence,omitzero"`
}

// Seek is the request to reset a group's position.
type Seek struct {
	Position
	DryRun bool `json:"dry_run,omitzero"`
}

type SeekResult struct {
	DryRun bool `json:"dry_run"`
	SeekEffect
}

// SeekEffect is the actual or predicted effect of a seek.
type SeekEffect struct {
	From     uint64 `json:"from_sequence"`
	To       uint64 `json:"to_sequence"`
	Skipped  int64  `json:"skipped"`
	Repeated int64  `json:"repeated"`
	Exact    bool   `json:"exact"`
}

// Consumers lists the clients that consume from a group, most recently seen first.
type Consumers struct {
	Consumers []Consumer `json:"consumers"`
	Since     time.Time  `json:"since"`    // the start of the period that the list covers
	Complete  bool       `json:"complete"` // false if a node's report is incomplete
}

// Consumer is a caller at an address. Only operators and the queue's managers see Address and UserAgent.
type Consumer struct {
	Actor       audit.Actor `json:"actor"`
	Address     string      `json:"address,omitempty"`
	UserAgent   string      `json:"user_agent,omitempty"`
	Waiting     int         `json:"waiting_polls"`
	LastPoll    time.Time   `json:"last_poll,omitzero"`
	LastAck     time.Time   `json:"last_ack,omitzero"`
	InFlight    int         `json:"in_flight_messages"`
	LeasedSince time.Time   `json:"leased_since,omitzero"`
	LeasedUntil time.Time   `json:"leased_until,omitzero"`
}

// BlockedKeys lists the group keys that a failing message blocks.
type BlockedKeys struct {
	Total       int          `json:"total"`
	Keys        []BlockedKey `json:"keys"`
	LastFailure *Failure     `json:"last_failure"`
}

type BlockedKey struct {
	Key       string     `json:"group_key"`
	Sequence  uint64     `json:"sequence"`
	ID        string     `json:"message_id"`
	Failures  int        `json:"failures"`
	LastError string     `json:"last_error"`
	Behind    uint64     `json:"messages_behind"`
	Since     time.Time  `json:"since"`
	InFlight  bool       `json:"in_flight"`
	Next      *time.Time `json:"next_attempt"`
}

type Failure struct {
	At     time.Time `json:"at"`
	Reason string    `json:"reason"`
}
