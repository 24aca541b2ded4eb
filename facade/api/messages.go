package api

import (
	"encoding/json"
	"time"
)

// Send is the request to store messages. Older clients use the names in camel case.
type Send struct {
	Messages       []NewMessage `json:"messages"`
	ReturnID       *bool        `json:"return_id,omitzero"`
	LegacyReturnID *bool        `json:"returnId,omitzero"`
}

// NewMessage is one message of a Send. The body and the attributes are stored byte for byte.
type NewMessage struct {
	Body            json.RawMessage `json:"body"`
	Attributes      json.RawMessage `json:"attributes,omitzero"`
	Tags            []string        `json:"tags,omitempty"`
	GroupKey        *string         `json:"group_key,omitzero"`
	Delay           *float64        `json:"delay_time,omitzero"` // milliseconds
	LegacyDelay     *float64        `json:"delayTime,omitzero"`
	DeliverAt       *string         `json:"deliver_at,omitzero"` // RFC 3339
	DeduplicationID *string         `json:"deduplication_id,omitzero"`
	SourceID        *string         `json:"source_id,omitzero"`
	FailedIn        *string         `json:"dead_letter_source,omitzero"` // the name of a queue
}

// SendResult is the response to a Send: one element for each message, in order.
type SendResult struct {
	Messages []Sent `json:"messages"`
}

// Sent is the result for one message. Clients require the code to be a number here, unlike elsewhere.
type Sent struct {
	Error *string `json:"error"`
	Code  *int    `json:"error_code"`
	State int     `json:"state"` // 0 if the message is stored
	ID    string  `json:"id,omitempty"`
}

// Delivery is a delivered message. The server writes the stored payload as Message without decoding it.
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

type Meta struct {
	ID          string    `json:"id,omitempty"`
	Sequence    uint64    `json:"sequence"`
	Sent        time.Time `json:"sent"`
	MessageTags []string  `json:"labels,omitempty"` // of a dead letter, which is delivered without its tags
	Deliveries  int       `json:"delivery_count"`
	First       time.Time `json:"first_delivered,omitzero"`
}

// Acks is the request to settle deliveries. It stops at the first rejected entry, unless it is Independent.
type Acks struct {
	Entries     []Ack `json:"message"`
	Independent bool  `json:"independent,omitzero"`
}

type Ack struct {
	Handler string  `json:"handler"`
	Status  *string `json:"status,omitzero"` // success (the default), fail or release
	Delay   *int    `json:"delay,omitzero"`  // seconds until the redelivery
	Reason  *string `json:"reason,omitzero"` // of a failure
}

type AckResult struct {
	Success int          `json:"success"`
	Fail    int          `json:"fail"`
	Results []AckOutcome `json:"results,omitzero"` // for independent entries
}

type AckOutcome struct {
	Status  string `json:"status"` // success or fail
	Code    string `json:"error_code,omitempty"`
	Message string `json:"error_msg,omitempty"`
}

// Extensions is the request to extend visibility timeouts. The response has the same form, with the new receipt handles.
type Extensions struct {
	Entries []Extension `json:"message"`
}

type Extension struct {
	Handler string `json:"handler"`
	AckWait int    `json:"ack_wait,omitzero"` // seconds from now
}

// Page is a part of a peek's results. It may be empty although there is a next one.
type Page struct {
	Messages     []Peeked     `json:"messages,omitzero"`
	Scanned      int          `json:"scanned"`
	FilterErrors FilterErrors `json:"filter_errors,omitzero"`
	Next         string       `json:"next,omitempty"` // a cursor
	// LastSequence is the last sequence that was assigned before the page was read, even if its message has been deleted.
	LastSequence *uint64 `json:"last_sequence,omitempty"`
}

// FilterErrors counts the messages that a search or redrive did not select because its filter failed on them.
type FilterErrors struct {
	Count int64  `json:"count"`
	First string `json:"first"`
}

// Peeked is a browsed message. The server writes the fields after MessageInfo from the stored payload, without decoding it.
type Peeked struct {
	MessageInfo
	Body       json.RawMessage            `json:"body"`
	Attributes map[string]json.RawMessage `json:"attributes"`
	GroupKey   string                     `json:"group_key"`
}

type MessageInfo struct {
	Sequence    uint64      `json:"sequence"`
	ID          string      `json:"id,omitempty"`
	Sent        time.Time   `json:"sent"`
	Size        int         `json:"size"` // bytes as stored
	MessageTags []string    `json:"labels"`
	State       string      `json:"state,omitempty"`
	Until       time.Time   `json:"leased_until,omitzero"`
	Failures    int         `json:"failures,omitempty"` // in the group of the request, or in an SQS queue
	Due         time.Time   `json:"due,omitzero"`
	Dead        *DeadLetter `json:"dead,omitempty"`
}

// DeadLetter is the metadata of a dead letter. The fields that name its source are empty if the caller may not see that queue.
type DeadLetter struct {
	Queue         string    `json:"queue_id,omitempty"`
	QueueName     string    `json:"queue_name,omitempty"`
	Group         string    `json:"group_id,omitempty"`
	GroupName     string    `json:"group_name,omitempty"`
	Sequence      uint64    `json:"source_sequence"`
	Failures      int       `json:"failures"`
	Reason        string    `json:"reason"`
	Cause         string    `json:"cause"`
	FirstReceived time.Time `json:"first_received,omitzero"`
	Died          time.Time `json:"died,omitzero"`
	StoredIn      string    `json:"dead_letter_queue_id,omitempty"` // empty if its group stores it
}

// History is a message with its state in every group.
type History struct {
	Message Peeked         `json:"message,omitzero"`
	Groups  []GroupHistory `json:"groups"`
}

// Location is the response to a search for a message ID.
type Location struct {
	Status   string         `json:"status"` // stored, delayed, cancelled, consumed, gone or unknown
	Sequence uint64         `json:"sequence,omitempty"`
	Due      time.Time      `json:"due,omitzero"`
	Groups   []GroupHistory `json:"groups"`
	Scanned  int            `json:"scanned"`
	Next     string         `json:"next,omitempty"`    // a cursor, if the message was not found and older messages remain
	Message  *Peeked        `json:"message,omitempty"` // nil if it is not stored, or the caller may not inspect the queue
}

type GroupHistory struct {
	Group          string      `json:"group_id"`
	Name           string      `json:"name"`
	State          string      `json:"state,omitempty"`
	Outcome        string      `json:"outcome,omitempty"`
	Reason         string      `json:"reason,omitempty"` // with explain
	Until          time.Time   `json:"leased_until,omitzero"`
	Failures       int         `json:"failures"`
	LastError      string      `json:"last_error,omitempty"`
	Dead           *DeadLetter `json:"dead,omitempty"`
	DeadSequence   uint64      `json:"dead_letter_sequence,omitempty"`
	Redriven       *Redriven   `json:"redriven,omitempty"`
	Copy           *MessageRef `json:"copy,omitempty"`
	DeadLetterCopy *MessageRef `json:"dead_letter_copy,omitempty"`
}

// Redriven is the state of a dead letter that was redriven to its group.
type Redriven struct {
	State   string `json:"state,omitempty"`
	Outcome string `json:"outcome"`
}

// MessageRef leads to a copy or a dead letter in another queue.
type MessageRef struct {
	Queue     string `json:"queue_id"`
	Name      string `json:"queue_name"`
	ID        string `json:"message_id"`
	Confirmed bool   `json:"confirmed"` // otherwise the message may be there
}

// FilterTest is the request to test a filter. It has one of Filter, Policy and Group, and one of Message, Sequence and MessageID.
type FilterTest struct {
	Filter      string          `json:"filter,omitzero"`              // a CEL expression
	Policy      json.RawMessage `json:"filter_policy,omitzero"`       // an SNS filter policy, or a string with one
	PolicyScope string          `json:"filter_policy_scope,omitzero"` // MessageAttributes (the default) or MessageBody
	Group       string          `json:"group_id,omitzero"`
	Message     *NewMessage     `json:"message,omitzero"`
	Sequence    *uint64         `json:"sequence,omitzero"`
	MessageID   *string         `json:"message_id,omitzero"`
}

type FilterResult struct {
	Result      string `json:"result"`    // match, no_match or error
	Delivered   bool   `json:"delivered"` // a group with the filter gets the message
	Reason      string `json:"reason,omitempty"`
	Unconfirmed bool   `json:"unconfirmed,omitempty"` // the group is a subscription that gets no message until it is confirmed
}

type Purge struct {
	Source    string             `json:"source"` // queue, backlog, dead_letters or delayed
	Group     string             `json:"group_id,omitzero"`
	Sequences []uint64           `json:"sequences,omitzero"`
	IDs       Nullable[[]string] `json:"message_ids,omitzero"`
	Numbering string             `json:"numbering,omitzero"`
	Cause     Nullable[string]   `json:"cause,omitzero"`  // null is rejected
	Filter    Nullable[string]   `json:"filter,omitzero"` // so is null here
	DryRun    bool               `json:"dry_run,omitzero"`
}

type Purged struct {
	Source   string `json:"source"`
	DryRun   bool   `json:"dry_run"`
	Messages int64  `json:"messages"`
	InFlight int64  `json:"in_flight,omitzero"` // selected dead letters that stay
	// OfOtherQueues counts the selected dead letters that the queue stores as a dead-letter queue, including those in flight.
	OfOtherQueues int64 `json:"of_other_queues,omitzero"`
}

// Withdrawal is the request to dead-letter one message.
type Withdrawal struct {
	Reason string `json:"reason"`
}

type Causes struct {
	Causes   []Cause `json:"causes"`
	Counted  int64   `json:"counted"`
	Other    int64   `json:"other"`
	Complete bool    `json:"complete"`
}

// Cause is a class of failure reasons.
type Cause struct {
	Cause   string    `json:"cause"`
	Count   int64     `json:"count"`
	Example string    `json:"example"`
	Last    time.Time `json:"last_at"`
}

// Redrive is the request to move the dead letters of a group or a dead-letter queue. A selector that is null or empty is rejected, because it would select all.
type Redrive struct {
	Group       string             `json:"group_id,omitzero"`
	Target      string             `json:"target"`            // group, queue or other
	Other       *string            `json:"queue_id,omitzero"` // for the target other
	Sequences   Nullable[[]uint64] `json:"sequences,omitzero"`
	IDs         Nullable[[]string] `json:"message_ids,omitzero"`
	Numbering   string             `json:"numbering,omitzero"`
	MessageTags []string           `json:"labels,omitempty"`
	Attributes  []Attribute        `json:"attributes,omitzero"`
	Text        string             `json:"text,omitzero"`
	Filter      string             `json:"filter,omitzero"`
	GroupKey    Nullable[string]   `json:"group_key,omitzero"`
	Cause       Nullable[string]   `json:"cause,omitzero"`
	All         bool               `json:"all_messages,omitzero"`
	Rate        int                `json:"rate,omitzero"` // messages a second; 0 is unlimited
	Stop        bool               `json:"stop_on_failure,omitzero"`
	DryRun      bool               `json:"dry_run,omitzero"`
}

// Attribute selects the messages that have an attribute with this value.
type Attribute struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// RedriveToSource is the request to empty an SQS dead-letter queue.
type RedriveToSource struct {
	Other *string `json:"queue_id,omitzero"` // the destination, instead of each message's source
	Rate  int     `json:"rate"`
}

// JobList lists jobs, newest first.
type JobList struct {
	Jobs []Job `json:"jobs"`
}

type Job struct {
	ID           string       `json:"id,omitempty"` // absent for a dry run
	Type         string       `json:"type"`
	State        string       `json:"state"` // running, done, cancelled or failed
	Queue        string       `json:"queue_id"`
	Group        string       `json:"group_id"`
	Target       string       `json:"target"`
	Other        string       `json:"target_queue_id,omitempty"`
	DryRun       bool         `json:"dry_run,omitempty"`
	Rate         int          `json:"rate"`
	Total        int64        `json:"total"`
	Moved        int64        `json:"moved"`
	Skipped      int64        `json:"skipped"`
	Failed       int64        `json:"failed"`
	Problem      string       `json:"problem,omitempty"`
	Created      time.Time    `json:"created"`
	Updated      time.Time    `json:"updated"`
	FilterErrors FilterErrors `json:"filter_errors,omitzero"`
	// Second is in the response to a redrive whose dead letters are in several places. It can have a Second itself.
	Second *Job `json:"dead_letter_queue_job,omitempty"`
}
