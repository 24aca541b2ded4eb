package aws

import (
	"encoding/base64"
	"maps"
	"slices"
	"strings"

	"dms/facade/apierror"
	"dms/facade/middleware"
	"dms/facade/service/sqsqueue"
	"dms/facade/sqs"
	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

func (a *Adapter) createQueue(c *middleware.Call, in sqs.CreateQueueInput) (any, error) {
	if _, err := a.EnsureQueue(c, in); err != nil {
		return nil, err
	}
	return sqs.QueueURL{QueueUrl: a.QueueURL(c, in.QueueName)}, nil
}

// EnsureQueue creates a queue unless it exists with the same attributes, and returns its ID.
func (a *Adapter) EnsureQueue(c *middleware.Call, in sqs.CreateQueueInput) (domain.QueueID, error) {
	fifo := strings.EqualFold(in.Attributes[sqs.FifoQueue], "true")
	if err := sqs.CheckName(in.QueueName, fifo); err != nil {
		return "", err
	}
	if len(in.Tags) > 0 { // invalid tags must not leave a queue behind
		if err := in.Tags.Check(); err != nil {
			return "", err
		}
	}
	if id, err := a.matchQueue(c, in); id != "" || err != nil {
		return id, err
	}
	wanted, err := sqsqueue.New(in.QueueName, in.Attributes)
	if err != nil {
		return "", err
	}
	if err := a.o.Encryption.Check(c.Context(), nil, wanted.SQS); err != nil {
		return "", err
	}
	if err := a.bindDeadLetterQueue(c, wanted.SQS, wanted); err != nil {
		return "", err
	}
	q, err := a.o.Queues.CreateQueue(c.Context(), c.Project.ID, wanted)
	if apierror.Is(err, errcode.QueueExists) { // a concurrent request has created it
		if id, err := a.matchQueue(c, in); id != "" || err != nil {
			return id, err
		}
	}
	if err != nil {
		return "", err
	}
	c.RecordObject(q.Ref.Queue)
	a.recordSQSAttributes(c, in.Attributes, wanted.SQS)
	if _, err := a.o.SQS.CreateSQSGroup(c.Context(), q.Ref); err != nil {
		return "", err
	}
	if len(in.Tags) > 0 {
		err = a.putTags(c, q.Ref, in.Tags)
	}
	return q.Ref.Queue, err
}

// matchQueue returns the ID of the queue that a client wants to create, or "" if it does not exist. It returns an error if the queue
// exists with other attributes.
func (a *Adapter) matchQueue(c *middleware.Call, in sqs.CreateQueueInput) (domain.QueueID, error) {
	var q domain.Queue
	ref, err := a.o.SQS.QueueNamed(c.Context(), c.Project.ID, in.QueueName, true)
	if err == nil {
		q, err = a.o.Queues.Queue(c.Context(), ref)
	}
	switch {
	case apierror.Is(err, errcode.QueueNotFound):
		return "", nil
	case err != nil:
		return "", err
	}
	c.RecordObject(ref.Queue)
	c.Info.Object.Unchanged = true
	if err := a.o.Encryption.Check(c.Context(), q.SQS, in.Attributes); err != nil {
		return "", err
	}
	return ref.Queue, sqs.Attributes(a.inOwnAccount(c, sqsqueue.Settings(q))).Differs(a.inOwnAccount(c, in.Attributes))
}

func (a *Adapter) getQueueURL(c *middleware.Call, in sqs.QueueInput) (any, error) {
	if in.QueueName == "" {
		return nil, sqs.Errorf(sqs.MissingParameter, "The request must contain the parameter QueueName.")
	}
	if in.Account != "" && !a.ownsAccount(c, in.Account) {
		return nil, &errcode.Error{Code: errcode.QueueNotFound}
	}
	if err := a.findSQSQueue(c, in.QueueName, true); err != nil {
		return nil, err
	}
	return sqs.QueueURL{QueueUrl: a.QueueURL(c, in.QueueName)}, nil
}

const maxListed = 1000

func (a *Adapter) listQueues(c *middleware.Call, in sqs.ListInput) (any, error) {
	urls, next, err := a.queuePage(c, in, in.QueueNamePrefix, nil)
	return sqs.QueueList{QueueUrls: urls, NextToken: next}, err
}

func (a *Adapter) listDeadLetterSources(c *middleware.Call, in sqs.ListInput) (any, error) {
	target, err := a.o.Queues.Queue(c.Context(), c.Queue)
	if err != nil {
		return nil, err
	}
	urls, next, err := a.queuePage(c, in, "", &target)
	if urls == nil {
		urls = []string{}
	}
	return sqs.SourceList{QueueUrls: urls, NextToken: next}, err
}

// queuePage returns one page of the URLs of the queues that have the prefix and that the caller may see, sorted by name, and the
// token of the next page. If dead is set, it lists only the queues whose dead letters go there.
func (a *Adapter) queuePage(c *middleware.Call, in sqs.ListInput, prefix string, dead *domain.Queue) (urls []string, next string, err error) {
	maximum, err := in.MaxResults.Within("MaxResults", 1, maxListed, maxListed)
	if err != nil {
		return nil, "", err
	}
	after, err := base64.URLEncoding.DecodeString(in.NextToken)
	if err != nil {
		return nil, "", sqs.Errorf(sqs.InvalidParameterValue, "Invalid or expired next token.")
	}
	limit := maximum + 1
	if dead != nil { // only a queue's current record names its dead-letter queue
		limit = unlimited
	}
	queues, err := a.selectQueues(c, limit, func(id domain.QueueID, name string) bool {
		return !isTopicName(name) && strings.HasPrefix(name, prefix) && name > string(after) && c.MayObserve(id)
	})
	if err != nil {
		return nil, "", err
	}
	var names []string
	for _, q := range queues {
		if dead == nil || q.DeadLettersGoTo(*dead) {
			names = append(names, q.Name)
		}
	}
	if len(names) > maximum {
		names = names[:maximum]
		if in.MaxResults != nil {
			next = base64.URLEncoding.EncodeToString([]byte(names[maximum-1]))
		}
	}
	for _, name := range names {
		urls = append(urls, a.QueueURL(c, name))
	}
	return urls, next, nil
}

func (a *Adapter) deleteQueue(c *middleware.Call, _ sqs.OfQueue) (any, error) {
	return nil, a.ops.Delete(c)
}

// purgeQueue removes all messages, including delayed ones.
func (a *Adapter) purgeQueue(c *middleware.Call, _ sqs.OfQueue) (any, error) {
	for _, source := range []domain.Source{domain.InDelay, domain.InQueue} {
		if _, err := a.ops.Purge(c, domain.Purge{Source: source}); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

func (a *Adapter) tagQueue(c *middleware.Call, in sqs.QueueInput) (any, error) {
	return nil, a.putTags(c, c.Queue, in.Tags)
}

func (a *Adapter) putTags(c *middleware.Call, ref domain.QueueRef, tags sqs.Tags) error {
	if err := tags.Check(); err != nil {
		return err
	}
	var all []domain.Tag
	for _, key := range slices.Sorted(maps.Keys(tags)) {
		all = append(all, domain.Tag{Key: key, Value: tags[key]})
	}
	return a.o.SQS.PutSQSTags(c.Context(), ref, all)
}

func (a *Adapter) untagQueue(c *middleware.Call, in sqs.QueueInput) (any, error) {
	if len(in.TagKeys) == 0 {
		return nil, sqs.Errorf(sqs.InvalidParameterValue, "Tag keys must be between 1 and 128 characters in length.")
	}
	var removals []domain.TagRemoval
	for _, key := range in.TagKeys {
		removals = append(removals, domain.TagRemoval{Key: key})
	}
	_, err := a.o.Tags.RemoveTags(c.Context(), c.Queue, removals)
	return nil, err
}

func (a *Adapter) listQueueTags(c *middleware.Call, _ sqs.OfQueue) (any, error) {
	tags, err := a.o.Tags.QueueTags(c.Context(), c.Queue)
	response := sqs.QueueTags{Tags: make(sqs.Tags)}
	for _, t := range tags {
		response.Tags[t.Key] = t.Value
	}
	return response, err
}
