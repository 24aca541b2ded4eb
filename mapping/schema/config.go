package schema

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	"dms/mapping/domain"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

// This file configures every stream of a project. A golden test checks it, because a change here changes the on-disk format.

const (
	Replicas     = 3
	dedupeWindow = 2 * time.Minute
	// MaxStored is the maximum size in bytes of a stored message. SQS clients send up to 1 MiB of text, which JSON escaping
	// may double. The rest is for the JSON envelope, tags and headers.
	MaxStored = 2<<20 + 64<<10
	// LargestPayload leaves room within MaxStored for the headers of a delayed message.
	LargestPayload = MaxStored - 4<<10
)

// Keys of the stream metadata that holds the attributes that a queue was created with. The values never change.
// domain.AllOptions has further keys.
const (
	metaName        = "dms.name"
	metaMode        = "dms.mode"
	metaDescription = "dms.description"
	metaMaxConsume  = "dms.max-consume-count"
	metaKeep        = "dms.keep"
	metaOwner       = "dms.owner"
	metaSQS         = "dms.sqs"     // key of the queue's SQS attributes, stored as a JSON object
	metaCreated     = "dms.created" // key of the creation time in Unix milliseconds, by which queue listings are sorted
)

// baseConfig returns the configuration that all streams start from.
func baseConfig(name string, subjects ...string) jetstream.StreamConfig {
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

// QueueConfig configures a queue's stream. It holds only messages, which expire from the front, so its sequences have no gaps.
func QueueConfig(id domain.QueueID, q domain.NewQueue, created time.Time) jetstream.StreamConfig {
	c := baseConfig(StreamName(id), QueueSubjects(id), NameSubject(q.Name))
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
	if q.Owner != "" {
		c.Metadata[metaOwner] = string(NewOwner(id, q.Owner))
	}
	for _, option := range domain.AllOptions {
		if !option.IsDefault(q.Options) {
			c.Metadata[option.MetadataKey] = option.Text(q.Options)
		}
	}
	if q.SQS != nil {
		c.Metadata[metaSQS] = string(jsclient.JSON(q.SQS))
	}
	c = WithRetention(c, cmp.Or(q.KeepFor, domain.Retention))
	if q.Mode == domain.FIFO {
		// JetStream notifies all nodes of each new message, so waiting consumers need not poll the stream.
		c.RePublish = &jetstream.RePublish{
			Source:      QueueSubjects(id),
			Destination: WakeQueue + QueueToken(id) + ".>",
			HeadersOnly: true,
		}
	}
	return c
}

// WithRetention sets a queue stream's retention, and its deduplication window, which JetStream does not allow to be longer.
func WithRetention(c jetstream.StreamConfig, retention time.Duration) jetstream.StreamConfig {
	window := dedupeWindow
	if _, sqs := c.Metadata[metaSQS]; sqs && c.Metadata[metaMode] == string(domain.FIFO) {
		window = domain.OnceFor
	}
	c.MaxAge, c.Duplicates = retention, min(window, retention)
	return c
}

// ParseQueueConfig is the inverse of QueueConfig. It fails if the stream's metadata is malformed.
func ParseQueueConfig(ref domain.QueueRef, c jetstream.StreamConfig) (domain.Queue, error) {
	created, err := strconv.ParseInt(c.Metadata[metaCreated], 10, 64)
	if err != nil {
		return domain.Queue{}, fmt.Errorf("stream %s: creation time: %w", c.Name, err)
	}
	q := domain.Queue{Ref: ref, Created: time.UnixMilli(created), Retention: c.MaxAge}
	q.Name = c.Metadata[metaName]
	q.Owner = Owner(c.Metadata[metaOwner]).Of(string(ref.Queue))
	q.Mode = domain.Mode(c.Metadata[metaMode])
	q.Keep = domain.Keep(c.Metadata[metaKeep])
	q.Options = parseOptions(c.Metadata)
	if d, ok := c.Metadata[metaDescription]; ok {
		q.Description = &d
	}
	if n, ok := c.Metadata[metaMaxConsume]; ok {
		if q.MaxConsumeCount, err = strconv.Atoi(n); err != nil {
			return domain.Queue{}, fmt.Errorf("stream %s: max consume count: %w", c.Name, err)
		}
	}
	if text, ok := c.Metadata[metaSQS]; ok {
		if err := json.Unmarshal([]byte(text), &q.SQS); err != nil {
			return domain.Queue{}, fmt.Errorf("stream %s: attributes of SQS: %w", c.Name, err)
		}
	}
	return q, nil
}

// parseOptions returns the options in a stream's metadata. An absent or malformed one has its default.
func parseOptions(metadata map[string]string) domain.Options {
	var change domain.OptionsChange
	for _, option := range domain.AllOptions {
		text, found := metadata[option.MetadataKey]
		if !found {
			continue
		}
		if parsed, err := option.Parse(text); err == nil {
			option.Copy(&change, parsed)
		}
	}
	return change.ApplyTo(domain.Options{})
}

// CtlConfig configures the control bucket, the key-value stream of a project's records. It has no age limit, because records must outlive
// messages. Direct reads are off, because a follower may return a stale record.
func CtlConfig() jetstream.StreamConfig {
	c := baseConfig(CtlStream, CtlPrefix+">")
	c.MaxMsgSize = 0
	c.MaxMsgsPerSubject = 1
	c.Discard = jetstream.DiscardNew
	c.AllowDirect = false
	c.AllowRollup = true
	c.DenyDelete = true
	c.AllowMsgTTL = true
	c.AllowAtomicPublish = true
	c.RePublish = &jetstream.RePublish{Source: CtlPrefix + ">", Destination: WakeCtl + ">"}
	return c
}

// DeadConfig configures the stream of all dead letters of a project. Package store raises its retention when a queue needs that.
func DeadConfig() jetstream.StreamConfig {
	c := baseConfig(DeadStream, "dead.>")
	c.MaxAge = domain.Retention
	c.RePublish = &jetstream.RePublish{Source: "dead.>", Destination: WakeDead + ">", HeadersOnly: true}
	return c
}

// DelayConfig configures the stream of delayed messages. It has no age limit, because retention starts only when a message is due.
func DelayConfig() jetstream.StreamConfig {
	c := baseConfig(DelayStream, "dly.>", "due.>")
	c.AllowMsgTTL = true
	c.AllowMsgSchedules = true
	return c
}

// GroupsConfig configures the stream of a project's journals. A journal logs the state changes of one queue's consumer groups.
func GroupsConfig() jetstream.StreamConfig {
	c := baseConfig(GroupsStream, JournalPrefix+"*")
	c.Discard = jetstream.DiscardNew
	c.AllowRollup = true
	c.AllowAtomicPublish = true
	return c
}
