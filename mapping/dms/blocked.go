package dms

import "time"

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
