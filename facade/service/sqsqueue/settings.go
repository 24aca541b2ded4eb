package sqsqueue

import (
	"encoding/json"
	"errors"
	"strconv"
	"strings"
	"time"

	"dms/mapping/domain"
)

// internalPrefix starts the stored entries that are not SQS attributes.
const internalPrefix = "dms."

// Retention and the dead-letter limit belong to the queue, for both APIs. The stored SQS attributes only keep a client's spelling.

// StoredAttributes returns the stored attributes of a queue, without internal entries. Use Settings to show or compare them.
func StoredAttributes(q domain.Queue) Attributes {
	all := make(Attributes, len(q.SQS)+1)
	for name, value := range q.SQS {
		if !strings.HasPrefix(name, internalPrefix) {
			all[name] = value
		}
	}
	if q.Mode == domain.FIFO {
		all[FifoQueue] = "true"
	}
	return all
}

// Settings returns the attributes that are in effect.
func Settings(q domain.Queue) Attributes {
	all := StoredAttributes(q)
	if all.Seconds(RetentionPeriod) != q.Retention {
		all[RetentionPeriod] = strconv.Itoa(int(q.Retention / time.Second))
	}
	all.addOptions(q.Options)
	switch policy := all.Redrive(); {
	case !q.DeadLetters():
		delete(all, RedrivePolicy)
	case policy.Target != "" && int(policy.MaxReceiveCount) != q.MaxConsumeCount:
		policy.MaxReceiveCount = Int(q.MaxConsumeCount)
		text, _ := json.Marshal(policy) // a string and a number cannot fail
		all[RedrivePolicy] = string(text)
	}
	return all
}

// RESTKind is the internal attribute that marks a queue which was created through REST, and has got SQS attributes since.
const RESTKind = internalPrefix + "rest"

// IsSQS reports whether the queue was created as an SQS queue. Neither its attributes nor a purge change that.
func IsSQS(q domain.Queue) bool {
	onlyPurged := len(q.SQS) == 1 && q.DeduplicationEpoch() != ""
	return q.SQS != nil && !onlyPurged && q.SQS[RESTKind] == ""
}

// Configured reports whether the queue is an SQS queue, or has SQS attributes.
func Configured(q domain.Queue) bool {
	for name := range q.SQS {
		if !strings.HasPrefix(name, internalPrefix) && name != FifoQueue {
			return true
		}
	}
	return IsSQS(q)
}

// New returns the queue that CreateQueue creates. If it has a redrive policy, the caller must then call Bind.
func New(name string, given Attributes) (domain.NewQueue, error) {
	all, err := Attributes(nil).Set(given, true)
	if err != nil {
		return domain.NewQueue{}, err
	}
	q := domain.NewQueue{
		Name: name, Mode: domain.Normal, Keep: domain.KeepUnread, KeepFor: all.Seconds(RetentionPeriod), MaxConsumeCount: int(all.Redrive().MaxReceiveCount), SQS: all,
	}
	q.Options = all.TakeOptions().ApplyTo(domain.Options{})
	if all[FifoQueue] == "true" {
		q.Mode = domain.FIFO
	}
	if all[DeduplicationScope] == "messageGroup" { // a later change of the attribute has no effect
		all[domain.SQSDeduplicatesPerGroup] = "true"
	}
	return q, nil
}

// Change returns the effect of SetQueueAttributes. If wanted has a redrive policy, the caller must then call Bind.
func Change(q domain.Queue, wanted Attributes, now time.Time) (change domain.SQSChange, _ error) {
	next, err := StoredAttributes(q).Set(wanted, false)
	if err != nil {
		return change, err
	}
	for name, value := range q.SQS {
		if strings.HasPrefix(name, internalPrefix) {
			next[name] = value
		}
	}
	if !IsSQS(q) {
		next[RESTKind] = "true"
	}
	if _, changed := wanted[RedrivePolicy]; changed {
		delete(next, domain.SQSDeadQueue)
		delete(next, domain.SQSDeadQueueARN)
		change.MaxConsumeCount = new(int(next.Redrive().MaxReceiveCount))
	}
	if _, changed := wanted[RetentionPeriod]; changed {
		change.Retention = new(next.Seconds(RetentionPeriod))
	}
	change.OptionsChange = next.TakeOptions()
	next[domain.SQSModified] = strconv.FormatInt(now.Unix(), 10)
	change.Attributes = next
	return change, nil
}

// Reasons why a queue cannot be the dead-letter queue of another.
var (
	ErrOtherMode   = errors.New("must have the same queue_mode")
	ErrNotAdmitted = errors.New("has a RedriveAllowPolicy that does not admit this queue")
)

// CheckDeadLetterQueue returns the first of a source's ARNs under which it may send its dead letters to a queue with the given
// attributes. A queue can be its own dead-letter queue, which sends a failed message to its end.
func CheckDeadLetterQueue(target Attributes, source domain.Mode, sourceARNs ...string) (admitted string, _ error) {
	if (target[FifoQueue] == "true") != (source == domain.FIFO) {
		return "", ErrOtherMode
	}
	for _, arn := range sourceARNs {
		if allowed, _ := target.Allows(arn); allowed { // an invalid policy allows nothing
			return arn, nil
		}
	}
	return "", ErrNotAdmitted
}

// Bind records in the stored attributes which queue their redrive policy means. With followName the policy also applies to a later
// queue of that name, which only a manager of the whole project may ask for.
func Bind(stored Attributes, target domain.QueueID, followName bool) {
	if stored[domain.SQSDeadQueue] = string(target); followName {
		stored[domain.SQSDeadQueueARN] = stored.Redrive().Target
	}
}
