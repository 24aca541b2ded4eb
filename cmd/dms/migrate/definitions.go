package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"dms/facade/aws/awserr"
	"dms/facade/definitions"
	"dms/facade/service/snstopic"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/arn"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	snstypes "github.com/aws/aws-sdk-go-v2/service/sns/types"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

// derived are the attributes that describe an object instead of configuring it, or that follow from its name.
var derived = strings.Fields(`QueueArn CreatedTimestamp LastModifiedTimestamp FifoQueue FifoTopic TopicArn Owner SubscriptionsConfirmed
	SubscriptionsPending SubscriptionsDeleted EffectiveDeliveryPolicy BeginningArchiveTime SubscriptionArn SubscriptionPrincipal Protocol
	Endpoint PendingConfirmation ConfirmationWasAuthenticated ReplayStatus DMS.Groups`)

type translator struct {
	*Source
	account    string          // of the project
	queueNames []string        // of the whole source
	unreadable map[string]bool // the names of the selected queues that the file lacks

	mu        sync.Mutex
	omitted   []string
	encrypted map[arn.ARN]bool
}

// Definitions describes the matching queues and topics for the account's project. File.Omitted lists the settings that cannot be
// translated, and the objects that cannot be read.
func (s *Source) Definitions(ctx context.Context, patterns []string, account string) (f definitions.File, _ error) {
	queues, names, err := s.queues(ctx, patterns)
	if err != nil {
		return f, err
	}
	t := &translator{Source: s, account: account, queueNames: names, unreadable: make(map[string]bool), encrypted: make(map[arn.ARN]bool)}
	topics := slices.DeleteFunc(t.listTopics(ctx), func(topic arn.ARN) bool {
		names = append(names, topic.Resource)
		return !selects(patterns, topic.Resource)
	})
	if err := cmp.Or(ctx.Err(), s.checkPatterns(patterns, names)); err != nil {
		return f, err
	}
	queues = slices.DeleteFunc(queues, func(q *queue) bool {
		if q.unreadable != nil {
			t.unreadable[q.name] = true
			t.omitUnreadable(fmt.Sprintf("queue %q", q.name), q.unreadable)
		}
		return q.unreadable != nil
	})
	f = definitions.File{Format: 2, Queues: make([]definitions.Queue, len(queues)), Topics: make([]definitions.Topic, len(topics)), Alarms: []definitions.Alarm{}}
	err = each(ctx, len(queues)+len(topics), func(ctx context.Context, i int) error {
		if n := i - len(queues); n >= 0 {
			t.topic(ctx, topics[n], &f.Topics[n])
		} else {
			t.queue(ctx, queues[i], &f.Queues[i])
		}
		return ctx.Err()
	})
	if err != nil {
		return f, err
	}
	f.Topics = slices.DeleteFunc(f.Topics, func(d definitions.Topic) bool { return d.Name == "" })
	if len(t.encrypted) > 0 {
		t.omit("queues and topics with encryption (%d): DMS encrypts a whole cluster or nothing; ask the operator", len(t.encrypted))
	}
	f.Omitted = slices.Sorted(slices.Values(t.omitted))
	if len(f.Queues)+len(f.Topics) == 0 {
		return f, fmt.Errorf("no queue or topic could be read at %s: %s", s, f.Omitted[0])
	}
	return f, nil
}

func (t *translator) omitUnreadable(object string, err error) {
	t.omit("%s, which cannot be read: %v", object, err)
}

func (t *translator) omit(format string, args ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.omitted = append(t.omitted, fmt.Sprintf(format, args...))
}

// settings returns the attributes of an object that differ from the defaults and pass check. owner is its queue or topic.
func (t *translator) settings(object string, owner arn.ARN, given, defaults map[string]string, check func(sqsqueue.Attributes) error) sqsqueue.Attributes {
	kept := sqsqueue.Attributes{}
	for _, name := range slices.Sorted(maps.Keys(given)) { // an attribute is checked after those that it depends on
		value := given[name]
		switch {
		case value == "", slices.Contains(derived, name), sqsqueue.Counts(name), name == sqsqueue.RedrivePolicy, name == "KmsDataKeyReusePeriodSeconds":
			continue
		case name == "KmsMasterKeyId", name == "SqsManagedSseEnabled":
			if t.mu.Lock(); value != "false" {
				t.encrypted[owner] = true
			}
			t.mu.Unlock()
			continue
		case strings.HasSuffix(name, "RoleArn"):
			t.omit("%s: %s, because DMS has no IAM roles", object, name)
			continue
		case name == sqsqueue.Policy:
			value = t.policy(object, owner, value)
		case name == sqsqueue.RedriveAllowPolicy:
			value = t.rewrite(value, owner)
		}
		if value == "" || value == defaults[name] || name == sqsqueue.Policy && sqsqueue.SamePolicy(value, defaults[name]) {
			continue
		}
		kept[name] = value
		if err := check(kept); err != nil {
			delete(kept, name)
			t.omit("%s: %s: %s", object, name, reason(err))
		}
	}
	return kept
}

func reason(err error) string {
	if e, ok := errors.AsType[*awserr.Error](err); ok {
		return e.Message
	}
	return err.Error()
}

// queueName returns "" for a link to a queue outside the source, whose name would mean another queue in the project.
func (t *translator) queueName(link string, owner arn.ARN, queueARN string) string {
	a, _ := arn.Parse(queueARN)
	endpoint := aws.ToString(t.sqs.Options().BaseEndpoint)
	if t.unreadable[a.Resource] {
		t.omit("%s %s, because that queue cannot be read", link, queueARN)
		return ""
	}
	anyRegion := endpoint != "" && !strings.Contains(endpoint, ".amazonaws.") // DMS and emulators ignore the region of an ARN
	if a.Service == "sqs" && a.AccountID == owner.AccountID && (a.Region == owner.Region || anyRegion) && slices.Contains(t.queueNames, a.Resource) {
		return a.Resource
	}
	t.omit("%s %s, which is not a queue of this account and region", link, queueARN)
	return ""
}

func (t *translator) queue(ctx context.Context, q *queue, d *definitions.Queue) {
	object, base := fmt.Sprintf("queue %q", q.name), sqsqueue.Attributes{}
	if q.fifo() {
		base[sqsqueue.FifoQueue] = "true"
	}
	d.Name = q.name
	if tags, err := t.sqs.ListQueueTags(ctx, &sqs.ListQueueTagsInput{QueueUrl: &q.url}); err != nil {
		t.omitUnreadable(object+": the tags", err)
	} else {
		d.Tags = tags.Tags
	}
	d.SQSAttributes = t.settings(object, q.arn, q.attributes, base.All(nil), func(a sqsqueue.Attributes) error {
		_, err := base.Set(a, false)
		return err
	})
	if d.SQSAttributes[sqsqueue.RetentionPeriod] == "" { // a queue without attributes would be a REST queue
		d.SQSAttributes[sqsqueue.RetentionPeriod] = strconv.Itoa(base.Number(sqsqueue.RetentionPeriod))
	}
	for _, g := range q.attributes.UnreachedGroups() {
		if !g.SQS {
			t.omit(`%s: consumer group %q (backlog: %d, dead letters: %d), because SQS has no groups; "dms export" at the source includes it`,
				object, g.Name, g.Backlog, g.DeadLetters)
		}
	}
	if r := q.attributes.Redrive(); r.Target != "" {
		if d.DeadLetterQueue = t.queueName(object+": the dead-letter queue", q.arn, r.Target); d.DeadLetterQueue != "" {
			d.MaxConsumeCount = new(cmp.Or(int(r.MaxReceiveCount), 10)) // the default of SQS
		}
	}
}

// listTopics returns all topics that the source lists, in name order.
func (t *translator) listTopics(ctx context.Context) (all []arn.ARN) {
	for pages := sns.NewListTopicsPaginator(t.sns, &sns.ListTopicsInput{}); pages.HasMorePages(); {
		page, err := pages.NextPage(ctx)
		if e, ok := errors.AsType[*awshttp.ResponseError](err); ok && all == nil && !transient(err) && e.HTTPStatusCode() >= http.StatusBadRequest {
			t.omit("all topics, because the source has no SNS or denies it: %v", e.Err)
			return nil
		} else if err != nil {
			t.omitUnreadable(fmt.Sprintf("the list of topics after the first %d", len(all)), err)
			break
		}
		for _, topic := range page.Topics {
			a, err := arn.Parse(aws.ToString(topic.TopicArn))
			if err != nil {
				t.omitUnreadable(fmt.Sprintf("topic %q", aws.ToString(topic.TopicArn)), err)
				continue
			}
			all = append(all, a)
		}
	}
	slices.SortFunc(all, func(a, b arn.ARN) int { return cmp.Compare(a.Resource, b.Resource) })
	return all
}

// topic leaves d empty if the topic's attributes cannot be read. Without its policy, the topic could admit more callers.
func (t *translator) topic(ctx context.Context, topic arn.ARN, d *definitions.Topic) {
	id, object := new(topic.String()), fmt.Sprintf("topic %q", topic.Resource)
	described, err := t.sns.GetTopicAttributes(ctx, &sns.GetTopicAttributesInput{TopicArn: id})
	if err != nil {
		t.omitUnreadable(object, err)
		return
	}
	d.Name = topic.Resource
	if tags, err := t.sns.ListTagsForResource(ctx, &sns.ListTagsForResourceInput{ResourceArn: id}); err != nil {
		t.omitUnreadable(object+": the tags", err)
	} else {
		d.Tags = sqsqueue.Tags{}
		for _, tag := range tags.Tags {
			d.Tags[aws.ToString(tag.Key)] = aws.ToString(tag.Value)
		}
	}
	base, own := snstopic.Topic{Name: d.Name}, snstopic.ARN{Region: topic.Region, Account: t.account, Topic: d.Name}
	d.Attributes = t.settings(object, topic, described.Attributes, base.Describe(own, 0, 0), func(a sqsqueue.Attributes) error {
		_, err := base.With(a)
		return err
	})
	for pages := sns.NewListSubscriptionsByTopicPaginator(t.sns, &sns.ListSubscriptionsByTopicInput{TopicArn: id}); pages.HasMorePages(); {
		page, err := pages.NextPage(ctx)
		if err != nil {
			t.omitUnreadable(object+": the list of subscriptions", err)
			break
		}
		for _, s := range page.Subscriptions {
			t.subscription(ctx, topic, s, d)
		}
	}
	slices.SortFunc(d.Subscriptions, func(a, b definitions.Subscription) int { return cmp.Compare(a.URL+a.Name, b.URL+b.Name) })
}

// subscription adds a subscription to the topic's definition, if DMS can deliver the same messages to it.
func (t *translator) subscription(ctx context.Context, topic arn.ARN, s snstypes.Subscription, to *definitions.Topic) {
	var d definitions.Subscription
	protocol, endpoint, own := aws.ToString(s.Protocol), aws.ToString(s.Endpoint), snstopic.ARN{Region: topic.Region, Topic: topic.Resource}
	prefix, base := fmt.Sprintf("topic %q: the %s subscription of", topic.Resource, protocol), snstopic.NewSubscription(own, endpoint, "", "")
	if snstopic.IsHTTPProtocol(protocol) {
		d.URL, endpoint = endpoint, (&domain.HTTPTarget{URL: endpoint}).Origin() // the rest may be secret
	}
	object := prefix + " " + endpoint
	switch {
	case !arn.IsARN(aws.ToString(s.SubscriptionArn)):
		t.omit("%s, which is not confirmed", object)
		return
	case d.URL != "":
		target, err := snstopic.NewHTTPTarget(own, d.URL, "", "", time.Now())
		if err != nil {
			t.omit("%s: %s", object, reason(err))
			return
		}
		base = target.SNS
	case protocol != "sqs":
		t.omit("%s, because DMS delivers only to queues and URLs", object)
		return
	default:
		if d.Name = t.queueName(prefix, topic, endpoint); d.Name == "" {
			return
		}
	}
	described, err := t.sns.GetSubscriptionAttributes(ctx, &sns.GetSubscriptionAttributesInput{SubscriptionArn: s.SubscriptionArn})
	if err != nil { // its filter is unknown
		t.omitUnreadable(object, err)
		return
	}
	given := snstopic.Subscription(described.Attributes)
	filter := map[string]string{snstopic.FilterPolicy: given[snstopic.FilterPolicy], snstopic.FilterPolicyScope: given[snstopic.FilterPolicyScope]}
	if base, err = base.With(filter); err != nil { // without its filter, the subscriber would get every message
		t.omit("%s: %s", object, reason(err))
		return
	}
	defaults := map[string]string{snstopic.RawMessageDelivery: "false", snstopic.FilterPolicyScope: "MessageAttributes"}
	d.Attributes = t.settings(object, topic, given, defaults, func(a sqsqueue.Attributes) error {
		_, err := base.With(a)
		return err
	})
	if dead := given.DeadLetterARN(); dead != "" {
		d.DeadLetterQueue = t.queueName(object+": the dead-letter queue", topic, dead)
	}
	to.Subscriptions = append(to.Subscriptions, d)
}
