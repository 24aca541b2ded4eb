package client

import (
	"context"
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
	URL         string `json:"url,omitempty"`  // only for callers who manage the queue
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

	LastResponse     string `json:"last_response,omitempty"` // only for callers who manage the queue and may read its messages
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
	var made struct{ Groups []Group }
	err := c.call(ctx, http.MethodPost, queuePath(queue)+"/groups", nil, map[string]any{"groups": []any{group}}, &made)
	if err != nil || len(made.Groups) == 0 {
		return "", err
	}
	return made.Groups[0].ID, nil
}

// UpdateGroup changes a group's filter, target or delivery policy.
func (c *Client) UpdateGroup(ctx context.Context, queue, group string, r Routing) error {
	return c.call(ctx, http.MethodPatch, groupPath(queue, group), nil, r, nil)
}
