package client

import (
	"context"
	"encoding/json"
	"net/http"
	"time"
)

// Routing sets the filter, the target and the delivery policy of a group. A zero field changes nothing.
type Routing struct {
	Filter   *string        `json:"filter,omitempty"` // a CEL expression; "" removes the filter
	Target   RoutingTarget  `json:"target,omitzero"`
	Delivery DeliveryChange `json:"delivery,omitzero"`
}

// RoutingTarget is the part of a target that can be set.
type RoutingTarget struct {
	QueueID string `json:"queue_id,omitempty"`
	Paused  *bool  `json:"paused,omitempty"`

	// For an HTTP target:
	URL         string `json:"url,omitempty"`
	Secret      string `json:"secret,omitempty"`
	Concurrency int    `json:"concurrency,omitempty"`
	Timeout     int    `json:"timeout,omitempty"` // seconds
	MaxAttempts int    `json:"max_attempts,omitempty"`
	// Authorization is the value of that request header, such as "Bearer TOKEN"; "" removes it.
	Authorization *string `json:"authorization,omitempty"`
}

// GroupTarget is the queue or URL that a group delivers to.
type GroupTarget struct {
	QueueID         string            `json:"queue_id,omitempty"`
	QueueName       string            `json:"queue_name"`
	Paused          bool              `json:"paused"`
	Subscription    map[string]string `json:"subscription,omitempty"` // the attributes of an SNS subscription
	DeadLetterQueue string            `json:"dead_letter_queue_name,omitempty"`
	Status          TargetStatus      `json:"status"`

	// For an HTTP target:
	Host        string `json:"host,omitempty"` // with scheme and port
	URL         string `json:"url,omitempty"`  // only for callers that manage the queue
	Concurrency int    `json:"concurrency,omitempty"`
	Timeout     int    `json:"timeout,omitempty"` // seconds
	MaxAttempts int    `json:"max_attempts,omitempty"`

	HasAuthorization bool `json:"has_authorization,omitempty"`

	Effective *EffectiveSettings `json:"effective,omitempty"`
}

// EffectiveSettings are the values that apply to an HTTP target. A source is "delivery", "target", "subscription", "topic" or "default".
type EffectiveSettings struct {
	Rate        EffectiveNumber `json:"rate"`
	MaxInFlight EffectiveNumber `json:"max_in_flight"`
	Retry       struct {
		RetryDelays
		Source string `json:"source"`
	} `json:"retry"`
	MaxAttempts EffectiveNumber `json:"max_attempts"`
}

// EffectiveNumber is the value of a setting, and where it comes from.
type EffectiveNumber struct {
	Value  float64 `json:"value"`
	Source string  `json:"source"`
}

// TargetStatus describes delivery since the queue's coordinator started.
type TargetStatus struct {
	Delivered    int64     `json:"delivered"`
	Filtered     int64     `json:"filtered"`
	Discarded    int64     `json:"discarded"`
	DeadLettered int64     `json:"dead_lettered"`
	Failing      bool      `json:"failing"`
	LastSuccess  time.Time `json:"last_success_at,omitzero"`
	LastError    string    `json:"last_error,omitempty"`
	LastErrorAt  time.Time `json:"last_error_at,omitzero"`
	LastStatus   int       `json:"last_status,omitempty"`
	Probing      bool      `json:"probing,omitempty"`
	NeedsSecret  bool      `json:"needs_secret,omitempty"`

	NeedsAuthorization bool `json:"needs_authorization,omitempty"`

	LastResponse     string `json:"last_response,omitempty"` // only for callers that manage the queue and may read its messages
	ResponseWithheld bool   `json:"last_response_withheld,omitempty"`
}

// CreateRoutedGroup is CreateGroup with a filter or a target. A group with a target begins after the newest message by default.
func (c *Client) CreateRoutedGroup(ctx context.Context, queue, name string, at *Position, r Routing) (string, error) {
	group := struct {
		Name     string `json:"name"`
		Position any    `json:"position,omitempty"`
		Routing
	}{Name: name, Routing: r}
	if at != nil {
		group.Position = at.body()
	}
	var created struct{ Groups []Group }
	err := c.call(ctx, http.MethodPost, queuePath(queue)+"/groups", nil, map[string]any{"groups": []any{group}}, &created)
	if err != nil || len(created.Groups) == 0 {
		return "", err
	}
	return created.Groups[0].ID, nil
}

// UpdateGroup changes a group's filter, target or delivery policy.
func (c *Client) UpdateGroup(ctx context.Context, queue, group string, r Routing) error {
	return c.call(ctx, http.MethodPatch, groupPath(queue, group), nil, r, nil)
}

// DeliveryPolicy limits how a group's messages are delivered. A zero field sets no limit.
type DeliveryPolicy struct {
	Paused      bool        `json:"paused"`
	Rate        float64     `json:"rate,omitempty"` // messages a second
	MaxInFlight int         `json:"max_in_flight,omitempty"`
	Retry       RetryDelays `json:"retry,omitzero"`
}

// RetryDelays are the bounds of a retry delay that doubles with each failure. In a request, 0 selects the default.
type RetryDelays struct {
	MinSeconds int `json:"min_seconds,omitempty"`
	MaxSeconds int `json:"max_seconds,omitempty"`
}

// DeliveryChange sets parts of a delivery policy. A nil field changes nothing, and a pointer to zero removes the limit.
type DeliveryChange struct {
	Paused      *bool        `json:"paused,omitempty"`
	Rate        *float64     `json:"rate,omitempty"`
	MaxInFlight *int         `json:"max_in_flight,omitempty"`
	Retry       *RetryDelays `json:"retry,omitempty"`
}

// MarshalJSON writes zero retry delays as null, which removes the backoff.
func (c DeliveryChange) MarshalJSON() ([]byte, error) {
	type plain DeliveryChange
	if c.Retry == nil || *c.Retry != (RetryDelays{}) {
		return json.Marshal(plain(c))
	}
	return json.Marshal(struct {
		plain
		Retry *RetryDelays `json:"retry"`
	}{plain: plain(c)})
}

// FilterTest asks whether a filter matches a message. Set one of Filter, Policy and Group, and one of Message and Sequence.
type FilterTest struct {
	Filter      string   `json:"filter,omitempty"`              // a CEL expression
	Policy      string   `json:"filter_policy,omitempty"`       // an SNS filter policy
	PolicyScope string   `json:"filter_policy_scope,omitempty"` // MessageAttributes (default) or MessageBody
	Group       string   `json:"group_id,omitempty"`
	Message     *Message `json:"message,omitempty"`
	Sequence    uint64   `json:"sequence,omitempty"`   // of a stored message
	MessageID   string   `json:"message_id,omitempty"` // of a stored or delayed message
}

// FilterResult is the result of a FilterTest.
type FilterResult struct {
	Result    string `json:"result"`    // match, no_match or error
	Delivered bool   `json:"delivered"` // a group with the filter gets the message
	Reason    string `json:"reason,omitempty"`

	Unconfirmed bool `json:"unconfirmed,omitempty"` // the group is a subscription that gets no message until it is confirmed
}

// TestFilter evaluates a filter on one message, and changes nothing.
func (c *Client) TestFilter(ctx context.Context, queue string, test FilterTest) (result FilterResult, err error) {
	err = c.call(ctx, http.MethodPost, queuePath(queue)+"/filter-test", nil, test, &result)
	return result, err
}

// FilterErrors counts the messages that a search or redrive did not select because its filter failed on them.
type FilterErrors struct {
	Count int64  `json:"count"`
	First string `json:"first"`
}

// FilterFailure describes the last message that a group received because its filter failed on it.
type FilterFailure struct {
	Reason    string    `json:"reason"`
	OverLimit bool      `json:"over_limit"`
	At        time.Time `json:"at"`
}
