package definitions

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"dms/facade/api"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
)

// anyAccount stands for the project's account number in an export.
const anyAccount = "000000000000"

// normalizeAttributes moves the SQS attributes that have a field of their own into that field.
func (it *item) normalizeAttributes(w *wantedQueue) {
	given := maps.Clone(w.SQSAttributes)
	w.SQSAttributes = given
	take := func(name string) sqsqueue.Attributes {
		value := given[name]
		if delete(given, name); value == "" {
			return nil
		}
		one, err := sqsqueue.Attributes{}.Set(sqsqueue.Attributes{name: value}, true)
		it.check("sqs_attributes", err)
		return one
	}
	if strings.EqualFold(given[sqsqueue.FifoQueue], "false") {
		if delete(given, sqsqueue.FifoQueue); strings.HasSuffix(w.Name, sqsqueue.FIFO) {
			it.reject("FifoQueue is false, but a name that ends in %q makes a FIFO queue: remove the attribute or the suffix", sqsqueue.FIFO)
		} else {
			it.reject("FifoQueue can only be true, as in CreateQueue: remove it for a standard queue")
		}
	}
	if take(sqsqueue.FifoQueue) != nil {
		if w.Mode == domain.Normal {
			it.reject("FifoQueue contradicts queue_mode")
		} else if it.plan.queues[w.Name] == nil && !strings.HasSuffix(w.Name, sqsqueue.FIFO) {
			it.reject("FifoQueue requires a name that ends in %q, as in CreateQueue", sqsqueue.FIFO)
		}
		w.Mode = domain.FIFO
	}
	if one := take(sqsqueue.RetentionPeriod); one != nil {
		if w.RetentionHours != nil {
			it.reject("set either retention_hours or MessageRetentionPeriod")
		}
		w.retention = one.Seconds(sqsqueue.RetentionPeriod)
	}
	for _, option := range domain.AllOptions {
		one := take(option.SQSName)
		if one != nil && option.IsGiven(w.OptionsChange) {
			it.reject("set either %s or %s", option.Name, option.SQSName)
		}
		w.OptionsChange = w.OptionsChange.FollowedBy(one.TakeOptions())
	}
	if one := take(sqsqueue.RedrivePolicy); one != nil {
		if w.DeadLetterQueue != "" || w.MaxConsumeCount != nil {
			it.reject("set either RedrivePolicy, or dead_letter_queue and max_consume_count")
		}
		w.DeadLetterQueue, w.MaxConsumeCount = nameInARN(one.Redrive().Target), new(int(one.Redrive().MaxReceiveCount))
	}
	// The file may come from another project, which has another account number.
	if policy, old := given[sqsqueue.RedriveAllowPolicy], it.plan.queues[w.Name]; policy != "" {
		given[sqsqueue.RedriveAllowPolicy] = sqsqueue.InAccount(policy, it.plan.Accounts.Of(it.plan.ID))
		if old != nil && (policy == old.attributes[sqsqueue.RedriveAllowPolicy] || policy == old.exportedAttributes()[sqsqueue.RedriveAllowPolicy]) {
			given[sqsqueue.RedriveAllowPolicy] = old.attributes[sqsqueue.RedriveAllowPolicy]
		}
	}
}

// exportedAttributes returns a copy of the attributes that is the same in every project.
func (q *queueState) exportedAttributes() sqsqueue.Attributes {
	all := maps.Clone(q.attributes)
	if policy := all[sqsqueue.RedriveAllowPolicy]; policy != "" {
		all[sqsqueue.RedriveAllowPolicy] = sqsqueue.InAccount(policy, anyAccount)
	}
	return all
}

// newSQSQueue returns the queue that an SQS client would create with the definition's attributes.
func newSQSQueue(w wantedQueue, fifo bool) domain.NewQueue {
	base := sqsqueue.Attributes{}
	if fifo {
		base[sqsqueue.FifoQueue] = "true"
	}
	all := maps.Clone(base)
	maps.Copy(all, w.SQSAttributes)
	q, err := sqsqueue.New(w.Name, all)
	if err != nil {
		q, _ = sqsqueue.New(w.Name, base) // updateAttributes reports the error
	}
	q.Description = w.Description
	return q
}

func (it *item) updateAttributes(w wantedQueue) {
	q := it.queue
	old := q.attributes
	next, err := old.Set(w.SQSAttributes, false)
	if !it.check("sqs_attributes", err) {
		return
	}
	for _, warning := range w.SQSAttributes.Warnings(it.plan.Encryption) {
		it.warn("%s", warning)
	}
	differs := func(name string) bool { return old.Differs(sqsqueue.Attributes{name: next[name]}) != nil }
	if w.SQSAttributes[sqsqueue.DeduplicationScope] != "" && differs(sqsqueue.DeduplicationScope) && it.Action != Create {
		it.keeps(sqsqueue.DeduplicationScope, old.All(nil)[sqsqueue.DeduplicationScope], immutable+", so no SQS attribute is changed")
		return
	}
	if _, given := w.SQSAttributes[sqsqueue.Policy]; given {
		it.acceptPolicy("sqs_attributes", maps.Clone(next), differs(sqsqueue.Policy))
	}
	var changed []string
	for _, name := range slices.Sorted(maps.Keys(w.SQSAttributes)) {
		if differs(name) && changes(it, name, old.All(nil)[name], next[name]) {
			changed = append(changed, name)
		}
	}
	// A new REST queue stores even the default values, so that it is exported in the same form.
	storesDefaults := it.Action == Create && !q.isSQS && (w.isSQS() || len(w.SQSAttributes) > 0)
	becomesSQS := w.Kind == api.KindSQS && !q.isSQS && changes(it, "kind", api.KindREST, api.KindSQS)
	if q.attributes = next; len(changed) > 0 || storesDefaults || becomesSQS {
		wanted := maps.Clone(w.SQSAttributes)
		if !slices.Contains(changed, sqsqueue.Policy) { // a routine deployment does not set it again
			delete(wanted, sqsqueue.Policy)
		}
		it.changeAttributes(changed, func() { it.changeSQS(putQueues, wanted, func(*domain.SQSChange) {}) })
	}
}

// linkDeadLetterQueue plans the redrive policy. It is set after all queues exist, so their order does not matter.
func (it *item) linkDeadLetterQueue(w wantedQueue) {
	p, q := it.plan, it.queue
	target, count := p.queues[w.DeadLetterQueue], api.ValueOr(w.MaxConsumeCount, q.MaxConsumeCount)
	switch {
	case w.DeadLetterQueue == "":
		if count == 0 {
			changes(it, "dead_letter_queue", q.deadLetterQueue, "")
			q.deadLetterQueue = ""
		}
	case target == nil:
		it.reject("dead_letter_queue %q is neither in the file nor in the project", w.DeadLetterQueue)
	case count == 0:
		it.reject("dead_letter_queue requires a max_consume_count of 1 or more")
	case changes(it, "dead_letter_queue", q.deadLetterQueue, target.Name):
		arn, err := deadLetterARN(q, target.attributes, target.Name, sqsqueue.ARN(p.Region, p.Accounts.Of(p.ID), ""))
		if err != nil {
			it.reject("dead_letter_queue %q %v", target.Name, err)
			return
		}
		if q.deadLetterQueue = target.Name; target == q {
			it.warn("the queue is its own dead_letter_queue, so a message that keeps failing stays in it")
		}
		it.checkHop("dead_letter_queue", func(h domain.Hops) error { return h.CheckDeadLetterQueue(q.Name, target.Name) })
		policy, _ := json.Marshal(sqsqueue.Redrive{Target: arn, MaxReceiveCount: sqsqueue.Int(count)}) // a string and a number cannot fail
		it.changeSQS(linkQueues, sqsqueue.Attributes{sqsqueue.RedrivePolicy: string(policy)}, func(c *domain.SQSChange) {
			sqsqueue.Bind(c.Attributes, target.Ref.Queue, true)
		})
	}
}

// deadLetterARN returns the ARN of a dead-letter queue, in the region in which its allow policy admits the source. ownPrefix is the
// project's ARN without a queue name.
func deadLetterARN(source *queueState, target sqsqueue.Attributes, targetName, ownPrefix string) (string, error) {
	var arns []string
	for _, prefix := range append(sqsqueue.ARNPrefixes(target[sqsqueue.RedriveAllowPolicy]), ownPrefix) {
		arns = append(arns, prefix+source.Name)
	}
	admitted, err := sqsqueue.CheckDeadLetterQueue(target, source.Mode, arns...)
	return strings.TrimSuffix(admitted, source.Name) + targetName, err
}

// changeSQS plans what SetQueueAttributes would do. complete can add to the change.
func (it *item) changeSQS(when phase, wanted sqsqueue.Attributes, complete func(*domain.SQSChange)) {
	it.do(when, it.sqsStep(wanted, complete))
}

func (it *item) sqsStep(wanted sqsqueue.Attributes, complete func(*domain.SQSChange)) func(context.Context) error {
	return func(ctx context.Context) error {
		return it.plan.Broker.ChangeSQS(ctx, it.queue.Ref, func(stored map[string]string) (domain.SQSChange, error) {
			q := it.queue.Queue
			q.SQS = stored
			change, err := sqsqueue.Change(q, wanted, time.Now())
			if _, given := wanted[sqsqueue.Policy]; given && err == nil {
				err = it.plan.Service.AcceptPolicy(ctx, it.queue.Ref, q.Name, stored, change.Attributes)
			}
			if err == nil && it.queue.becomesSQS {
				delete(change.Attributes, sqsqueue.RESTKind)
			}
			if err == nil {
				complete(&change)
			}
			return change, err
		})
	}
}
