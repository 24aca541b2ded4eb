package domain

import "dms/tenancy/base/errcode"

// Outcomes that only the history of a single message has.
const (
	OutcomePending   Outcome = "pending"   // the message is in the group's backlog, or delayed
	OutcomeDelivered Outcome = "delivered" // OutcomeAcknowledged in a group with a target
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
	PresenceStored   Presence = "stored"   // in the queue
	PresenceDelayed  Presence = "delayed"  // not in the queue yet
	PresenceConsumed Presence = "consumed" // removed because no group needs it, but still readable
	PresenceGone     Presence = "gone"     // no longer in the queue, but a dead letter or its ID shows that it was
	PresenceUnknown  Presence = "unknown"  // not found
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
