package client

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"
)

// Message is one message to send.
type Message struct {
	Body        any            `json:"body"`
	Attributes  map[string]any `json:"attributes,omitempty"`
	MessageTags []string       `json:"tags,omitempty"`
	GroupKey    string         `json:"group_key,omitempty"` // messages with the same key belong together
	Delay       time.Duration  `json:"-"`
}

// MarshalJSON writes the message for a send request. A json.RawMessage body is preserved byte for byte.
func (m Message) MarshalJSON() ([]byte, error) {
	body, err := encode(m.Body)
	if err != nil {
		return nil, err
	}
	m.Body = nil // encoding/json would compact it
	type bare Message
	rest, err := encode(struct {
		bare
		Delay int64 `json:"delay_time,omitempty"`
	}{bare(m), m.Delay.Milliseconds()})
	if err != nil {
		return nil, err
	}
	return slices.Concat([]byte(`{"body":`), body, rest[len(`{"body":null`):]), nil
}

// Sent is the outcome of one message: an id, or why it was rejected.
type Sent struct {
	ID    string `json:"id"`
	State int    `json:"state"` // 0: on disk on a quorum of the replicas
	Error string `json:"error"`
}

type keyOfSend struct{}

// WithKey makes a send idempotent. A message is stored only once for a key within two minutes.
// Another request with the same key is rejected.
func WithKey(ctx context.Context, key string) context.Context {
	return context.WithValue(ctx, keyOfSend{}, key)
}

// Send stores up to 10 messages and returns one outcome for each.
func (c *Client) Send(ctx context.Context, queue string, messages ...Message) ([]Sent, error) {
	return c.send(ctx, queuePath(queue)+"/messages", messages)
}

// SendBulk is Send for up to 1,000 messages in a request of up to 2 MiB.
func (c *Client) SendBulk(ctx context.Context, queue string, messages ...Message) ([]Sent, error) {
	return c.send(ctx, queuePath(queue)+"/bulk/messages", messages)
}

// Import is SendBulk for messages of any size that the service stores, such as those that SQS clients have sent.
func (c *Client) Import(ctx context.Context, queue string, messages ...Message) ([]Sent, error) {
	return c.send(ctx, queuePath(queue)+"/bulk/import", messages)
}

func (c *Client) send(ctx context.Context, path string, messages []Message) ([]Sent, error) {
	var response struct{ Messages []Sent }
	encoded := make([][]byte, len(messages))
	for i, m := range messages {
		var err error
		if encoded[i], err = m.MarshalJSON(); err != nil {
			return nil, fmt.Errorf("encode message %d: %w", i+1, err)
		}
	}
	body := json.RawMessage(fmt.Appendf(nil, `{"messages":[%s],"return_id":true}`, bytes.Join(encoded, []byte(","))))
	err := c.call(ctx, http.MethodPost, path, nil, body, &response)
	return response.Messages, err
}

// Consume is a request for messages. Zero values are the service's defaults.
type Consume struct {
	Max         int
	Wait        time.Duration
	AckWait     time.Duration
	MessageTags []string
	AllOf       bool // match all of the message tags, instead of any
	Dead        bool // dead letters
	Meta        bool // return a Meta with each message
}

// Delivery is a delivered message.
type Delivery struct {
	Message struct {
		Body        json.RawMessage            `json:"body"`
		Attributes  map[string]json.RawMessage `json:"attributes"`
		MessageTags []string                   `json:"tags"`
		GroupKey    string                     `json:"group_key"`
	} `json:"message"`
	Handler string `json:"handler"`
	Meta    *Meta  `json:"meta"`
}

// Meta is the metadata of a delivered message.
type Meta struct {
	ID          string     `json:"id"`
	Sequence    uint64     `json:"sequence"`
	Sent        time.Time  `json:"sent"`
	MessageTags []string   `json:"labels"` // of a dead letter, which comes without its tags
	Deliveries  int        `json:"delivery_count"`
	First       *time.Time `json:"first_delivered"`
}

// Consume waits for messages. It returns none if none came in time.
func (c *Client) Consume(ctx context.Context, queue, group string, req Consume) ([]Delivery, error) {
	return c.consume(ctx, groupPath(queue, group), req)
}

// ConsumeBulk is Consume for up to 100 messages.
func (c *Client) ConsumeBulk(ctx context.Context, queue, group string, req Consume) ([]Delivery, error) {
	return c.consume(ctx, groupPath(queue, group)+"/bulk", req)
}

func (c *Client) consume(ctx context.Context, path string, req Consume) ([]Delivery, error) {
	q := url.Values{}
	for name, n := range map[string]int{"max_msgs": req.Max, "time_wait": seconds(req.Wait), "ack_wait": seconds(req.AckWait)} {
		if n > 0 {
			q.Set(name, strconv.Itoa(n))
		}
	}
	for _, l := range req.MessageTags {
		q.Add("tag", l)
	}
	if req.AllOf {
		q.Set("tag_type", "and")
	}
	if req.Meta {
		q.Set("include", "meta")
	}
	var got []Delivery
	err := c.call(ctx, http.MethodGet, path+store(req.Dead, "/messages", "/deadletters"), q, nil, &got)
	return got, err
}

// Ack is one entry of an acknowledgement.
type Ack struct {
	Handler string
	Failed  bool
	Release bool          // give it back, and count no failure
	Delay   time.Duration // of one that is failed or released, until it is delivered again
	Reason  string        // of a failed one, kept with its dead letter
}

// Acknowledge settles the deliveries up to the first failed one. It returns how many it has
// settled.
func (c *Client) Acknowledge(ctx context.Context, queue, group string, dead bool, acks ...Ack) (int, error) {
	var response struct{ Success int }
	err := c.acknowledge(ctx, queue, group, dead, map[string]any{"message": entriesOf(acks)}, &response)
	return response.Success, err
}

// Outcome reports whether one entry was applied.
type Outcome struct {
	Status string `json:"status"`     // success or fail
	Code   string `json:"error_code"` // why it had none, for example "DMS.10542209"
	Error  string `json:"error_msg"`
}

// AcknowledgeEach settles or fails each delivery by itself. It returns an outcome for each.
func (c *Client) AcknowledgeEach(ctx context.Context, queue, group string, dead bool, acks ...Ack) ([]Outcome, error) {
	var response struct{ Results []Outcome }
	err := c.acknowledge(ctx, queue, group, dead, map[string]any{"message": entriesOf(acks), "independent": true}, &response)
	return response.Results, err
}

func (c *Client) acknowledge(ctx context.Context, queue, group string, dead bool, body, response any) error {
	return c.call(ctx, http.MethodPost, groupPath(queue, group)+store(dead, "/ack", "/deadletters/ack"), nil, body, response)
}

func entriesOf(acks []Ack) []map[string]any {
	entries := make([]map[string]any, len(acks))
	for i, a := range acks {
		entries[i] = map[string]any{"handler": a.Handler, "status": "success"}
		if a.Failed || a.Release {
			entries[i]["status"] = "fail"
			if a.Release {
				entries[i]["status"] = "release"
			}
			if a.Delay > 0 {
				entries[i]["delay"] = seconds(a.Delay)
			}
			if a.Reason != "" {
				entries[i]["reason"] = a.Reason
			}
		}
	}
	return entries
}

// Extend gives deliveries more time, from now on. It returns a new handler for each.
func (c *Client) Extend(ctx context.Context, queue, group string, dead bool, ackWait time.Duration, handlers ...string) ([]string, error) {
	entries := make([]map[string]any, len(handlers))
	for i, h := range handlers {
		entries[i] = map[string]any{"handler": h, "ack_wait": seconds(ackWait)}
	}
	var response struct{ Message []struct{ Handler string } }
	path := groupPath(queue, group) + store(dead, "/extend", "/deadletters/extend")
	if err := c.call(ctx, http.MethodPost, path, nil, map[string]any{"message": entries}, &response); err != nil {
		return nil, err
	}
	again := make([]string, len(response.Message))
	for i, m := range response.Message {
		again[i] = m.Handler
	}
	return again, nil
}

func store(dead bool, live, letters string) string {
	if dead {
		return letters
	}
	return live
}
