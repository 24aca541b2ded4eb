package domain

import (
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"dms/tenancy/base/errcode"
)

// Mode says in which order a queue delivers.
type Mode string

const (
	Normal Mode = "NORMAL" // best-effort order, parallel consumers inside a group
	FIFO   Mode = "FIFO"   // strict order, one batch outstanding per group
)

// Published limits of queues.
const (
	Retention      = 72 * time.Hour // how long a message is kept, counted from its visibility
	MinRetention   = time.Hour      // the least and the most that a queue can be changed to
	MaxRetention   = 14 * 24 * time.Hour
	MaxMessageSize = 524288 // bytes of one send and of one delivered batch
	maxNameLen     = 64
	maxGroupName   = 32
	maxDescription = 160
	maxConsume     = 100
)

// NewQueue is what a tenant chooses for a new queue. Name and mode never change.
type NewQueue struct {
	Name        string
	Description *string // nil if none was ever given, which is not the same as ""
	Mode        Mode
	// MaxConsumeCount is how often a message may fail in a group before it is dead-lettered, 1 to 100; 0 means never.
	MaxConsumeCount int
	Keep            Keep
	KeepFor         time.Duration // 0 is Retention
	Options
	// SQS has the attributes exactly as SQS clients have set them, and is nil for other queues. Names that start with "dms." are internal.
	SQS map[string]string
	// Owner is that of the definitions file that has created or adopted the queue, or "".
	Owner string
}

// Limits and naming of SQS queues.
const (
	sqsNameLen = 80
	sqsFIFO    = ".fifo"
	sqsConsume = 1000
)

// SQSChange is what an SQS client changes of a queue. nil changes nothing.
type SQSChange struct {
	Attributes      map[string]string // all of them
	MaxConsumeCount *int
	Retention       *time.Duration
	OptionsChange
}

// Keep is how long a queue keeps messages.
type Keep string

const (
	KeepRetained Keep = ""               // for the time of its retention
	KeepUnread   Keep = "until_consumed" // and at most until all groups have settled them
)

func (k Keep) validate() error {
	if k != KeepRetained && k != KeepUnread {
		return errcode.Errorf(errcode.BadManageBody, `keep must be "retention" or "until_consumed"`)
	}
	return nil
}

// DeadLetters reports whether messages become dead letters after MaxConsumeCount failures.
func (q NewQueue) DeadLetters() bool { return q.MaxConsumeCount > 0 }

func (q NewQueue) Validate() error {
	if err := validateOptions(q.Options); err != nil {
		return err
	}
	if q.SQS != nil {
		return q.validateSQS()
	}
	if n := len(q.Name); n < 1 || n > maxNameLen {
		return errcode.Errorf(errcode.BadQueueName, "the queue name must have 1 to 64 characters")
	}
	if !plainName(q.Name) {
		return errcode.Errorf(errcode.BadNameChars, "the name may contain only letters, digits, hyphens and underscores")
	}
	if q.Mode != Normal && q.Mode != FIFO {
		return errcode.Errorf(errcode.BadManageBody, "queue_mode must be NORMAL or FIFO")
	}
	if err := validateDescription(q.Description); err != nil {
		return err
	}
	if q.MaxConsumeCount < 0 || q.MaxConsumeCount > maxConsume {
		return errcode.Errorf(errcode.BadMaxConsume, "max_consume_count must be 1 to 100")
	}
	return q.Keep.validate()
}

// validateSQS is Validate for a queue of an SQS client. It may have a longer name, which ends in .fifo if the queue is one.
func (q NewQueue) validateSQS() error {
	name, fifo := strings.CutSuffix(q.Name, sqsFIFO)
	name, topic := strings.CutPrefix(name, TopicPrefix)
	switch {
	case topic && (len(q.Name) > len(TopicPrefix)+maxTopicName || name == ""):
		return errcode.Errorf(errcode.BadQueueName, "the topic name must have 1 to %d characters", maxTopicName)
	case !topic && (len(q.Name) > sqsNameLen || name == ""):
		return errcode.Errorf(errcode.BadQueueName, "the queue name must have 1 to %d characters", sqsNameLen)
	case fifo != (q.Mode == FIFO):
		return errcode.Errorf(errcode.BadNameChars, "the name of an SQS queue must end in %q if and only if it is a FIFO queue", sqsFIFO)
	case !plainName(name):
		return &errcode.Error{Code: errcode.BadNameChars}
	case q.MaxConsumeCount < 0 || q.MaxConsumeCount > sqsConsume:
		return &errcode.Error{Code: errcode.BadMaxConsume}
	}
	return q.Keep.validate()
}

func validateDescription(d *string) error {
	if d == nil {
		return nil
	}
	if utf8.RuneCountInString(*d) > maxDescription {
		return errcode.Errorf(errcode.BadDescription, "the description must have at most 160 characters")
	}
	if strings.ContainsAny(*d, "<>") {
		return errcode.Errorf(errcode.BadDescChars, "the description must not contain < or >")
	}
	return nil
}

// QueueChange is what to change about a queue. nil changes nothing.
type QueueChange struct {
	Description     *string
	MaxConsumeCount *int           // 0 to 100; 0 means no dead letters from now on
	Retention       *time.Duration // whole hours, MinRetention to MaxRetention
	Keep            *Keep
	OptionsChange
}

func (c QueueChange) Validate() error {
	if c == (QueueChange{}) {
		return errEmptyChange()
	}
	if c.Keep != nil {
		if err := c.Keep.validate(); err != nil {
			return err
		}
	}
	if err := validateDescription(c.Description); err != nil {
		return err
	}
	if n := c.MaxConsumeCount; n != nil && (*n < 0 || *n > maxConsume) {
		return errcode.Errorf(errcode.BadMaxConsume, "max_consume_count must be 1 to 100")
	}
	if r := c.Retention; r != nil && (*r < MinRetention || *r > MaxRetention || *r%time.Hour != 0) {
		return errcode.Errorf(errcode.BadRetention, "retention_hours must be a whole number from %d to %d (14d)", MinRetention/time.Hour, MaxRetention/time.Hour)
	}
	return validateOptions(c.ApplyTo(Options{}))
}

func errEmptyChange() error {
	names := []string{"description", "redrive_policy", "max_consume_count", "retention_hours", "keep"}
	for _, option := range AllOptions {
		names = append(names, option.Name)
	}
	last := len(names) - 1
	return errcode.Errorf(errcode.BadManageBody, "the update is empty: set %s or %s", strings.Join(names[:last], ", "), names[last])
}

// Purge is a request to remove messages.
type Purge struct {
	Source Source  // InQueue, InBacklog, InDead or InDelay
	Group  GroupID // needed for InBacklog; for InDead "" means all groups
	DryRun bool    // only say how much it would be
	// Sequences are the dead letters of the group or the holder that are removed; none means all.
	Sequences []uint64
	IDs       []MessageID // instead of Sequences
	Cause     string      // if set, only dead letters with this cause; see CauseOf
	Filter    string      // if set, only dead letters for which this CEL expression is true
	Holder    *Holder     // for InDead: its dead letters are removed, instead of those that the groups store

	QueueSequences bool // see Search
	Acknowledge    bool // with Holder: a consumer has processed the dead letters, so they count as acknowledged instead of skipped
}

// Purged is the result of a purge of selected dead letters.
type Purged struct {
	Messages int64
	InFlight int64 // selected and not removed, because they are in flight or follow such a one with the same FIFO key
}

// Search returns the conditions on the dead letters' contents.
func (p Purge) Search() Search {
	return Search{Filter: p.Filter, QueueSequences: p.QueueSequences}.Where("cause", p.Cause)
}

// Selective reports whether the purge applies to only some dead letters of a place.
func (p Purge) Selective() bool { return len(p.Sequences) > 0 || len(p.IDs) > 0 || !p.Search().Empty() }

func (p Purge) Validate() error {
	if p.Selective() && p.Source != InDead {
		return errcode.Errorf(errcode.BadManageBody, `sequences, message_ids, cause and filter require source "dead_letters"`)
	}
	if err := validateChosen(p.Sequences, p.IDs); err != nil {
		return err
	}
	switch p.Source {
	case InQueue, InDelay:
		if p.Group != "" {
			return errcode.Errorf(errcode.BadManageBody, "group_id is not allowed with source %q", p.Source)
		}
	case InBacklog:
		if p.Group == "" {
			return errcode.Errorf(errcode.BadManageBody, "group_id is required with source %q", p.Source)
		}
	case InDead:
	default:
		return errcode.Errorf(errcode.BadManageBody, `source must be "queue", "backlog", "dead_letters" or "delayed"`)
	}
	return nil
}

// Position is where a group goes on reading.
type Position struct {
	To       PositionKind
	Time     time.Time // for AtTime: the first message that became visible then or later
	Sequence uint64    // for AtSequence: the first message to read, 1 or more
}

// PositionKind says how a position is given.
type PositionKind string

const (
	AtBegin    PositionKind = "begin" // the oldest message that is retained
	AtEnd      PositionKind = "end"   // behind the newest
	AtTime     PositionKind = "time"
	AtSequence PositionKind = "sequence"
)

func (p Position) Validate() error {
	switch p.To {
	case AtBegin, AtEnd:
	case AtTime:
		if p.Time.IsZero() {
			return errcode.Errorf(errcode.BadManageBody, `time is required for position "time"`)
		}
	case AtSequence:
		if p.Sequence == 0 {
			return errcode.Errorf(errcode.BadManageBody, `sequence (1 or more) is required for position "sequence"`)
		}
	default:
		return errcode.Errorf(errcode.BadManageBody, `the field "to" must be "begin", "end", "time" or "sequence"`)
	}
	if p.To != AtTime && !p.Time.IsZero() || p.To != AtSequence && p.Sequence != 0 {
		return errcode.Errorf(errcode.BadManageBody, `time is only valid for position "time", and sequence for position "sequence"`)
	}
	return nil
}

// Move says what a move of a group has done, or would do.
type Move struct {
	From     uint64 // the first message that was not settled before
	To       uint64 // the first message that is read next
	Skipped  int64  // messages not settled that will not be delivered
	Repeated int64  // messages settled before that will be delivered again
	// Exact is false if messages behind one in flight were settled. Then the counts are only rough.
	Exact bool
}

// Queue is an existing queue.
type Queue struct {
	NewQueue
	Ref     QueueRef
	Created time.Time
	// Retention is how long messages are kept, counted from when they become visible.
	Retention time.Duration
	Messages  int64 // retained messages, delayed ones not counted
	Groups    int   // consumer groups
}

// Configuration is a queue with its groups and tags, which are unknown if it is Unreadable.
type Configuration struct {
	Queue      Queue
	Groups     []Group
	SQSGroup   GroupID
	Tags       []Tag
	Unreadable bool
	// HasSharedTopics is set if the queue may be subscribed to topics of other projects.
	HasSharedTopics bool
}

// SendDelay returns the delay of a message that is sent without its own. It is 0 for a FIFO queue, whose coordinator applies
// DelaySeconds to all messages when it reads them, so that they keep their order.
func (q Queue) SendDelay() time.Duration {
	text := q.SQS[SQSDelay]
	if text == "" || q.Mode == FIFO {
		return 0
	}
	seconds, _ := strconv.Atoi(text) // it was validated when it was set
	return time.Duration(seconds) * time.Second
}

func plainName(s string) bool {
	return !strings.ContainsFunc(s, func(c rune) bool {
		return !(c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '-' || c == '_')
	})
}
