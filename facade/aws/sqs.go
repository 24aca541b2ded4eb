package aws

import (
	"cmp"
	"strings"

	"dms/facade/apierror"
	"dms/facade/middleware"
	"dms/facade/sqs"
	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

func sqsActions() map[string]action {
	return map[string]action{
		"CreateQueue":                {needs: tenancy.Manage, stores: true, handle: withInput((*Adapter).createQueue)},
		"GetQueueUrl":                {needs: tenancy.Observe, handle: withInput((*Adapter).getQueueURL)},
		"ListQueues":                 {needs: tenancy.Observe, handle: withInput((*Adapter).listQueues)},
		"DeleteQueue":                {needs: tenancy.Manage, handle: withQueue((*Adapter).deleteQueue)},
		"GetQueueAttributes":         {needs: tenancy.Observe, handle: withQueue((*Adapter).getQueueAttributes)},
		"SetQueueAttributes":         {needs: tenancy.Manage, handle: withQueue((*Adapter).setQueueAttributes)},
		"PurgeQueue":                 {needs: tenancy.Manage, handle: withQueue((*Adapter).purgeQueue)},
		"TagQueue":                   {needs: tenancy.Manage, handle: withQueue((*Adapter).tagQueue)},
		"UntagQueue":                 {needs: tenancy.Manage, handle: withQueue((*Adapter).untagQueue)},
		"ListQueueTags":              {needs: tenancy.Observe, handle: withQueue((*Adapter).listQueueTags)},
		"AddPermission":              {needs: tenancy.Manage, handle: withQueue((*Adapter).addQueuePermission)},
		"RemovePermission":           {needs: tenancy.Manage, handle: withQueue((*Adapter).removeQueuePermission)},
		"ListDeadLetterSourceQueues": {needs: tenancy.Observe, handle: withQueue((*Adapter).listDeadLetterSources)},
		"StartMessageMoveTask":       {needs: tenancy.Manage, stores: true, handle: withInput((*Adapter).startMoveTask)},
		"ListMessageMoveTasks":       {needs: tenancy.Observe, handle: withInput((*Adapter).listMoveTasks)},
		"CancelMessageMoveTask":      {needs: tenancy.Manage, handle: withInput((*Adapter).cancelMoveTask)},

		"SendMessage":                  {needs: tenancy.Produce, class: middleware.Sends, stores: true, handle: withQueue((*Adapter).sendMessage)},
		"SendMessageBatch":             {needs: tenancy.Produce, class: middleware.Sends, stores: true, handle: withQueue((*Adapter).sendMessageBatch)},
		"ReceiveMessage":               {needs: tenancy.Consume, class: middleware.Polls, handle: (*Adapter).receiveMessage},
		"DeleteMessage":                {needs: tenancy.Consume, class: middleware.Acks, handle: withQueue((*Adapter).deleteMessage)},
		"DeleteMessageBatch":           {needs: tenancy.Consume, class: middleware.Acks, handle: withQueue((*Adapter).deleteMessageBatch)},
		"ChangeMessageVisibility":      {needs: tenancy.Consume, class: middleware.Acks, handle: withQueue((*Adapter).changeVisibility)},
		"ChangeMessageVisibilityBatch": {needs: tenancy.Consume, class: middleware.Acks, handle: withQueue((*Adapter).changeVisibilityBatch)},
	}
}

// withInput decodes the parameters of an action for its handler.
func withInput[In any](handle func(*Adapter, *middleware.Call, In) (any, error)) actionHandler {
	return func(a *Adapter, c *middleware.Call, request sqs.Request) (any, error) {
		var in In
		if err := request.Decode(&in); err != nil {
			return nil, err
		}
		return handle(a, c, in)
	}
}

// withQueue is withInput for an action on a queue. It sets c.Queue from the queue URL.
func withQueue[In interface{ URL() string }](handle func(*Adapter, *middleware.Call, In) (any, error)) actionHandler {
	return func(a *Adapter, c *middleware.Call, request sqs.Request) (any, error) {
		var in In
		if err := request.Decode(&in); err != nil {
			return nil, err
		}
		queueURL := cmp.Or(in.URL(), request.Path)
		if queueURL == "" {
			return nil, sqs.Errorf(sqs.MissingParameter, "The request must contain the parameter QueueUrl.")
		}
		name, err := a.queueOfURL(c, queueURL)
		if err != nil {
			return nil, err
		}
		// Try the cached name first. The queue may have been recreated since.
		original := c.Request
		for uncached := false; ; uncached = true {
			c.Request = original // a poll leaves a canceled context behind
			if err := a.findSQSQueue(c, name, uncached); err != nil {
				return nil, err
			}
			result, err := handle(a, c, in)
			if uncached || !apierror.Is(err, errcode.QueueNotFound) {
				return result, err
			}
		}
	}
}

// findSQSQueue is findQueue for SQS clients, which cannot reach topics.
func (a *Adapter) findSQSQueue(c *middleware.Call, name string, uncached bool) error {
	if strings.HasPrefix(name, domain.TopicPrefix) {
		return &errcode.Error{Code: errcode.QueueNotFound}
	}
	return a.findQueue(c, name, uncached)
}

// findQueue sets c.Queue to the queue with this name, if the caller may use it.
func (a *Adapter) findQueue(c *middleware.Call, name string, uncached bool) error {
	ref, err := a.o.SQS.QueueNamed(c.Context(), c.Project.ID, name, uncached)
	if err != nil {
		return err
	}
	if _, err := c.ParseQueueID(string(ref.Queue)); err != nil {
		if !uncached { // the caller's permission may be for a newer queue of this name
			return a.findQueue(c, name, true)
		}
		return err
	}
	c.Queue = ref
	c.Info.Object.Queue = string(ref.Queue)
	return nil
}

// validate calls accepts with the cached settings of c.Queue. If it rejects anything, validate calls it again with the current
// settings, because another node may have changed or recreated the queue. It returns the settings of the last call.
func (a *Adapter) validate(c *middleware.Call, accepts func(domain.Queue) bool) (domain.Queue, error) {
	q, _, err := a.o.SQS.SQSQueue(c.Context(), c.Queue)
	if err != nil || accepts(q) {
		return q, err
	}
	if q, _, err = a.o.SQS.CurrentSQSQueue(c.Context(), c.Queue); err == nil {
		accepts(q)
	}
	return q, err
}
