package schema

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"strconv"
	"strings"
	"time"

	"dms/mapping/domain"
	"dms/tenancy/base/stored"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// The subject of a delayed message encodes its due time as an hour (SlotHour) and an interval (SlotLength) within that hour.
// A subject filter can therefore select only the messages that are due soon.
const (
	SlotLength = 10 * time.Second
	SlotHour   = time.Hour
)

// HeaderDue names the header that holds the time at which a delayed message becomes visible, in Unix milliseconds.
const HeaderDue = "Dms-Due"

// Delayed builds the message that holds m in DelayStream until it is moved to the subject target. HeaderID has the message ID, because an
// Idempotency-Key changes the deduplication ID. A message with a long delay gets an ID that names its Run.
func Delayed(queue domain.QueueID, id domain.MessageID, target string, m domain.Message, now time.Time) *nats.Msg {
	due := now.Add(m.Delay)
	if m.At.After(now) {
		due = m.At
	} else if !m.At.IsZero() {
		due = now
	}
	bucket := takePlace(queue, now, due)
	if due.Sub(now) > ShortDelay {
		id = newRunID(bucket, now, due)
	}
	return &nats.Msg{
		Subject: delayedSubject(queue, bucket, id, now, due),
		Data:    m.Payload,
		Header: nats.Header{
			jetstream.MsgIDHeader: {string(id)},
			HeaderID:              {string(id)},
			HeaderSubject:         {target},
			HeaderDue:             {strconv.FormatInt(due.UnixMilli(), 10)},
		},
	}
}

func delayedSubject(queue domain.QueueID, bucket uint64, id domain.MessageID, now, due time.Time) string {
	last := string(id)
	if run, ok := RunOf(id); ok && due.Sub(now) > ShortDelay && periodNumber(run.Period) == periodNumber(due) {
		last, due = run.Token, run.Period
	}
	return DelaySubject(queue, strconv.FormatUint(bucket, 36)+"."+last, due)
}

// DueMessage is a delayed message that is being moved from DelayStream to its queue.
type DueMessage struct {
	jsclient.Message
	Queue domain.QueueID
	Due   time.Time
	// These describe the message also after its subject, header and payload have been dropped.
	Bucket, IDHash uint64
	Size           int32

	Moved, Cancelled, Removed bool
	PackedHeader              []byte         // replaces Header while the message waits
	Whole                     *[]*DueMessage // all messages of the bucket by sequence, if they are known
}

func NewDueMessage(f jsclient.Message) (*DueMessage, error) {
	at, err := strconv.ParseInt(f.Header.Get(HeaderDue), 10, 64)
	if err != nil {
		return nil, fmt.Errorf("delayed message %d: due time: %w", f.Seq, err)
	}
	queue, ok := QueueOfSubject(f.Header.Get(HeaderSubject))
	if !ok {
		return nil, fmt.Errorf("delayed message %d is for the unknown subject %s", f.Seq, f.Header.Get(HeaderSubject))
	}
	return &DueMessage{
		Message: f, Queue: queue, Due: time.UnixMilli(at),
		Bucket: bucketOf(f.Subject), IDHash: maphash.String(bucketSeed, string(IDOf(f))), Size: int32(len(f.Payload)),
	}, nil
}

// AcceptedAt returns when DMS accepted a message of DelayStream, which precedes its storage if a migration has rewritten it.
func AcceptedAt(m jsclient.Message) time.Time { return cmp.Or(headerTime(m, headerAccepted), m.Stored) }

// DelayPurge describes a completed purge of a queue's delayed messages. A restore needs it, because a follower only appends to its copy
// of DelayStream for up to ten minutes. Dead letters need no such record: their groups' journals say that they are settled.
type DelayPurge struct {
	Last uint64 `json:"last"` // the last sequence of DelayStream when the purge began
	At   int64  `json:"at"`   // when it ended, in Unix milliseconds

	stored.UnknownFields
}

// Removed reports whether m, a delayed message of the purged queue, was gone after the purge.
// The time protects later messages in a stream that reuses the sequences.
func (p DelayPurge) Removed(m jsclient.Message) bool {
	return m.Seq <= p.Last && m.Stored.UnixMilli() <= p.At
}

// Reschedule prepares the message for storing again. An overdue one becomes due now, because a coordinator would otherwise miss it.
func (d *DueMessage) Reschedule(queue domain.QueueID) {
	now := time.Now()
	due := time.UnixMilli(max(d.Due.UnixMilli(), now.UnixMilli()))
	d.Subject = delayedSubject(queue, takePlace(queue, now, due), IDOf(d.Message), now, due)
	d.Header.Set(HeaderDue, strconv.FormatInt(due.UnixMilli(), 10))
	d.Header.Set(HeaderSubject, strings.Replace(d.Header.Get(HeaderSubject), QueueToken(d.Queue), QueueToken(queue), 1))
}

// delayedHeaders stay on a delayed message when it becomes due.
var delayedHeaders = append([]string{HeaderTrace, HeaderKey, HeaderForwarded}, factHeaders...)

// InQueue converts the delayed message d, which is now due, into the message to publish to its queue's stream.
func (d *DueMessage) InQueue() *nats.Msg {
	m := &nats.Msg{Subject: d.Header.Get(HeaderSubject), Data: d.Payload, Header: nats.Header{jetstream.MsgIDHeader: {d.Header.Get(HeaderID)}}}
	for _, name := range delayedHeaders {
		if value := d.Header[name]; len(value) == 1 {
			m.Header[name] = value
		}
	}
	past := LineageOf(d.Message)
	past.Accepted = AcceptedAt(d.Message)
	past.Put(m.Header)
	return m
}
