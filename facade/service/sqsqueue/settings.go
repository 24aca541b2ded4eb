package sqsqueue

import (
	"encoding/json"
	"strconv"
	"strings"
	"time"

	"dms/facade/sqs"
	"dms/mapping/domain"
)

// internalPrefix starts the stored entries that are not SQS attributes.
const internalPrefix = "dms."

// The retention and the dead-letter limit belong to the queue, and either API can change them. The stored SQS attributes only
// preserve how a client has spelled them.

// Attributes returns the stored attributes of a queue, without internal entries. Use Settings to show or compare them.
func Attributes(q domain.Queue) sqs.Attributes {
	all := make(sqs.Attributes, len(q.SQS)+1)
	for name, value := range q.SQS {
		if !strings.HasPrefix(name, internalPrefix) {
			all[name] = value
		}
	}
	if q.Mode == domain.FIFO {
		all[sqs.FifoQueue] = "true"
	}
	return all
}

// Settings returns the attributes that are in effect.
func Settings(q domain.Queue) sqs.Attributes {
	all := Attributes(q)
	if all.Seconds(sqs.RetentionPeriod) != q.Retention {
		all[sqs.RetentionPeriod] = strconv.Itoa(int(q.Retention / time.Second))
	}
	switch policy := all.Redrive(); {
	case !q.DeadLetters():
		delete(all, sqs.RedrivePolicy)
	case policy.Target != "" && int(policy.Most) != q.MaxConsumeCount:
		policy.Most = sqs.Int(q.MaxConsumeCount)
		text, _ := json.Marshal(policy) // a string and a number cannot fail
		all[sqs.RedrivePolicy] = string(text)
	}
	return all
}

// Configured reports whether an SQS client has created or changed the queue. A purge does not count.
func Configured(q domain.Queue) bool {
	return q.SQS != nil && (len(q.SQS) != 1 || q.SQS[domain.SQSForgot] == "")
}

// New returns the queue that CreateQueue creates. If it has a redrive policy, the caller must then call Bind.
func New(name string, given sqs.Attributes) (domain.NewQueue, error) {
	all, err := sqs.Attributes(nil).Set(given, true)
	if err != nil {
		return domain.NewQueue{}, err
	}
	q := domain.NewQueue{
		Name: name, Mode: domain.Normal, Keep: domain.KeepUnread, KeepFor: all.Seconds(sqs.RetentionPeriod), MaxConsumeCount: int(all.Redrive().Most), SQS: all,
	}
	if all[sqs.FifoQueue] == "true" {
		q.Mode = domain.FIFO
	}
	if all[sqs.DeduplicationScope] == "messageGroup" { // a later change of the attribute has no effect
		all[domain.SQSOnceOfGroup] = "true"
	}
	return q, nil
}

// Change returns the effect of SetQueueAttributes. If wanted has a redrive policy, the caller must then call Bind.
func Change(q domain.Queue, wanted sqs.Attributes, now time.Time) (change domain.SQSChange, _ error) {
	next, err := Attributes(q).Set(wanted, false)
	if err != nil {
		return change, err
	}
	for name, value := range q.SQS {
		if strings.HasPrefix(name, internalPrefix) {
			next[name] = value
		}
	}
	if _, changed := wanted[sqs.RedrivePolicy]; changed {
		delete(next, domain.SQSDeadQueue)
		delete(next, domain.SQSDeadQueueARN)
		change.MaxConsumeCount = new(int(next.Redrive().Most))
	}
	if _, changed := wanted[sqs.RetentionPeriod]; changed {
		change.Retention = new(next.Seconds(sqs.RetentionPeriod))
	}
	next[domain.SQSModified] = strconv.FormatInt(now.Unix(), 10)
	change.Attributes = next
	return change, nil
}
