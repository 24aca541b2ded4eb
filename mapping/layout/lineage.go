package layout

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"dms/mapping/dms"
	"dms/tenancy/streams"

	"github.com/nats-io/nats.go"
)

const (
	headerAccepted  = "Dms-Accepted"   // send time of a delayed message, in epoch nanoseconds
	headerFormerIDs = "Dms-Former-Ids" // see Lineage.FormerIDs
)

// maxFormerIDs limits the number of previous message IDs in the header of a message that is redriven repeatedly.
const maxFormerIDs = 4

// Lineage is the history that a message keeps when it is stored again, for example as a dead letter.
type Lineage struct {
	Accepted time.Time // send time; zero unless the message was delayed
	// FormerIDs lists the IDs that the message had before it was copied to a target or redriven to a queue, oldest
	// first, separated by commas.
	FormerIDs string
}

// LineageOf reads the lineage of a stored message.
func LineageOf(m streams.Message) Lineage {
	l := Lineage{FormerIDs: m.Header.Get(headerFormerIDs)}
	if text := m.Header.Get(headerAccepted); text != "" {
		if at, err := strconv.ParseInt(text, 10, 64); err == nil {
			l.Accepted = time.Unix(0, at)
		}
	}
	return l
}

// Renamed returns the lineage for a copy that gets a new message ID, by appending the previous ID. A full list keeps
// the two oldest IDs, which the producer and the first consumer know, and the latest ones.
func (l Lineage) Renamed(previous dms.MessageID) Lineage {
	ids := strings.FieldsFunc(l.FormerIDs+","+string(previous), func(r rune) bool { return r == ',' })
	if len(ids) > maxFormerIDs {
		ids = slices.Delete(ids, 2, 3)
	}
	return Lineage{FormerIDs: strings.Join(ids, ",")}
}

// Put adds the lineage to the headers of a message.
func (l Lineage) Put(h nats.Header) {
	if !l.Accepted.IsZero() {
		h[headerAccepted] = OriginHeader(l.Accepted)
	}
	if l.FormerIDs != "" {
		h[headerFormerIDs] = []string{l.FormerIDs}
	}
}

// HasID reports whether a stored message has or had the ID, which must be a complete UUID.
func HasID(m streams.Message, id dms.MessageID) bool {
	return IDOf(m) == id || strings.Contains(m.Header.Get(headerFormerIDs), string(id))
}
