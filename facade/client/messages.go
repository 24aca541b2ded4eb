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

	"dms/facade/api"
)

// Message is a message to send, with Go values.
type Message struct {
	Body            any // a json.RawMessage is preserved byte for byte
	Attributes      map[string]any
	MessageTags     []string
	GroupKey        string
	Delay           time.Duration
	NoDelay         bool      // a Delay of 0 overrides the queue's delay
	DeliverAt       time.Time // instead of a Delay
	DeduplicationID string
}

func (m Message) Request() (out api.NewMessage, err error) {
	out = api.NewMessage{Tags: m.MessageTags, GroupKey: api.UnlessZero(m.GroupKey), DeduplicationID: api.UnlessZero(m.DeduplicationID)}
	if ms := m.Delay.Milliseconds(); ms != 0 || m.NoDelay {
		out.Delay = new(float64(ms))
	}
	if !m.DeliverAt.IsZero() {
		out.DeliverAt = new(m.DeliverAt.Format(time.RFC3339Nano))
	}
	if out.Body, err = encode(m.Body); err == nil && len(m.Attributes) > 0 {
		out.Attributes, err = encode(m.Attributes)
	}
	return out, err
}

// MarshalJSON writes the result of Request, without compacting the body.
func (m Message) MarshalJSON() ([]byte, error) {
	out, err := m.Request()
	if err != nil {
		return nil, err
	}
	body := out.Body
	out.Body = nil
	rest, err := encode(out)
	return slices.Concat([]byte(`{"body":`), body, bytes.TrimPrefix(rest, []byte(`{"body":null`))), err
}

type keyOfSend struct{}

// WithKey makes a creation or a send idempotent: a key stores a message once within two minutes. A different request with that key is rejected.
func WithKey(ctx context.Context, key string) context.Context {
	return context.WithValue(ctx, keyOfSend{}, key)
}

// Send stores up to 10 messages and returns one outcome for each.
func (c *Client) Send(ctx context.Context, queue string, messages ...Message) ([]api.Sent, error) {
	return c.send(ctx, queuePath(queue)+"/messages", messages)
}

// SendBulk is Send for up to 1,000 messages in a request of up to 2 MiB.
func (c *Client) SendBulk(ctx context.Context, queue string, messages ...Message) ([]api.Sent, error) {
	return c.send(ctx, queuePath(queue)+"/bulk/messages", messages)
}

// Import is SendBulk for messages of any size that the service stores, such as those that SQS clients have sent.
func (c *Client) Import(ctx context.Context, queue string, messages ...Message) ([]api.Sent, error) {
	return c.send(ctx, queuePath(queue)+"/bulk/import", messages)
}

func (c *Client) send(ctx context.Context, path string, messages []Message) ([]api.Sent, error) {
	encoded := make([][]byte, len(messages))
	for i, m := range messages {
		var err error
		if encoded[i], err = m.MarshalJSON(); err != nil {
			return nil, fmt.Errorf("encode message %d: %w", i+1, err)
		}
	}
	body := json.RawMessage(fmt.Appendf(nil, `{"messages":[%s],"return_id":true}`, bytes.Join(encoded, []byte(","))))
	response, err := request[api.SendResult](ctx, c, http.MethodPost, path, nil, body)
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
	// ReleaseOnTimeout makes the end of AckWait a release instead of a failed attempt.
	ReleaseOnTimeout bool
}

// Consume waits for messages. It returns none if none came in time.
func (c *Client) Consume(ctx context.Context, queue, group string, req Consume) ([]api.Delivery, error) {
	return c.consume(ctx, groupPath(queue, group), req)
}

// ConsumeBulk is Consume for up to 100 messages.
func (c *Client) ConsumeBulk(ctx context.Context, queue, group string, req Consume) ([]api.Delivery, error) {
	return c.consume(ctx, groupPath(queue, group)+"/bulk", req)
}

func (c *Client) consume(ctx context.Context, path string, req Consume) ([]api.Delivery, error) {
	q := url.Values{"tag": req.MessageTags}
	for name, n := range map[string]int{"max_msgs": req.Max, "time_wait": Seconds(req.Wait), "ack_wait": Seconds(req.AckWait)} {
		if n > 0 {
			q.Set(name, strconv.Itoa(n))
		}
	}
	if req.ReleaseOnTimeout {
		q.Set("on_timeout", "release")
	}
	if req.AllOf {
		q.Set("tag_type", "and")
	}
	if req.Meta {
		q.Set("include", "meta")
	}
	if req.Dead {
		return request[[]api.Delivery](ctx, c, http.MethodGet, path+"/deadletters", q, nil)
	}
	return request[[]api.Delivery](ctx, c, http.MethodGet, path+"/messages", q, nil)
}

// Seconds returns a duration in whole seconds, rounded up.
func Seconds(d time.Duration) int { return int((d + time.Second - 1) / time.Second) }

// Acknowledge settles deliveries of messages or of dead letters.
func (c *Client) Acknowledge(ctx context.Context, queue, group string, dead bool, acks api.Acks) (api.AckResult, error) {
	path := groupPath(queue, group)
	if dead {
		path += "/deadletters"
	}
	return request[api.AckResult](ctx, c, http.MethodPost, path+"/ack", nil, acks)
}

// Search specifies which messages to find. The zero value finds all.
type Search struct {
	MessageTags []string
	Text        string
	Filter      string // a CEL expression
	GroupKey    string
	Cause       string // of a dead letter
}

// Peek is a request to browse messages. Zero values are the service's defaults.
type Peek struct {
	Source       string // queue, backlog, in_flight, dead_letters or delayed
	Group        string
	Newest       bool
	FromSequence uint64
	Limit        int
	Cursor       string
	Search       Search
	Numbering    string // api.NumberingOfStore or api.NumberingOfQueue
	LastSequence bool   // requests Page.LastSequence
}

// Peek returns messages without consuming them.
func (c *Client) Peek(ctx context.Context, queue string, p Peek) (api.Page, error) {
	q := url.Values{"label": p.Search.MessageTags}
	for name, value := range map[string]string{
		"source": p.Source, "group_id": p.Group, "cursor": p.Cursor, "text": p.Search.Text, "filter": p.Search.Filter,
		"group_key": p.Search.GroupKey, "cause": p.Search.Cause, "numbering": p.Numbering,
	} {
		if value != "" {
			q.Set(name, value)
		}
	}
	if p.Newest {
		q.Set("order", "newest")
	}
	if p.LastSequence {
		q.Set("include_last_sequence", "true")
	}
	if p.FromSequence > 0 {
		q.Set("from_sequence", strconv.FormatUint(p.FromSequence, 10))
	}
	if p.Limit > 0 {
		q.Set("limit", strconv.Itoa(p.Limit))
	}
	return request[api.Page](ctx, c, http.MethodGet, queuePath(queue)+"/messages", q, nil)
}

// Message returns one message of a queue by its sequence number.
func (c *Client) Message(ctx context.Context, queue string, sequence uint64) (api.History, error) {
	return request[api.History](ctx, c, http.MethodGet, queuePath(queue)+"/messages/"+strconv.FormatUint(sequence, 10), nil, nil)
}

// TestFilter evaluates a filter on one message, and changes nothing.
func (c *Client) TestFilter(ctx context.Context, queue string, test api.FilterTest) (api.FilterResult, error) {
	return request[api.FilterResult](ctx, c, http.MethodPost, queuePath(queue)+"/filter-test", nil, test)
}

// Purge removes messages. A dry run only counts them.
func (c *Client) Purge(ctx context.Context, queue string, p api.Purge) (api.Purged, error) {
	return request[api.Purged](ctx, c, http.MethodPost, queuePath(queue)+"/purge", nil, p)
}

// Redrive starts a job. A dry run starts none and reports the effect.
func (c *Client) Redrive(ctx context.Context, queue string, r api.Redrive) (api.Job, error) {
	return request[api.Job](ctx, c, http.MethodPost, queuePath(queue)+"/redrive", nil, r)
}

func (c *Client) Job(ctx context.Context, id string) (api.Job, error) {
	return request[api.Job](ctx, c, http.MethodGet, "/jobs/"+url.PathEscape(id), nil, nil)
}
