package schema

import (
	"slices"
	"strings"
	"time"

	"dms/mapping/domain"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
)

const (
	headerAccepted  = "Dms-Accepted"   // header with the send time of a delayed message, in Unix nanoseconds
	headerFormerIDs = "Dms-Former-Ids" // header with the message's previous IDs, comma-separated, oldest first
	headerSender    = "Dms-Sender"     // header with the account of a sender from another project
)

// maxFormerIDs limits the number of previous message IDs in the header of a message that is redriven repeatedly.
const maxFormerIDs = 4

// Lineage is the history that a message keeps when it is stored again, for example as a dead letter.
type Lineage struct {
	Accepted time.Time // when DMS accepted the message from its sender; zero unless the message was delayed
	// FormerIDs lists its IDs before it was forwarded or redriven to a queue, oldest first, separated by commas.
	FormerIDs string
	Sender    string // see domain.Message.Sender
}

// LineageOf reads a stored message's history from its headers. Missing ones give zero fields.
func LineageOf(m jsclient.Message) Lineage {
	return Lineage{Accepted: headerTime(m, headerAccepted), FormerIDs: m.Header.Get(headerFormerIDs), Sender: m.Header.Get(headerSender)}
}

// Renamed returns the history for a copy that gets a new ID. Beyond maxFormerIDs the third ID is dropped, because the producer and the
// first consumer know the two oldest.
func (l Lineage) Renamed(previous domain.MessageID) Lineage {
	ids := strings.FieldsFunc(l.FormerIDs+","+string(previous), func(r rune) bool { return r == ',' })
	if len(ids) > maxFormerIDs {
		ids = slices.Delete(ids, 2, 3)
	}
	return Lineage{FormerIDs: strings.Join(ids, ","), Sender: l.Sender}
}

// Previous undoes Renamed: it returns the ID and the history that a copy's original had.
func (l Lineage) Previous() (domain.MessageID, Lineage) {
	last := strings.LastIndexByte(l.FormerIDs, ',')
	return domain.MessageID(l.FormerIDs[last+1:]), Lineage{FormerIDs: l.FormerIDs[:max(last, 0)], Sender: l.Sender}
}

// Put writes l to the message headers h. It omits zero fields.
func (l Lineage) Put(h nats.Header) {
	if !l.Accepted.IsZero() {
		h[headerAccepted] = OriginHeader(l.Accepted)
	}
	if l.FormerIDs != "" {
		h[headerFormerIDs] = []string{l.FormerIDs}
	}
	if l.Sender != "" {
		h[headerSender] = []string{l.Sender}
	}
}

// HasAnyID is HasID for a set of IDs.
func HasAnyID(m jsclient.Message, ids map[domain.MessageID]bool) bool {
	for former := range strings.SplitSeq(m.Header.Get(headerFormerIDs), ",") {
		if ids[domain.MessageID(former)] {
			return true
		}
	}
	return ids[IDOf(m)]
}

// HasID reports whether m has or had id, which must be a complete UUID.
func HasID(m jsclient.Message, id domain.MessageID) bool {
	return IDOf(m) == id || strings.Contains(m.Header.Get(headerFormerIDs), string(id))
}
