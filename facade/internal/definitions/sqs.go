package definitions

import (
	"context"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"time"

	"dms/facade/sqs"
	"dms/mapping/dms"
)

// queueARN matches the start of a queue's ARN, and captures the part before the account number.
var queueARN = regexp.MustCompile(`(arn:[\w-]+:sqs:[\w-]*:)\d{12}:`)

// normalizeAttributes moves the SQS attributes that have a field of their own into that field.
func (it *item) normalizeAttributes(w *wantedQueue) {
	given := maps.Clone(w.SQSAttributes)
	w.SQSAttributes = given
	take := func(name string) sqs.Attributes {
		value := given[name]
		if delete(given, name); value == "" {
			return nil
		}
		one, err := sqs.Attributes{}.Set(sqs.Attributes{name: value}, true)
		it.check("sqs_attributes", err)
		return one
	}
	if take(sqs.FifoQueue) != nil {
		if w.Mode == dms.Normal {
			it.reject("FifoQueue contradicts queue_mode")
		}
		w.Mode = dms.FIFO
	}
	if one := take(sqs.RetentionPeriod); one != nil {
		if w.RetentionHours != nil {
			it.reject("set either retention_hours or MessageRetentionPeriod")
		}
		w.retention = one.Seconds(sqs.RetentionPeriod)
	}
	if one := take(sqs.RedrivePolicy); one != nil {
		if w.DeadLetterQueue != "" || w.MaxConsumeCount != nil {
			it.reject("set either RedrivePolicy, or dead_letter_queue and max_consume_count")
		}
		w.DeadLetterQueue, w.MaxConsumeCount = nameInARN(one.Redrive().Target), new(int(one.Redrive().Most))
	}
	// The file may come from another project, which has another account number.
	old := it.plan.queues[w.Name]
	if policy := given[sqs.RedriveAllowPolicy]; policy != "" && (old == nil || old.attributes[sqs.RedriveAllowPolicy] != policy) {
		given[sqs.RedriveAllowPolicy] = queueARN.ReplaceAllString(policy, "${1}"+sqs.Account(string(it.plan.ID))+":")
	}
}

// initialAttributes returns the attributes to store in a new SQS queue.
func initialAttributes(w wantedQueue, fifo bool) sqs.Attributes {
	base := sqs.Attributes{}
	if fifo {
		base[sqs.FifoQueue] = "true"
	}
	all, err := base.Set(w.SQSAttributes, true)
	if err != nil {
		return base // updateAttributes reports the error
	}
	if all[sqs.DeduplicationScope] == "messageGroup" {
		all[dms.SQSOnceOfGroup] = "true"
	}
	return all
}

func (it *item) updateAttributes(w wantedQueue) {
	q := it.queue
	old := q.attributes
	next, err := old.Set(w.SQSAttributes, false)
	if !it.check("sqs_attributes", err) {
		return
	}
	for _, warning := range w.SQSAttributes.Warnings(it.plan.Encrypted) {
		it.warn("%s", warning)
	}
	differs := func(name string) bool { return old.Differs(sqs.Attributes{name: next[name]}) != nil }
	if w.SQSAttributes[sqs.DeduplicationScope] != "" && differs(sqs.DeduplicationScope) && it.Action != Create {
		it.keeps(sqs.DeduplicationScope, old.All(nil)[sqs.DeduplicationScope], immutable+", so no SQS attribute is changed")
		return
	}
	changed := false
	for _, name := range slices.Sorted(maps.Keys(w.SQSAttributes)) {
		if differs(name) && changes(it, name, old.All(nil)[name], next[name]) {
			changed = true
		}
	}
	if q.attributes = next; changed {
		it.changeSQS(putQueues, dms.SQSChange{}, func(stored sqs.Attributes) (sqs.Attributes, error) {
			return stored.Set(w.SQSAttributes, false)
		})
	}
}

// linkDeadLetterQueue plans the redrive policy. It is set after all queues exist, so their order does not matter.
func (it *item) linkDeadLetterQueue(w wantedQueue) {
	if w.DeadLetterQueue == "" {
		return
	}
	p, q := it.plan, it.queue
	target, count := p.queues[w.DeadLetterQueue], valueOr(w.MaxConsumeCount, q.MaxConsumeCount)
	switch {
	case target == nil:
		it.reject("dead_letter_queue %q is neither in the file nor in the project", w.DeadLetterQueue)
	case count == 0:
		it.reject("dead_letter_queue requires a max_consume_count of 1 or more")
	case !changes(it, "dead_letter_queue", p.deadLetterQueue(q), target.Name):
	case target == q:
		it.reject("a queue cannot be its own dead_letter_queue")
	case target.Mode != q.Mode:
		it.reject("dead_letter_queue %q must have the same queue_mode", target.Name)
	default:
		arn := it.deadLetterARN(target)
		it.changeSQS(linkQueues, dms.SQSChange{}, func(stored sqs.Attributes) (sqs.Attributes, error) {
			policy, err := json.Marshal(sqs.Redrive{Target: arn, Most: sqs.Int(count)})
			stored[sqs.RedrivePolicy], stored[dms.SQSDeadQueue], stored[dms.SQSDeadQueueARN] = string(policy), string(target.Ref.Queue), arn
			return stored, err
		})
	}
}

// deadLetterARN returns the ARN of a dead-letter queue, in the region in which its allow policy admits the source.
func (it *item) deadLetterARN(target *queueState) string {
	own := sqs.ARN(it.plan.Region, sqs.Account(string(it.plan.ID)), "")
	for _, prefix := range append(queueARN.FindAllString(target.attributes[sqs.RedriveAllowPolicy], -1), own) {
		if allowed, _ := target.attributes.Allows(prefix + it.Name); allowed { // an invalid policy allows nothing
			return prefix + target.Name
		}
	}
	it.reject("the RedriveAllowPolicy of %q does not admit this queue", target.Name)
	return ""
}

// changeSQS plans a change. edit gets a copy of the stored attributes.
func (it *item) changeSQS(when phase, change dms.SQSChange, edit func(sqs.Attributes) (sqs.Attributes, error)) {
	it.do(when, func(ctx context.Context) error {
		return it.plan.Broker.ChangeSQS(ctx, it.queue.Ref, func(stored map[string]string) (_ dms.SQSChange, err error) {
			all := sqs.Attributes{}
			maps.Copy(all, stored)
			all[dms.SQSModified] = strconv.FormatInt(time.Now().Unix(), 10)
			if it.queue.Mode == dms.FIFO {
				all[sqs.FifoQueue] = "true"
			}
			change.Attributes, err = edit(all)
			return change, err
		})
	})
}
