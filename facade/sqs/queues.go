package sqs

import (
	"cmp"
	"encoding/base64"
	"slices"
	"strconv"
	"strings"

	"dms/facade/aws/awserr"
	"dms/facade/middleware"
	"dms/facade/service"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
)

func (a adapter) createQueue(c *middleware.Call, in CreateQueueInput) (any, error) {
	_, _, err := a.svc.CreateSQSQueue(c, in.QueueName, in.Attributes, in.Tags)
	return QueueURL{QueueUrl: a.svc.QueueURL(c, in.QueueName)}, err
}

func (a adapter) getQueueURL(c *middleware.Call, in QueueInput) (any, error) {
	if in.QueueName == "" {
		return nil, awserr.Errorf(awserr.MissingParameter, "The request must contain the parameter QueueName.")
	}
	if err := a.svc.FindQueue(c, in.Account, in.QueueName, true); err != nil {
		return nil, err
	}
	return QueueURL{QueueUrl: a.svc.QueueURL(c, in.QueueName)}, nil
}

const maxListed = 1000

func (a adapter) listQueues(c *middleware.Call, in ListInput) (any, error) {
	urls, next, err := a.queuePage(c, in, in.QueueNamePrefix, nil)
	return QueueList{QueueUrls: urls, NextToken: next}, err
}

func (a adapter) listDeadLetterSources(c *middleware.Call, in ListInput) (any, error) {
	target, err := a.svc.Broker.Queue(c.Context(), c.Queue)
	if err != nil {
		return nil, err
	}
	urls, next, err := a.queuePage(c, in, "", &target)
	if urls == nil {
		urls = []string{}
	}
	return SourceList{QueueUrls: urls, NextToken: next}, err
}

// queuePage returns one page of the URLs of the queues that have the prefix and that the caller may see, sorted by name, and the
// token of the next page. If dead is set, it lists only the queues whose dead letters go there.
func (a adapter) queuePage(c *middleware.Call, in ListInput, prefix string, dead *domain.Queue) (urls []string, next string, err error) {
	maximum, err := in.MaxResults.Within("MaxResults", 1, maxListed, maxListed)
	if err != nil {
		return nil, "", err
	}
	after, err := base64.URLEncoding.DecodeString(in.NextToken)
	if err != nil {
		return nil, "", awserr.Errorf(awserr.InvalidParameterValue, "Invalid or expired next token.")
	}
	detail, limit := domain.NamesOnly, maximum+1
	if dead != nil { // only a queue's current record names its dead-letter queue
		detail, limit = domain.WithSettings, service.Unlimited
	}
	queues, err := a.svc.Queues(c, detail, limit, func(name string) bool { return strings.HasPrefix(name, prefix) && name > string(after) })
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
		urls = append(urls, a.svc.QueueURL(c, name))
	}
	return urls, next, nil
}

func (a adapter) deleteQueue(c *middleware.Call, _ OfQueue) (any, error) {
	return nil, a.svc.DeleteQueue(c)
}

// purgeQueue removes all messages, including delayed ones.
func (a adapter) purgeQueue(c *middleware.Call, _ OfQueue) (any, error) {
	for _, source := range []domain.Source{domain.InDelay, domain.InQueue} {
		if _, err := a.svc.Purge(c, domain.Purge{Source: source}); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

func (a adapter) tagQueue(c *middleware.Call, in QueueInput) (any, error) {
	return nil, a.svc.PutSQSTags(c, in.Tags)
}

func (a adapter) untagQueue(c *middleware.Call, in QueueInput) (any, error) {
	return nil, a.svc.RemoveSQSTags(c, in.TagKeys)
}

func (a adapter) listQueueTags(c *middleware.Call, _ OfQueue) (any, error) {
	tags, err := a.svc.Broker.QueueTags(c.Context(), c.Queue)
	response := QueueTags{Tags: make(sqsqueue.Tags)}
	for _, t := range tags {
		response.Tags[t.Key] = t.Value
	}
	return response, err
}

func (a adapter) getQueueAttributes(c *middleware.Call, in QueueInput) (any, error) {
	listsGroups := !c.Shared() && (slices.Contains(in.AttributeNames, "All") || slices.Contains(in.AttributeNames, sqsqueue.Groups))
	view := domain.GroupView{Counters: slices.ContainsFunc(in.AttributeNames, sqsqueue.Counts), DeadLetters: listsGroups}
	q, groups, err := a.svc.Broker.Groups(c.Context(), c.Queue, view)
	if err != nil {
		return nil, err
	}
	attrs := a.svc.Encryption.Describe(sqsqueue.Settings(q))
	created := strconv.FormatInt(q.Created.Unix(), 10)
	more := sqsqueue.Attributes{sqsqueue.QueueArn: a.svc.QueueARN(c, q.Name), sqsqueue.CreatedTimestamp: created, sqsqueue.LastModified: cmp.Or(q.SQS[domain.SQSModified], created)}
	if slices.ContainsFunc(in.AttributeNames, sqsqueue.Counts) {
		delayed, err := a.svc.Broker.Purge(c.Context(), c.Queue, domain.Purge{Source: domain.InDelay, DryRun: true})
		if err != nil {
			return nil, err
		}
		_, id, err := a.svc.Broker.SQSQueue(c.Context(), c.Queue)
		if err != nil {
			return nil, err
		}
		visible, out := q.Messages, int64(0)
		for _, g := range groups {
			if g.Ref.Group == id {
				visible, out, delayed = g.Available-g.OutstandingNow, g.OutstandingNow-g.Delayed, delayed+g.Delayed
			}
		}
		more[sqsqueue.ApproximateVisible] = strconv.FormatInt(max(visible, 0), 10)
		more[sqsqueue.ApproximateInFlight] = strconv.FormatInt(out, 10)
		more[sqsqueue.ApproximateDelayed] = strconv.FormatInt(delayed, 10)
		if listsGroups {
			more.SetUnreachedGroups(unreachedGroups(groups, id))
		}
	}
	if !c.Shared() && slices.Contains(in.AttributeNames, sqsqueue.QueueID) {
		more[sqsqueue.QueueID] = string(c.Queue.Queue)
	}
	if c.Shared() { // they name the owner's other partners and queues
		for _, name := range []string{sqsqueue.Policy, sqsqueue.RedrivePolicy, sqsqueue.RedriveAllowPolicy} {
			delete(attrs, name)
		}
	}
	some, err := attrs.All(more).Select(in.AttributeNames)
	return QueueAttributes{Attributes: a.svc.MaskAttributes(c, some)}, err
}

func unreachedGroups(groups []domain.Group, sqsGroup domain.GroupID) (all []sqsqueue.UnreachedGroup) {
	for _, g := range groups {
		switch {
		case g.Ref.Group != sqsGroup:
			all = append(all, sqsqueue.UnreachedGroup{Name: g.Name, Backlog: g.Available, DeadLetters: g.DeadAvailable})
		case g.DeadAvailable > 0:
			all = append(all, sqsqueue.UnreachedGroup{Name: g.Name, SQS: true, DeadLetters: g.DeadAvailable})
		}
	}
	return all
}

func (a adapter) setQueueAttributes(c *middleware.Call, in QueueInput) (any, error) {
	if len(in.Attributes) == 0 {
		return nil, awserr.Errorf(awserr.MissingParameter, "The request must contain the parameter Attribute.Name.")
	}
	return nil, a.svc.UpdateSQSQueue(c, func(attrs sqsqueue.Attributes) (sqsqueue.Attributes, error) { return in.Attributes, nil })
}

func (a adapter) addQueuePermission(c *middleware.Call, in PermissionInput) (any, error) {
	q, _, err := a.svc.Broker.SQSQueue(c.Context(), c.Queue)
	if err != nil {
		return nil, err
	}
	added := sqsqueue.Permission{Label: in.Label, Accounts: in.Accounts, Actions: in.Actions}
	return nil, a.svc.EditPolicy(c, "", func(text string) (string, error) {
		return sqsqueue.Attributes{sqsqueue.Policy: text}.AddPermission(a.svc.QueueARN(c, q.Name), added)
	})
}

func (a adapter) removeQueuePermission(c *middleware.Call, in PermissionInput) (any, error) {
	return nil, a.svc.EditPolicy(c, "", func(text string) (string, error) {
		return sqsqueue.Attributes{sqsqueue.Policy: text}.RemovePermission(in.Label)
	})
}
