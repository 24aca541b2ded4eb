package schema

import (
	"crypto/rand"
	"encoding/binary"
	"strconv"
	"strings"
	"time"
	"uuid"

	"dms/mapping/domain"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// JetStream keeps every subject in memory. Messages with a long delay therefore share subjects: those of one queue that are due in one
// Period form runs, one for each bucket. A message's ID names its run, so finding it takes a few reads and no index.
const (
	// ShortDelay is the longest delay of a message that has its own subject. It exceeds Period, so a run's slot is still ahead.
	ShortDelay = 15 * time.Minute
	Period     = 10 * time.Minute
	runs       = 1 << 12
)

func periodNumber(t time.Time) int64 { return t.Unix() / int64(Period/time.Second) }

// A Run says where a message with a long delay is stored.
type Run struct {
	Sent, Period time.Time
	Token        string // ends the subject
}

// newRunID returns a version 8 UUID with the send time, the run, the period and 38 random bits.
func newRunID(bucket uint64, now, due time.Time) domain.MessageID {
	var id uuid.UUID
	period := periodNumber(due)
	rand.Read(id[8:]) // crypto/rand.Read never returns an error
	binary.BigEndian.PutUint64(id[:], uint64(now.UnixMilli())<<16|0x8000|bucket%runs)
	binary.BigEndian.PutUint32(id[8:], uint32(id[8]&0x3f|0x80)<<24|uint32(period))
	return domain.MessageID(id.String())
}

// RunOf decodes the ID of a message with a long delay. Rarely, ok is also true for another ID.
func RunOf(message domain.MessageID) (r Run, ok bool) {
	id, err := uuid.Parse(string(message))
	head, period := binary.BigEndian.Uint64(id[:]), binary.BigEndian.Uint32(id[8:])&0xffffff
	r = Run{time.UnixMilli(int64(head >> 16)), time.Unix(int64(period)*int64(Period/time.Second), 0), strconv.FormatUint(head%runs, 10)}
	return r, err == nil && versionOf(id) == versionDerived && r.Period.After(r.Sent) && r.Period.Sub(r.Sent) < 2*domain.MaxDelay
}

// Filter returns the subject filter for the run's messages. Several buckets can have the same run.
func (r Run) Filter(queue domain.QueueID) string { return DelaySubject(queue, "*."+r.Token, r.Period) }

// Seals and tombstones decide between a cancellation and a move; see package delay. Their subjects have the hyphenated queue ID, so
// QueueInSubject ignores them, and the restore of one queue leaves them out.
const (
	sealTTL = 10 * time.Minute
	// TombstoneTTL is how long a cancellation is on record.
	TombstoneTTL = 24 * time.Hour
)

func decisionPrefix(queue domain.QueueID, due time.Time) string {
	return "due." + strconv.FormatInt(periodNumber(due), 10) + "." + string(queue) + "."
}

// Decisions returns the subject filter for a queue's seals and tombstones in the period of due.
func Decisions(queue domain.QueueID, due time.Time) string { return decisionPrefix(queue, due) + "*" }

// Tombstones returns the subject of the tombstones of the run's messages.
func (r Run) Tombstones(queue domain.QueueID) string {
	return decisionPrefix(queue, r.Period) + r.Token
}

// TombstonesWithID returns the subject filter for the tombstone of a message that had its own subject.
func TombstonesWithID(queue domain.QueueID, id domain.MessageID) string {
	return "due.*." + string(queue) + "." + string(id)
}

// Seal returns the entry after which no message that is due in the same second as due can be cancelled.
func Seal(queue domain.QueueID, due time.Time) *nats.Msg {
	return &nats.Msg{Subject: decisionPrefix(queue, due) + "s" + strconv.FormatInt(due.Unix(), 10), Header: nats.Header{jetstream.MsgTTLHeader: {sealTTL.String()}}}
}

// Tombstone returns the entry that cancels the message. JetStream rejects it if the message's Seal is stored.
func (d *DueMessage) Tombstone() *nats.Msg {
	return &nats.Msg{Subject: decisionPrefix(d.Queue, d.Due) + lastToken(d.Subject), Header: nats.Header{
		HeaderID: {string(IDOf(d.Message))}, HeaderDue: {d.Header.Get(HeaderDue)}, jetstream.MsgTTLHeader: {TombstoneTTL.String()},
		jetstream.ExpectedLastSubjSeqHeader: {"0"}, jetstream.ExpectedLastSubjSeqSubjHeader: {Seal(d.Queue, d.Due).Subject},
	}}
}

// Identifies reports whether a tombstone still concerns every message with its ID that can have fallen due. A repeat of a request whose
// Idempotency-Key has expired stores another message under the same ID, unless that is the ID of a run.
func Identifies(tombstone jsclient.Message, now time.Time) bool {
	id := IDOf(tombstone)
	parsed, _ := uuid.Parse(string(id))
	_, inRun := RunOf(id)
	due, _ := strconv.ParseInt(tombstone.Header.Get(HeaderDue), 10, 64)
	return inRun || versionOf(parsed) != versionDerived || now.Before(time.UnixMilli(due).Add(dedupeWindow))
}

// CancelKey is the same for a delayed message and its tombstone, and empty for a seal. The due time separates messages with one ID.
func CancelKey(m jsclient.Message) string { return m.Header.Get(HeaderID) + m.Header.Get(HeaderDue) }

// QueueOfTombstone returns the queue whose message m cancels, and false if m is no tombstone.
func QueueOfTombstone(m jsclient.Message) (domain.QueueID, bool) {
	if !strings.HasPrefix(m.Subject, "due.") || m.Header.Get(HeaderSubject) != "" || CancelKey(m) == "" {
		return "", false
	}
	return domain.QueueID(lastToken(m.Subject[:strings.LastIndexByte(m.Subject, '.')])), true
}

func lastToken(subject string) string { return subject[strings.LastIndexByte(subject, '.')+1:] }
