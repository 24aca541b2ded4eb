package layout

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	"dms/mapping/dms"
	"dms/tenancy/streams"

	"github.com/nats-io/nats.go/jetstream"
)

// The configurations of all streams that the service makes in a project's account. A test compares them
// with a file, since a change here changes what is on disk.

const (
	Replicas     = 3
	dedupeWindow = 2 * time.Minute
	// MaxStored bounds one stored message. SQS clients send up to 1 MiB of text, in which JSON may write each
	// byte as two. The rest is for the JSON around body and attributes, labels and headers.
	MaxStored = 2<<20 + 64<<10
	// FormerMaxStored is what the streams of format 2 and before take.
	FormerMaxStored = dms.MaxMessageSize + 64<<10
	// LargestPayload leaves room in that for the headers of a delayed message.
	LargestPayload = MaxStored - 4<<10
	// ConsumerAckWait is how long JetStream waited for an acknowledgement when its consumers served groups:
	// one second more than the default ack_wait, so that a handle ended before the message came again.
	ConsumerAckWait = dms.DefaultAckWait + time.Second
)

// Immutable attributes of a queue, kept in its stream's metadata.
const (
	metaName        = "dms.name"
	metaMode        = "dms.mode"
	metaDescription = "dms.description"
	metaMaxConsume  = "dms.max-consume-count"
	metaKeep        = "dms.keep"
	metaSQS         = "dms.sqs"     // a JSON object
	metaCreated     = "dms.created" // epoch milliseconds; the order of a listing
)

// replicated is what all streams of the service have in common: three replicas on disk,
// messages of limited size, the oldest of which go first if anything must go.
func replicated(name string, subjects ...string) jetstream.StreamConfig {
	return jetstream.StreamConfig{
		Name:              name,
		Subjects:          subjects,
		Retention:         jetstream.LimitsPolicy,
		Storage:           jetstream.FileStorage,
		Replicas:          Replicas,
		MaxMsgSize:        MaxStored,
		MaxMsgs:           -1,
		MaxBytes:          -1,
		MaxMsgsPerSubject: -1,
		MaxConsumers:      -1,
		Discard:           jetstream.DiscardOld,
		Duplicates:        dedupeWindow,
		AllowDirect:       true,
	}
}

// QueueConfig is for the stream of a queue. It holds the messages and nothing else, so that its sequences
// have no gaps, but where messages have expired at its front.
func QueueConfig(id dms.QueueID, q dms.NewQueue, created time.Time) jetstream.StreamConfig {
	c := replicated(StreamName(id), QueueSubjects(id), NameSubject(q.Name))
	c.AllowAtomicPublish = true
	c.Metadata = map[string]string{
		metaName:    q.Name,
		metaMode:    string(q.Mode),
		metaCreated: strconv.FormatInt(created.UnixMilli(), 10),
	}
	if q.Description != nil {
		c.Metadata[metaDescription] = *q.Description
	}
	if q.DeadLetters() {
		c.Metadata[metaMaxConsume] = strconv.Itoa(q.MaxConsumeCount)
	}
	if q.Keep != "" {
		c.Metadata[metaKeep] = string(q.Keep)
	}
	if q.SQS != nil {
		c.Metadata[metaSQS] = string(streams.JSON(q.SQS))
	}
	c = WithRetention(c, cmp.Or(q.KeepFor, dms.Retention))
	if q.Mode == dms.FIFO {
		// JetStream tells all nodes of each new message, so that polls need not ask.
		c.RePublish = &jetstream.RePublish{
			Source:      QueueSubjects(id),
			Destination: WakeQueue + QueueToken(id) + ".>",
			HeadersOnly: true,
		}
	}
	return c
}

// WithRetention sets the retention period of a queue's stream, and the deduplication window, which JetStream limits to
// that period.
func WithRetention(c jetstream.StreamConfig, retention time.Duration) jetstream.StreamConfig {
	window := dedupeWindow
	if _, sqs := c.Metadata[metaSQS]; sqs && c.Metadata[metaMode] == string(dms.FIFO) {
		window = dms.OnceFor
	}
	c.MaxAge, c.Duplicates = retention, min(window, retention)
	return c
}

// ParseQueueConfig is the inverse of QueueConfig.
func ParseQueueConfig(ref dms.QueueRef, c jetstream.StreamConfig) (dms.Queue, error) {
	created, err := strconv.ParseInt(c.Metadata[metaCreated], 10, 64)
	if err != nil {
		return dms.Queue{}, fmt.Errorf("stream %s: creation time: %w", c.Name, err)
	}
	q := dms.Queue{Ref: ref, Created: time.UnixMilli(created), Retention: c.MaxAge}
	q.Name = c.Metadata[metaName]
	q.Mode = dms.Mode(c.Metadata[metaMode])
	q.Keep = dms.Keep(c.Metadata[metaKeep])
	if d, ok := c.Metadata[metaDescription]; ok {
		q.Description = &d
	}
	if n, ok := c.Metadata[metaMaxConsume]; ok {
		if q.MaxConsumeCount, err = strconv.Atoi(n); err != nil {
			return dms.Queue{}, fmt.Errorf("stream %s: max consume count: %w", c.Name, err)
		}
	}
	if text, ok := c.Metadata[metaSQS]; ok {
		if err := json.Unmarshal([]byte(text), &q.SQS); err != nil {
			return dms.Queue{}, fmt.Errorf("stream %s: attributes of SQS: %w", c.Name, err)
		}
	}
	return q, nil
}

// CtlConfig is for the bucket of records, which are changed by compare-and-set. It has no age limit, since
// records must outlive messages, and no direct reads, since a follower may answer with an old record.
func CtlConfig() jetstream.StreamConfig {
	c := replicated(CtlStream, CtlPrefix+">")
	c.MaxMsgSize = 0
	c.MaxMsgsPerSubject = 1
	c.Discard = jetstream.DiscardNew
	c.AllowDirect = false
	c.AllowRollup = true
	c.DenyDelete = true
	c.AllowMsgTTL = true
	c.AllowAtomicPublish = true // which those of earlier versions get when it is needed
	c.RePublish = &jetstream.RePublish{Source: CtlPrefix + ">", Destination: WakeCtl + ">"}
	return c
}

// DeadConfig is for the stream that holds the dead letters of all groups of a project, 72 h each.
func DeadConfig() jetstream.StreamConfig {
	c := replicated(DeadStream, "dead.>")
	c.MaxAge = dms.Retention
	c.RePublish = &jetstream.RePublish{Source: "dead.>", Destination: WakeDead + ">", HeadersOnly: true}
	return c
}

// DelayConfig is for the stream that holds delayed messages until they are due. It has no age limit: a delay
// may be longer than the retention, which starts when the message comes to its queue.
func DelayConfig() jetstream.StreamConfig {
	c := replicated(DelayStream, "dly.>", "due.>")
	c.AllowMsgTTL = true
	c.AllowMsgSchedules = true
	return c
}

// GroupsConfig is for the stream that holds the journals of all queues of a project.
func GroupsConfig() jetstream.StreamConfig {
	c := replicated(GroupsStream, JournalPrefix+"*")
	c.Discard = jetstream.DiscardNew
	c.AllowRollup = true
	c.AllowAtomicPublish = true
	return c
}
