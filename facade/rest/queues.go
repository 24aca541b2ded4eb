package rest

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"time"

	"dms/facade/api"
	"dms/facade/apierror"
	"dms/facade/middleware"
	"dms/facade/service"
	"dms/facade/service/snstopic"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/panics"
)

func (a *Adapter) createQueue(c *middleware.Call, req api.NewQueue) error {
	q, err := parseNewQueue(req)
	if err != nil {
		return err
	}
	created, err := a.Broker.CreateQueue(c.Context(), c.Project.ID, q)
	if err != nil {
		return err
	}
	c.RecordObject(created.Ref.Queue)
	return c.JSON(http.StatusCreated, queueRef(created))
}

func parseNewQueue(req api.NewQueue) (_ domain.NewQueue, err error) {
	q := domain.NewQueue{
		Name:        req.Name,
		Mode:        domain.Mode(api.ValueOr(req.Mode, string(domain.Normal))),
		Description: req.Description,
		Keep:        api.Value(keepOf(req.Keep)),
		Options:     req.OptionsChange.ApplyTo(domain.Options{}),
	}
	if strings.HasPrefix(string(q.Mode), "KAFKA_") {
		return q, invalidf("Kafka queues are not supported: queue_mode must be NORMAL or FIFO")
	}
	if q.MaxConsumeCount, err = maxConsumeCount(api.ValueOr(req.RedrivePolicy, "disable"), api.Value(req.MaxConsumeCount)); err != nil {
		return q, err
	}
	if err := q.Validate(); err != nil {
		return q, err
	}
	if req.RetentionHours != nil {
		return q, &errcode.Error{Code: errcode.RetentionNotSet}
	}
	return q, nil
}

func (a *Adapter) updateQueue(c *middleware.Call, req api.QueueChange) error {
	change, err := parseQueueChange(req)
	if err != nil {
		return err
	}
	q, err := a.svc.UpdateQueue(c, change)
	if err != nil {
		return err
	}
	return c.JSON(http.StatusOK, a.newQueueItem(c, q, true))
}

func parseQueueChange(req api.QueueChange) (change domain.QueueChange, err error) {
	change = domain.QueueChange{
		Description:     req.Description,
		MaxConsumeCount: req.MaxConsumeCount,
		Keep:            keepOf(req.Keep),
		OptionsChange:   req.OptionsChange,
	}
	if api.ValueOr(req.MaxConsumeCount, 1) < 1 {
		return change, &errcode.Error{Code: errcode.BadMaxConsume}
	}
	if req.RetentionHours != nil {
		change.Retention = new(time.Duration(*req.RetentionHours) * time.Hour)
	}
	if req.RedrivePolicy != nil {
		n, err := maxConsumeCount(*req.RedrivePolicy, api.Value(req.MaxConsumeCount))
		if err != nil {
			return change, err
		}
		change.MaxConsumeCount = &n
	}
	return change, change.Validate()
}

// maxConsumeCount returns the failures allowed before dead-lettering. For the policy "disable" it is 0, whatever the count.
func maxConsumeCount(policy string, given int) (int, error) {
	switch {
	case policy == "disable":
		return 0, nil
	case policy != "enable":
		return 0, invalidf(`redrive_policy must be "enable" or "disable"`)
	case given < 1:
		return 0, errcode.Errorf(errcode.BadMaxConsume, `max_consume_count (1 to 100) is required when redrive_policy is "enable"`)
	}
	return given, nil
}

// keepOf converts the retention policy. Clients may name the default as "retention".
func keepOf(given *string) *domain.Keep {
	switch {
	case given == nil:
		return nil
	case *given == "retention":
		return new(domain.KeepRetained)
	}
	return new(domain.Keep(cmp.Or(*given, "nothing"))) // Validate rejects "nothing" and lists the valid values
}

func (a *Adapter) listQueues(c *middleware.Call) error {
	dead, links := c.Query.Flag("include_deadletter", false), c.Query.Flag("include_sqs", false)
	c.Query.Flag("include_messages_num", false) // only validated: the counts are always included
	if c.Query.Err != nil {
		return c.Query.Err
	}
	queues, err := a.visibleQueues(c, "")
	if err != nil {
		return err
	}
	list := api.QueueList{Total: count(len(queues)), Queues: convert(queues, func(q domain.Queue) api.Queue { return a.newQueueItem(c, q, dead) })}
	if links && c.Query.Values.Get("name") != "" {
		if queues, err = a.allSettings(c); err != nil {
			return err
		}
	}
	if links {
		a.addSQSLinks(c, list.Queues, queues)
	}
	return c.JSON(http.StatusOK, list)
}

// visibleQueues returns the queues with a prefix that the caller may observe. The parameter "name" selects those with this ID or, after
// prefix, this name, at a cost that does not depend on the others.
func (a *Adapter) visibleQueues(c *middleware.Call, prefix string) (queues []domain.Queue, err error) {
	name := c.Query.Values.Get("name")
	var ref domain.QueueRef
	if _, notID := domain.ParseQueueID(name); name != "" && notID != nil {
		if ref, err = a.Broker.QueueNamed(c.Context(), c.Project.ID, prefix+name, true); err == nil {
			queues = make([]domain.Queue, 1)
			queues[0], err = a.Broker.Queue(c.Context(), ref)
		}
		if apierror.Is(err, errcode.QueueNotFound) {
			return nil, nil
		}
	} else if name != "" { // which a name can also look like
		queues, err = a.Broker.SelectQueues(c.Context(), c.Project.ID, domain.WithCounts, 2, func(id domain.QueueID, n string) bool {
			return string(id) == name || n == prefix+name
		})
	}
	visible := func(id domain.QueueID, n string) bool {
		return (name == "" && strings.HasPrefix(n, prefix) || name != "" && (n == prefix+name || string(id) == name)) && c.MayObserve(id)
	}
	switch {
	case name == "" && (prefix != "" || c.QueueScoped): // count the messages of no other queue
		queues, err = a.Broker.SelectQueues(c.Context(), c.Project.ID, domain.WithCounts, service.Unlimited, visible)
		slices.SortFunc(queues, domain.NewestFirst)
	case name == "" || err != nil: // only the listing has an unreadable queue
		queues, err = a.Broker.Queues(c.Context(), c.Project.ID)
	}
	return slices.DeleteFunc(slices.Clone(queues), func(q domain.Queue) bool { return !visible(q.Ref.Queue, q.Name) }), err
}

// allSettings returns all queues and topics without counts, newest first, also those that the caller may not observe.
func (a *Adapter) allSettings(c *middleware.Call) ([]domain.Queue, error) {
	queues, err := a.Broker.SelectQueues(c.Context(), c.Project.ID, domain.WithSettings, service.Unlimited, anyQueue)
	slices.SortFunc(queues, domain.NewestFirst)
	return queues, err
}

func anyQueue(domain.QueueID, string) bool { return true }

func (a *Adapter) showQueue(c *middleware.Call) error {
	dead, links := c.Query.Flag("include_deadletter", false), c.Query.Flag("include_sqs", false)
	sources := c.Query.Flag("include_sources", false)
	if c.Query.Err != nil {
		return c.Query.Err
	}
	q, err := a.Broker.Queue(c.Context(), c.Queue)
	if err != nil {
		return err
	}
	items := []api.Queue{a.newQueueItem(c, q, dead)}
	var queues []domain.Queue
	if sources || links {
		if queues, err = a.allSettings(c); err != nil {
			return err
		}
	}
	if links {
		a.addSQSLinks(c, items, queues)
	}
	if sources {
		if items[0].Sources, err = a.sourcesOf(c, q.Name, queues); err != nil {
			return err
		}
	}
	return c.JSON(http.StatusOK, items[0])
}

// sourcesOf returns those of the queues and topics that deliver to a queue and that the caller may observe.
func (a *Adapter) sourcesOf(c *middleware.Call, name string, queues []domain.Queue) (sources []api.Ref, _ error) {
	flows, err := a.Broker.Flows(c.Context(), c.Project.ID)
	for _, q := range queues {
		if slices.Contains(flows[q.Name].Destinations, name) && c.MayObserve(q.Ref.Queue) {
			sources = append(sources, queueRef(q))
		}
	}
	return sources, err
}

func (a *Adapter) deleteQueue(c *middleware.Call) error {
	return noContent(c, a.svc.DeleteQueue(c))
}

// newQueueItem describes a queue with masked attributes. It includes the dead-letter settings only if deadLetters is set.
func (a *Adapter) newQueueItem(c *middleware.Call, q domain.Queue, deadLetters bool) api.Queue {
	item := api.Queue{
		ID: string(q.Ref.Queue), Name: q.Name, Description: q.Description, Mode: string(q.Mode),
		Minutes: int64(cmp.Or(q.Retention, domain.Retention) / time.Minute), CreatedMillis: q.Created.Unix() * 1000, EffDate: q.Created.Unix() * 1000,
		MaxSize: domain.MaxMessageSize, Messages: count(q.Messages), Groups: count(q.Groups), Keep: string(q.Keep), Options: q.Options,
	}
	if q.IsTopic() {
		stored := sqsqueue.Attributes(snstopic.TopicOf(q.NewQueue).Attributes)
		item.SNS, item.Warnings = a.Encryption.Effective(stored), stored.Warnings(a.Encryption)
	} else if sqsqueue.Configured(q) {
		item.Kind = api.KindREST
		if sqsqueue.IsSQS(q) {
			item.Kind = api.KindSQS
		}
		stored := sqsqueue.Settings(q)
		item.SQS, item.Warnings = a.Encryption.Effective(stored), stored.Warnings(a.Encryption)
	}
	item.Warnings = append(a.svc.ListedWarnings(c, q), item.Warnings...)
	for i, warning := range item.Warnings {
		item.Warnings[i] = a.svc.MaskARNs(c, warning)
	}
	item.Grants = convert(a.svc.ListedPolicy(c, q).Grants(), func(g policy.Grant) api.PolicyGrant {
		return api.PolicyGrant{Account: g.Account, Actions: g.Actions, Active: g.Project != ""}
	})
	if !a.svc.MayDescribe(c, q) {
		item.SQS, item.SNS, item.Warnings, item.Grants = nil, nil, nil, nil
	}
	item.SQS, item.SNS = a.svc.MaskAttributes(c, item.SQS), a.svc.MaskAttributes(c, item.SNS)
	if deadLetters {
		item.RedrivePolicy = redrivePolicy(q)
		item.MaxConsumeCount = q.MaxConsumeCount // omitted without dead letters
	}
	return item
}

func redrivePolicy(q domain.Queue) string {
	if q.DeadLetters() {
		return "enable"
	}
	return "disable"
}

func queueRef(q domain.Queue) api.Ref { return api.Ref{ID: string(q.Ref.Queue), Name: q.Name} }

const (
	// maxDeletes is how many queues one request may delete.
	maxDeletes = 100
	// concurrentDeletes is how many of them are deleted at the same time.
	concurrentDeletes = 4
)

func (a *Adapter) deleteQueues(c *middleware.Call, req api.QueueDeletion) error {
	if len(req.Queues) == 0 || len(req.Queues) > maxDeletes {
		return invalidf("queues must have 1 to %d elements", maxDeletes)
	}
	results, names := make([]api.DeletedQueue, len(req.Queues)), make([]string, len(req.Queues))
	var deletes panics.Group
	deletes.SetLimit(concurrentDeletes)
	for i, id := range req.Queues {
		deletes.Go(func() error {
			results[i], names[i] = a.deleteOne(c, id)
			return nil
		})
	}
	_ = deletes.Wait() // each queue has its own result
	object := &c.Info.Object
	for i, q := range results {
		if q.Deleted {
			object.Queues = append(object.Queues, q.ID)
		}
		if names[i] != "" {
			object.QueueNames = append(object.QueueNames, names[i])
		}
	}
	return c.JSON(http.StatusOK, api.DeletedQueues{Queues: results})
}

func (a *Adapter) deleteOne(c *middleware.Call, text string) (_ api.DeletedQueue, name string) {
	id, err := c.ParseQueueID(text)
	if err == nil {
		err = c.Enforce(id, policy.Delete)
	}
	if err == nil {
		name = a.svc.QueueName(c, id)
		err = a.Broker.DeleteQueue(c.Context(), domain.QueueRef{Project: c.Project.ID, Queue: id})
	}
	if err != nil {
		row, message := apierror.Lookup(err)
		return api.DeletedQueue{ID: apierror.Shorten(text), Code: row.Text(), Message: message}, ""
	}
	return api.DeletedQueue{ID: text, Deleted: true}, name
}
