package service

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"dms/facade/apierror"
	"dms/facade/aws/awserr"
	"dms/facade/middleware"
	"dms/facade/service/snstopic"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// FindTopic is FindQueue for a topic. endpoint is that of a new subscription, on which another project's grant can depend.
func (s *Service) FindTopic(c *middleware.Call, arn snstopic.ARN, endpoint string, uncached bool) error {
	if s.OwnsAccount(c, arn.Account) {
		return s.find(c, domain.TopicPrefix+arn.Topic, uncached)
	}
	return s.findShared(c, c.Route.Action, arn.Account, domain.TopicPrefix+arn.Topic, endpoint, uncached)
}

// CreateTopic creates a topic unless it exists with the same attributes and tags, and sets c.Queue. A call that needs less than
// the manage permission only finds the topic.
func (s *Service) CreateTopic(c *middleware.Call, name string, attributes map[string]string, tags sqsqueue.Tags) (created bool, _ error) {
	topic, err := snstopic.NewTopic(name, s.region(c), attributes)
	if len(tags) > 0 { // invalid tags must not leave a topic behind
		err = cmp.Or(tags.Check(), err)
	}
	if err != nil {
		return false, err
	}
	switch err := s.matchTopic(c, name, attributes, tags); {
	case !apierror.Is(err, errcode.QueueNotFound):
		return false, err
	case c.Route.Needs != tenancy.Manage:
		return false, &errcode.Error{Code: errcode.AccessDenied}
	case topic.FIFO() && attributes[snstopic.FifoTopic] == "":
		return false, snstopic.ErrFIFOName
	}
	if err := cmp.Or(s.Encryption.Check(c.Context(), nil, topic.Attributes), s.Gate.CheckRoom(c)); err != nil {
		return false, err
	}
	wanted := topic.Queue()
	if err := s.AcceptPolicy(c.Context(), domain.QueueRef{Project: c.Project.ID}, wanted.Name, nil, wanted.SQS); err != nil {
		return false, err
	}
	if len(tags) > 0 {
		wanted.SQS[creationTags] = digestOf(tags)
	}
	q, err := s.Broker.CreateQueue(c.Context(), c.Project.ID, wanted)
	if apierror.Is(err, errcode.QueueExists) { // a concurrent request has created it
		return false, s.matchTopic(c, name, attributes, tags)
	}
	if err != nil {
		return false, err
	}
	c.Queue = q.Ref
	c.RecordObject(q.Ref.Queue)
	s.recordTopicAttributes(c, attributes)
	if len(tags) > 0 {
		err = s.PutSQSTags(c, tags)
	}
	return true, err
}

// creationTags is the internal attribute with the digest of the tags in CreateTopic. The tags are stored in a second step, which a
// retry or a concurrent request with the same tags may have to complete.
const creationTags = "dms.creation-tags"

func digestOf(tags sqsqueue.Tags) string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q", tags))) // fmt sorts the keys
}

// matchTopic returns an error unless the topic exists with the given attributes and tags.
func (s *Service) matchTopic(c *middleware.Call, name string, attributes map[string]string, tags sqsqueue.Tags) error {
	if err := s.find(c, domain.TopicPrefix+name, true); err != nil {
		return err
	}
	q, err := s.Broker.Queue(c.Context(), c.Queue)
	if err != nil {
		return err
	}
	have := snstopic.TopicOf(q.NewQueue)
	want, err := have.With(attributes)
	if err != nil {
		return err
	}
	if names := have.Differences(want); len(names) > 0 {
		return awserr.Invalid("Attributes", "Topic already exists with different attributes: %s", strings.Join(names, ", "))
	}
	if c.Info.Object.Unchanged = true; len(tags) == 0 {
		return nil
	}
	stored, err := s.Broker.QueueTags(c.Context(), c.Queue)
	if err != nil {
		return err
	}
	if len(stored) == 0 && c.Route.Needs == tenancy.Manage && q.SQS[creationTags] == digestOf(tags) {
		c.Info.Object.Unchanged = false
		return s.PutSQSTags(c, tags)
	}
	for key, value := range tags {
		if !slices.Contains(stored, domain.Tag{Key: key, Value: value}) {
			return awserr.Invalid("Tags", "Topic already exists with different tags")
		}
	}
	return nil
}

// Topics returns the topics that the caller may see, without settings and sorted by name: at most limit of them, from the name first onwards.
func (s *Service) Topics(c *middleware.Call, first string, limit int) ([]domain.Queue, error) {
	return s.Broker.SelectQueues(c.Context(), c.Project.ID, domain.NamesOnly, limit, func(id domain.QueueID, name string) bool {
		return isTopicName(name) && name >= domain.TopicPrefix+first && c.MayObserve(id)
	})
}

// Topic returns the call's topic, with the attributes that are in effect and as the caller may see them.
func (s *Service) Topic(c *middleware.Call) (snstopic.Topic, error) {
	topic, err := s.storedTopic(c)
	topic.Attributes = s.MaskAttributes(c, s.Encryption.Effective(topic.Attributes))
	return topic, err
}

// storedTopic reads the call's topic without a cache.
func (s *Service) storedTopic(c *middleware.Call) (snstopic.Topic, error) {
	q, err := s.Broker.Queue(c.Context(), c.Queue)
	if err == nil && !q.IsTopic() {
		err = errcode.Errorf(errcode.QueueNotFound, "the topic does not exist")
	}
	return snstopic.TopicOf(q.NewQueue), err
}

// UpdateTopic sets the attributes of the call's topic that f returns. f may be called several times.
func (s *Service) UpdateTopic(c *middleware.Call, f func(snstopic.Topic) (map[string]string, error)) error {
	current, err := s.storedTopic(c)
	if err != nil {
		return err
	}
	var set map[string]string
	err = s.ChangeTopic(c.Context(), c.Queue, current.Name, func(topic snstopic.Topic, stored map[string]string) (next snstopic.Topic, setsPolicy bool, _ error) {
		changes, err := f(topic)
		if err == nil {
			err = s.checkUpdate(c, changes)
		}
		if err == nil {
			next, err = topic.With(changes)
		}
		if err == nil {
			err = cmp.Or(s.checkInherited(c, topic.InheritedDifferences(next)), s.Encryption.Check(c.Context(), topic.Attributes, changes))
		}
		if err == nil {
			set = changes
		}
		_, setsPolicy = changes[sqsqueue.Policy]
		return next, setsPolicy, err
	})
	s.recordTopicAttributes(c, set) // also after an error, which may have followed the write
	return err
}

// A TopicChange returns a topic after a change, and whether that sets its policy. stored are the attributes of the topic's queue.
type TopicChange func(topic snstopic.Topic, stored map[string]string) (next snstopic.Topic, setsPolicy bool, _ error)

// ChangeTopic stores the result of change, which may be called several times. It checks no permissions.
func (s *Service) ChangeTopic(ctx context.Context, ref domain.QueueRef, name string, change TopicChange) error {
	return s.Broker.ChangeSQS(ctx, ref, func(stored map[string]string) (domain.SQSChange, error) {
		const unchanged = -1
		next, setsPolicy, err := change(snstopic.TopicOf(domain.NewQueue{Name: name, SQS: stored, MaxBytes: unchanged}), stored)
		attributes := next.Stored(stored)
		if err == nil && setsPolicy {
			err = s.AcceptPolicy(ctx, ref, domain.TopicPrefix+name, stored, attributes)
		}
		if limit := next.MaxBytes(); limit != unchanged {
			return domain.SQSChange{Attributes: attributes, MaxBytes: &limit}, err
		}
		return domain.SQSChange{Attributes: attributes}, err
	})
}

// checkInherited checks that the caller could change every subscription that inherits one of the topic's attributes. Later
// Subscriptions inherit them too, so a topic without any also needs the "consume" permission.
func (s *Service) checkInherited(c *middleware.Call, attributes []string) error {
	if len(attributes) == 0 {
		return nil
	}
	operation := "changing the topic's " + attributes[0]
	if err := c.CheckDataPermission(middleware.MovesMessages, c.Queue.Queue, operation); err != nil || c.ManagesProject() {
		return err
	}
	groups, err := s.Subscriptions(c, c.Queue)
	for _, g := range groups {
		if slices.ContainsFunc(attributes, snstopic.SubscriptionOf(g.Routing).Inherits) && c.CheckRouting(c.Queue.Queue, g.Routing) != nil {
			return errcode.Errorf(errcode.AccessDenied, "%s requires the permission to change every subscription that inherits it", operation)
		}
	}
	return err
}
