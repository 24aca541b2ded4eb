// Package sqs serves the actions of Amazon SQS, in the JSON and the Query protocol. Packages service and sqsqueue have the rules.
package sqs

import (
	"cmp"

	"dms/facade/apierror"
	"dms/facade/aws"
	"dms/facade/aws/awserr"
	"dms/facade/middleware"
	"dms/facade/service"
	"dms/facade/service/sqsqueue"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

type adapter struct{ svc *service.Service }

func New(s *service.Service) aws.API {
	a := adapter{s}
	return aws.API{Name: "SQS", Actions: map[string]aws.Action{
		"CreateQueue":                {Needs: tenancy.Manage, Stores: true, Handle: withInput(a.createQueue)},
		"GetQueueUrl":                {Needs: tenancy.Observe, Handle: withInput(a.getQueueURL)},
		"ListQueues":                 {Needs: tenancy.Observe, Handle: withInput(a.listQueues)},
		"DeleteQueue":                {Needs: tenancy.Manage, Handle: withQueue(s, a.deleteQueue)},
		"GetQueueAttributes":         {Needs: tenancy.Observe, Handle: withQueue(s, a.getQueueAttributes)},
		"SetQueueAttributes":         {Needs: tenancy.Manage, Handle: withQueue(s, a.setQueueAttributes)},
		"PurgeQueue":                 {Needs: tenancy.Manage, Handle: withQueue(s, a.purgeQueue)},
		"TagQueue":                   {Needs: tenancy.Manage, Handle: withQueue(s, a.tagQueue)},
		"UntagQueue":                 {Needs: tenancy.Manage, Handle: withQueue(s, a.untagQueue)},
		"ListQueueTags":              {Needs: tenancy.Observe, Handle: withQueue(s, a.listQueueTags)},
		"AddPermission":              {Needs: tenancy.Manage, Handle: withQueue(s, a.addQueuePermission)},
		"RemovePermission":           {Needs: tenancy.Manage, Handle: withQueue(s, a.removeQueuePermission)},
		"ListDeadLetterSourceQueues": {Needs: tenancy.Observe, Handle: withQueue(s, a.listDeadLetterSources)},
		"StartMessageMoveTask":       {Needs: tenancy.Manage, Stores: true, Handle: withInput(a.startMoveTask)},
		"ListMessageMoveTasks":       {Needs: tenancy.Observe, Handle: withInput(a.listMoveTasks)},
		"CancelMessageMoveTask":      {Needs: tenancy.Manage, Handle: withInput(a.cancelMoveTask)},

		"SendMessage":                  {Needs: tenancy.Produce, Class: middleware.Sends, Stores: true, Handle: withQueue(s, a.sendMessage)},
		"SendMessageBatch":             {Needs: tenancy.Produce, Class: middleware.Sends, Stores: true, Handle: withQueue(s, a.sendMessageBatch)},
		"ReceiveMessage":               {Needs: tenancy.Consume, Class: middleware.Polls, Handle: a.receiveMessage},
		"DeleteMessage":                {Needs: tenancy.Consume, Class: middleware.Acks, Handle: withQueue(s, a.deleteMessage), Variant: cancellation(withQueue(s, a.cancelMessage))},
		"DeleteMessageBatch":           {Needs: tenancy.Consume, Class: middleware.Acks, Handle: withQueue(s, a.deleteMessageBatch), Variant: cancellation(withQueue(s, a.cancelMessageBatch))},
		"ChangeMessageVisibility":      {Needs: tenancy.Consume, Class: middleware.Acks, Handle: withQueue(s, a.changeVisibility)},
		"ChangeMessageVisibilityBatch": {Needs: tenancy.Consume, Class: middleware.Acks, Handle: withQueue(s, a.changeVisibilityBatch)},
	}}
}

func withInput[In any](handle func(*middleware.Call, In) (any, error)) aws.Handler {
	return func(c *middleware.Call, request aws.Request) (any, error) {
		var in In
		if err := decode(request, &in); err != nil {
			return nil, err
		}
		return handle(c, in)
	}
}

// withQueue is withInput for an action on a queue. It sets c.Queue from the queue URL.
func withQueue[In interface{ URL() string }](s *service.Service, handle func(*middleware.Call, In) (any, error)) aws.Handler {
	return func(c *middleware.Call, request aws.Request) (any, error) {
		var in In
		if err := decode(request, &in); err != nil {
			return nil, err
		}
		queueURL := cmp.Or(in.URL(), request.Path)
		if queueURL == "" {
			return nil, awserr.Errorf(awserr.MissingParameter, "The request must contain the parameter QueueUrl.")
		}
		account, name, err := sqsqueue.QueueOf(queueURL)
		if err != nil {
			return nil, err
		}
		// Try the cached name first. The queue may have been recreated since.
		original := c.Request
		for uncached := false; ; uncached = true {
			c.Request = original // a poll leaves a canceled context behind
			if err := s.FindQueue(c, account, name, uncached); err != nil {
				return nil, err
			}
			result, err := handle(c, in)
			if uncached || !apierror.Is(err, errcode.QueueNotFound) {
				return result, err
			}
		}
	}
}
