package browse

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"math"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"
)

// The sources of a search by ID. Each has its own position in the cursor, so a large one does not starve the others.
const (
	partQueue = iota
	partDelayed
	partDead
	partRedriven
	partDeadQueue
	locateParts
)

// idSearch scans streams for the messages with one ID or, without an ID, for the dead letters and redriven copies of one sequence.
type idSearch struct {
	s          *Reader
	id         domain.MessageID
	seq        uint64
	cursor     LocateCursor
	scanned    int
	unfinished bool // true if the search stopped with older messages left to scan
}

// scan calls match for each message with the searched ID, newest first, until match returns false or the cost limits of Peek are reached.
func (l *idSearch) scan(ctx context.Context, part int, v *view, match func(jsclient.Message) bool) error {
	v.limit(true, l.cursor[part])
	w := &walk{view: v, deadline: time.Now().Add(peekTime)}
	for !w.over() {
		batch, err := w.next(ctx, true, BatchMessages, true)
		if err != nil {
			return err
		}
		for _, m := range batch {
			w.advance(m, true)
			if w.done = l.wants(m) && !match(m); w.done {
				break
			}
		}
	}
	l.scanned += w.messages
	if l.cursor[part] = 0; v.low <= v.high {
		l.cursor[part], l.unfinished = v.high, true
	}
	return nil
}

func (l *idSearch) wants(m jsclient.Message) bool {
	if l.id != "" {
		return schema.HasID(m, l.id)
	}
	if _, seq, isLetter := schema.ParseDeadSubject(m.Subject); isLetter {
		return seq == l.seq
	}
	return SourceOfRedriven(m) == l.seq
}

func (l *idSearch) newest(ctx context.Context, part int, v *view) (first jsclient.Message, found bool, err error) {
	err = l.scan(ctx, part, v, func(m jsclient.Message) bool {
		first, found = m, true
		return false
	})
	return first, found, err
}

// Some IDs contain a timestamp or derive from a sequence, so one Locate call finds the message even in a long queue.
const (
	nearMessages = 8 * BatchMessages // number of messages to scan around the timestamp in an ID
	hashedIDs    = 250_000           // number of recent sequences to hash when looking for a sequence-derived ID
)

// nearCreation searches the messages that were stored around the timestamp in the searched ID, if that is a version 7 UUID.
func (l *idSearch) nearCreation(ctx context.Context, v *view) (m jsclient.Message, found bool, err error) {
	sent, ok := schema.TimeOfID(l.id)
	if !ok || v.low > v.high {
		return m, false, nil
	}
	seq, err := l.s.VisibleAt(ctx, v.contents, v.stream, sent)
	if err != nil {
		return m, false, err
	}
	near := *v
	near.limit(false, seq-min(seq, BatchMessages)) // start early to allow for clock skew between nodes
	w := &walk{view: &near, deadline: time.Now().Add(peekTime)}
	defer func() { l.scanned += w.messages }()
	for !w.over() && w.messages < nearMessages {
		batch, err := w.next(ctx, false, BatchMessages, true)
		if err != nil {
			return m, false, err
		}
		for _, m := range batch {
			if w.advance(m, false); schema.HasID(m, l.id) {
				return m, true, nil
			}
		}
	}
	return m, false, nil
}

// sequenceOfID recovers the queue sequence of an SQS or SNS FIFO message from its ID, which is a hash of that sequence.
// It tries at most hashedIDs sequences, counting down from last. It returns 0 if none matches.
func sequenceOfID(queue domain.QueueID, id domain.MessageID, last uint64) uint64 {
	if !schema.IsSequenceID(id) {
		return 0
	}
	for seq := last; seq > 0 && last-seq < hashedIDs; seq-- {
		if schema.SequenceID(queue, seq) == id {
			return seq
		}
	}
	return 0
}

// LocateCursor holds each source's highest unscanned sequence. Its encoding starts with a request checksum, and has nothing secret.
type LocateCursor [locateParts]uint64

const atNewest = math.MaxUint64

func firstCursor() (c LocateCursor) {
	for part := range c {
		c[part] = atNewest
	}
	return c
}

func locateSum(queue domain.QueueID, id domain.MessageID) []byte {
	sum := sha256.Sum256([]byte(string(queue) + string(id)))
	return sum[:8]
}

func (c LocateCursor) encode(queue domain.QueueID, id domain.MessageID) string {
	b := locateSum(queue, id)
	for _, seq := range c {
		b = binary.BigEndian.AppendUint64(b, seq)
	}
	return base64.RawURLEncoding.EncodeToString(b)
}

// ParseLocateCursor returns the position at which a request continues its search.
func ParseLocateCursor(queue domain.QueueID, req domain.Locate) (c LocateCursor, err error) {
	if req.Cursor == "" {
		return firstCursor(), nil
	}
	b, err := base64.RawURLEncoding.Strict().DecodeString(req.Cursor)
	b, ok := bytes.CutPrefix(b, locateSum(queue, req.ID))
	if err != nil || !ok || len(b) != 8*len(c) {
		return c, errcode.Errorf(errcode.BadParameters, "invalid cursor: use the next value of the previous response for the same queue and message ID")
	}
	for part := range c {
		c[part] = binary.BigEndian.Uint64(b[8*part:])
	}
	return c, nil
}
