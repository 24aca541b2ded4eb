package aws

import (
	"cmp"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"

	"dms/facade/apierror"
	"dms/facade/middleware"
	"dms/facade/service/sqsqueue"
	"dms/facade/sqs"
	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/audit"
	"dms/tenancy/base/errcode"
)

func (a *Adapter) getQueueAttributes(c *middleware.Call, in sqs.QueueInput) (any, error) {
	q, groups, err := a.o.Groups.Groups(c.Context(), c.Queue, domain.GroupView{Counters: slices.ContainsFunc(in.AttributeNames, sqs.Counts)})
	if err != nil {
		return nil, err
	}
	attrs := a.o.Encryption.Describe(sqsqueue.Settings(q))
	created := strconv.FormatInt(q.Created.Unix(), 10)
	more := sqs.Attributes{sqs.QueueArn: a.QueueARN(c, q.Name), sqs.CreatedTimestamp: created, sqs.LastModified: cmp.Or(q.SQS[domain.SQSModified], created)}
	if slices.ContainsFunc(in.AttributeNames, sqs.Counts) {
		delayed, err := a.o.Workbench.Purge(c.Context(), c.Queue, domain.Purge{Source: domain.InDelay, DryRun: true})
		if err != nil {
			return nil, err
		}
		_, id, err := a.o.SQS.SQSQueue(c.Context(), c.Queue)
		if err != nil {
			return nil, err
		}
		visible, out := q.Messages, int64(0)
		for _, g := range groups {
			if g.Ref.Group == id {
				visible, out = g.Available-g.OutstandingNow, g.OutstandingNow
			}
		}
		more[sqs.ApproximateVisible] = strconv.FormatInt(max(visible, 0), 10)
		more[sqs.ApproximateInFlight] = strconv.FormatInt(out, 10)
		more[sqs.ApproximateDelayed] = strconv.FormatInt(delayed, 10)
	}
	some, err := attrs.All(more).Select(in.AttributeNames)
	return sqs.QueueAttributes{Attributes: a.MaskAttributes(c, some)}, err
}

func (a *Adapter) setQueueAttributes(c *middleware.Call, in sqs.QueueInput) (any, error) {
	if len(in.Attributes) == 0 {
		return nil, sqs.Errorf(sqs.MissingParameter, "The request must contain the parameter Attribute.Name.")
	}
	return nil, a.ChangeAttributes(c, func(attrs sqs.Attributes) (sqs.Attributes, error) { return in.Attributes, nil })
}

// ChangeAttributes updates the attributes of the call's queue. f receives the current attributes and returns the changes.
func (a *Adapter) ChangeAttributes(c *middleware.Call, f func(sqs.Attributes) (sqs.Attributes, error)) error {
	q, _, err := a.o.SQS.SQSQueue(c.Context(), c.Queue)
	if err != nil {
		return err
	}
	if q.IsTopic() {
		return errcode.Errorf(errcode.BadManageBody, "a topic has no SQS attributes; use the SNS action SetTopicAttributes")
	}
	var given, stored sqs.Attributes
	err = a.o.SQS.ChangeSQS(c.Context(), c.Queue, func(have map[string]string) (change domain.SQSChange, err error) {
		q.SQS = have
		wanted, err := f(sqsqueue.Attributes(q))
		if err != nil {
			return change, err
		}
		if change, err = sqsqueue.Change(q, wanted, a.o.Now()); err != nil {
			return change, err
		}
		if err := a.o.Encryption.Check(c.Context(), have, wanted); err != nil {
			return change, err
		}
		if _, changed := wanted[sqs.RedrivePolicy]; changed {
			if err := a.bindDeadLetterQueue(c, change.Attributes, q.NewQueue); err != nil {
				return change, err
			}
		}
		given, stored = wanted, change.Attributes
		return change, nil
	})
	a.recordSQSAttributes(c, given, stored) // also after an error, which may have followed the write
	return err
}

// CheckMaxConsumeCount checks a new max_consume_count of the call's queue. A redrive policy inherits it as its maxReceiveCount, so
// it needs the permissions for setting that policy.
func (a *Adapter) CheckMaxConsumeCount(c *middleware.Call, count int) error {
	if count == 0 || c.ManagesProject() && c.May(tenancy.Consume, middleware.AllQueues) { // 0 removes the policy
		return nil
	}
	q, err := a.o.Queues.Queue(c.Context(), c.Queue)
	if err != nil || count == q.MaxConsumeCount || q.SQS[domain.SQSDeadQueue] == "" {
		return err
	}
	target := domain.QueueID(q.SQS[domain.SQSDeadQueue])
	if name, ok := a.queueOfARN(c, sqsqueue.Attributes(q).Redrive().Target); ok { // the queue may have been recreated
		if ref, err := a.o.SQS.QueueNamed(c.Context(), c.Project.ID, name, true); err == nil {
			target = ref.Queue
		} else if !apierror.Is(err, errcode.QueueNotFound) {
			return err
		}
	}
	if !c.May(tenancy.Manage, target) {
		return errcode.Errorf(errcode.AccessDenied, `changing max_consume_count requires the "manage" permission on the dead-letter queue`)
	}
	return c.CheckDeadLetterQueue(target)
}

// bindDeadLetterQueue validates the redrive policy in the attributes, and records which queue it refers to.
func (a *Adapter) bindDeadLetterQueue(c *middleware.Call, attributes sqs.Attributes, source domain.NewQueue) error {
	policy := attributes.Redrive()
	if policy.Target == "" {
		return nil
	}
	invalid := func(why string) error {
		return sqs.Errorf(sqs.InvalidParameterValue, "Value %s for parameter RedrivePolicy is invalid. Reason: %s", attributes[sqs.RedrivePolicy], why)
	}
	target, ok := a.queueOfARN(c, policy.Target)
	if !ok {
		return invalid("Dead letter target is not the ARN of a queue in this account.")
	}
	ref, err := a.o.SQS.QueueNamed(c.Context(), c.Project.ID, target, true)
	if err == nil {
		_, err = c.ParseQueueID(string(ref.Queue)) // the policy stores messages there
	}
	if err == nil {
		err = c.CheckDeadLetterQueue(ref.Queue)
	}
	if apierror.Is(err, errcode.QueueNotFound) {
		return invalid("Dead letter target does not exist.")
	}
	if err != nil {
		return err
	}
	q, _, err := a.o.SQS.SQSQueue(c.Context(), ref)
	if err != nil {
		return err
	}
	arns := []string{a.QueueARN(c, source.Name)}
	if a.o.AnyCaller != nil { // the allow policy may use the client's own account number
		arns = append(arns, strings.TrimSuffix(policy.Target, target)+source.Name)
	}
	switch _, err := sqsqueue.CheckDeadLetterQueue(sqsqueue.Attributes(q), source.Mode, arns...); {
	case errors.Is(err, sqsqueue.ErrOtherMode):
		return invalid("Dead-letter queue must be same type of queue as the source.")
	case err != nil:
		return invalid("Queue is not permitted to use the dead-letter queue.")
	}
	sqsqueue.Bind(attributes, ref.Queue, !c.QueueScoped)
	return nil
}

func (a *Adapter) addQueuePermission(c *middleware.Call, in sqs.PermissionInput) (any, error) {
	q, _, err := a.o.SQS.SQSQueue(c.Context(), c.Queue)
	if err != nil {
		return nil, err
	}
	return nil, a.ChangeAttributes(c, func(attrs sqs.Attributes) (sqs.Attributes, error) {
		policy, err := attrs.AddPermission(a.QueueARN(c, q.Name), in)
		return sqs.Attributes{sqs.Policy: policy}, err
	})
}

func (a *Adapter) removeQueuePermission(c *middleware.Call, in sqs.PermissionInput) (any, error) {
	return nil, a.ChangeAttributes(c, func(attrs sqs.Attributes) (sqs.Attributes, error) {
		policy, err := attrs.RemovePermission(in.Label)
		return sqs.Attributes{sqs.Policy: policy}, err
	})
}

// recordSQSAttributes adds the attributes that a call has set to its audit record, and logs those that are not enforced.
func (a *Adapter) recordSQSAttributes(c *middleware.Call, given, stored sqs.Attributes) {
	object, set := &c.Info.Object, make(sqs.Attributes)
	for _, name := range slices.Sorted(maps.Keys(given)) {
		set[name] = stored[name]
		object.Attributes = append(object.Attributes, audit.Clip(name+"="+stored[name]))
	}
	for _, warning := range set.Warnings(a.o.Encryption) {
		a.o.Log.LogAttrs(c.Context(), slog.LevelWarn, "SQS queue attribute is not enforced",
			slog.String("project", string(c.Project.ID)), slog.String("queue", object.Queue), slog.String("warning", warning))
	}
}
