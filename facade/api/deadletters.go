package api

import (
	"strconv"
	"strings"
)

// Values of "numbering", which says what the sequence in a filter means.
const (
	NumberingOfStore = "store" // MessageInfo.Sequence, the default
	NumberingOfQueue = "queue" // MessageInfo.QueueSequence
)

// QueueSequence returns the sequence that the message has or had in the queue that was listed. It is 0 for a delayed message.
func (m MessageInfo) QueueSequence(listed string) uint64 {
	switch {
	case !m.Due.IsZero():
		return 0
	case m.Dead == nil, m.Dead.StoredIn == listed:
		return m.Sequence
	}
	return m.Dead.Sequence
}

// StoredLetter is a dead letter in a dead-letter queue. Its text replaces the receipt handle in an acknowledgement.
type StoredLetter struct {
	Queue    string
	Sequence uint64
}

func (l StoredLetter) String() string { return l.Queue + ":" + strconv.FormatUint(l.Sequence, 10) }

// ParseStoredLetter reports false for a receipt handle.
func ParseStoredLetter(handler string) (StoredLetter, bool) {
	queue, number, _ := strings.Cut(handler, ":")
	sequence, err := strconv.ParseUint(number, 10, 64)
	return StoredLetter{queue, sequence}, err == nil && sequence > 0
}
