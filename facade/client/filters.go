package client

import (
	"context"
	"net/http"
	"time"
)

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
