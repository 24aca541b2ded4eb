package api

import (
	"fmt"
	"time"

	"dms/mapping/domain"
)

type QueueChange struct {
	Description     *string `json:"description,omitzero"`
	RedrivePolicy   *string `json:"redrive_policy,omitzero"` // enable or disable
	MaxConsumeCount *int    `json:"max_consume_count,omitzero"`
	RetentionHours  *int    `json:"retention_hours,omitzero"`
	Keep            *string `json:"keep,omitzero"` // retention or until_consumed
	domain.OptionsChange
}

// NewQueue is the request to create a queue. Only an update can set RetentionHours.
type NewQueue struct {
	Name string  `json:"name"`
	Mode *string `json:"queue_mode,omitzero"`
	QueueChange
}

// QueueList lists queues, newest first.
type QueueList struct {
	Total  int64   `json:"total"`
	Queues []Queue `json:"queues"`
}

// Queue is a queue or a topic.
type Queue struct {
	ID              string  `json:"id"`
	Name            string  `json:"name"`
	Description     *string `json:"description"`
	Mode            string  `json:"queue_mode"`
	Minutes         int64   `json:"reservation"` // the retention period
	CreatedMillis   int64   `json:"created"`
	EffDate         int64   `json:"eff_date"` // the same as CreatedMillis
	MaxSize         int64   `json:"max_msg_size_byte"`
	Messages        int64   `json:"produced_messages"`
	Groups          int64   `json:"group_count"`
	RedrivePolicy   string  `json:"redrive_policy,omitempty"`
	MaxConsumeCount int     `json:"max_consume_count,omitempty"`
	Keep            string  `json:"keep,omitempty"` // absent for the default
	domain.Options

	Kind     string            `json:"kind,omitempty"`          // absent for a topic, and for a REST queue without SQS attributes
	SQS      map[string]string `json:"sqs_attributes,omitzero"` // nil unless the queue is an SQS queue or has SQS attributes
	SNS      map[string]string `json:"sns_attributes,omitzero"` // nil unless the queue is a topic
	Warnings []string          `json:"warnings,omitempty"`
	Grants   []PolicyGrant     `json:"grants,omitempty"`
	Sources  []Ref             `json:"sources,omitempty"`
	// Suspensions is set in the response to a change of the policy.
	Suspensions []Suspension `json:"subscription_changes,omitempty"`

	// With include_sqs:
	URL         string `json:"sqs_url,omitempty"`
	ARN         string `json:"sqs_arn,omitempty"`
	DeadQueue   Ref    `json:"dead_letter_queue,omitzero"`
	DeadSources []Ref  `json:"dead_letter_sources,omitempty"`
}

// The kinds of queues. Creation decides the kind.
const (
	KindREST = "rest"
	KindSQS  = "sqs"
)

// IsSQS reports whether the queue is an SQS queue. Servers up to 0.8.0 report no kind.
func (q Queue) IsSQS() bool { return q.Kind == KindSQS || q.Kind == "" && q.SQS != nil }

func (q Queue) Retention() time.Duration { return time.Duration(q.Minutes) * time.Minute }

type QueueDeletion struct {
	Queues []string `json:"queues"`
}

type DeletedQueues struct {
	Queues []DeletedQueue `json:"queues"`
}

type DeletedQueue struct {
	ID      string `json:"id"`
	Deleted bool   `json:"deleted"`
	Code    string `json:"error_code,omitempty"`
	Message string `json:"error_msg,omitempty"`
}

// AttributesChange is the request to set SQS attributes of a queue, or SNS attributes of a topic.
type AttributesChange struct {
	Attributes map[string]string `json:"attributes,omitzero"`
}

// NewAWSQueue is the request to create an SQS queue or a topic.
type NewAWSQueue struct {
	Name       string            `json:"name"`
	Attributes map[string]string `json:"attributes,omitzero"`
}

// Tag is a tag of a queue. Only a request can omit the value.
type Tag struct {
	Key   string  `json:"key"`
	Value *string `json:"value,omitzero"`
}

type NewTag struct {
	Tag *Tag `json:"tag"`
}

type TagAction struct {
	Action string `json:"action"` // create or delete
	Tags   []Tag  `json:"tags"`
}

type TagList struct {
	Tags []Tag `json:"tags"`
}

// TagValuesList lists the tags of a project's queues.
type TagValuesList struct {
	Tags []TagValues `json:"tags"`
}

type TagValues struct {
	Key    string   `json:"key"`
	Values []string `json:"values"`
}

// TagSearch is the request to find queues by their tags and names.
type TagSearch struct {
	Action  string      `json:"action"` // filter or count
	Limit   *int        `json:"limit,omitzero"`
	Offset  int         `json:"offset,omitzero"`
	All     []TagValues `json:"tags,omitzero"`
	Any     []TagValues `json:"tags_any,omitzero"`
	NotAll  []TagValues `json:"not_tags,omitzero"`
	NotAny  []TagValues `json:"not_tags_any,omitzero"`
	Matches []Tag       `json:"matches,omitzero"`
}

type FoundQueues struct {
	Resources  []FoundQueue `json:"resources,omitzero"` // nil for a count
	TotalCount int64        `json:"total_count"`
}

type FoundQueue struct {
	ID     string  `json:"resource_id"`
	Name   string  `json:"resource_name"`
	Detail *string `json:"resource_detail"` // always null
	Tags   []Tag   `json:"tags"`
}

// TopicList lists topics, newest first. Their names have no prefix.
type TopicList struct {
	Topics []Queue `json:"topics"`
}

// NewSubscription is the request to subscribe either a queue or a URL to a topic.
type NewSubscription struct {
	Queue string `json:"queue,omitzero"` // a name, or the ARN of a queue in any project
	URL   string `json:"url,omitzero"`
	SubscriptionChange
}

type SubscriptionChange struct {
	Attributes      map[string]string `json:"attributes,omitzero"`
	DeadLetterQueue *string           `json:"dead_letter_queue,omitzero"` // like Queue; "" removes it
}

type SubscriptionList struct {
	Subscriptions []GroupSettings `json:"subscriptions"`
}

// PolicyTest describes a request to the access policy of a queue or topic. Omitted fields have the values of the call itself.
type PolicyTest struct {
	Action    string   `json:"action"`
	Account   string   `json:"account,omitzero"`
	Principal string   `json:"principal,omitzero"`
	Roles     []string `json:"roles,omitzero"`
	Source    string   `json:"source,omitzero"`
	SourceIP  string   `json:"source_ip,omitzero"`
	Secure    *bool    `json:"secure_transport,omitzero"`
	Endpoint  string   `json:"endpoint,omitzero"`
}

// PolicyGrant is what an access policy offers to another account.
type PolicyGrant struct {
	Account string   `json:"account"`
	Actions []string `json:"actions"`
	Active  bool     `json:"active"`
}

// Suspension is a subscription or target that a change of a policy suspends or resumes.
type Suspension struct {
	Subscription string `json:"subscription"`
	Suspended    bool   `json:"suspended"`
	Redirected   bool   `json:"redirected,omitzero"`   // its messages go to its dead-letter queue, if that allows the topic
	AwaitsQueue  bool   `json:"awaits_queue,omitzero"` // it is allowed again, but its queue does not admit the topic
	Backlog      int64  `json:"backlog"`
}

func (s Suspension) String() string {
	messages := fmt.Sprintf("%d waiting messages", s.Backlog)
	if s.Backlog == 1 {
		messages = "1 waiting message"
	}
	switch {
	case s.Redirected:
		return fmt.Sprintf("suspend subscription %s, with %s; its dead-letter queue gets them if it allows the topic", s.Subscription, messages)
	case s.AwaitsQueue:
		return fmt.Sprintf("allow subscription %s again, with %s; its queue gets none until the queue's policy allows the topic", s.Subscription, messages)
	case s.Suspended:
		return fmt.Sprintf("suspend subscription %s, and keep its %s", s.Subscription, messages)
	}
	return fmt.Sprintf("resume subscription %s, with %s", s.Subscription, messages)
}

// SharedTopicList lists the subscriptions of a queue to topics of other projects.
type SharedTopicList struct {
	Topics []SharedTopic `json:"topics"`
}

// SharedTopic is a subscription as the project of its queue sees it. Only ARN is known while the topic is Unavailable.
type SharedTopic struct {
	ARN             string            `json:"arn"`
	Unavailable     bool              `json:"unavailable,omitzero"`
	Attributes      map[string]string `json:"attributes,omitzero"`
	DeadLetterQueue string            `json:"dead_letter_queue,omitzero"`
	Backlog         int64             `json:"backlog"`
	Paused          bool              `json:"paused,omitzero"`
	Revoked         bool              `json:"revoked,omitzero"`
	Suspended       bool              `json:"suspended,omitzero"` // a grant of the topic or of the queue is missing
	Status          *TargetStatus     `json:"status,omitzero"`
}

type PolicyResult struct {
	Denied     bool              `json:"denied"`
	Statement  string            `json:"statement,omitzero"` // that denies the request
	Action     string            `json:"action"`
	Principal  string            `json:"principal"`
	Statements []PolicyStatement `json:"statements"`
}

type PolicyStatement struct {
	Name    string `json:"name"`
	Effect  string `json:"effect"`
	Applies bool   `json:"applies"`
	Reason  string `json:"reason,omitzero"` // why it does not apply
}
