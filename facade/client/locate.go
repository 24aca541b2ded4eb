package client

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// Location is a message's position, and its outcome in each group.
type Location struct {
	Status   string         `json:"status"` // stored, delayed, consumed, gone or unknown
	Sequence uint64         `json:"sequence"`
	Due      *time.Time     `json:"due"`
	Message  *Peeked        `json:"message"` // nil if it is not stored, or the caller may not inspect the queue
	Groups   []GroupHistory `json:"groups"`
	Scanned  int            `json:"scanned"`
	Next     string         `json:"next"` // cursor; set if the message was not found and older messages remain
}

// MessageRef leads to a copy or a dead letter in another queue.
type MessageRef struct {
	Queue     string `json:"queue_id"`
	Name      string `json:"queue_name"`
	ID        string `json:"message_id"`
	Confirmed bool   `json:"confirmed"` // otherwise the message may be there
}

// RedrivenHistory is the state of a dead letter that was redriven to its group.
type RedrivenHistory struct {
	State   string `json:"state"`
	Outcome string `json:"outcome"`
}

// Locate searches a queue for a message ID. The cursor is "" or the Next of the previous result.
func (c *Client) Locate(ctx context.Context, queue, id, cursor string) (found Location, err error) {
	q := url.Values{}
	if cursor != "" {
		q.Set("cursor", cursor)
	}
	err = c.call(ctx, http.MethodGet, queuePath(queue)+"/messages/by-id/"+url.PathEscape(id), q, nil, &found)
	return found, err
}
