package snstopic

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"dms/facade/aws/awserr"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
)

// Topic attributes.
const (
	FifoTopic        = "FifoTopic"
	contentDedupe    = "ContentBasedDeduplication"
	throughputScope  = "FifoThroughputScope"
	deliveryPolicy   = "DeliveryPolicy"
	signatureVersion = "SignatureVersion"
)

// A topic's attributes are stored with a prefix among the SQS attributes of its queue. The region keeps that map non-empty.
const (
	storedPrefix = "sns."
	storedRegion = storedPrefix + "Region"
)

// messageSizes limits the bytes of a message with its attributes, and of a batch.
var messageSizes = &numberRange{least: 1 << 10, most: 1 << 20, byDefault: 256 << 10}

var byteLimits = &numberRange{most: domain.HighestMaxBytes}

// MaxPolicy limits the bytes of an access policy.
const MaxPolicy = 30 << 10

var topicRules = func() rules {
	all := rules{
		FifoTopic:                   boolean,
		contentDedupe:               boolean,
		throughputScope:             {choices: []string{"Topic", "MessageGroup"}},
		sqsqueue.Policy:             {object: true, maxBytes: MaxPolicy},
		deliveryPolicy:              {object: true},
		sqsqueue.MaximumMessageSize: {numbers: messageSizes},
		sqsqueue.MaxBytes:           {numbers: byteLimits},
		"DisplayName":               {},
		"KmsMasterKeyId":            {},
		signatureVersion:            {choices: []string{"1", "2"}},
		"TracingConfig":             {choices: []string{"PassThrough", "Active"}},
		"ArchivePolicy":             {object: true, unsupported: true},
		"DataProtectionPolicy":      {object: true, unsupported: true},
	}
	for _, protocol := range []string{"Application", "Firehose", "HTTP", "Lambda", "SQS"} {
		all[protocol+"SuccessFeedbackRoleArn"] = rule{}
		all[protocol+"FailureFeedbackRoleArn"] = rule{}
		all[protocol+"SuccessFeedbackSampleRate"] = rule{maxBytes: len("100")}
	}
	return all
}()

// Topic is the configuration of a topic.
type Topic struct {
	Name       string
	Region     string            // in which it was created
	Attributes map[string]string // that clients have set, except FifoTopic, which follows from the name
}

// NewTopic validates the parameters of CreateTopic.
func NewTopic(name, region string, attributes map[string]string) (Topic, error) {
	if !validName(name) {
		return Topic{}, awserr.Invalid("Name", "a topic name has 1 to %d letters, digits, hyphens or underscores, and may end in .fifo", maxName)
	}
	return Topic{Name: name, Region: region}.With(attributes)
}

// TopicOf returns the topic that a queue stores.
func TopicOf(q domain.NewQueue) Topic {
	t := Topic{Name: strings.TrimPrefix(q.Name, domain.TopicPrefix), Region: q.SQS[storedRegion], Attributes: make(map[string]string)}
	for key, value := range q.SQS {
		if name, ok := strings.CutPrefix(key, storedPrefix); ok && key != storedRegion {
			t.Attributes[name] = value
		}
	}
	if q.MaxBytes != 0 {
		t.Attributes[sqsqueue.MaxBytes] = strconv.FormatInt(q.MaxBytes, 10)
	}
	return t
}

// MaxBytes returns the limit of the topic's queue.
func (t Topic) MaxBytes() int64 { return int64(byteLimits.of(t.Attributes[sqsqueue.MaxBytes])) }

// FIFO reports whether the topic orders and deduplicates messages.
func (t Topic) FIFO() bool { return isFIFO(t.Name) }

// MaxMessageSize limits the bytes of a message with its attributes, and of a batch.
func (t Topic) MaxMessageSize() int {
	return messageSizes.of(t.Attributes[sqsqueue.MaximumMessageSize])
}

// DeduplicatesContent reports whether a message without a deduplication ID gets the digest of its body.
func (t Topic) DeduplicatesContent() bool { return t.Attributes[contentDedupe] == "true" }

// DeduplicatesPerGroup reports whether equal deduplication IDs in different message groups are different messages.
func (t Topic) DeduplicatesPerGroup() bool { return t.Attributes[throughputScope] == "MessageGroup" }

// Queue returns the queue to create for the topic.
func (t Topic) Queue() domain.NewQueue {
	q := domain.NewQueue{Name: domain.TopicPrefix + t.Name, Mode: domain.Normal, Keep: domain.KeepUnread, KeepFor: domain.MaxRetention, SQS: t.Stored(nil), MaxBytes: t.MaxBytes()}
	if t.FIFO() {
		q.Mode = domain.FIFO
	}
	return q
}

// Stored returns the attributes of the topic's queue. It keeps the entries of previous that do not belong to SNS.
func (t Topic) Stored(previous map[string]string) map[string]string {
	stored := map[string]string{storedRegion: t.Region}
	for key, value := range previous {
		if !strings.HasPrefix(key, storedPrefix) {
			stored[key] = value
		}
	}
	for name, value := range t.Attributes {
		stored[storedPrefix+name] = value
	}
	delete(stored, storedPrefix+sqsqueue.MaxBytes) // a setting of the queue
	return stored
}

// With returns the topic with changed attributes. An empty value removes one.
func (t Topic) With(changes map[string]string) (Topic, error) {
	next, err := topicRules.apply(t.Attributes, changes)
	switch {
	case err != nil:
		return Topic{}, err
	case next[FifoTopic] != "" && next[FifoTopic] != strconv.FormatBool(t.FIFO()):
		return Topic{}, ErrFIFOName
	case !t.FIFO() && (next[contentDedupe] == "true" || next[throughputScope] != ""):
		return Topic{}, awserr.Invalid("Attributes", "%s and %s are valid only for FIFO topics", contentDedupe, throughputScope)
	}
	if next[deliveryPolicy] != t.Attributes[deliveryPolicy] {
		if _, err := parseTopicPolicy(next[deliveryPolicy]); err != nil {
			return Topic{}, err
		}
	}
	if delete(next, FifoTopic); next[sqsqueue.MaxBytes] == "0" {
		delete(next, sqsqueue.MaxBytes)
	}
	t.Attributes = next
	return t, nil
}

// ErrFIFOName rejects a FifoTopic attribute that contradicts the name.
var ErrFIFOName = awserr.Invalid(FifoTopic, "must be true if and only if the topic name ends in .fifo")

// Differences returns the names of the attributes in which two topics differ.
func (t Topic) Differences(other Topic) []string {
	return topicRules.differences(t.Attributes, other.Attributes)
}

// InheritedDifferences returns the Differences that subscriptions inherit.
func (t Topic) InheritedDifferences(other Topic) []string {
	return slices.DeleteFunc(t.Differences(other), func(name string) bool { return name != deliveryPolicy && name != signatureVersion })
}

// Inherits reports whether one of a topic's InheritedDifferences can affect the subscription. Queues can get signed messages too.
func (s Subscription) Inherits(attribute string) bool {
	return s.IsHTTP() || attribute == signatureVersion
}

const defaultPolicy = `{"Version":"2008-10-17","Id":"__default_policy_ID","Statement":[{"Sid":"__default_statement_ID","Effect":"Allow",` +
	`"Principal":{"AWS":"*"},"Action":["SNS:GetTopicAttributes","SNS:SetTopicAttributes","SNS:AddPermission","SNS:RemovePermission",` +
	`"SNS:DeleteTopic","SNS:Subscribe","SNS:ListSubscriptionsByTopic","SNS:Publish"],"Resource":%q,` +
	`"Condition":{"StringEquals":{"AWS:SourceOwner":%q}}}]}`

// Policy returns the access policy. The default one restricts nothing.
func (t Topic) Policy(arn ARN) string {
	return cmp.Or(t.Attributes[sqsqueue.Policy], fmt.Sprintf(defaultPolicy, arn, arn.Account))
}

// Describe returns the result of GetTopicAttributes.
func (t Topic) Describe(arn ARN, confirmed, pending int) map[string]string {
	all := map[string]string{
		"TopicArn": arn.String(), "Owner": arn.Account, "DisplayName": "", sqsqueue.Policy: t.Policy(arn),
		"SubscriptionsConfirmed": strconv.Itoa(confirmed), "SubscriptionsPending": strconv.Itoa(pending), "SubscriptionsDeleted": "0",
		"EffectiveDeliveryPolicy": t.effectiveDeliveryPolicy(),
	}
	if t.FIFO() {
		all[FifoTopic], all[contentDedupe] = "true", "false"
	}
	maps.Copy(all, t.Attributes)
	return all
}
