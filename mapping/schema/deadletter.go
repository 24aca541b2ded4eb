package schema

import (
	"cmp"
	"net/url"
	"strconv"
	"strings"
	"time"

	"dms/mapping/domain"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// DeadLetter is a message that is about to be dead-lettered.
type DeadLetter struct {
	At                   GroupGeneration
	Seq                  uint64
	ID                   domain.MessageID
	Sent                 time.Time
	Payload              []byte
	Failures             int
	Reason               string
	RedrivenSeq          uint64 // sequence number of the copy that failed again after a redrive; 0 if the message was never redriven
	Lineage              Lineage
	FirstReceived        time.Time     // zero if it was never delivered
	QueueName, GroupName string        // only for a dead-letter queue
	Retention            time.Duration // of its queue
}

// InQueue returns the message that stores l in a dead-letter queue, and its deduplication ID. m is the failed message as stored.
func (l DeadLetter) InQueue(target domain.QueueID, m jsclient.Message) (letter *nats.Msg, id string) {
	letter, id = l.Message()
	letter.Subject = MessageSubject(target, l.Tags(m))
	letter.Header.Del(jetstream.ExpectedLastSubjSeqHeader)
	letter.Header.Set(headerDeadFrom, l.QueueName)
	l.Mark(letter.Header, "")
	for _, name := range [...]string{HeaderTrace, HeaderKey, HeaderForwarded} {
		if value := m.Header[name]; len(value) == 1 {
			letter.Header[name] = value
		}
	}
	if l.RedrivenSeq != 0 {
		if key := GroupKeyOf(l.Payload); key != "" {
			letter.Header.Set(HeaderKey, GroupKeyHeader(key))
		}
	}
	return letter, id
}

// Tags returns the message tags of the failed message m. The subject of a redriven message does not have them.
func (l DeadLetter) Tags(m jsclient.Message) []string {
	if l.RedrivenSeq != 0 {
		return TagsOf(m.Payload)
	}
	return SubjectTags(m.Subject)
}

// The fields of headerDeadAt, which spaces separate.
const (
	atQueue = iota
	atQueueName
	atGroup
	atGroupName
	atSequence
	atGroupKey
	atFields
)

// factHeaders are the headers that Mark writes.
var factHeaders = []string{headerDeadAt, headerReason, headerFailures, HeaderOrigin, headerReceived}

// Mark adds the facts of l to the headers of a message for a dead-letter queue. groupKey is that of the failed message, if the
// payload may lack it.
//
// The copy of a subscription must not get headerDeadFrom as well: a move task of 0.7.0 would publish it to the whole topic.
func (l DeadLetter) Mark(h nats.Header, groupKey string) {
	at := [atFields]string{string(l.At.Queue), l.QueueName, string(l.At.Group), l.GroupName, strconv.FormatUint(l.Seq, 10), url.QueryEscape(groupKey)}
	h.Set(headerDeadAt, strings.Join(at[:], " "))
	l.putFailure(h)
}

func (l DeadLetter) putFailure(h nats.Header) {
	h[headerReason], h[headerFailures], h[HeaderOrigin] = []string{url.QueryEscape(l.Reason)}, []string{strconv.Itoa(l.Failures)}, OriginHeader(l.Sent)
	if !l.FirstReceived.IsZero() {
		h[headerReceived] = OriginHeader(l.FirstReceived)
	}
}

func deadAt(f jsclient.Message) (at [atFields]string) {
	copy(at[:], strings.Split(f.Header.Get(headerDeadAt), " "))
	return at
}

// MarkedGroupKey returns the group key that was passed to Mark.
func MarkedGroupKey(f jsclient.Message) string {
	key, _ := url.QueryUnescape(deadAt(f)[atGroupKey]) // Mark always writes a valid one
	return key
}

// FirstReceived returns when a dead letter was first delivered, before it failed. It is zero for other messages.
func FirstReceived(f jsclient.Message) time.Time { return headerTime(f, headerReceived) }

// HolderGroup returns the group whose backlog is the content of a dead-letter queue: its SQS group, or else its first, or else "".
func (r *Record) HolderGroup() domain.GroupID {
	if g := r.SQSGroup(); g != nil {
		return g.ID
	}
	if len(r.Groups) > 0 {
		return r.Groups[0].ID
	}
	return ""
}

// FailedElsewhere returns the source queue's name and the failure count of a message in a dead-letter queue, or else "" and 0.
func FailedElsewhere(f jsclient.Message) (queue string, failures int) {
	if queue = f.Header.Get(headerDeadFrom); queue != "" {
		failures, _ = strconv.Atoi(f.Header.Get(headerFailures)) // DeadLetter.Message always writes a valid number
	}
	return queue, failures
}

// redriveSuffix keeps the dead letter of a redriven message from being a duplicate of the earlier one, by subject or by ID.
func (l DeadLetter) redriveSuffix() string {
	if l.RedrivenSeq == 0 {
		return ""
	}
	return "-again-" + strconv.FormatUint(l.RedrivenSeq, 10)
}

// Message returns l as a message for DeadStream, and its deduplication ID. JetStream rejects a second one with that subject.
func (l DeadLetter) Message() (m *nats.Msg, id string) {
	m = &nats.Msg{
		Subject: DeadSubject(l.At, l.Seq) + l.redriveSuffix(),
		Data:    l.Payload,
		Header:  nats.Header{jetstream.ExpectedLastSubjSeqHeader: {"0"}},
	}
	l.putFailure(m.Header)
	l.Lineage.Put(m.Header)
	if l.ID != "" {
		m.Header.Set(HeaderID, string(l.ID))
	}
	id = "dead-" + GroupToken(l.At.Group) + "-" + strconv.FormatUint(l.Seq, 10) + l.At.Suffix("-") + l.redriveSuffix()
	return m, id
}

// DeadLetterOf returns the facts of a dead letter in a group, which has no names, or in a dead-letter queue. ok is false otherwise.
func DeadLetterOf(f jsclient.Message) (l domain.DeadLetter, ok bool) {
	if l.Group, l.Sequence, ok = ParseDeadSubject(f.Subject); ok {
		l.Queue = QueueInSubject(f.Subject)
	} else {
		at := deadAt(f)
		if l.QueueName = cmp.Or(at[atQueueName], f.Header.Get(headerDeadFrom)); l.QueueName == "" {
			return l, false
		}
		l.Queue, l.Group, l.GroupName = domain.QueueID(at[atQueue]), domain.GroupID(at[atGroup]), at[atGroupName]
		l.Sequence, _ = strconv.ParseUint(at[atSequence], 10, 64) // 0 if unknown
		l.StoredIn, _ = QueueOfSubject(f.Subject)
	}
	l.Deliveries, _ = strconv.Atoi(f.Header.Get(headerFailures)) // the count is 0 if the header is missing
	if reason, err := url.QueryUnescape(f.Header.Get(headerReason)); err == nil {
		l.Reason = reason
	}
	l.FirstReceived, l.Died = FirstReceived(f), f.Stored
	return l, true
}
