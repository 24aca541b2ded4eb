package schema

import (
	"cmp"
	"maps"
	"strconv"
	"strings"
	"time"

	"dms/mapping/domain"
	"dms/tenancy/base/stored"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

// A restored queue continues from the last sequence number in its backup. It therefore reuses the numbers that the original
// queue assigned after the backup. Old receipt handles and IDs that contain those numbers must not match the new messages.

// Restored describes a queue's restore from a backup. It is stored in the queue's metadata record.
type Restored struct {
	At   int64  `json:"at"`   // time of the restore in Unix milliseconds; also serves as the ID of the restore
	Last uint64 `json:"last"` // the queue's last sequence in the backup

	stored.UnknownFields
}

// Stamp marks a receipt as issued after the restore. r is nil if the queue was never restored.
func (r *Restored) Stamp(receipt *Receipt) {
	if r != nil {
		receipt.origin = time.UnixMilli(r.At)
	}
}

// Outdates reports whether a receipt predates the restore, and its sequence may now belong to another message. r may be nil.
func (r *Restored) Outdates(receipt Receipt) bool {
	return r != nil && receipt.origin.UnixMilli() != r.At && (receipt.Kind != domain.Live || receipt.Seq > r.Last)
}

// generationEpoch keeps twice a generation within 32 bits until 2094; see groupstate.TagRevisionOf.
var generationEpoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// NextGeneration returns the generation that a seek gives a group. The IDs of webhooks and copies derive from it, so it must differ from
// that of a seek which the backup lacks. In a restored queue it therefore follows the clock, in seconds. r may be nil.
func (r *Restored) NextGeneration(current uint32, now time.Time) uint32 {
	if r == nil {
		return current + 1
	}
	return max(current+1, uint32(max(now.Sub(generationEpoch), 0)/time.Second))
}

// HeaderFirstStored holds the time at which a message was stored before a restore moved its timestamp, in Unix nanoseconds.
const HeaderFirstStored = "Dms-First-Stored"

// FirstStored returns when m got its sequence. Unlike m.Stored, that is the same in every restore, so IDs can derive from it.
func FirstStored(m jsclient.Message) time.Time {
	return cmp.Or(headerTime(m, HeaderFirstStored), m.Stored)
}

// QueueOfRecord returns the queue whose record is stored under subject, and false for any other subject.
func QueueOfRecord(subject string) (domain.QueueID, bool) {
	token, ok := strings.CutPrefix(subject, CtlPrefix+RecordPrefix)
	if !ok {
		return "", false
	}
	return ParseStreamName(queuePrefix + token)
}

// DeadLetterSource returns the group and the original sequence of a dead letter in DeadStream or in a dead-letter queue.
func DeadLetterSource(m jsclient.Message) (group domain.GroupID, seq uint64, ok bool) {
	parts := strings.SplitN(m.Header.Get(jetstream.MsgIDHeader), "-", 4)
	if len(parts) < 3 || parts[0] != "dead" || len(parts[1]) != 32 {
		return ParseDeadSubject(m.Subject)
	}
	seq, err := strconv.ParseUint(parts[2], 10, 64)
	return domain.GroupID("g-" + Hyphenate(parts[1])), seq, err == nil
}

const restoredSuffix = "-restored"

// Detach removes a restored message's deduplication ID, so that later messages are not its duplicates. Its message ID stays.
func Detach(m *jsclient.Message) {
	if id := IDOf(*m); id != "" {
		m.Header.Set(HeaderID, string(id))
	}
	m.Header.Del(jetstream.MsgIDHeader)
	if _, _, isLetter := ParseDeadSubject(m.Subject); isLetter && !strings.HasSuffix(m.Subject, restoredSuffix) {
		m.Subject += restoredSuffix
	}
}

// HasClientID reports whether the deduplication ID is one that the sender may reuse: an Idempotency-Key, or that of SQS.
func HasClientID(m jsclient.Message) bool {
	return m.Header.Get(HeaderRequest) != "" || strings.HasPrefix(m.Header.Get(jetstream.MsgIDHeader), OncePrefix)
}

// RestoringKey returns the key of the marker that holds a queue's new ID while it is being restored.
func RestoringKey(name string) string { return "restoring." + nameHash(name) }

// RestoredConfig returns the configuration for restoring a queue under a new ID and name. The stream has number 1, which nodes learn only
// from the queue's record, so the queue is invisible until that is written.
func RestoredConfig(c jetstream.StreamConfig, id domain.QueueID, name string) jetstream.StreamConfig {
	c.Name, c.Subjects, c.FirstSeq, c.Placement = NumberedStream(id, 1), []string{QueueSubjects(id)}, 0, nil
	c.MaxMsgSize, c.Metadata = MaxStored, maps.Clone(c.Metadata)
	maps.DeleteFunc(c.Metadata, func(key, _ string) bool { return strings.HasPrefix(key, "_nats.") })
	c.Metadata[metaName] = name
	if c.RePublish != nil {
		c.RePublish = &jetstream.RePublish{Source: QueueSubjects(id), Destination: WakeQueue + QueueToken(id) + ".>", HeadersOnly: true}
	}
	return c
}

// A restore or move stores a message with a later time, so JetStream would keep its deduplication ID too long, and discard a new message
// that reuses it. The message therefore gets an alias of that ID, which sends use until the original window ends.

const (
	aliasSuffix    = "~restored"
	headerIDExpiry = "Dms-Id-Expires" // Unix nanoseconds
	// aliasSlack allows for the clock of the machine that ran the restore.
	aliasSlack = time.Minute
)

// IDAlias returns the deduplication ID that a restored message has in place of id.
func IDAlias(id string) string { return id + aliasSuffix }

// AliasClientID replaces the sender's deduplication ID of m by its alias, if its window had not ended when the restore began.
func AliasClientID(m *jsclient.Message, window time.Duration, began time.Time) {
	id, end := m.Header.Get(jetstream.MsgIDHeader), m.Stored.Add(window)
	switch {
	case id == "" || began.After(end) || !HasClientID(*m) || strings.HasSuffix(id, aliasSuffix):
	case m.Header.Get(headerAccepted) != "": // a delayed message was deduplicated in another stream
	default:
		m.Header.Set(HeaderID, string(IDOf(*m)))
		m.Header.Set(jetstream.MsgIDHeader, IDAlias(id))
		m.Header[headerIDExpiry] = OriginHeader(end)
	}
}

// AliasIsValid reports whether a restored message is still within its original deduplication window.
func AliasIsValid(m jsclient.Message) bool { return time.Now().Before(headerTime(m, headerIDExpiry)) }

// MayHaveAliases reports whether the restore is so recent that AliasIsValid can be true for a message. r may be nil.
func (r *Restored) MayHaveAliases() bool {
	return r != nil && time.Since(time.UnixMilli(r.At)) < domain.OnceFor+aliasSlack
}
