package service

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"

	"dms/facade/api"
	"dms/facade/apierror"
	"dms/facade/aws/awserr"
	"dms/facade/middleware"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// Unlimited is the limit of a complete list.
const Unlimited = math.MaxInt

func isTopicName(name string) bool { return strings.HasPrefix(name, domain.TopicPrefix) }

// FindQueue sets c.Queue to the queue with this name, if the caller may perform the call's action on it. account is "" for the
// caller's own. Only a cancellation finds a topic, because SNS has no action for one. Unless uncached is set, it may find a queue
// that was deleted.
func (s *Service) FindQueue(c *middleware.Call, account, name string, uncached bool) error {
	operation := c.PolicyAction().Queue
	if isTopicName(name) {
		operation = c.PolicyAction().Topic
	}
	switch {
	case isTopicName(name) && c.Route.Action != middleware.CancelOperation:
		return &errcode.Error{Code: errcode.QueueNotFound}
	case s.OwnsAccount(c, account):
		return s.find(c, name, uncached)
	}
	return s.findShared(c, operation, account, name, "", uncached)
}

func (s *Service) find(c *middleware.Call, name string, uncached bool) error {
	ref, err := s.resolve(c, name, uncached)
	if err != nil {
		return err
	}
	if err = c.EnforceRoute(ref.Queue); !uncached && apierror.Is(err, errcode.QueueNotFound) { // the policy was that of a deleted queue
		return s.find(c, name, true)
	}
	c.Queue, c.Info.Object.Queue = ref, string(ref.Queue)
	return err
}

// resolve returns the queue or topic with this name, if the caller may perform the call's action on it.
func (s *Service) resolve(c *middleware.Call, name string, uncached bool) (domain.QueueRef, error) {
	ref, err := s.Broker.QueueNamed(c.Context(), c.Project.ID, name, uncached)
	if err != nil {
		return ref, err
	}
	if err = c.Authorize(ref.Queue); err != nil && !uncached { // the caller's permission may be for a newer queue of this name
		return s.resolve(c, name, true)
	}
	return ref, err
}

// Queues returns the queues whose names wanted accepts and that the caller may see, without topics: the first by name, up to limit.
func (s *Service) Queues(c *middleware.Call, detail domain.Detail, limit int, wanted func(name string) bool) ([]domain.Queue, error) {
	return s.Broker.SelectQueues(c.Context(), c.Project.ID, detail, limit, func(id domain.QueueID, name string) bool {
		return !isTopicName(name) && wanted(name) && c.MayObserve(id)
	})
}

// UpdateQueue changes settings of the call's queue.
func (s *Service) UpdateQueue(c *middleware.Call, change domain.QueueChange) (domain.Queue, error) {
	if change.MaxConsumeCount != nil {
		if err := s.checkMaxConsumeCount(c, *change.MaxConsumeCount); err != nil {
			return domain.Queue{}, err
		}
	}
	return s.Broker.UpdateQueue(c.Context(), c.Queue, change)
}

// checkMaxConsumeCount needs the permissions for setting a redrive policy, which inherits the count as its maxReceiveCount.
func (s *Service) checkMaxConsumeCount(c *middleware.Call, count int) error {
	if count == 0 || c.ManagesProject() && c.May(tenancy.Consume, middleware.AllQueues) { // 0 removes the policy
		return nil
	}
	q, err := s.Broker.Queue(c.Context(), c.Queue)
	if err != nil || count == q.MaxConsumeCount || q.DeadQueueID() == "" {
		return err
	}
	target := q.DeadQueueID()
	if name, ok := s.QueueOfARN(c, sqsqueue.StoredAttributes(q).Redrive().Target); ok { // the queue may have been recreated
		if ref, err := s.Broker.QueueNamed(c.Context(), c.Project.ID, name, true); err == nil {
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

// DeleteQueue deletes the call's queue or topic, and adds its name to the audit record.
func (s *Service) DeleteQueue(c *middleware.Call) error {
	if name := s.QueueName(c, c.Queue.Queue); name != "" {
		c.Info.Object.QueueNames = []string{name}
	}
	return s.Broker.DeleteQueue(c.Context(), c.Queue)
}

// Purge purges the call's queue for any API, and adds the source and the count to the audit record.
func (s *Service) Purge(c *middleware.Call, p domain.Purge) (total api.Purged, _ error) {
	if !p.Search().Empty() {
		if err := c.CheckData(middleware.ReadsContents, c.Queue.Queue, "selecting dead letters by their cause or contents"); err != nil {
			return total, err
		}
	}
	c.Info.DryRun, c.Info.Object.Source = p.DryRun, string(p.Source)
	if p.Group != "" {
		c.RecordObject(c.Queue.Queue, p.Group)
	}
	parts, err := s.purgeParts(c, p)
	if err != nil {
		return total, err
	}
	total = api.Purged{Source: string(p.Source), DryRun: p.DryRun}
	for _, part := range parts {
		n, err := s.purgePart(c, part)
		if !p.DryRun && (err == nil || n.Messages > 0) { // an incomplete purge has deleted its messages
			c.Info.Object.Messages = cmp.Or(c.Info.Object.Messages, new(int64))
			*c.Info.Object.Messages += n.Messages // an SQS purge has two sources
		}
		if err != nil {
			return api.Purged{}, err
		}
		total.Messages += n.Messages
		total.InFlight += n.InFlight
		if part.Holder != nil && part.Holder.From == "" {
			total.OfOtherQueues += n.Messages + n.InFlight
		}
	}
	return total, nil
}

func (s *Service) purgePart(c *middleware.Call, p domain.Purge) (domain.Purged, error) {
	if p.Selective() || p.Holder != nil {
		return s.Broker.PurgeSelected(c.Context(), c.Queue, p)
	}
	n, err := s.Broker.Purge(c.Context(), c.Queue, p)
	return domain.Purged{Messages: n}, err
}

// CancelJob cancels a job of a queue or a project, and adds the job with its queue and group to the audit record.
func (s *Service) CancelJob(c *middleware.Call, ref domain.QueueRef, id domain.JobID) (domain.Job, error) {
	job, err := s.Broker.Job(c.Context(), ref, id)
	if err == nil {
		err = c.Enforce(job.Group.Queue, policy.Action{Queue: "CancelMessageMoveTask", Topic: "SetSubscriptionAttributes"})
	}
	if err == nil {
		job, err = s.Broker.CancelJob(c.Context(), ref, id)
	}
	if err != nil {
		return job, err
	}
	if c.RecordObject(job.Group.Queue); job.Group.Group != "" {
		c.RecordObject(job.Group.Queue, job.Group.Group)
	}
	c.RecordChange("jobs."+string(id), "", string(job.State))
	return job, nil
}

// QueueName returns the name of a queue in the call's project, or "" if it is unknown.
func (s *Service) QueueName(c *middleware.Call, id domain.QueueID) string {
	q, _, _ := s.Broker.SQSQueue(c.Context(), domain.QueueRef{Project: c.Project.ID, Queue: id}) // an unreadable queue can still be deleted
	return q.Name
}

// PutSQSTags adds tags to the call's queue or topic, within the limits of SQS.
func (s *Service) PutSQSTags(c *middleware.Call, tags sqsqueue.Tags) error {
	return s.putTags(c, c.Queue, tags)
}

func (s *Service) putTags(c *middleware.Call, ref domain.QueueRef, tags sqsqueue.Tags) error {
	if err := tags.Check(); err != nil {
		return err
	}
	var all []domain.Tag
	for _, key := range slices.Sorted(maps.Keys(tags)) {
		all = append(all, domain.Tag{Key: key, Value: tags[key]})
	}
	return s.Broker.PutSQSTags(c.Context(), ref, all)
}

// RemoveSQSTags removes tags from the call's queue or topic. The keys need not exist.
func (s *Service) RemoveSQSTags(c *middleware.Call, keys []string) error {
	if len(keys) == 0 {
		return awserr.Errorf(awserr.InvalidParameterValue, "Tag keys must be between 1 and 128 characters in length.")
	}
	var removals []domain.TagRemoval
	for _, key := range keys {
		removals = append(removals, domain.TagRemoval{Key: key})
	}
	_, err := s.Broker.RemoveTags(c.Context(), c.Queue, removals)
	return err
}
