package service

import (
	"cmp"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"dms/facade/apierror"
	"dms/facade/aws/awserr"
	"dms/facade/middleware"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/tenancy"
	"dms/tenancy/audit"
	"dms/tenancy/base/errcode"
)

// CreateSQSQueue creates a queue with the defaults of SQS, unless it exists with the same attributes.
func (s *Service) CreateSQSQueue(c *middleware.Call, name string, attributes sqsqueue.Attributes, tags sqsqueue.Tags) (id domain.QueueID, created bool, _ error) {
	if err := sqsqueue.CheckName(name, strings.EqualFold(attributes[sqsqueue.FifoQueue], "true")); err != nil {
		return "", false, err
	}
	if len(tags) > 0 { // invalid tags must not leave a queue behind
		if err := tags.Check(); err != nil {
			return "", false, err
		}
	}
	if id, err := s.matchQueue(c, name, attributes); id != "" || err != nil {
		return id, false, err
	}
	wanted, err := sqsqueue.New(name, attributes)
	if err == nil {
		err = s.Encryption.Check(c.Context(), nil, wanted.SQS)
	}
	if err == nil {
		err = s.AcceptPolicy(c.Context(), domain.QueueRef{Project: c.Project.ID}, name, nil, wanted.SQS)
	}
	if err == nil {
		err = s.bindDeadLetterQueue(c, wanted.SQS, wanted)
	}
	if err != nil {
		return "", false, err
	}
	q, err := s.Broker.CreateQueue(c.Context(), c.Project.ID, wanted)
	if apierror.Is(err, errcode.QueueExists) { // a concurrent request has created it
		if id, err := s.matchQueue(c, name, attributes); id != "" || err != nil {
			return id, false, err
		}
	}
	if err != nil {
		return "", false, err
	}
	c.RecordObject(q.Ref.Queue)
	s.recordQueueAttributes(c, attributes, wanted.SQS)
	if _, err = s.Broker.CreateSQSGroup(c.Context(), q.Ref); err == nil && len(tags) > 0 {
		err = s.putTags(c, q.Ref, tags)
	}
	return q.Ref.Queue, true, err
}

// matchQueue returns the ID of a queue to be created, "" if it does not exist, or an error if it has other attributes.
func (s *Service) matchQueue(c *middleware.Call, name string, attributes sqsqueue.Attributes) (domain.QueueID, error) {
	var q domain.Queue
	ref, err := s.Broker.QueueNamed(c.Context(), c.Project.ID, name, true)
	if err == nil {
		q, err = s.Broker.Queue(c.Context(), ref)
	}
	switch {
	case apierror.Is(err, errcode.QueueNotFound):
		return "", nil
	case err != nil:
		return "", err
	}
	c.RecordObject(ref.Queue)
	c.Info.Object.Unchanged = true
	if err := s.Encryption.Check(c.Context(), q.SQS, attributes); err != nil {
		return "", err
	}
	return ref.Queue, sqsqueue.Attributes(s.inOwnAccount(c, sqsqueue.Settings(q))).Differs(s.inOwnAccount(c, attributes))
}

// UpdateSQSQueue updates the attributes of the call's queue. f receives the current attributes and returns the changes.
func (s *Service) UpdateSQSQueue(c *middleware.Call, f func(sqsqueue.Attributes) (sqsqueue.Attributes, error)) error {
	q, _, err := s.Broker.SQSQueue(c.Context(), c.Queue)
	if err != nil {
		return err
	}
	if q.IsTopic() {
		return errcode.Errorf(errcode.BadManageBody, "a topic has no SQS attributes; use the SNS action SetTopicAttributes")
	}
	var given, stored sqsqueue.Attributes
	err = s.Broker.ChangeSQS(c.Context(), c.Queue, func(have map[string]string) (change domain.SQSChange, err error) {
		q.SQS = have
		wanted, err := f(sqsqueue.StoredAttributes(q))
		if err != nil {
			return change, err
		}
		if err := s.checkUpdate(c, wanted); err != nil {
			return change, err
		}
		if change, err = sqsqueue.Change(q, wanted, s.Now()); err != nil {
			return change, err
		}
		if _, setsPolicy := wanted[sqsqueue.Policy]; setsPolicy {
			if err := s.AcceptPolicy(c.Context(), q.Ref, q.Name, have, change.Attributes); err != nil {
				return change, err
			}
		}
		if err := s.Encryption.Check(c.Context(), have, wanted); err != nil {
			return change, err
		}
		if _, changed := wanted[sqsqueue.RedrivePolicy]; changed {
			if err := s.bindDeadLetterQueue(c, change.Attributes, q.NewQueue); err != nil {
				return change, err
			}
		}
		given, stored = wanted, change.Attributes
		return change, nil
	})
	s.recordQueueAttributes(c, given, stored) // also after an error, which may have followed the write
	return err
}

// bindDeadLetterQueue validates the redrive policy in the attributes, and records which queue it refers to.
func (s *Service) bindDeadLetterQueue(c *middleware.Call, attributes sqsqueue.Attributes, source domain.NewQueue) error {
	policy := attributes.Redrive()
	if policy.Target == "" {
		return nil
	}
	invalid := func(why string) error {
		return awserr.Errorf(awserr.InvalidParameterValue, "Value %s for parameter RedrivePolicy is invalid. Reason: %s", attributes[sqsqueue.RedrivePolicy], why)
	}
	target, ok := s.QueueOfARN(c, policy.Target)
	if !ok {
		return invalid("Dead letter target is not the ARN of a queue in this account.")
	}
	ref, err := s.resolve(c, target, true) // the policy stores messages there
	if err == nil {
		err = c.CheckDeadLetterQueue(ref.Queue)
	}
	if apierror.Is(err, errcode.QueueNotFound) {
		return invalid("Dead letter target does not exist.")
	}
	if err != nil {
		return err
	}
	q, _, err := s.Broker.SQSQueue(c.Context(), ref)
	if err != nil {
		return err
	}
	arns := []string{s.QueueARN(c, source.Name)}
	if s.AnyCaller != nil { // the allow policy may use the client's own account number
		arns = append(arns, strings.TrimSuffix(policy.Target, target)+source.Name)
	}
	switch _, err := sqsqueue.CheckDeadLetterQueue(sqsqueue.StoredAttributes(q), source.Mode, arns...); {
	case errors.Is(err, sqsqueue.ErrOtherMode):
		return invalid("Dead-letter queue must be same type of queue as the source.")
	case err != nil:
		return invalid("Queue is not permitted to use the dead-letter queue.")
	}
	sqsqueue.Bind(attributes, ref.Queue, !c.QueueScoped)
	return nil
}

// recordQueueAttributes is recordAttributes for the stored form of the given attributes.
func (s *Service) recordQueueAttributes(c *middleware.Call, given, stored sqsqueue.Attributes) {
	set := make(sqsqueue.Attributes)
	for name := range given {
		set[name] = stored[name]
	}
	s.recordAttributes(c, "SQS queue attribute is not enforced", set)
}

func (s *Service) recordTopicAttributes(c *middleware.Call, set sqsqueue.Attributes) {
	s.recordAttributes(c, "SNS topic attribute is not enforced", set)
}

// recordAttributes adds validated attributes to the audit record, and logs those that are not enforced.
func (s *Service) recordAttributes(c *middleware.Call, logMessage string, set sqsqueue.Attributes) {
	object := &c.Info.Object
	for _, name := range slices.Sorted(maps.Keys(set)) {
		object.Attributes = append(object.Attributes, audit.Clip(name+"="+set[name]))
	}
	for _, warning := range set.Warnings(s.Encryption) {
		s.Log.LogAttrs(c.Context(), slog.LevelWarn, logMessage,
			slog.String("project", string(c.Project.ID)), slog.String("queue", object.Queue), slog.String("warning", warning))
	}
}

// MaxMoveRate is the highest rate limit of a task, in messages per second.
const MaxMoveRate = 500

// StartMove starts to move the messages of the call's queue to the named queue, or to their sources if to is zero.
func (s *Service) StartMove(c *middleware.Call, to domain.QueueRef, name string, rate int) (domain.Job, error) {
	if to.Queue != "" { // any queue can be named in a redrive policy, so its messages need not be dead letters
		if err := c.CheckData(middleware.MovesMessages, c.Queue.Queue, "a move task with a destination"); err != nil {
			return domain.Job{}, err
		}
	}
	if err := s.EnforceMove(c, c.Queue.Queue); err != nil {
		return domain.Job{}, err
	}
	queues, err := s.Broker.SelectQueues(c.Context(), c.Project.ID, domain.WithSettings, Unlimited, func(_ domain.QueueID, name string) bool { return !isTopicName(name) })
	if err != nil {
		return domain.Job{}, err
	}
	dead, err := s.Broker.Queue(c.Context(), c.Queue)
	if err != nil {
		return domain.Job{}, err
	}
	if slices.ContainsFunc(queues, func(q domain.Queue) bool { return q.Ref == to && q.Mode == domain.FIFO && dead.Mode != domain.FIFO }) {
		// The messages have no order, and may lack the group and deduplication IDs that FIFO consumers rely on.
		return domain.Job{}, awserr.Errorf(awserr.InvalidParameterValue, "Messages cannot be moved from a standard queue to a FIFO queue.")
	}
	c.Info.Object.Destination = cmp.Or(string(to.Queue), string(domain.ToSources))
	sources := slices.DeleteFunc(queues, func(q domain.Queue) bool { return !q.DeadLettersGoTo(dead) })
	all, err := s.deadLetterQueues(c, "")
	if err != nil {
		return domain.Job{}, err
	}
	ofSubscription := isItself(all) && (all[0].Shared || slices.ContainsFunc(all[0].Sources, func(g domain.Group) bool { return g.Routing.Target != nil }))
	if len(sources) == 0 && !ofSubscription {
		return domain.Job{}, awserr.Errorf(awserr.InvalidParameterValue, "Source queue must be configured as a Dead Letter Queue.")
	}
	forbidden := func(q domain.Queue) bool { return !c.May(tenancy.Manage, q.Ref.Queue) }
	if to.Queue == "" && slices.ContainsFunc(sources, forbidden) { // the messages go back there
		return domain.Job{}, &errcode.Error{Code: errcode.AccessDenied}
	}
	destinations := sources
	if to.Queue != "" {
		destinations = []domain.Queue{{Ref: to}}
	}
	for _, q := range destinations {
		if err := c.Enforce(q.Ref.Queue, policy.Send); err != nil {
			return domain.Job{}, err
		}
	}
	tasks, err := s.MoveTasks(c)
	if err != nil {
		return domain.Job{}, err
	}
	if slices.ContainsFunc(tasks, func(j domain.Job) bool { return j.State == domain.JobRunning }) {
		return domain.Job{}, awserr.Errorf(awserr.InvalidParameterValue, "There is already a task running. Only one active task is allowed for a source queue arn at a given time.")
	}
	if !ofSubscription {
		return s.Broker.MoveQueued(c.Context(), c.Queue, to.Queue, name, rate)
	}
	req := domain.Redrive{Target: domain.ToQueue, Other: to.Queue, Rate: rate} // only a redrive can return messages to a subscription
	if to.Queue != "" {
		req.Target = domain.ToOther
	}
	req.All = true // as in SQS, a task takes every message
	if req, err = s.heldRedrive(c, all[0], req); err != nil {
		return domain.Job{}, err
	}
	return s.Broker.Redrive(c.Context(), domain.GroupRef{QueueRef: c.Queue}, req)
}

// MoveTasks returns the tasks of the call's queue, newest first.
func (s *Service) MoveTasks(c *middleware.Call) ([]domain.Job, error) {
	jobs, err := s.Broker.Jobs(c.Context(), c.Queue)
	return slices.DeleteFunc(jobs, func(j domain.Job) bool { return !j.Request.Queued }), err
}
