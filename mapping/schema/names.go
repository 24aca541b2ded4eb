package schema

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"
	"time"

	"dms/mapping/domain"
)

// This file builds all stream names and subjects. Their only text from tenants is message tags, whose characters are validated.

const (
	CtlStream     = "KV_ctl" // stream of a project's metadata records; the "KV_" prefix makes it a JetStream key-value bucket
	CtlPrefix     = "$KV.ctl."
	DeadStream    = "dead"
	DelayStream   = "delay"
	GroupsStream  = "groups" // stream that logs the state changes of all consumer groups of a project
	JournalPrefix = "n.groups."
	AuditStream   = "audit" // stream of audit events, managed by tenancy/audit/trail; exempt from the storage quota
	queuePrefix   = "q_"
	noTag         = "~"
	// QueuePrefixSubject matches the subjects of all queue streams, and of no other stream.
	QueuePrefixSubject = "q.*.>"
	MaxTagSets         = 1000
	WakeCtl            = "wake.ctl."
	WakeQueue          = "wake.q."
	WakeDead           = "wake.dead."
	HeaderID           = "Dms-Id"     // header with the message ID that clients see; see IDOf
	HeaderSubject      = "Dms-Target" // header with the queue subject to which a delayed message is moved when it is due
	// HeaderTrace carries the W3C trace context of the send request. Most messages have none.
	HeaderTrace    = "traceparent"
	HeaderRequest  = "Dms-Request" // header with a hash of the send request's content, if the request had an Idempotency-Key
	HeaderKey      = "Dms-Key"     // header with the hash of the message's group key (like an SQS MessageGroupId), if it has one
	headerReason   = "Dms-Reason"  // header with a dead letter's last failure reason, URL-escaped
	headerFailures = "Dms-Failures"
	headerDeadFrom = "Dms-Dead-From" // header with the name of the source queue, on a message in a dead-letter queue
	headerDeadAt   = "Dms-Dead-At"   // header with the place where a message of a dead-letter queue failed; see DeadLetter.Mark
	headerReceived = "Dms-Received"  // header with the time of a dead letter's first delivery, in Unix nanoseconds
	HeaderSource   = "Dms-Source"    // header with the sequence number that a redriven dead letter originally had in its queue
	HeaderOrigin   = "Dms-Origin"    // header with a dead letter's original send time, in Unix nanoseconds
)

// QueueToken returns the subject token for a queue: its ID without hyphens, 32 hexadecimal digits.
func QueueToken(id domain.QueueID) string { return strings.ReplaceAll(string(id), "-", "") }

// GroupToken returns the subject token for a consumer group: its ID without prefix and hyphens, 32 hexadecimal digits.
func GroupToken(id domain.GroupID) string {
	return strings.ReplaceAll(strings.TrimPrefix(string(id), "g-"), "-", "")
}

func Hyphenate(key string) string {
	return key[:8] + "-" + key[8:12] + "-" + key[12:16] + "-" + key[16:20] + "-" + key[20:]
}

// StreamName returns the name of a queue's initial stream, which package store resolves to the current one.
func StreamName(id domain.QueueID) string { return queuePrefix + QueueToken(id) }

// NumberedStream returns the name of one of a queue's streams. The initial one has number 0, and each resumption adds one.
func NumberedStream(id domain.QueueID, number uint32) string {
	if number == 0 {
		return StreamName(id)
	}
	return StreamName(id) + "_" + strconv.FormatUint(uint64(number), 10)
}

// ParseStreamName returns the queue that owns the named stream, if one does.
func ParseStreamName(s string) (domain.QueueID, bool) {
	id, _, ok := ParseNumberedStream(s)
	return id, ok
}

// ParseNumberedStream is the inverse of NumberedStream. ok is false for any other name.
func ParseNumberedStream(s string) (id domain.QueueID, number uint32, ok bool) {
	key, ok := strings.CutPrefix(s, queuePrefix)
	key, suffix, numbered := strings.Cut(key, "_")
	if !ok || len(key) != 32 {
		return "", 0, false
	}
	if numbered {
		n, err := strconv.ParseUint(suffix, 10, 32)
		if number = uint32(n); err != nil || strconv.FormatUint(n, 10) != suffix || number == 0 {
			return "", 0, false
		}
	}
	id, err := domain.ParseQueueID(Hyphenate(key))
	return id, number, err == nil
}

// GroupGeneration identifies a group between two seeks. A seek ends all deliveries and resets all failure counts, so a message can be
// dead-lettered again. Dead-letter subjects and IDs therefore include the generation, unless it is 0.
type GroupGeneration struct {
	domain.GroupRef
	Gen uint32 // generation: grows each time the consumer group's read position is reset
}

// Suffix returns the mark and the generation, or "" for the first generation.
func (at GroupGeneration) Suffix(mark string) string {
	if at.Gen == 0 {
		return ""
	}
	return mark + strconv.FormatUint(uint64(at.Gen), 10)
}

// NameSubject returns the subject by which a queue's stream reserves its name. Nothing is published to it. JetStream rejects streams with
// overlapping subjects, so only one of two concurrent creations with a name succeeds.
func NameSubject(name string) string { return "n." + nameHash(name) }

func nameHash(name string) string {
	sum := sha256.Sum256([]byte(name))
	return hex.EncodeToString(sum[:16])
}

func QueueSubjects(id domain.QueueID) string { return "q." + QueueToken(id) + ".>" }

// MessageSubject returns the subject of a tag set: the distinct tags of a message, sorted and padded with "~".
func MessageSubject(id domain.QueueID, tags []string) string {
	sorted := slices.Compact(slices.Sorted(slices.Values(tags)))
	for len(sorted) < domain.MaxMessageTags {
		sorted = append(sorted, noTag)
	}
	return "q." + QueueToken(id) + "." + strings.Join(sorted, ".")
}

// QueueOfSubject returns the queue ID in the subject of a queue message. It returns false for any other subject.
func QueueOfSubject(subject string) (domain.QueueID, bool) {
	tokens := strings.Split(subject, ".")
	if len(tokens) != 2+domain.MaxMessageTags || tokens[0] != "q" || len(tokens[1]) != 32 {
		return "", false
	}
	id, err := domain.ParseQueueID(Hyphenate(tokens[1]))
	return id, err == nil
}

// SubjectTags returns the message tags that MessageSubject encoded in a subject.
func SubjectTags(subject string) []string {
	tokens := strings.Split(subject, ".")
	if len(tokens) != 2+domain.MaxMessageTags {
		return nil
	}
	var tags []string
	for _, t := range tokens[2:] {
		if t != noTag {
			tags = append(tags, t)
		}
	}
	return tags
}

// TagFilters returns the subject filters of a tag filter, or nil without tags. JetStream delivers a message once even if several match.
func TagFilters(id domain.QueueID, tags []string, match domain.Match) []string {
	if len(tags) == 0 {
		return nil
	}
	sorted := slices.Compact(slices.Sorted(slices.Values(tags)))
	if match == domain.AllTags {
		return TagSubjects(id, sorted)
	}
	var filters []string
	for _, l := range sorted {
		filters = append(filters, TagSubjects(id, []string{l})...)
	}
	return filters
}

// TagSubjects returns disjoint subject filters for the messages that have all of the sorted tags. Each filter is one way to place those in
// the last three tokens of a subject.
func TagSubjects(id domain.QueueID, sorted []string) []string {
	var filters []string
	places := make([]string, domain.MaxMessageTags)
	var put func(index, next int)
	put = func(index, next int) {
		if domain.MaxMessageTags-index < len(sorted)-next {
			return
		}
		if index == domain.MaxMessageTags {
			filters = append(filters, "q."+QueueToken(id)+"."+strings.Join(places, "."))
			return
		}
		if next < len(sorted) {
			places[index] = sorted[next]
			put(index+1, next+1)
		}
		places[index] = "*"
		put(index+1, next)
	}
	put(0, 0)
	return filters
}

// MatchesTags reports whether tags include any or all of filter, as match specifies. An empty filter matches every message.
func MatchesTags(filter []string, match domain.Match, tags []string) bool {
	has := func(tag string) bool { return slices.Contains(tags, tag) }
	if match == domain.AllTags {
		return !slices.ContainsFunc(filter, func(tag string) bool { return !has(tag) })
	}
	return len(filter) == 0 || match == domain.AnyTag && slices.ContainsFunc(filter, has)
}

// RecordPrefix starts the keys of the queues' records in the control bucket.
const RecordPrefix = "queue."

func RecordKey(id domain.QueueID) string { return RecordPrefix + QueueToken(id) }

// NameKey returns the key of the record that maps a queue name to its ID. A queue gets this record when it first hibernates.
func NameKey(name string) string { return "name." + nameHash(name) }

// HibernatedPrefix starts the keys of the markers of queues that have ever hibernated, by which those are listed.
const HibernatedPrefix = "slept."

func HibernatedKey(id domain.QueueID) string { return HibernatedPrefix + QueueToken(id) }

// ParseHibernatedSubject returns the queue ID in the subject of such a marker, and false for any other subject.
func ParseHibernatedSubject(subject string) (domain.QueueID, bool) {
	key, ok := strings.CutPrefix(subject, CtlPrefix+HibernatedPrefix)
	if !ok || len(key) != 32 {
		return "", false
	}
	id, err := domain.ParseQueueID(Hyphenate(key))
	return id, err == nil
}

// QueueCtlKeys returns the keys of all records of a queue, except its NameKey.
func QueueCtlKeys(id domain.QueueID) []string {
	return []string{RecordKey(id), HibernatedKey(id), DelayedTagsKey(id)}
}

// DelayedTagsKey returns the key of the record that lists the tag sets of a queue's delayed messages.
func DelayedTagsKey(id domain.QueueID) string { return "delayedtags." + QueueToken(id) }

func LockKey(name string) string { return "lock." + name }

// Subjects of dead letters and delayed messages.

// DeadSubject returns the subject of a group's dead letter. It holds one message at most, because that dies once per generation.
func DeadSubject(at GroupGeneration, seq uint64) string {
	return deadFilterPrefix(at.GroupRef) + strconv.FormatUint(seq, 10) + at.Suffix("-")
}

// ParseDeadSubject is the inverse of DeadSubject, but ignores a suffix after a hyphen. ok is false for any other subject.
func ParseDeadSubject(subject string) (group domain.GroupID, seq uint64, ok bool) {
	tokens := strings.Split(subject, ".")
	if len(tokens) != 4 || tokens[0] != "dead" || len(tokens[2]) != 32 {
		return "", 0, false
	}
	number, _, _ := strings.Cut(tokens[3], "-")
	seq, err := strconv.ParseUint(number, 10, 64)
	if err != nil {
		return "", 0, false
	}
	id, err := domain.ParseGroupID("g-" + Hyphenate(tokens[2]))
	return id, seq, err == nil
}

func DeadFilter(ref domain.GroupRef) string { return deadFilterPrefix(ref) + "*" }

func deadFilterPrefix(ref domain.GroupRef) string {
	return "dead." + QueueToken(ref.Queue) + "." + GroupToken(ref.Group) + "."
}

func DeadQueueFilter(id domain.QueueID) string { return "dead." + QueueToken(id) + ".>" }

// redrivenPrefix is for dead letters redriven to their group. They stay in DeadStream, because every group reads the queue's stream.
const redrivenPrefix = "dead.again."

func redrivenFilterPrefix(ref domain.GroupRef) string {
	return redrivenPrefix + QueueToken(ref.Queue) + "." + GroupToken(ref.Group) + "."
}

func RedrivenFilter(ref domain.GroupRef) string { return redrivenFilterPrefix(ref) + "*" }

func RedrivenSubject(ref domain.GroupRef, seq uint64) string {
	return redrivenFilterPrefix(ref) + strconv.FormatUint(seq, 10)
}

// RedrivenGroup returns the group in the subject of a redriven message, or "" for another subject.
func RedrivenGroup(subject string) domain.GroupID {
	if tokens := strings.Split(subject, "."); len(tokens) == 5 && len(tokens[3]) == 32 {
		return domain.GroupID("g-" + Hyphenate(tokens[3]))
	}
	return ""
}

func RedrivenQueueFilter(id domain.QueueID) string { return redrivenPrefix + QueueToken(id) + ".>" }

// DelaySubject returns the subject, with the given last tokens, under which a delayed message is stored until it is due.
func DelaySubject(id domain.QueueID, end string, due time.Time) string {
	return strings.TrimSuffix(DelaySlot(id, due), ">") + end
}

// DelaySlot returns the subject filter for the queue's delayed messages in the same SlotLength interval as due.
func DelaySlot(id domain.QueueID, due time.Time) string {
	return delaySlots(due) + QueueToken(id) + ".>"
}

func delaySlots(due time.Time) string {
	within := due.Sub(due.Truncate(SlotHour))
	return delayHours(due) + strconv.Itoa(int(within/SlotLength)) + "."
}

// AllOfSlot is DelaySlot for all queues.
func AllOfSlot(due time.Time) string { return delaySlots(due) + ">" }

// AllOfHour returns the subject filter for the delayed messages of all queues that are due in the same hour as due.
func AllOfHour(due time.Time) string { return delayHours(due) + ">" }

const AllDelayed = "dly.>"

// DelayHour returns the subject filter for the queue's delayed messages that are due in the same hour as due.
func DelayHour(id domain.QueueID, due time.Time) string {
	return delayHours(due) + "*." + QueueToken(id) + ".>"
}

func delayHours(due time.Time) string {
	return "dly." + strconv.FormatInt(due.Unix()/int64(SlotHour/time.Second), 10) + "."
}

// HourOfDelayed returns the hour in a subject that matches AllDelayed.
func HourOfDelayed(subject string) time.Time {
	hour, _ := strconv.ParseInt(strings.Split(subject, ".")[1], 10, 64)
	return time.Unix(hour*int64(SlotHour/time.Second), 0)
}

// DelayFilter returns the subject filter for all delayed messages of a queue.
func DelayFilter(id domain.QueueID) string { return "dly.*.*." + QueueToken(id) + ".>" }

// DelayedWithID returns the subject filters for one delayed message, regardless of its due time: in a bucket, and without one.
func DelayedWithID(id domain.QueueID, msg domain.MessageID) []string {
	prefix := strings.TrimSuffix(DelayFilter(id), ">")
	return []string{prefix + "*." + string(msg), prefix + string(msg)}
}

// AckSubject returns the JetStream subject for an ACK or NAK of a first delivery. JetStream uses the stream sequence for an ACK, and
// also the consumer sequence for a NAK.
func AckSubject(stream, consumer string, streamSeq, consumerSeq uint64) string {
	return "$JS.ACK." + stream + "." + consumer + ".1." + strconv.FormatUint(streamSeq, 10) + "." + strconv.FormatUint(consumerSeq, 10) + ".0.0"
}

// StreamOf returns the name of the stream that stores a subject, or "" if there is none.
func StreamOf(subject string) string {
	switch first, rest, _ := strings.Cut(subject, "."); {
	case first == "q":
		key, _, _ := strings.Cut(rest, ".")
		return queuePrefix + key
	case first == "dead":
		return DeadStream
	case first == "dly", first == "due":
		return DelayStream
	case strings.HasPrefix(subject, CtlPrefix):
		return CtlStream
	case strings.HasPrefix(subject, spillPrefix):
		return SpillStream
	case strings.HasPrefix(subject, JournalPrefix):
		return GroupsStream
	}
	return ""
}

// OwnSubject returns a filter that matches only this queue stream, to check that it exists. Other streams are never deleted, and get "".
func OwnSubject(stream string) string {
	if id, ok := ParseStreamName(stream); ok {
		return QueueSubjects(id)
	}
	return ""
}

// QueueInSubject returns the queue ID in the subject of a dead letter, a delayed message or a copy, or else "".
func QueueInSubject(subject string) domain.QueueID {
	for token := range strings.SplitSeq(subject, ".") {
		if len(token) == 32 {
			return domain.QueueID(Hyphenate(token))
		}
	}
	return ""
}

// CountsTowardsQuota reports whether one of a project's streams counts towards its storage quota.
func CountsTowardsQuota(stream string) bool { return stream != AuditStream && stream != GroupsStream }
