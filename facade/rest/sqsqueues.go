package rest

import (
	"cmp"
	"net/http"
	"strings"

	"dms/facade/api"
	"dms/facade/decode"
	"dms/facade/middleware"
	"dms/facade/service"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

func (a *Adapter) createSQSQueue(c *middleware.Call, req api.NewAWSQueue) error {
	if sqsqueue.CheckName(req.Name, strings.HasSuffix(req.Name, sqsqueue.FIFO)) == nil {
		if _, err := a.Broker.QueueNamed(c.Context(), c.Project.ID, req.Name, true); err == nil {
			return &errcode.Error{Code: errcode.QueueExists}
		}
	}
	id, _, err := a.svc.CreateSQSQueue(c, req.Name, req.Attributes, nil)
	if err != nil {
		return err
	}
	return c.JSON(http.StatusCreated, api.Ref{ID: string(id), Name: req.Name})
}

func (a *Adapter) updateSQSAttributes(c *middleware.Call) error {
	changed, err := parseAttributesChange(c.Body)
	if err != nil {
		return err
	}
	change := func() error {
		return a.svc.UpdateSQSQueue(c, func(sqsqueue.Attributes) (sqsqueue.Attributes, error) { return changed, nil })
	}
	return a.changeAttributes(c, changed, change, func(q domain.Queue) api.Queue { return a.newQueueItem(c, q, true) })
}

func parseAttributesChange(body []byte) (map[string]string, error) {
	req, err := decode.Body[api.AttributesChange](body)
	if err == nil && len(req.Attributes) == 0 {
		err = invalidf("attributes must name at least one attribute")
	}
	return req.Attributes, err
}

func (a *Adapter) redriveToSource(c *middleware.Call, req api.RedriveToSource) error {
	other, err := optional(req.Other, c.ParseQueueID)
	if err := cmp.Or(err, checkRate(req.Rate, service.MaxMoveRate)); err != nil {
		return err
	}
	var to domain.Queue
	if other != "" {
		if to, err = a.Broker.Queue(c.Context(), domain.QueueRef{Project: c.Project.ID, Queue: other}); err != nil {
			return err
		}
	}
	job, err := a.svc.StartMove(c, to.Ref, to.Name, req.Rate)
	if err != nil {
		return err
	}
	return c.JSON(http.StatusAccepted, newJobItem(job))
}

// addSQSLinks links the items to those of the queues that the caller may observe.
func (a *Adapter) addSQSLinks(c *middleware.Call, items []api.Queue, queues []domain.Queue) {
	targets, sources := domain.DeadQueues(queues), make(map[domain.QueueID][]api.Ref)
	for _, q := range queues {
		if target, ok := targets[q.Ref.Queue]; ok && c.MayObserve(q.Ref.Queue) {
			sources[target.Ref.Queue] = append(sources[target.Ref.Queue], queueRef(q))
		}
	}
	for i := range items {
		item, id := &items[i], domain.QueueID(items[i].ID)
		if name, ok := strings.CutPrefix(item.Name, domain.TopicPrefix); ok {
			item.ARN = a.svc.TopicARN(c, name).String()
			continue
		}
		item.URL, item.ARN, item.DeadSources = a.svc.QueueURL(c, item.Name), a.svc.QueueARN(c, item.Name), sources[id]
		if target, ok := targets[id]; ok && c.MayObserve(target.Ref.Queue) {
			item.DeadQueue = queueRef(target)
		}
	}
}
