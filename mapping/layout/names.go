package layout

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"
	"time"

	"dms/mapping/dms"
)

// This file makes the names of all streams, and all subjects. They hold no text of a tenant but the
// labels of messages, whose characters are checked.

const (
	CtlStream     = "KV_ctl" // compare-and-set records of a project; the name makes it a KV bucket
	CtlPrefix     = "$KV.ctl."
	DeadStream    = "dead"
	DelayStream   = "delay"
	GroupsStream  = "groups" // the journals of all queues
	JournalPrefix = "n.groups."
	AuditStream   = "audit" // kept by tenancy/audit/trail, and no part of the quota
	queuePrefix   = "q_"
	noLabel       = "~"
	// QueuePrefixSubject is used by the streams of all queues and no others.
	QueuePrefixSubject = "q.*.>"
	MaxLabelSets       = 1000
	WakeCtl            = "wake.ctl."
	WakeQueue          = "wake.q."
	WakeDead           = "wake.dead."
	HeaderID           = "Dms-Id"     // message ID; see IDOf
	HeaderSubject      = "Dms-Target" // where a delayed message goes when it is due
	// HeaderTrace is the trace that the message was sent in, as the W3C writes it. Most
	// messages have none.
	HeaderTrace    = "traceparent"
	HeaderRequest  = "Dms-Request" // of a message that was sent with an Idempotency-Key: which request it came with
	HeaderKey      = "Dms-Key"     // of a message with a group key: the hash of it
	headerReason   = "Dms-Reason"  // of a dead letter: why it failed last, escaped as in a URL
	headerFailures = "Dms-Failures"
	headerDeadFrom = "Dms-Dead-From" // of a dead letter in another queue: the name of the queue it comes from
	HeaderSource   = "Dms-Source"    // of what a redrive gave back to a group: its sequence in the queue
	HeaderOrigin   = "Dms-Origin"    // of a dead letter: when its message was sent, in epoch nanoseconds
)

// QueueToken is how a subject names a queue: its id without hyphens, 32 hexadecimal digits.
func QueueToken(id dms.QueueID) string { return strings.ReplaceAll(string(id), "-", "") }

// GroupToken is how a subject names a group: its id without prefix and hyphens, 32 hexadecimal digits.
func GroupToken(id dms.GroupID) string {
	return strings.ReplaceAll(strings.TrimPrefix(string(id), "g-"), "-", "")
}

func Hyphenate(key string) string {
	return key[:8] + "-" + key[8:12] + "-" + key[12:16] + "-" + key[16:20] + "-" + key[20:]
}

// StreamName is the name of the stream that a queue is made with. A project takes it for the present one.
func StreamName(id dms.QueueID) string { return queuePrefix + QueueToken(id) }

// NumberedStream is the name of a queue's stream. That which it is made with has the number 0, and each time it wakes it gets
// the next one.
func NumberedStream(id dms.QueueID, number uint32) string {
	if number == 0 {
		return StreamName(id)
	}
	return StreamName(id) + "_" + strconv.FormatUint(uint64(number), 10)
}

// ParseStreamName returns the queue that a stream belongs to; other streams give false.
func ParseStreamName(s string) (dms.QueueID, bool) {
	id, _, ok := ParseNumberedStream(s)
	return id, ok
}

// ParseNumberedStream is the inverse of NumberedStream.
func ParseNumberedStream(s string) (id dms.QueueID, number uint32, ok bool) {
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
	id, err := dms.ParseQueueID(Hyphenate(key))
	return id, number, err == nil
}

// GroupGeneration is a group between two moves of its position. A move ends all deliveries, and
// forgets all failures. So the number of moves is part of the names of dead letters, unless it is 0.
type GroupGeneration struct {
	dms.GroupRef
	Gen uint32 // moves so far
}

func generation(mark string, gen uint32) string {
	if gen == 0 {
		return ""
	}
	return mark + strconv.FormatUint(uint64(gen), 10)
}

// NameSubject is a subject of the queue's stream that nobody publishes to. JetStream refuses two streams
// that share a subject. So of two nodes that create queues with one name, one is refused.
func NameSubject(name string) string { return "n." + nameHash(name) }

func nameHash(name string) string {
	sum := sha256.Sum256([]byte(name))
	return hex.EncodeToString(sum[:16])
}

func QueueSubjects(id dms.QueueID) string { return "q." + QueueToken(id) + ".>" }

// MessageSubject carries a message's labels: sorted, each once, filled up with "~".
// Distinct sets of labels give distinct subjects.
func MessageSubject(id dms.QueueID, labels []string) string {
	sorted := slices.Compact(slices.Sorted(slices.Values(labels)))
	for len(sorted) < dms.MaxLabels {
		sorted = append(sorted, noLabel)
	}
	return "q." + QueueToken(id) + "." + strings.Join(sorted, ".")
}

// QueueOfSubject is the queue a message subject belongs to.
func QueueOfSubject(subject string) (dms.QueueID, bool) {
	tokens := strings.Split(subject, ".")
	if len(tokens) != 2+dms.MaxLabels || tokens[0] != "q" || len(tokens[1]) != 32 {
		return "", false
	}
	id, err := dms.ParseQueueID(Hyphenate(tokens[1]))
	return id, err == nil
}

// SubjectLabels is the inverse of MessageSubject, as far as labels go.
func SubjectLabels(subject string) []string {
	tokens := strings.Split(subject, ".")
	if len(tokens) != 2+dms.MaxLabels {
		return nil
	}
	var labels []string
	for _, t := range tokens[2:] {
		if t != noLabel {
			labels = append(labels, t)
		}
	}
	return labels
}

// LabelFilters are the subjects that a group with these labels reads. A message may match several of
// them: JetStream delivers it once. No labels, no filter.
func LabelFilters(id dms.QueueID, labels []string, match dms.Match) []string {
	if len(labels) == 0 {
		return nil
	}
	sorted := slices.Compact(slices.Sorted(slices.Values(labels)))
	if match == dms.AllLabels {
		return LabelSubjects(id, sorted)
	}
	var filters []string
	for _, l := range sorted {
		filters = append(filters, LabelSubjects(id, []string{l})...)
	}
	return filters
}

// LabelSubjects gives one subject for every way in which the sorted labels can stand in a subject, which has
// three tokens for them. No message matches two of the subjects.
func LabelSubjects(id dms.QueueID, sorted []string) []string {
	var filters []string
	places := make([]string, dms.MaxLabels)
	var put func(place, next int)
	put = func(place, next int) {
		if dms.MaxLabels-place < len(sorted)-next {
			return
		}
		if place == dms.MaxLabels {
			filters = append(filters, "q."+QueueToken(id)+"."+strings.Join(places, "."))
			return
		}
		if next < len(sorted) {
			places[place] = sorted[next]
			put(place+1, next+1)
		}
		places[place] = "*"
		put(place+1, next)
	}
	put(0, 0)
	return filters
}

// MatchesLabels reports whether a message with these labels passes the filter.
func MatchesLabels(filter []string, match dms.Match, labels []string) bool {
	if len(filter) == 0 {
		return true
	}
	for _, f := range filter {
		has := slices.Contains(labels, f)
		if has && match == dms.AnyLabel {
			return true
		}
		if !has && match == dms.AllLabels {
			return false
		}
	}
	return match == dms.AllLabels
}

// Keys of the control bucket.

// RecordPrefix begins the keys of the records of queues.
const RecordPrefix = "queue."

func RecordKey(id dms.QueueID) string { return RecordPrefix + QueueToken(id) }

// NameKey is the key of the record that says which queue has a name. A queue has one since it slept for the first time.
func NameKey(name string) string { return "name." + nameHash(name) }

// SleptPrefix begins the keys of records that only queues have that have slept. So those can be listed that have no stream.
const SleptPrefix = "slept."

func SleptKey(id dms.QueueID) string { return SleptPrefix + QueueToken(id) }

// ParseSleptSubject returns the queue that such a record is about.
func ParseSleptSubject(subject string) (dms.QueueID, bool) {
	key, ok := strings.CutPrefix(subject, CtlPrefix+SleptPrefix)
	if !ok || len(key) != 32 {
		return "", false
	}
	id, err := dms.ParseQueueID(Hyphenate(key))
	return id, err == nil
}

// QueueCtlKeys match every record of the queue, but that of its name.
func QueueCtlKeys(id dms.QueueID) []string {
	return append(EarlierKeys(id), RecordKey(id), SleptKey(id), DelayedLabelsKey(id))
}

// DelayedLabelsKey is the key of the record that lists the tag sets of a queue's delayed messages.
func DelayedLabelsKey(id dms.QueueID) string { return "delayedtags." + QueueToken(id) }

// LockKey is the key of a record that one node at a time holds.
func LockKey(name string) string { return "lock." + name }

// Subjects of dead and delayed messages.

// DeadSubject is the subject of a dead letter. One message is stored there at most: a message becomes a
// dead letter of a group once, unless the position of the group is moved.
func DeadSubject(at GroupGeneration, seq uint64) string {
	return deadFilterPrefix(at.GroupRef) + strconv.FormatUint(seq, 10) + generation("-", at.Gen)
}

// ParseDeadSubject is the inverse of DeadSubject, but for the project. A message that a redrive gave
// back, and that failed again, has more text after a hyphen.
func ParseDeadSubject(subject string) (group dms.GroupID, seq uint64, ok bool) {
	tokens := strings.Split(subject, ".")
	if len(tokens) != 4 || tokens[0] != "dead" || len(tokens[2]) != 32 {
		return "", 0, false
	}
	number, _, _ := strings.Cut(tokens[3], "-")
	seq, err := strconv.ParseUint(number, 10, 64)
	if err != nil {
		return "", 0, false
	}
	id, err := dms.ParseGroupID("g-" + Hyphenate(tokens[2]))
	return id, seq, err == nil
}

func DeadFilter(ref dms.GroupRef) string { return deadFilterPrefix(ref) + "*" }

func deadFilterPrefix(ref dms.GroupRef) string {
	return "dead." + QueueToken(ref.Queue) + "." + GroupToken(ref.Group) + "."
}

func DeadQueueFilter(id dms.QueueID) string { return "dead." + QueueToken(id) + ".>" }

// redrivenPrefix begins the subjects of dead letters that a redrive gave back to their group. They stay in
// the stream of dead letters: in the queue's stream all groups would read them.
const redrivenPrefix = "dead.again."

func redrivenFilterPrefix(ref dms.GroupRef) string {
	return redrivenPrefix + QueueToken(ref.Queue) + "." + GroupToken(ref.Group) + "."
}

func RedrivenFilter(ref dms.GroupRef) string { return redrivenFilterPrefix(ref) + "*" }

func RedrivenSubject(ref dms.GroupRef, seq uint64) string {
	return redrivenFilterPrefix(ref) + strconv.FormatUint(seq, 10)
}

// RedrivenGroup returns the group in the subject of a redriven message, or "".
func RedrivenGroup(subject string) dms.GroupID {
	if tokens := strings.Split(subject, "."); len(tokens) == 5 && len(tokens[3]) == 32 {
		return dms.GroupID("g-" + Hyphenate(tokens[3]))
	}
	return ""
}

func RedrivenQueueFilter(id dms.QueueID) string { return redrivenPrefix + QueueToken(id) + ".>" }

// DelaySubject is where a message waits until it is due.
func DelaySubject(id dms.QueueID, msg dms.MessageID, due time.Time) string {
	return strings.TrimSuffix(DelaySlot(id, due), ">") + string(msg)
}

// DelaySlot matches what of the queue is due within the same SlotLength as the time.
func DelaySlot(id dms.QueueID, due time.Time) string {
	return delaySlots(due) + QueueToken(id) + ".>"
}

func delaySlots(due time.Time) string {
	within := due.Sub(due.Truncate(SlotHour))
	return delayHours(due) + strconv.Itoa(int(within/SlotLength)) + "."
}

// AllOfSlot is DelaySlot for all queues.
func AllOfSlot(due time.Time) string { return delaySlots(due) + ">" }

// AllOfHour is DelayHour for all queues.
func AllOfHour(due time.Time) string { return delayHours(due) + ">" }

// AllDelayed is DelayFilter for all queues.
const AllDelayed = "dly.>"

// AllDue is DueFilter for all queues.
const AllDue = "due.>"

// DelayHour matches what of the queue is due within the same hour as the time.
func DelayHour(id dms.QueueID, due time.Time) string {
	return delayHours(due) + "*." + QueueToken(id) + ".>"
}

func delayHours(due time.Time) string {
	return "dly." + strconv.FormatInt(due.Unix()/int64(SlotHour/time.Second), 10) + "."
}

// DelayFilter matches what waits for the queue.
func DelayFilter(id dms.QueueID) string { return "dly.*.*." + QueueToken(id) + ".>" }

// DelayedWithID matches one delayed message, whenever it is due.
func DelayedWithID(id dms.QueueID, msg dms.MessageID) string {
	return strings.TrimSuffix(DelayFilter(id), ">") + string(msg)
}

func DueFilter(id dms.QueueID) string { return "due." + QueueToken(id) + ".>" }

func DueSubject(id dms.QueueID, msg dms.MessageID) string {
	return "due." + QueueToken(id) + "." + string(msg)
}

// StreamOf is the stream that stores what is published under a subject.
func StreamOf(subject string) string {
	first, rest, _ := strings.Cut(subject, ".")
	switch first {
	case "q":
		key, _, _ := strings.Cut(rest, ".")
		return queuePrefix + key
	case "dead":
		return DeadStream
	case "dly", "due":
		return DelayStream
	}
	if strings.HasPrefix(subject, CtlPrefix) {
		return CtlStream
	}
	if strings.HasPrefix(subject, asidePrefix) {
		return AsideStream
	}
	if strings.HasPrefix(subject, JournalPrefix) {
		return GroupsStream
	}
	return ""
}

// OwnSubject is a subject that the stream of a queue alone uses. The other streams are never deleted.
func OwnSubject(stream string) string {
	if id, ok := ParseStreamName(stream); ok {
		return QueueSubjects(id)
	}
	return ""
}

// QueueInSubject returns the queue that owns a dead letter, a delayed message or a copy, or "" if the subject names none.
func QueueInSubject(subject string) dms.QueueID {
	for token := range strings.SplitSeq(subject, ".") {
		if len(token) == 32 {
			return dms.QueueID(Hyphenate(token))
		}
	}
	return ""
}
