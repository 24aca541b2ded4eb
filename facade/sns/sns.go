// Package sns serves the actions of Amazon SNS. Packages service and snstopic have the rules.
package sns

import (
	"errors"
	"strings"

	"dms/facade/apierror"
	"dms/facade/aws"
	"dms/facade/aws/awserr"
	"dms/facade/middleware"
	"dms/facade/service"
	"dms/facade/service/snstopic"
	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

type adapter struct{ svc *service.Service }

func New(s *service.Service) aws.API {
	a := adapter{s}
	return aws.API{Name: "SNS", Translate: translate, Actions: map[string]aws.Action{
		"CreateTopic":        {Needs: tenancy.Manage, LooksUp: true, Handle: withForm(a.createTopic)},
		"DeleteTopic":        {Needs: tenancy.Manage, Handle: idempotent(a.withTopic(a.deleteTopic))},
		"ListTopics":         {Needs: tenancy.Observe, Handle: withForm(a.listTopics)},
		"GetTopicAttributes": {Needs: tenancy.Observe, Handle: a.withTopic(a.getTopicAttributes)},
		"SetTopicAttributes": {Needs: tenancy.Manage, Handle: a.withTopic(a.setTopicAttributes)},
		"AddPermission":      {Needs: tenancy.Manage, Handle: a.withTopic(a.addTopicPermission)},
		"RemovePermission":   {Needs: tenancy.Manage, Handle: a.withTopic(a.removeTopicPermission)},

		"TagResource":         {Needs: tenancy.Manage, Handle: a.withResource(a.tagTopic)},
		"UntagResource":       {Needs: tenancy.Manage, Handle: a.withResource(a.untagTopic)},
		"ListTagsForResource": {Needs: tenancy.Observe, Handle: a.withResource(a.listTopicTags)},

		"Subscribe":                 {Needs: tenancy.Manage, Stores: true, Handle: a.withTopic(a.subscribe)},
		confirmAction:               {Needs: tenancy.Manage, Handle: a.confirmSubscription, Unsigned: a.confirmUnsigned},
		"Unsubscribe":               {Needs: tenancy.Manage, Handle: idempotent(a.withSubscription(a.unsubscribe))},
		"GetSubscriptionAttributes": {Needs: tenancy.Observe, Handle: a.withSubscription(a.getSubscriptionAttributes)},
		"SetSubscriptionAttributes": {Needs: tenancy.Manage, Handle: a.withSubscription(a.setSubscriptionAttributes)},
		"ListSubscriptions":         {Needs: tenancy.Observe, Handle: withForm(a.listSubscriptions)},
		"ListSubscriptionsByTopic":  {Needs: tenancy.Observe, Handle: a.withTopic(a.listTopicSubscriptions)},

		"Publish":      {Needs: tenancy.Produce, Class: middleware.Sends, Stores: true, Handle: withForm(a.publishToTarget)},
		"PublishBatch": {Needs: tenancy.Produce, Class: middleware.Sends, Stores: true, Handle: a.withTopic(a.publishBatch)},
	}}
}

type request struct {
	form
	topic snstopic.ARN
}

type handler func(*middleware.Call, request) (any, error)

func withForm(handle handler) aws.Handler {
	return func(c *middleware.Call, r aws.Request) (any, error) { return handle(c, request{form: newForm(r.Form)}) }
}

func (a adapter) withTopic(handle handler) aws.Handler { return a.withARNParameter("TopicArn", handle) }

func (a adapter) withSubscription(handle handler) aws.Handler {
	return a.withARNParameter("SubscriptionArn", handle)
}

// withResource is withTopic for the tag actions, which have their own parameter and error code.
func (a adapter) withResource(handle handler) aws.Handler {
	run := a.withARNParameter("ResourceArn", handle)
	return func(c *middleware.Call, r aws.Request) (any, error) {
		result, err := run(c, r)
		if apierror.Is(err, errcode.QueueNotFound) || errors.Is(err, errOtherAccount) {
			return nil, awserr.Errorf(awserr.TaggedTopicNotFound, "Resource does not exist")
		}
		return result, err
	}
}

func (a adapter) withARNParameter(parameter string, handle handler) aws.Handler {
	return withForm(func(c *middleware.Call, in request) (any, error) { return a.withARN(c, in, parameter, handle) })
}

// withARN sets c.Queue and c.Group from a parameter, checks the caller's permission on the topic, and calls handle.
func (a adapter) withARN(c *middleware.Call, in request, parameter string, handle handler) (result any, err error) {
	arn, group, err := snstopic.ParseARN(parameter, in.Get(parameter))
	if err != nil {
		return nil, err
	}
	var endpoint string
	if c.Route.Action == "Subscribe" {
		endpoint = in.Get("Endpoint")
		endpoint = endpoint[:min(len(endpoint), service.MaxPolicyFact)] // a longer one is rejected later
	}
	// Publishing tries the cached name first. The topic may have been recreated since.
	for uncached := c.Route.Class != middleware.Sends; ; uncached = true {
		if err := a.svc.FindTopic(c, arn, endpoint, uncached); err != nil && !a.svc.OwnsAccount(c, arn.Account) {
			return nil, otherAccount(err)
		} else if err != nil {
			return nil, err
		}
		if in.topic = a.svc.TopicARN(c, arn.Topic); group != "" {
			c.Group = domain.GroupRef{QueueRef: c.Queue, Group: group}
			c.RecordObject(c.Queue.Queue, group)
		}
		if result, err = handle(c, in); uncached || !apierror.Is(err, errcode.QueueNotFound) {
			return result, err
		}
	}
}

var errOtherAccount = awserr.Errorf(awserr.NotFound, "Topic does not exist: the account in the ARN is not the account of the access key, and has not shared such a topic for this action")

// otherAccount explains a topic of another account that was not found. Deleting it is not idempotent, because it may exist.
func otherAccount(err error) error {
	if apierror.Is(err, errcode.QueueNotFound) {
		return errOtherAccount
	}
	return err
}

// idempotent lets the deletion of a missing object succeed. A restricted key gets the error for a missing topic, because the
// topic may only be hidden from it. So may a subscription from another project.
func idempotent(remove aws.Handler) aws.Handler {
	return func(c *middleware.Call, r aws.Request) (any, error) {
		result, err := remove(c, r)
		if apierror.Is(err, errcode.GroupNotFound) && !c.Shared() || apierror.Is(err, errcode.QueueNotFound) && !c.QueueScoped {
			return nil, nil
		}
		return result, err
	}
}

func translate(action string, err error) *awserr.Error {
	out := *aws.Translate(err)
	switch out.Kind {
	case awserr.QueueDoesNotExist:
		out.Kind, out.Message = awserr.NotFound, "Topic does not exist"
	case awserr.AccessDenied:
		out.Kind = awserr.AuthorizationError
	case awserr.RequestThrottled:
		out.Kind = awserr.Throttling
	case awserr.OverLimit:
		out.Kind = awserr.Throttled
	case awserr.InvalidParameterValue, awserr.InvalidAttributeValue, awserr.MissingParameter, awserr.QueueNameExists:
		out.Kind = awserr.InvalidParameter
	default:
		out.Code = strings.TrimPrefix(out.Code, awserr.SQSPrefix)
	}
	switch {
	case apierror.Is(err, errcode.GroupNotFound):
		out.Message = "Subscription does not exist"
	case apierror.Is(err, errcode.TooManyGroups):
		out.Kind = awserr.SubscriptionLimitExceeded
	case apierror.Is(err, errcode.TooManyTags):
		return awserr.ErrTooManyTags
	case !apierror.Is(err, errcode.QuotaExceeded):
	case action == "CreateTopic":
		out.Kind = awserr.TopicLimitExceeded
	case action == "Subscribe", action == "SetSubscriptionAttributes":
		out.Kind = awserr.FilterPolicyLimitExceeded
	}
	return &out
}
