package layout

import (
	"maps"
	"strconv"
	"strings"
	"time"

	"dms/mapping/dms"
	"dms/tenancy/stored"
	"dms/tenancy/streams"

	"github.com/nats-io/nats.go/jetstream"
)

// A restored queue continues after its last sequence in the backup, so it assigns sequences that the original queue has used
// too. Nothing derived from those sequences may match a new message.

// Restored marks the record of a queue that was restored from a backup.
type Restored struct {
	At   int64  `json:"at"`   // epoch milliseconds; identifies the restore
	Last uint64 `json:"last"` // the queue's last sequence in the backup

	stored.Members `json:"-"`
}

type plainRestored Restored

func (r *Restored) UnmarshalJSON(b []byte) error {
	return stored.Read(b, (*plainRestored)(r), &r.Members)
}
func (r Restored) MarshalJSON() ([]byte, error) { return stored.Write(plainRestored(r), r.Members) }

// Stamp marks a receipt as issued after the restore. The receiver is nil for a queue that was never restored.
func (r *Restored) Stamp(receipt *Receipt) {
	if r != nil {
		receipt.origin = time.UnixMilli(r.At)
	}
}

// Outdates reports whether a receipt is invalid because it was issued before the restore, for a sequence that may now
// belong to another message.
func (r *Restored) Outdates(receipt Receipt) bool {
	return r != nil && receipt.origin.UnixMilli() != r.At && (receipt.Kind != dms.Live || receipt.Seq > r.Last)
}

// QueueOfRecord returns the queue whose record is stored under the subject.
func QueueOfRecord(subject string) (dms.QueueID, bool) {
	token, ok := strings.CutPrefix(subject, CtlPrefix+RecordPrefix)
	if !ok {
		return "", false
	}
	return ParseStreamName(queuePrefix + token)
}

// LetterSource returns the group and the source sequence of a dead letter, in DeadStream or in a dead-letter queue.
func LetterSource(m streams.Message) (group dms.GroupID, seq uint64, ok bool) {
	parts := strings.SplitN(m.Header.Get(jetstream.MsgIDHeader), "-", 4)
	if len(parts) < 3 || parts[0] != "dead" || len(parts[1]) != 32 {
		return ParseDeadSubject(m.Subject)
	}
	seq, err := strconv.ParseUint(parts[2], 10, 64)
	return dms.GroupID("g-" + Hyphenate(parts[1])), seq, err == nil
}

const restoredSuffix = "-restored"

// Detach removes the deduplication ID of a restored message, so that later messages are not discarded as its
// duplicates. The message ID that clients see does not change.
func Detach(m *streams.Message) {
	if id := IDOf(*m); id != "" {
		m.Header.Set(HeaderID, string(id))
	}
	m.Header.Del(jetstream.MsgIDHeader)
	if _, _, isLetter := ParseDeadSubject(m.Subject); isLetter && !strings.HasSuffix(m.Subject, restoredSuffix) {
		m.Subject += restoredSuffix
	}
}

// HasClientID reports whether the message is deduplicated by an ID that its sender may use again.
func HasClientID(m streams.Message) bool {
	return m.Header.Get(HeaderRequest) != "" || strings.HasPrefix(m.Header.Get(jetstream.MsgIDHeader), OncePrefix)
}

// RestoringKey is the key of the record that holds the ID under which the named queue is being restored.
func RestoringKey(name string) string { return "restoring." + nameHash(name) }

// RestoredConfig returns the stream configuration for restoring a queue under a new ID and name. It uses stream number
// 1, which nodes find only through the queue's record, so the queue is invisible until that record is written.
func RestoredConfig(c jetstream.StreamConfig, id dms.QueueID, name string) jetstream.StreamConfig {
	c.Name, c.Subjects, c.FirstSeq, c.Placement = NumberedStream(id, 1), []string{QueueSubjects(id)}, 0, nil
	c.Metadata = maps.Clone(c.Metadata)
	maps.DeleteFunc(c.Metadata, func(key, _ string) bool { return strings.HasPrefix(key, "_nats.") })
	c.Metadata[metaName] = name
	if c.RePublish != nil {
		c.RePublish = &jetstream.RePublish{Source: QueueSubjects(id), Destination: WakeQueue + QueueToken(id) + ".>", HeadersOnly: true}
	}
	return c
}
