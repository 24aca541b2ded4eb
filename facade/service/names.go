package service

import (
	"strings"

	"dms/facade/apierror"
	"dms/facade/middleware"
	"dms/facade/service/snstopic"
	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// sharedGroup is the name by which another project means the group of a queue's SQS clients.
const sharedGroup = "sqs"

// WithNames returns a handler that first resolves the names in the call's URL. With onTopic, a plain name means a topic.
func (s *Service) WithNames(onTopic bool, handle func(*middleware.Call) error) func(*middleware.Call) error {
	return func(c *middleware.Call) error {
		if c.QueueName == "" && c.GroupName == "" {
			return handle(c)
		}
		// Only calls that move messages use cached names. The queue or the group may have been recreated since.
		original, uncached := c.Request, c.Route.Class == middleware.Admin
		if err := s.resolveNames(c, onTopic, uncached); err != nil {
			return err
		}
		err := handle(c)
		if uncached || !mayBeStale(err) {
			return err
		}
		c.Request = original // a poll leaves a canceled context behind
		queue, group := c.Queue, c.Group
		if err := s.resolveNames(c, onTopic, true); err != nil {
			return err
		}
		if c.Queue == queue && c.Group == group {
			return err
		}
		return handle(c)
	}
}

func mayBeStale(err error) bool {
	return apierror.Is(err, errcode.QueueNotFound) || apierror.Is(err, errcode.GroupNotFound) || apierror.Is(err, errcode.HandleOfOther)
}

// resolveNames sets c.Queue and c.Group, with the checks that the gate makes for IDs.
func (s *Service) resolveNames(c *middleware.Call, onTopic, uncached bool) error {
	if c.QueueName != "" {
		if err := s.findNamed(c, onTopic, uncached); err != nil {
			return err
		}
	}
	err := s.findGroup(c, uncached)
	if !uncached && c.QueueName != "" && mayBeStale(err) { // the name was that of a deleted queue
		return s.resolveNames(c, onTopic, true)
	}
	return err
}

// findNamed sets c.Queue from a name or an ARN. A missing and a hidden queue have the same error.
func (s *Service) findNamed(c *middleware.Call, onTopic, uncached bool) error {
	account, name, isARN := policy.ParseARN(c.QueueName)
	if !isARN {
		if name = c.QueueName; onTopic && !isTopicName(name) {
			name = domain.TopicPrefix + name
		}
	}
	kind, operation := "queue", c.PolicyAction().Queue
	if isTopicName(name) {
		kind, operation = "topic", c.PolicyAction().Topic
	}
	var err error
	hint := ""
	switch {
	case s.OwnsAccount(c, account):
		err = s.find(c, name, uncached)
	case !c.Route.Shareable || isTopicName(name) && c.Route.Needs != tenancy.Produce:
		return errcode.Errorf(errcode.QueueNotFound, "%s %s is not in this project, and this operation cannot be shared", kind, c.QueueName)
	default:
		err = s.findShared(c, operation, account, name, "", uncached)
		hint = " in account " + account + ", or is not shared with this credential for " + operation
	}
	if apierror.Is(err, errcode.QueueNotFound) {
		return errcode.Errorf(errcode.QueueNotFound, "%s %q does not exist%s", kind, strings.TrimPrefix(name, domain.TopicPrefix), hint)
	}
	return err
}

// findGroup completes c.Group, if the URL has a group. The name of a subscribed queue stands for its subscription.
func (s *Service) findGroup(c *middleware.Call, uncached bool) (err error) {
	if c.GroupName == "" && c.Group.Group == "" {
		return nil
	}
	c.Group.QueueRef = c.Queue
	switch {
	case c.Shared():
		c.Group.Group, err = s.sharedGroupOf(c, uncached)
		return err
	case c.GroupName == "":
		return nil
	}
	c.Group.Group, err = s.Broker.GroupNamed(c.Context(), c.Queue, uncached, c.GroupName, snstopic.GroupName(c.GroupName))
	if apierror.Is(err, errcode.GroupNotFound) {
		return errcode.Errorf(errcode.GroupNotFound, "consumer group %q does not exist", c.GroupName)
	}
	if err == nil {
		c.Info.Object.Groups = []string{string(c.Group.Group)}
	}
	return err
}

// sharedGroupOf returns the only group of the call's queue that another project can use.
func (s *Service) sharedGroupOf(c *middleware.Call, uncached bool) (domain.GroupID, error) {
	if c.GroupName != sharedGroup {
		return "", errcode.Errorf(errcode.GroupNotFound, "the consumer group of another project's queue must be %q", sharedGroup)
	}
	_, group, err := s.Broker.SQSQueue(c.Context(), c.Queue)
	if uncached || group == "" {
		_, group, err = s.Broker.CurrentSQSQueue(c.Context(), c.Queue)
	}
	switch {
	case err != nil || group != "":
		return group, err
	case c.Route.Class == middleware.Polls:
		return s.Broker.CreateSQSGroup(c.Context(), c.Queue)
	}
	return "", &errcode.Error{Code: errcode.HandleOfOther}
}
