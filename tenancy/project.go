package tenancy

import (
	"cmp"
	"errors"
	"fmt"
	"time"
)

// ProjectID is 32 lower-case hexadecimal digits. All data of a project is stored and looked up under its ID.
type ProjectID string

func ParseProjectID(s string) (ProjectID, error) {
	if len(s) != 32 {
		return "", fmt.Errorf("%w: expected 32 hexadecimal digits, got %d characters", ErrBadProjectID, len(s))
	}
	for i := range len(s) {
		if c := s[i]; (c < '0' || c > '9') && (c < 'a' || c > 'f') {
			return "", fmt.Errorf("%w: character %d is not a lower-case hexadecimal digit", ErrBadProjectID, i+1)
		}
	}
	return ProjectID(s), nil
}

// Control stands for the service's own account. It is no valid id of a project, so no caller can be admitted to it.
const Control ProjectID = "control"

// Layout is the version of a project's storage. If it is raised, nodes provision all projects again when they start.
const Layout = 2

type Project struct {
	ID     ProjectID
	Name   string // as the identity provider or the operator names it; may be empty
	Limits Limits
	// BoundOnly admits only callers whose credentials are bound to a certificate.
	BoundOnly bool
	// PubSub is set, permanently, before the project stores its first topic, filter, target or delivery policy.
	PubSub bool
	// Frozen rejects all callers, and stops all work of the project except expiry.
	Frozen bool
	// Held keeps the project from calling HTTP targets, SNS subscriptions over HTTP and alarm webhooks.
	Held bool
	// Move is empty unless a move between clusters keeps the project frozen.
	Move MoveState
}

// Label returns the project's name, or its ID if it has none.
func (p Project) Label() string { return cmp.Or(p.Name, string(p.ID)) }

// MoveState is the role of a frozen project in a move between clusters.
type MoveState string

const (
	MoveOutgoing MoveState = "outgoing" // the source; the move can still be abandoned
	MoveDone     MoveState = "moved"    // the source, after it has been handed over to its copy
	MoveIncoming MoveState = "incoming" // the copy, until the move activates it
)

// Limits are a project's quotas. They are checked before anything is stored.
type Limits struct {
	Queues         int   // queues at one time, 0 to MaxQueues
	GroupsPerQueue int   // consumer groups of one queue, 1 to 100
	StoredBytes    int64 // payload and headers of all stored messages, counted once, not per replica

	Topics                OptionalLimit // see TopicLimit
	SubscriptionsPerTopic OptionalLimit // see SubscriptionLimit
	Alarms                int           // up to MaxQueues; 0 leaves the limit to the node's configuration

	// The rate quotas limit the project's sends on all nodes together. 0 means no quota.
	RequestsPerSecond int
	BytesPerSecond    int64
}

// The ranges of the rate quotas.
const (
	maxRequestsPerSecond = 1_000_000
	minBytesPerSecond    = 1 << 10
)

// MaxQueues is the highest queue limit of a project.
const MaxQueues = 5000

// NoRoomError is an ErrNoRoom that gives operators the sizes and the remedy.
type NoRoomError struct{ Detail string }

func (e *NoRoomError) Error() string { return ErrNoRoom.Error() + ": " + e.Detail }
func (e *NoRoomError) Unwrap() error { return ErrNoRoom }

// DefaultLimits returns the published limits of the service. A node with a small disk lowers StoredBytes.
func DefaultLimits() Limits {
	return Limits{Queues: 1000, GroupsPerQueue: 20, StoredBytes: 10 << 30}
}

// AuditBytes is the size of a project's audit trail. It does not count towards the project's quota.
const AuditBytes = 64 << 20

// Footprint returns the bytes that the project's account may hold, not counting replicas: the quota, the audit trail, and a reserve for
// records, dead letters and acknowledgements once the quota is used up.
func (l Limits) Footprint() int64 {
	return l.StoredBytes + max(l.StoredBytes/10, 64<<20) + AuditBytes
}

// Validate returns the first limit that is out of range.
func (l Limits) Validate() error {
	switch {
	case l.Queues < 0 || l.Queues > MaxQueues:
		return fmt.Errorf("the queue limit is %d, expected 0 to %d", l.Queues, MaxQueues)
	case l.GroupsPerQueue < 1 || l.GroupsPerQueue > 100:
		return fmt.Errorf("limit of groups per queue is %d, expected 1 to 100", l.GroupsPerQueue)
	case l.Alarms < 0 || l.Alarms > MaxQueues:
		return fmt.Errorf("the alarm limit is %d, expected 1 to %d, or 0 for the default", l.Alarms, MaxQueues)
	case l.RequestsPerSecond < 0 || l.RequestsPerSecond > maxRequestsPerSecond:
		return fmt.Errorf("the quota of requests per second is %d, expected 1 to %d, or 0 for none", l.RequestsPerSecond, maxRequestsPerSecond)
	case l.BytesPerSecond != 0 && l.BytesPerSecond < minBytesPerSecond:
		return fmt.Errorf("the quota of bytes per second is %d, expected at least %d, or 0 for none", l.BytesPerSecond, minBytesPerSecond)
	case l.StoredBytes < 1<<20:
		return fmt.Errorf("limit of stored bytes is %d, expected at least %d", l.StoredBytes, 1<<20)
	}
	return l.validateTopics()
}

var (
	ErrBadProjectID    = errors.New("malformed project id")
	ErrNoProject       = errors.New("no such project")
	ErrExists          = errors.New("the project exists")
	ErrNoRoom          = errors.New("not enough disk space for the project's quota")
	ErrFrozen          = errors.New("the project is frozen")
	ErrUnauthenticated = errors.New("not authenticated")
	ErrExpired         = errors.New("credential expired")
	// ErrUnavailable means that no decision is possible now, as without a provider's keys or the project's storage. A retry may succeed.
	ErrUnavailable = errors.New("temporarily unavailable")
)

// Defaults and ranges of the limits on topics and subscriptions.
const (
	// MaxTopics is the default number of topics that a project may have in addition to its queues.
	MaxTopics = 500
	// HighestTopicLimit is the highest topic limit that an operator can set.
	HighestTopicLimit = 5000

	// DefaultSubscriptionsPerTopic also applies to the groups with a target of one queue.
	DefaultSubscriptionsPerTopic = 100
	// HighestSubscriptionLimit is the highest limit of subscriptions per topic that an operator can set.
	HighestSubscriptionLimit = 200
)

// OptionalLimit encodes a limit so that its zero value means the default. Projects and backups that predate a limit therefore have
// its default, and equal limits compare equal. Use the methods of Limits to read and set one.
type OptionalLimit int

// noneAllowed encodes a limit of zero. Lower values encode negative limits, which Validate rejects.
const noneAllowed OptionalLimit = -1

func encodeLimit(n, byDefault int) OptionalLimit {
	switch {
	case n == byDefault:
		return 0
	case n <= 0:
		return OptionalLimit(n) + noneAllowed
	}
	return OptionalLimit(n)
}

func (o OptionalLimit) decode(byDefault int) int {
	switch {
	case o == 0:
		return byDefault
	case o < 0:
		return int(o - noneAllowed)
	}
	return int(o)
}

func (l Limits) TopicLimit() int { return l.Topics.decode(MaxTopics) }

// AllowedTopics returns how many topics the project may have. A project that may have no queues gets no topics either.
func (l Limits) AllowedTopics() int {
	if l.Queues == 0 {
		return 0
	}
	return l.TopicLimit()
}

// SubscriptionLimit returns how many groups with a target, including subscriptions, one topic or queue may have.
func (l Limits) SubscriptionLimit() int {
	return l.SubscriptionsPerTopic.decode(DefaultSubscriptionsPerTopic)
}

// WithTopics returns the limits with the given numbers of topics, and of subscriptions per topic.
func (l Limits) WithTopics(topics, subscriptionsPerTopic int) Limits {
	l.Topics = encodeLimit(topics, MaxTopics)
	l.SubscriptionsPerTopic = encodeLimit(subscriptionsPerTopic, DefaultSubscriptionsPerTopic)
	return l
}

func (l Limits) validateTopics() error {
	if n := l.TopicLimit(); n < 0 || n > HighestTopicLimit {
		return fmt.Errorf("the topic limit is %d, expected 0 to %d", n, HighestTopicLimit)
	}
	if n := l.SubscriptionLimit(); n < 0 || n > HighestSubscriptionLimit {
		return fmt.Errorf("the limit of subscriptions per topic is %d, expected 0 to %d", n, HighestSubscriptionLimit)
	}
	return nil
}

// RetryWindow is for how long the retry of a request gets the project or the secret that the request has created.
const RetryWindow = 2 * time.Minute
