package rest

import (
	"encoding/json"
	"errors"
	"net/http"
	"strings"

	"dms/facade/apierror"
	"dms/facade/aws"
	"dms/facade/decode"
	"dms/facade/middleware"
	"dms/facade/sqs"
	"dms/facade/strictjson"
	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

// REST operations on SQS queues. They call package aws, so both APIs share validation and permission checks.

func (a *queueAPI) createSQSQueue(c *middleware.Call) error {
	var in sqs.CreateQueueInput
	if err := decode.Body(c.Body, decode.Fields{{"name", decode.Into(&in.QueueName, decode.Text)}, {"attributes", decode.Into(&in.Attributes, parseQueueAttributes)}}); err != nil {
		return decode.ManageError(err)
	}
	if sqs.CheckName(in.QueueName, strings.HasSuffix(in.QueueName, sqs.FIFO)) == nil {
		if _, err := a.sqs.QueueNamed(c.Context(), c.Project.ID, in.QueueName, true); err == nil {
			return &errcode.Error{Code: errcode.QueueExists}
		}
	}
	id, err := a.aws.EnsureQueue(c, in)
	if err != nil {
		return sqsToREST(err)
	}
	return c.JSON(http.StatusCreated, createdQueue{ID: id, Name: in.QueueName})
}

func (a *queueAPI) updateSQSAttributes(c *middleware.Call) error {
	var changed sqs.Attributes
	if err := decode.Body(c.Body, decode.Fields{{"attributes", decode.Into(&changed, parseQueueAttributes)}}); err != nil {
		return decode.ManageError(err)
	}
	if len(changed) == 0 {
		return errcode.Errorf(errcode.BadManageBody, "attributes must name at least one attribute")
	}
	if err := a.aws.ChangeAttributes(c, func(sqs.Attributes) (sqs.Attributes, error) { return changed, nil }); err != nil {
		return sqsToREST(err)
	}
	q, err := a.queues.Queue(c.Context(), c.Queue)
	if err != nil {
		return err
	}
	return c.JSON(http.StatusOK, a.visibleQueueItem(c, q, true))
}

func parseQueueAttributes(r *strictjson.Reader, name string) (sqs.Attributes, error) {
	if r.EmptyArray() {
		return nil, nil
	}
	raw, _, err := r.Raw(strictjson.MaxDepth - 1)
	if err != nil {
		return nil, err
	}
	var values map[string]any
	if json.Unmarshal(raw, &values) != nil {
		return nil, errcode.Errorf(errcode.BadManageBody, "%s must be an object", name)
	}
	all := make(sqs.Attributes, len(values))
	for attribute, value := range values {
		var ok bool
		if all[attribute], ok = value.(string); !ok {
			return nil, errcode.Errorf(errcode.BadManageBody, "attribute %q must be a string", apierror.Shorten(attribute))
		}
	}
	return all, nil
}

func (a *queueAPI) redriveToSource(c *middleware.Call) error {
	var other domain.QueueID
	var rate int
	err := decode.Body(c.Body, decode.Fields{{"queue_id", decode.Into(&other, c.ReadQueueID)}, {"rate", decode.Into(&rate, decode.IntBetween[int](0, aws.MaxMoveRate))}})
	if err != nil {
		return decode.ManageError(err)
	}
	var to domain.Queue
	if other != "" {
		if to, err = a.queues.Queue(c.Context(), domain.QueueRef{Project: c.Project.ID, Queue: other}); err != nil {
			return err
		}
	}
	job, err := a.aws.StartMove(c, to.Ref, to.Name, rate)
	if err != nil {
		return sqsToREST(err)
	}
	return c.JSON(http.StatusAccepted, newJobItem(job))
}

func sqsToREST(err error) error {
	if invalid, ok := errors.AsType[*sqs.Error](err); ok {
		return errcode.Errorf(errcode.BadManageBody, "%s", invalid.Message)
	}
	return err
}

// sqsLinks are the fields that include_sqs adds to a queue.
type sqsLinks struct {
	URL         string         `json:"sqs_url,omitempty"`
	ARN         string         `json:"sqs_arn,omitempty"`
	DeadQueue   *createdQueue  `json:"dead_letter_queue,omitempty"`
	DeadSources []createdQueue `json:"dead_letter_sources,omitempty"`
}

// addSQSLinks links the items to those of the queues that the caller may observe.
func (a *queueAPI) addSQSLinks(c *middleware.Call, items []queueItem, queues []domain.Queue) {
	targets, sources := domain.DeadQueues(queues), make(map[domain.QueueID][]createdQueue)
	for _, q := range queues {
		if target, ok := targets[q.Ref.Queue]; ok && c.MayObserve(q.Ref.Queue) {
			sources[target.Ref.Queue] = append(sources[target.Ref.Queue], createdQueue{q.Ref.Queue, q.Name})
		}
	}
	for i, item := range items {
		if name, ok := strings.CutPrefix(item.Name, domain.TopicPrefix); ok {
			items[i].ARN = a.aws.TopicARN(c, name).String()
			continue
		}
		items[i].sqsLinks = sqsLinks{URL: a.aws.QueueURL(c, item.Name), ARN: a.aws.QueueARN(c, item.Name), DeadSources: sources[item.ID]}
		if target, ok := targets[item.ID]; ok && c.MayObserve(target.Ref.Queue) {
			items[i].DeadQueue = &createdQueue{target.Ref.Queue, target.Name}
		}
	}
}
