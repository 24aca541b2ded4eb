package domain

import (
	"strings"
	"time"

	"dms/tenancy/base/errcode"
)

// Published limits of looking at messages.
const (
	MaxPeek     = 200 // messages of one page
	DefaultPeek = 100
	// MaxSearchText limits the bytes of the text, the filter and each attribute of a search.
	MaxSearchText = 1024
	// MaxSearchAttributes is how many attributes one search may specify.
	MaxSearchAttributes = 10
)

// Source is where to look for messages.
type Source string

const (
	InQueue   Source = "queue"        // everything the queue retains, and the messages that were redriven to its groups
	InBacklog Source = "backlog"      // messages that a group has not settled: waiting and in flight
	InFlight  Source = "in_flight"    // messages that a group has got and not settled
	InDead    Source = "dead_letters" // dead letters of a group, or of all groups
	InDelay   Source = "delayed"      // messages that are not visible yet
)

// NeedsGroup reports whether the source is that of one group.
func (s Source) NeedsGroup() bool { return s == InBacklog || s == InFlight }

// Search says which messages to find. The zero value finds all. All conditions must hold.
type Search struct {
	MessageTags []string    `json:"Labels"`     // each of them is on the message
	Attributes  []Attribute `json:"Attributes"` // each of them is on the message
	Text        string      `json:"Text"`       // the body holds it, whatever the case of its letters
	Filter      string      `json:"Filter"`     // a CEL expression that is true
	// QueueSequences makes the filter's sequence, and the start of a peek, mean Peeked.QueueSequence instead of Peeked.Sequence.
	QueueSequences bool `json:"QueueSequences,omitempty"`
}

// Attribute is a message attribute. A value that is not a JSON string is written as JSON.
type Attribute struct {
	Name  string `json:"Name"`
	Value string `json:"Value"`
}

func (a Attribute) Validate() error {
	if a.Name == "" || len(a.Name)+len(a.Value) > MaxSearchText {
		return errcode.Errorf(errcode.BadParameters, "an attribute must have a name, and at most %d bytes with its value", MaxSearchText)
	}
	return nil
}

// Empty reports whether the search finds all messages.
func (s Search) Empty() bool {
	return len(s.MessageTags) == 0 && len(s.Attributes) == 0 && s.Text == "" && s.Filter == ""
}

// Validate checks all but the filter. That is checked when it is compiled.
func (s Search) Validate() error {
	if len(s.MessageTags) > MaxMessageTags {
		return errcode.Errorf(errcode.BadParameters, "a search can have at most %d tags", MaxMessageTags)
	}
	for _, l := range s.MessageTags {
		if err := ValidateMessageTag(l); err != nil {
			return err
		}
	}
	if len(s.Attributes) > MaxSearchAttributes {
		return errcode.Errorf(errcode.BadParameters, "a search can have at most %d attributes", MaxSearchAttributes)
	}
	for _, a := range s.Attributes {
		if err := a.Validate(); err != nil {
			return err
		}
	}
	if len(s.Text) > MaxSearchText {
		return errcode.Errorf(errcode.BadParameters, "the text must have at most %d bytes", MaxSearchText)
	}
	if len(s.Filter) > MaxSearchText {
		return errcode.Errorf(errcode.BadParameters, "the filter must have at most %d bytes", MaxSearchText)
	}
	return nil
}

// Peek is a request to look at messages. It changes nothing.
type Peek struct {
	Source Source  `json:"Source"`
	Group  GroupID `json:"Group"`  // "" unless the source is that of a group
	Newest bool    `json:"Newest"` // newest first
	// At most one of FromSequence and FromTime sets the start. The default is the oldest or newest message.
	FromSequence uint64    `json:"FromSequence"`
	FromTime     time.Time `json:"FromTime"`
	Limit        int       `json:"Limit"`  // 1 to MaxPeek
	Cursor       string    `json:"Cursor"` // of an earlier page of the same request; "" begins
	Search       Search    `json:"Search"`
	Holders      []Holder  `json:"Holders,omitempty"` // for InDead: their dead letters follow those that the groups store
	// OmitSettled leaves out the messages of InQueue that every group has settled, although the queue still has them.
	OmitSettled bool `json:"OmitSettled,omitempty"`
}

func (p Peek) Validate() error {
	switch p.Source {
	case InQueue, InDelay:
		if p.Group != "" {
			return errcode.Errorf(errcode.BadParameters, "group_id is not allowed with source %q", p.Source)
		}
	case InBacklog, InFlight:
		if p.Group == "" {
			return errcode.Errorf(errcode.BadParameters, "group_id is required with source %q", p.Source)
		}
	case InDead:
	default:
		return errcode.Errorf(errcode.BadParameters, `source must be "queue", "backlog", "in_flight", "dead_letters" or "delayed"`)
	}
	if p.Limit < 1 || p.Limit > MaxPeek {
		return errcode.Errorf(errcode.BadParameters, "limit must be 1 to %d", MaxPeek)
	}
	if p.FromSequence > 0 && !p.FromTime.IsZero() {
		return errcode.Errorf(errcode.BadParameters, "from_sequence and from_time cannot be given together")
	}
	return p.Search.Validate()
}

// Page is the result of a peek. Its scan is limited in messages, bytes and time, so it may be short although Next is set.
type Page struct {
	Messages     []Peeked
	Next         string // cursor of the following page; "" when there is nothing more
	Scanned      int    // messages looked at
	Last         uint64 // the last sequence that the source's store had assigned before the page was read
	FilterErrors SearchFailures
}

// State is the state of a message for one group.
type State string

const (
	Waiting      State = "waiting"      // it has not been delivered
	Leased       State = "in_flight"    // it is in flight, or being requeued
	Delivered    State = "delivered"    // it is in flight, or settled while an earlier one is in flight
	Settled      State = "acked"        // it has been acknowledged
	Skipped      State = "skipped"      // the group was positioned behind it
	DeadLettered State = "dead"         // it became a dead letter of the group
	Unwanted     State = "not_selected" // its tags are not those the group reads
)

// Peeked is one message that was looked at.
type Peeked struct {
	// Sequence is that in the queue, or for dead letters and delayed messages in the project. Sequences grow and are never reused.
	Sequence    uint64
	ID          MessageID // "" for dead letters of earlier versions, which did not keep it
	Sent        time.Time // when it became visible, or was sent with a delay; see Meta.Sent
	Payload     []byte    // see Message.Payload
	MessageTags []string
	State       State     // for the sources of a group
	Until       time.Time // of a message in flight, when it is offered again, if that is known
	Failures    int       // attempts that have failed or timed out, for the sources of a group and for an SQS queue
	Due         time.Time // of a delayed message
	Dead        *DeadLetter
}

// QueueSequence returns the sequence that the message has or had in the queue that a request names. It is 0 for a delayed message.
func (m Peeked) QueueSequence(named QueueID) uint64 {
	switch {
	case !m.Due.IsZero():
		return 0
	case m.Dead == nil, m.Dead.StoredIn == named:
		return m.Sequence
	}
	return m.Dead.Sequence
}

// DeadLetter is what is known of a dead letter, beside its message. Those of earlier versions lack some fields.
type DeadLetter struct {
	Queue         QueueID // in which it failed
	QueueName     string
	Group         GroupID
	GroupName     string // "" for a subscription's dead letter in a dead-letter queue
	Sequence      uint64 // the sequence number that the message had in its queue
	Deliveries    int    // how often it failed; 0 if that is not known
	Reason        string // of the last failure, as the consumer gave it
	FirstReceived time.Time
	Died          time.Time
	// StoredIn is the dead-letter queue that holds it, or "" if its group does.
	StoredIn QueueID
}

// OfSubscription reports whether the message failed in a topic.
func (l DeadLetter) OfSubscription() bool { return strings.HasPrefix(l.QueueName, TopicPrefix) }

// History is a message with its state for every group.
type History struct {
	Message Peeked
	Groups  []GroupHistory
}

// GroupHistory is the state of a message for one group.
type GroupHistory struct {
	Group     GroupID
	Name      string
	State     State     // "" unless the message is in the queue
	Until     time.Time // when it is in flight and that is known
	Dead      *DeadLetter
	Failed    int    // failed deliveries on record
	LastError string // of an unsettled message

	Outcome        Outcome
	DeadSequence   uint64 // of Dead among the dead letters
	Redriven       *RedrivenHistory
	Copy           *MessageRef // in the group's target
	DeadLetterCopy *MessageRef // in the dead-letter queue of an SQS queue or a subscription
}

// MaxBlockedKeys is how many blocked keys are listed.
const MaxBlockedKeys = 100

// Blocked describes the failures of a consumer group.
type Blocked struct {
	Total       int
	Keys        []BlockedKey // longest blocked first
	LastFailure time.Time    // zero if there was none since the queue's coordinator started
	LastError   string
}

// BlockedKey is a group key of a FIFO queue whose first message has failed.
type BlockedKey struct {
	Key       string
	Sequence  uint64
	ID        MessageID
	Failures  int
	LastError string
	Behind    uint64    // a lower bound
	Since     time.Time // the message's first delivery
	InFlight  bool
	Next      time.Time // when its delay or visibility timeout ends; zero if it is deliverable
}

// Outcomes that only the history of a single message has.
const (
	OutcomePending   Outcome = "pending"   // the message is in the group's backlog, or delayed
	OutcomeDelivered Outcome = "delivered" // OutcomeAcknowledged in a group with a target
	OutcomeCancelled Outcome = "cancelled" // before it was due, so no group has counted it
	OutcomeSettled   Outcome = "settled"   // it has left the backlog, but how is not recorded
)

// ParseMessageID accepts only the form of the IDs that a send returns.
func ParseMessageID(s string) (MessageID, error) {
	if !canonicalUUID(s) {
		return "", errcode.Errorf(errcode.BadParameters, "the message ID is not a UUID of 36 lower-case characters")
	}
	return MessageID(s), nil
}

// Locate is a request to find a message by its ID, or by an ID that it had before it was copied or redriven.
type Locate struct {
	ID     MessageID
	Cursor string // the Next of an earlier result; "" begins
	// MayRead reports whether the caller may search another queue. Nil allows none.
	MayRead func(QueueID) bool
}

// Presence says where a message is.
type Presence string

const (
	PresenceStored    Presence = "stored"    // in the queue
	PresenceDelayed   Presence = "delayed"   // not in the queue yet
	PresenceCancelled Presence = "cancelled" // while it was delayed
	PresenceConsumed  Presence = "consumed"  // removed because no group needs it, but still readable
	PresenceGone      Presence = "gone"      // no longer in the queue, but a dead letter or its ID shows that it was
	PresenceUnknown   Presence = "unknown"   // not found
)

// Location is the result of Locate.
type Location struct {
	Presence Presence
	Sequence uint64  // in the queue; 0 if unknown
	Message  *Peeked // from the queue, or else its latest dead letter or redriven form; nil if there is none
	Groups   []GroupHistory
	Scanned  int
	Next     string // set if the message was not found and older messages remain to be searched
}

// MessageRef leads to a message in another queue.
type MessageRef struct {
	Queue QueueID
	Name  string
	ID    MessageID // that finds it there
	// Confirmed means that the message was stored there. Otherwise its outcome is not recorded, and the queue is where to search.
	Confirmed bool
}

// RedrivenHistory is the state of a dead letter that was redriven to its group.
type RedrivenHistory struct {
	State   State // "" unless it is stored
	Outcome Outcome
}
