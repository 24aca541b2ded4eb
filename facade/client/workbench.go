package client

import (
	"context"
	"encoding/json"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// Search specifies which messages to find. The zero value finds all.
type Search struct {
	MessageTags []string
	Attributes  map[string]string
	Text        string
	Filter      string // in the Common Expression Language
	GroupKey    string
	Cause       string // of a dead letter
}

// Peek is a request to browse messages. Zero values are the service's defaults.
type Peek struct {
	Source       string // queue, backlog, in_flight, dead_letters or delayed
	Group        string
	Newest       bool
	FromSequence uint64
	FromTime     time.Time
	Limit        int
	Cursor       string
	Search       Search
	LastSequence bool // requests Page.LastSequence
}

// Peeked is a message that was looked at.
type Peeked struct {
	Sequence    uint64                     `json:"sequence"`
	ID          string                     `json:"id"`
	Sent        time.Time                  `json:"sent"`
	Size        int                        `json:"size"`
	MessageTags []string                   `json:"labels"`
	State       string                     `json:"state"`
	Until       *time.Time                 `json:"leased_until"`
	Due         *time.Time                 `json:"due"`
	Dead        *DeadLetter                `json:"dead"`
	Body        json.RawMessage            `json:"body"`
	Attributes  map[string]json.RawMessage `json:"attributes"`
	GroupKey    string                     `json:"group_key,omitempty"`
}

// DeadLetter is the metadata of a dead letter, apart from its message.
type DeadLetter struct {
	Group    string    `json:"group_id"`
	Sequence uint64    `json:"source_sequence"`
	Failures int       `json:"failures"`
	Reason   string    `json:"reason"`
	Died     time.Time `json:"died"`
}

// Page is a part of a peek's results. It may be empty although there is a next one.
type Page struct {
	Messages []Peeked `json:"messages"`
	Scanned  int      `json:"scanned"`
	Next     string   `json:"next"` // cursor; "" when there is nothing more

	FilterErrors FilterErrors `json:"filter_errors,omitzero"`
	// LastSequence is the last sequence that was assigned before the page was read, even if its message has been deleted.
	LastSequence uint64 `json:"last_sequence,omitempty"`
}

// Peek returns messages without consuming them.
func (c *Client) Peek(ctx context.Context, queue string, p Peek) (page Page, err error) {
	q := url.Values{}
	for name, value := range map[string]string{
		"source": p.Source, "group_id": p.Group, "cursor": p.Cursor, "text": p.Search.Text, "filter": p.Search.Filter,
		"group_key": p.Search.GroupKey, "cause": p.Search.Cause,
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
	if !p.FromTime.IsZero() {
		q.Set("from_time", p.FromTime.UTC().Format(time.RFC3339Nano))
	}
	if p.Limit > 0 {
		q.Set("limit", strconv.Itoa(p.Limit))
	}
	for _, l := range p.Search.MessageTags {
		q.Add("label", l)
	}
	for name, value := range p.Search.Attributes {
		q.Add("attribute", name+"="+value)
	}
	err = c.call(ctx, http.MethodGet, queuePath(queue)+"/messages", q, nil, &page)
	return page, err
}

// All iterates over all pages of a peek. It stops after an error.
func (c *Client) All(ctx context.Context, queue string, p Peek) iter.Seq2[Peeked, error] {
	return func(yield func(Peeked, error) bool) {
		for {
			page, err := c.Peek(ctx, queue, p)
			if err != nil {
				yield(Peeked{}, err)
				return
			}
			for _, m := range page.Messages {
				if !yield(m, nil) {
					return
				}
			}
			if p.Cursor = page.Next; p.Cursor == "" {
				return
			}
		}
	}
}

// History is a message with its state for every group.
type History struct {
	Message Peeked         `json:"message"`
	Groups  []GroupHistory `json:"groups"`
}

// GroupHistory is the state of a message for one group.
type GroupHistory struct {
	Group    string      `json:"group_id"`
	Name     string      `json:"name"`
	State    string      `json:"state"`
	Until    *time.Time  `json:"leased_until"`
	Failures int         `json:"failures"`
	Dead     *DeadLetter `json:"dead"`

	Outcome        string           `json:"outcome,omitempty"`
	DeadSequence   uint64           `json:"dead_letter_sequence,omitempty"`
	Redriven       *RedrivenHistory `json:"redriven,omitempty"`
	Copy           *MessageRef      `json:"copy,omitempty"`
	DeadLetterCopy *MessageRef      `json:"dead_letter_copy,omitempty"`
}

// Message returns one message of a queue by its sequence number.
func (c *Client) Message(ctx context.Context, queue string, sequence uint64) (h History, err error) {
	err = c.call(ctx, http.MethodGet, queuePath(queue)+"/messages/"+strconv.FormatUint(sequence, 10), nil, nil, &h)
	return h, err
}

// Purge removes the messages of a source: queue, backlog, dead_letters or delayed. It returns how
// many. A dry run only counts them. backlog needs a group.
func (c *Client) Purge(ctx context.Context, queue, source, group string, dryRun bool) (int64, error) {
	body := map[string]any{"source": source, "dry_run": dryRun}
	if group != "" {
		body["group_id"] = group
	}
	var response struct{ Messages int64 }
	err := c.call(ctx, http.MethodPost, queuePath(queue)+"/purge", nil, body, &response)
	return response.Messages, err
}

// Position is where a group continues reading: at begin or end, or at a time or sequence.
type Position struct {
	To       string
	Time     time.Time
	Sequence uint64
}

func (p Position) body() map[string]any {
	body := map[string]any{"to": p.To}
	if !p.Time.IsZero() {
		body["time"] = p.Time.UTC().Format(time.RFC3339Nano)
	}
	if p.Sequence > 0 {
		body["sequence"] = p.Sequence
	}
	return body
}

// Move is the actual or predicted result of a seek.
type Move struct {
	From     uint64 `json:"from_sequence"`
	To       uint64 `json:"to_sequence"`
	Skipped  int64  `json:"skipped"`
	Repeated int64  `json:"repeated"`
	Exact    bool   `json:"exact"`
}

// Move resets a group's position (a seek). A dry run only reports the effect.
func (c *Client) Move(ctx context.Context, queue, group string, to Position, dryRun bool) (m Move, err error) {
	body := to.body()
	body["dry_run"] = dryRun
	err = c.call(ctx, http.MethodPost, groupPath(queue, group)+"/position", nil, body, &m)
	return m, err
}

// Redrive is a request to move dead letters of a group.
type Redrive struct {
	Group     string   // whose dead letters they are
	Target    string   // group, queue or other
	Other     string   // the queue, for the target other
	Sequences []uint64 // selected messages, by the sequence numbers from a peek; none means all
	Search    Search
	Rate      int // messages in a second at most; 0 is no limit
	Stop      bool
	DryRun    bool
}

// Job is a redrive that runs or has ended.
type Job struct {
	ID      string    `json:"id"`
	State   string    `json:"state"` // running, done, cancelled or failed
	Queue   string    `json:"queue_id"`
	Group   string    `json:"group_id"`
	Target  string    `json:"target"`
	Total   int64     `json:"total"`
	Moved   int64     `json:"moved"`
	Skipped int64     `json:"skipped"`
	Failed  int64     `json:"failed"`
	Problem string    `json:"problem"`
	Created time.Time `json:"created"`
	Updated time.Time `json:"updated"`

	FilterErrors FilterErrors `json:"filter_errors,omitzero"`
}

// Redrive starts a job. A dry run starts none and reports the effect.
func (c *Client) Redrive(ctx context.Context, queue string, r Redrive) (j Job, err error) {
	body := map[string]any{"group_id": r.Group, "target": r.Target, "rate": r.Rate, "stop_on_failure": r.Stop, "dry_run": r.DryRun}
	if r.Other != "" {
		body["queue_id"] = r.Other
	}
	if len(r.Sequences) > 0 {
		body["sequences"] = r.Sequences
	}
	if len(r.Search.MessageTags) > 0 {
		body["labels"] = r.Search.MessageTags
	}
	var attributes []map[string]string
	for name, value := range r.Search.Attributes {
		attributes = append(attributes, map[string]string{"name": name, "value": value})
	}
	if attributes != nil {
		body["attributes"] = attributes
	}
	if r.Search.Text != "" {
		body["text"] = r.Search.Text
	}
	if r.Search.GroupKey != "" {
		body["group_key"] = r.Search.GroupKey
	}
	if r.Search.Cause != "" {
		body["cause"] = r.Search.Cause
	}
	if r.Search.Filter != "" {
		body["filter"] = r.Search.Filter
	}
	err = c.call(ctx, http.MethodPost, queuePath(queue)+"/redrive", nil, body, &j)
	return j, err
}

// Jobs lists the jobs of the project, newest first.
func (c *Client) Jobs(ctx context.Context) ([]Job, error) {
	var list struct{ Jobs []Job }
	err := c.call(ctx, http.MethodGet, "/jobs", nil, nil, &list)
	return list.Jobs, err
}

// Job returns one job.
func (c *Client) Job(ctx context.Context, id string) (j Job, err error) {
	err = c.call(ctx, http.MethodGet, "/jobs/"+url.PathEscape(id), nil, nil, &j)
	return j, err
}

// CancelJob stops a job; messages that it has moved stay moved.
func (c *Client) CancelJob(ctx context.Context, id string) (j Job, err error) {
	err = c.call(ctx, http.MethodPost, "/jobs/"+url.PathEscape(id)+"/cancel", nil, nil, &j)
	return j, err
}

// Await polls a job until it has ended.
func (c *Client) Await(ctx context.Context, id string, every time.Duration) (Job, error) {
	tick := time.NewTicker(every)
	defer tick.Stop()
	for {
		j, err := c.Job(ctx, id)
		if err != nil || j.State != "running" {
			return j, err
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return j, context.Cause(ctx)
		}
	}
}
