package domain

import (
	"time"

	"dms/tenancy/base/errcode"
)

// Published limits of sending and consuming.
const (
	MaxBatch         = 10
	MaxMessageTags   = 3
	MaxGroupKey      = 128
	MaxDelay         = 366 * 24 * time.Hour
	DefaultMax       = 10
	DefaultWait      = 3 * time.Second
	DefaultAckWait   = 30 * time.Second
	maxMessageTagLen = 64
)

// Message is one message to send.
type Message struct {
	// Payload is the JSON object that consumers get as "message": body, attributes and tags, each byte for byte as sent. Tags are the last
	// field, without whitespace.
	Payload     []byte
	MessageTags []string // at most 3, each 1 to 64 letters, digits, "-" and "_"
	// GroupKey, of at most MaxGroupKey characters, is also in the payload. A FIFO queue keeps the order of each key. A NORMAL queue
	// delivers round-robin across keys.
	GroupKey string
	Delay    time.Duration // 0 to MaxDelay; the message is invisible until it has passed
	At       time.Time     // when the delay ends, if the sender has given a time; see Schedule
	NoDelay  bool          // a Delay of 0 is meant; otherwise a send replaces it with the queue's SendDelay
	Origin   Origin
	Trace    string // W3C traceparent of the send, kept beside the payload; "" unless it is sampled
	Sender   string // the sender's account, if it is another project's
	// Once, if set, deduplicates the message in a FIFO queue for OnceFor. A duplicate gets the response of the first.
	Once string
}

// Origin describes a message that is moved in from another system.
type Origin struct {
	Due      bool   // it was deliverable there, so the delay of a FIFO queue does not apply again
	FailedIn string // the name of the queue whose dead letter it is, or ""
}

// ScheduleRule describes the times that Schedule accepts.
const ScheduleRule = "a time such as 2030-01-31T09:00:00Z, at most 366d ahead"

// Schedule delays the message until a valid RFC 3339 time. A past one still gives a delay, so that a late retry finds its first attempt.
func (m *Message) Schedule(at string) bool {
	var err error
	m.At, err = time.Parse(time.RFC3339, at)
	m.Delay = max(time.Until(m.At), time.Millisecond)
	return err == nil && m.Delay <= MaxDelay
}

// ValidateMessageTag checks one tag of a message or of a filter.
func ValidateMessageTag(s string) error {
	if n := len(s); n < 1 || n > maxMessageTagLen {
		return errcode.Errorf(errcode.BadMessageTag, "a tag must have 1 to 64 characters")
	}
	if !plainName(s) {
		return errcode.Errorf(errcode.BadMessageTag, "a tag may contain only letters, digits, hyphens and underscores")
	}
	return nil
}

type Send struct {
	Messages []Message // 1 to MaxBulkSend
	// Key, if set, makes the request idempotent: for two minutes, messages with the same key and index get one ID and are stored once.
	Key string
	// InOrder stores the messages in their order, each with an outcome of its own. They must not be delayed.
	InOrder bool
	// Strict makes the messages of an InOrder request that follow a rejected one fail too, so that none overtakes it.
	Strict bool
	// Rejection, if set, is the error for messages that are not stored yet. Only the retry of a stored send can succeed.
	Rejection error
	// Series, if set, is the whole request, and Messages is its part with the index Part.
	Series *Series
	Part   int
}

// Deduplicated reports whether a retry of the request is recognized, by its key or by the deduplication IDs of its messages.
func (s Send) Deduplicated() bool {
	return s.Key != "" || len(s.Messages) > 0 && s.Messages[0].Once != ""
}

// OnceFor is for how long a FIFO queue of an SQS client knows which messages it had.
const OnceFor = 5 * time.Minute

// Sent is the outcome for one message of a request.
type Sent struct {
	ID  MessageID
	Err error // a *Error; nil when the message is on disk on a quorum of replicas
	// Sequence is the message's sequence number in the queue, if the request was InOrder.
	Sequence uint64
}

// Kind says what a consumer wants, or what a delivery is.
type Kind uint8

const (
	Live     Kind = iota + 1 // the queue's messages
	Dead                     // the group's dead letters
	Redriven                 // dead letters that a redrive gave back to the group; consumed with the queue's messages
)

// Match says how a filter combines its tags.
type Match uint8

const (
	AnyTag  Match = iota // at least one tag of the filter is on the message
	AllTags              // every tag of the filter is on the message
	// GroupsTags makes a Receive use the group's filter, and leave it open if no request has fixed it.
	GroupsTags
)

type Receive struct {
	Kind        Kind
	Max         int           // 1 to MaxBulkReceive
	Wait        time.Duration // how long to wait for the first message, 1 to 60 s
	AckWait     time.Duration // how long the caller may take to acknowledge, at most MaxHold
	MessageTags []string      // at most 3; empty means no filter
	Match       Match
	Meta        bool // return a Meta with each delivery
	// ReleaseOnTimeout makes the end of AckWait a release instead of a failed attempt. It excludes Attempt.
	ReleaseOnTimeout bool
	// IgnorePolicy exempts a job that moves messages from the group's pause, rate and limit on messages in flight.
	IgnorePolicy bool
	// Attempt, if set, names the request; Max is then at most MaxBatch. Within AttemptFor, a request with the same name gets the same
	// deliveries and restarts their visibility timeout, provided that all are in flight and none was extended.
	Attempt string
	// Until ends the wait when it is closed. A missing queue or group is still an error.
	Until <-chan struct{}
}

// AttemptFor is for how long a receive can be repeated, from its first delivery.
const AttemptFor = 5 * time.Minute

type Delivery struct {
	Payload []byte // as stored; see Message.Payload
	Handle  Handle
	Trace   string // see Message.Trace
	Meta    *Meta  // nil unless requested
}

// Meta is the metadata of a delivered message.
type Meta struct {
	ID          MessageID
	Sequence    uint64    // its sequence number in the store it was read from
	Sent        time.Time // when it became visible; for a dead letter of earlier versions, when it died
	MessageTags []string  // only for a dead letter, because its message has no tags
	// Deliveries counts the deliveries to the group, including this one, and in NORMAL queues those to polls that had ended.
	Deliveries int
	First      time.Time // when it was first delivered; zero if that is not on record
	DeadFrom   string    // the name of the queue whose dead letter it is, if it was moved from there
	Accepted   time.Time // when a delayed message was sent; zero for other messages
	FormerIDs  string    // the IDs that it had before it was copied or redriven; only for storing it again
	Sender     string    // see Message.Sender
}

// Batch has the deliveries of one request, in the order in which they must be acknowledged. If they cannot be sent to the consumer, Return
// requeues them at once without counting a failure.
type Batch struct {
	ID         string // the same on all nodes
	Deliveries []Delivery
	Return     func()
}

// Ack is one entry of an acknowledgement.
type Ack struct {
	Handle  Handle
	Success bool
	// Released gives the message back and counts no failure. Success is false then.
	Released bool
	// Delay, up to MaxHold, hides a failed message. Those behind it return at once, or with it in a FIFO queue. Reason, of at most
	// MaxReason characters, says why it failed, and is kept with the dead letter.
	Delay  time.Duration
	Reason string
}

// Limits of hiding a message, of the visibility timeout, and of a reason.
const (
	MaxHold   = 12 * time.Hour
	MaxReason = 256
)

// HandleUse is what an SQS client does with a message that it has received. Its handle stays good after its time.
type HandleUse struct {
	Handle Handle
	Delete bool
	// Hide is for how long nobody else gets the message, from now on, 0 to MaxHold.
	Hide time.Duration
}

type Extend struct {
	Handle  Handle
	AckWait time.Duration // from now; at most MaxHold from when it was delivered
}

// Limits of the bulk calls.
const (
	MaxBulkSend    = 1000    // messages per send; also the largest atomic batch of JetStream
	MaxBulkBytes   = 2 << 20 // request body of a send
	MaxBulkReceive = 100     // deliveries per poll
)

// Series describes a request that is stored in parts, because it may exceed one atomic batch. The caller sends each part, in order,
// with the same Series, Key and context. It stops at the first error, and cancels the context in the end, which releases the quota
// that the first part has reserved for all. The messages must have no tags, group keys, own delays or deduplication IDs.
//
// The results of a part that an earlier request with the same Key has stored may have no message IDs.
type Series struct {
	Parts  []PartSize
	Digest string // identifies the content of all parts; required with a Key
}

// PartSize is the number of messages in one part of a Series, and the size of their payloads.
type PartSize struct{ Messages, Bytes int }

// Settlement is the outcome of one request that settles, fails or hides deliveries, through any API.
type Settlement struct {
	Group   GroupRef
	Kind    Kind // Live or Dead
	Begin   time.Time
	Entries int   // receipt handles in the request
	Settled int   // entries acknowledged or deleted
	Failed  int   // entries failed or released
	Err     error // of the whole request; if set, the counts are meaningless
	// Forwarded marks a batch that the coordinator settled for a group with a target. It is not a request.
	Forwarded bool
}

// CountPrefix records the result of an acknowledgement that stops at the first failure.
func (s *Settlement) CountPrefix(acks []Ack, settled int, err error) {
	s.Entries, s.Settled, s.Err = len(acks), settled, err
	for _, a := range acks[settled:] {
		if !a.Success {
			s.Failed++
		}
	}
}

// CountEach records the result of an acknowledgement with independent entries.
func (s *Settlement) CountEach(acks []Ack, rejected []error, err error) {
	s.Entries, s.Err = len(acks), err
	for i, why := range rejected {
		switch {
		case why != nil:
		case acks[i].Success:
			s.Settled++
		default:
			s.Failed++
		}
	}
}

// CountUses records the result of SQS deletes and visibility changes. A visibility of zero is a failure.
func (s *Settlement) CountUses(uses []HandleUse, rejected []error, err error) {
	s.Entries, s.Err = len(uses), err
	for i, why := range rejected {
		switch {
		case why != nil:
		case uses[i].Delete:
			s.Settled++
		case uses[i].Hide == 0:
			s.Failed++
		}
	}
}
