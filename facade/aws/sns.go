package aws

import (
	"errors"
	"log/slog"
	"maps"
	"slices"

	"dms/facade/apierror"
	"dms/facade/middleware"
	"dms/facade/sns"
	"dms/facade/sqs"
	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/audit"
	"dms/tenancy/base/errcode"
)

// snsActions returns the actions of Amazon SNS. A topic is a queue whose name starts with domain.TopicPrefix, and a subscription
// is one of its groups with a target.
func snsActions() map[string]action {
	return map[string]action{
		"CreateTopic":        {needs: tenancy.Manage, looksUp: true, handle: withForm((*Adapter).createTopic)},
		"DeleteTopic":        {needs: tenancy.Manage, handle: idempotent(withTopic((*Adapter).deleteTopic))},
		"ListTopics":         {needs: tenancy.Observe, handle: withForm((*Adapter).listTopics)},
		"GetTopicAttributes": {needs: tenancy.Observe, handle: withTopic((*Adapter).getTopicAttributes)},
		"SetTopicAttributes": {needs: tenancy.Manage, handle: withTopic((*Adapter).setTopicAttributes)},
		"AddPermission":      {needs: tenancy.Manage, handle: withTopic((*Adapter).addTopicPermission)},
		"RemovePermission":   {needs: tenancy.Manage, handle: withTopic((*Adapter).removeTopicPermission)},

		"TagResource":         {needs: tenancy.Manage, handle: withResource((*Adapter).tagTopic)},
		"UntagResource":       {needs: tenancy.Manage, handle: withResource((*Adapter).untagTopic)},
		"ListTagsForResource": {needs: tenancy.Observe, handle: withResource((*Adapter).listTopicTags)},

		"Subscribe":                 {needs: tenancy.Manage, stores: true, handle: withTopic((*Adapter).subscribe)},
		confirmAction:               {needs: tenancy.Manage, handle: confirmSubscription},
		"Unsubscribe":               {needs: tenancy.Manage, handle: idempotent(withSubscription((*Adapter).unsubscribe))},
		"GetSubscriptionAttributes": {needs: tenancy.Observe, handle: withSubscription((*Adapter).getSubscriptionAttributes)},
		"SetSubscriptionAttributes": {needs: tenancy.Manage, handle: withSubscription((*Adapter).setSubscriptionAttributes)},
		"ListSubscriptions":         {needs: tenancy.Observe, handle: withForm((*Adapter).listSubscriptions)},
		"ListSubscriptionsByTopic":  {needs: tenancy.Observe, handle: withTopic((*Adapter).listTopicSubscriptions)},

		"Publish":      {needs: tenancy.Produce, class: middleware.Sends, stores: true, handle: withForm((*Adapter).publishToTarget)},
		"PublishBatch": {needs: tenancy.Produce, class: middleware.Sends, stores: true, handle: withTopic((*Adapter).publishBatch)},
	}
}

// snsRequest holds the parameters of an action, and the topic that they name.
type snsRequest struct {
	sns.Form
	topic sns.ARN
}

type snsHandler func(*Adapter, *middleware.Call, snsRequest) (any, error)

func withForm(handle snsHandler) actionHandler {
	return func(a *Adapter, c *middleware.Call, request sqs.Request) (any, error) {
		if a.o.Targets == nil {
			return nil, request.Unknown()
		}
		return handle(a, c, snsRequest{Form: sns.NewForm(request.Form())})
	}
}

func withTopic(handle snsHandler) actionHandler { return withARNParameter("TopicArn", handle) }

func withSubscription(handle snsHandler) actionHandler {
	return withARNParameter("SubscriptionArn", handle)
}

// withResource is withTopic for the tag actions, which have their own parameter and error code.
func withResource(handle snsHandler) actionHandler {
	run := withARNParameter("ResourceArn", handle)
	return func(a *Adapter, c *middleware.Call, request sqs.Request) (any, error) {
		result, err := run(a, c, request)
		if apierror.Is(err, errcode.QueueNotFound) || errors.Is(err, errOtherAccount) {
			return nil, sqs.Errorf(sns.ResourceNotFound, "Resource does not exist")
		}
		return result, err
	}
}

func withARNParameter(parameter string, handle snsHandler) actionHandler {
	return withForm(func(a *Adapter, c *middleware.Call, in snsRequest) (any, error) {
		return a.withARN(c, in, parameter, handle)
	})
}

var errOtherAccount = sqs.Errorf(sns.NotFound, "Topic does not exist: the account in the ARN is not the account of the access key")

// withARN sets c.Queue and c.Group from a parameter, checks the caller's permission on the topic, and calls handle.
func (a *Adapter) withARN(c *middleware.Call, in snsRequest, parameter string, handle snsHandler) (result any, err error) {
	arn, group, err := in.ARN(parameter)
	if err != nil {
		return nil, err
	}
	if !a.ownsAccount(c, arn.Account) {
		return nil, errOtherAccount
	}
	in.topic = a.TopicARN(c, arn.Topic)
	// Publishing tries the cached name first. The topic may have been recreated since.
	for uncached := c.Route.Class != middleware.Sends; ; uncached = true {
		if err := a.findQueue(c, domain.TopicPrefix+arn.Topic, uncached); err != nil {
			return nil, err
		}
		if group != "" {
			c.Group = domain.GroupRef{QueueRef: c.Queue, Group: group}
			c.RecordObject(c.Queue.Queue, group)
		}
		if result, err = handle(a, c, in); uncached || !apierror.Is(err, errcode.QueueNotFound) {
			return result, err
		}
	}
}

// idempotent lets the deletion of a missing object succeed. A restricted key gets the error for a missing topic, because the
// topic may only be hidden from it.
func idempotent(remove actionHandler) actionHandler {
	return func(a *Adapter, c *middleware.Call, request sqs.Request) (any, error) {
		result, err := remove(a, c, request)
		if apierror.Is(err, errcode.GroupNotFound) || apierror.Is(err, errcode.QueueNotFound) && !c.QueueScoped {
			return nil, nil
		}
		return result, err
	}
}

// recordSNSAttributes adds validated attributes to the audit record, and logs those that are not enforced.
func (a *Adapter) recordSNSAttributes(c *middleware.Call, set map[string]string) {
	object := &c.Info.Object
	for _, name := range slices.Sorted(maps.Keys(set)) {
		object.Attributes = append(object.Attributes, audit.Clip(name+"="+set[name]))
	}
	for _, warning := range sqs.Attributes(set).Warnings(a.o.Encryption) {
		a.o.Log.LogAttrs(c.Context(), slog.LevelWarn, "SNS topic attribute is not enforced",
			slog.String("project", string(c.Project.ID)), slog.String("queue", object.Queue), slog.String("warning", warning))
	}
}
