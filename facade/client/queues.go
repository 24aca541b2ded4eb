package client

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// NewQueue is a queue to create. MaxConsumeCount 0 means no dead letters.
type NewQueue struct {
	Name            string
	FIFO            bool
	Description     string
	MaxConsumeCount int
	UntilConsumed   bool // messages go when all groups have acknowledged them
}

// Queue is an existing queue.
type Queue struct {
	ID              string  `json:"id"`
	Name            string  `json:"name"`
	Description     *string `json:"description"`
	Mode            string  `json:"queue_mode"` // NORMAL or FIFO
	Minutes         int     `json:"reservation"`
	CreatedMillis   int64   `json:"created"`
	Messages        int64   `json:"produced_messages"`
	Groups          int     `json:"group_count"`
	MaxConsumeCount int     `json:"max_consume_count"` // 0: no dead letters
	Keep            string  `json:"keep"`              // until_consumed, or empty
}

// Retention is how long the queue keeps messages.
func (q Queue) Retention() time.Duration { return time.Duration(q.Minutes) * time.Minute }

// CreateQueue creates a queue and returns its id.
func (c *Client) CreateQueue(ctx context.Context, q NewQueue) (string, error) {
	body := map[string]any{"name": q.Name}
	if q.FIFO {
		body["queue_mode"] = "FIFO"
	}
	if q.Description != "" {
		body["description"] = q.Description
	}
	if q.MaxConsumeCount > 0 {
		body["redrive_policy"], body["max_consume_count"] = "enable", q.MaxConsumeCount
	}
	if q.UntilConsumed {
		body["keep"] = "until_consumed"
	}
	var created struct{ ID string }
	err := c.call(ctx, http.MethodPost, "/queues", nil, body, &created)
	return created.ID, err
}

func withDead() url.Values { return url.Values{"include_deadletter": {"true"}} }

// Queues lists the queues of the project, newest first.
func (c *Client) Queues(ctx context.Context) ([]Queue, error) {
	var list struct{ Queues []Queue }
	err := c.call(ctx, http.MethodGet, "/queues", withDead(), nil, &list)
	return list.Queues, err
}

// Queue returns one queue.
func (c *Client) Queue(ctx context.Context, queue string) (q Queue, err error) {
	err = c.call(ctx, http.MethodGet, queuePath(queue), withDead(), nil, &q)
	return q, err
}

// QueueChange lists changes to a queue. nil changes nothing.
type QueueChange struct {
	Description     *string
	MaxConsumeCount *int // 0 switches dead letters off
	Retention       *time.Duration
	UntilConsumed   *bool
}

// UpdateQueue changes a queue and returns it.
func (c *Client) UpdateQueue(ctx context.Context, queue string, change QueueChange) (q Queue, err error) {
	body := make(map[string]any)
	if change.Description != nil {
		body["description"] = *change.Description
	}
	if n := change.MaxConsumeCount; n != nil && *n > 0 {
		body["redrive_policy"], body["max_consume_count"] = "enable", *n
	} else if n != nil {
		body["redrive_policy"] = "disable"
	}
	if change.Retention != nil {
		body["retention_hours"] = change.Retention.Hours()
	}
	if change.UntilConsumed != nil {
		body["keep"] = map[bool]string{false: "retention", true: "until_consumed"}[*change.UntilConsumed]
	}
	err = c.call(ctx, http.MethodPatch, queuePath(queue), nil, body, &q)
	return q, err
}

// DeleteQueue deletes a queue with all it holds.
func (c *Client) DeleteQueue(ctx context.Context, queue string) error {
	return c.call(ctx, http.MethodDelete, queuePath(queue), nil, nil, nil)
}

// Deleted reports whether one of several queues was deleted.
type Deleted struct {
	ID      string `json:"id"`
	Deleted bool   `json:"deleted"`
	Code    string `json:"error_code"`
	Message string `json:"error_msg"`
}

// DeleteQueues deletes up to 100 queues, each by itself.
func (c *Client) DeleteQueues(ctx context.Context, queues ...string) ([]Deleted, error) {
	var response struct{ Queues []Deleted }
	err := c.call(ctx, http.MethodPost, "/queues/delete", nil, map[string]any{"queues": queues}, &response)
	return response.Queues, err
}

// Group is a consumer group with its counters.
type Group struct {
	ID            string `json:"id"`
	Name          string `json:"name"`
	Produced      int64  `json:"produced_messages"`
	Consumed      int64  `json:"consumed_messages"`
	Available     int64  `json:"available_messages"`
	DeadProduced  int64  `json:"produced_deadletters"`
	DeadAvailable int64  `json:"available_deadletters"`
	// Tags are the tags that the group consumes, nil for all messages. If TagType is "and", a
	// message needs all of them.
	Tags    []string `json:"tags"`
	TagType string   `json:"tag_type"`

	Filter string       `json:"filter,omitempty"`
	Target *GroupTarget `json:"target,omitempty"`

	Delivery      *DeliveryPolicy `json:"delivery,omitempty"`
	DeliveryState string          `json:"delivery_state,omitempty"` // "paused", "throttled" or empty

	LastFilterError *FilterFailure `json:"last_filter_error,omitempty"`

	Outcomes *Outcomes `json:"outcomes,omitempty"` // see GroupsWithOutcomes
}

// CreateGroup creates a group and returns its id. It begins at the position, nil for the oldest
// message.
func (c *Client) CreateGroup(ctx context.Context, queue, name string, at *Position) (string, error) {
	return c.CreateRoutedGroup(ctx, queue, name, at, Routing{})
}

// Groups lists the groups of a queue in the order of creation.
func (c *Client) Groups(ctx context.Context, queue string) ([]Group, error) {
	var list struct{ Groups []Group }
	err := c.call(ctx, http.MethodGet, queuePath(queue)+"/groups", withDead(), nil, &list)
	return list.Groups, err
}

// DeleteGroup deletes a group with its dead letters.
func (c *Client) DeleteGroup(ctx context.Context, queue, group string) error {
	return c.call(ctx, http.MethodDelete, groupPath(queue, group), nil, nil, nil)
}

func queuePath(queue string) string { return "/queues/" + url.PathEscape(queue) }

func groupPath(queue, group string) string {
	return queuePath(queue) + "/groups/" + url.PathEscape(group)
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

// Outcomes accounts for every message since a group's start or last seek.
type Outcomes struct {
	Account
	Redriven     Account `json:"redriven"`
	FilterErrors int64   `json:"filter_errors"`
}

// GroupsWithOutcomes is Groups, and sets Group.Outcomes unless the server is of an earlier version.
func (c *Client) GroupsWithOutcomes(ctx context.Context, queue string) ([]Group, error) {
	var list struct{ Groups []Group }
	query := withDead()
	query.Set("include_outcomes", "true")
	err := c.call(ctx, http.MethodGet, queuePath(queue)+"/groups", query, nil, &list)
	return list.Groups, err
}

// Consumers lists the clients that consume from a group.
type Consumers struct {
	Consumers []Consumer `json:"consumers"` // most recently seen first
	Since     time.Time  `json:"since"`     // the start of the period that the list covers
	Complete  bool       `json:"complete"`  // false if a node's report is incomplete
}

// Consumer is a caller at an address.
type Consumer struct {
	Actor       Actor      `json:"actor"`
	Address     string     `json:"address"` // "" for callers that may not change the queue
	Waiting     int        `json:"waiting_polls"`
	LastPoll    *time.Time `json:"last_poll"`
	LastAck     *time.Time `json:"last_ack"`
	InFlight    int        `json:"in_flight_messages"`
	LeasedSince *time.Time `json:"leased_since"`
	LeasedUntil *time.Time `json:"leased_until"`
	UserAgent   string     `json:"user_agent,omitempty"` // of the latest poll; shown like Address
}

// Actor is the caller, as far as the credential identifies it.
type Actor struct {
	Issuer  string `json:"issuer"`
	Subject string `json:"subject"`
	Client  string `json:"client"` // program that the token was issued to
	KeyID   string `json:"key_id"` // access key
}

// Consumers lists a group's consumers, and shows which of them have messages in flight.
func (c *Client) Consumers(ctx context.Context, queue, group string) (found Consumers, err error) {
	err = c.call(ctx, http.MethodGet, groupPath(queue, group)+"/consumers", nil, nil, &found)
	return found, err
}
