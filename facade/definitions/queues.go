package definitions

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"dms/facade/api"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
	"dms/mapping/policy"
)

const (
	// The largest max_consume_count of each API.
	maxRESTConsumes = 100
	maxSQSConsumes  = 1000

	immutable       = "it is fixed at creation"
	deletesMessages = "the change could delete messages; update the queue directly, or prune"
)

// wantedQueue is a definition in which each setting has only one spelling.
type wantedQueue struct {
	Queue
	retention time.Duration // 0 if omitted
	keep      *domain.Keep
}

func (w wantedQueue) isSQS() bool {
	if w.Kind != "" {
		return w.Kind == api.KindSQS
	}
	return w.SQSAttributes != nil || w.DeadLetterQueue != "" || strings.HasSuffix(w.Name, sqsqueue.FIFO)
}

// planQueues plans definitions that are sorted by name.
func (p *plan) planQueues(ctx context.Context, all []Queue) {
	for i, d := range all {
		if ctx.Err() != nil {
			return
		}
		it := p.newItem("queue", d.Name, d.position)
		if i > 0 && all[i-1].Name == d.Name {
			it.reject("already defined on line %d", all[i-1].line)
			continue
		}
		if strings.HasPrefix(d.Name, domain.TopicPrefix) || strings.HasPrefix(d.DeadLetterQueue, domain.TopicPrefix) {
			it.reject("a topic cannot be used as a queue; define it under topics")
			continue
		}
		w := it.normalize(d)
		var stored sqsqueue.Attributes
		settings := d
		settings.position, settings.Name, settings.External, settings.Groups = position{}, "", false, nil
		it.queue = p.queues[d.Name]
		if it.claimQueue(d.External, settings); it.queue == nil {
			it.createQueue(w)
		} else {
			stored = it.queue.attributes
			it.keepKind(&w)
		}
		it.queue.becomesSQS = w.isSQS()
		it.check("sqs_attributes", p.Encryption.Check(ctx, stored, w.SQSAttributes))
		it.queue.named, p.comparisons = true, append(p.comparisons, func() { it.compareQueue(w) })
		it.updateQueue(w)
		it.updateAttributes(w)
		if d.External {
			w.SQSGroup = new(false)
		}
		it.addGroups(w)
		it.putTags(w.Tags)
		it.exempt(func() { it.subscribeTo(d.SubscribesTo) })
		p.references = append(p.references, func() { it.linkDeadLetterQueue(w) })
	}
}

// keepKind keeps a definition that only adds an access policy from describing an existing REST queue as an SQS queue.
func (it *item) keepKind(w *wantedQueue) {
	_, hasPolicy := w.SQSAttributes[sqsqueue.Policy]
	switch onlyPolicy := hasPolicy && len(w.SQSAttributes) == 1 && w.DeadLetterQueue == ""; {
	case it.queue.isSQS && w.Kind == api.KindREST:
		it.keeps("kind", api.KindSQS, immutable)
	case !it.queue.isSQS && w.Kind == "" && onlyPolicy:
		w.Kind = api.KindREST
	}
}

// normalize validates the fields that do not depend on stored state.
func (it *item) normalize(d Queue) wantedQueue {
	w := wantedQueue{Queue: d}
	if w.Kind != "" && w.Kind != api.KindREST && w.Kind != api.KindSQS {
		it.reject(`kind must be "rest" or "sqs"`)
	}
	if w.Mode != "" && w.Mode != domain.Normal && w.Mode != domain.FIFO {
		it.reject("queue_mode must be NORMAL or FIFO")
		w.Mode = ""
	}
	if d.Description != nil && !it.check("description", domain.QueueChange{Description: d.Description}.Validate()) {
		w.Description = nil
	}
	if hours, limit := d.RetentionHours, int(domain.MaxRetention/time.Hour); hours != nil {
		if w.retention = time.Duration(*hours) * time.Hour; *hours < 1 || *hours > limit {
			it.reject("retention_hours must be 1 to %d (14d)", limit)
		}
	}
	switch d.Keep {
	case "":
	case keepRetained:
		w.keep = new(domain.KeepRetained)
	case string(domain.KeepUnread):
		w.keep = new(domain.KeepUnread)
	default:
		it.reject(`keep must be "retention" or "until_consumed"`)
	}
	if name := d.SQSGroupName; name != "" && (name != sqsGroupName && name != sqsGroupFallback || !api.ValueOr(d.SQSGroup, true)) {
		it.reject("sqs_group_name must be %q or %q, and cannot be combined with sqs_group: false", sqsGroupName, sqsGroupFallback)
	}
	it.normalizeAttributes(&w)
	switch d.RedrivePolicy {
	case "":
	case "disable":
		w.MaxConsumeCount = new(0)
	case "enable":
		if api.ValueOr(w.MaxConsumeCount, 0) == 0 {
			it.reject(`max_consume_count is required when redrive_policy is "enable"`)
		}
	default:
		it.reject(`redrive_policy must be "enable" or "disable"`)
	}
	return w
}

// createQueue plans a new queue. Settings that it cannot have from the start are then planned as updates.
func (it *item) createQueue(w wantedQueue) {
	q := domain.NewQueue{Name: w.Name, Mode: cmp.Or(w.Mode, domain.Normal), Description: w.Description, KeepFor: domain.Retention}
	fifoName := strings.HasSuffix(w.Name, sqsqueue.FIFO) && w.isSQS()
	if fifoName {
		q.Mode = cmp.Or(w.Mode, domain.FIFO)
	}
	switch {
	case fifoName || w.isSQS() && q.Mode != domain.FIFO:
		it.check("name", sqsqueue.CheckName(q.Name, q.Mode == domain.FIFO))
		q = newSQSQueue(w, fifoName)
	case w.isSQS(): // a FIFO queue without the suffix: only REST can create it, and an SQS client can then configure it
		defaults := newSQSQueue(w, true)
		q.Keep, q.KeepFor = defaults.Keep, defaults.KeepFor
		fallthrough
	default:
		it.check("name", q.Validate())
	}
	q.Keep, q.KeepFor = api.ValueOr(w.keep, q.Keep), cmp.Or(w.retention, q.KeepFor)
	q.Options = w.OptionsChange.ApplyTo(domain.Options{})
	q.MaxConsumeCount = min(api.ValueOr(w.MaxConsumeCount, 0), maxRESTConsumes)
	it.addQueue(q)
}

func (it *item) addQueue(q domain.NewQueue) {
	p := it.plan
	q.Owner = p.owner
	it.Action, it.queue = Create, &queueState{Queue: domain.Queue{NewQueue: q, Retention: q.KeepFor}, tags: sqsqueue.Tags{}}
	it.queue.attributes, it.queue.isSQS = sqsqueue.Settings(it.queue.Queue), sqsqueue.IsSQS(it.queue.Queue)
	p.queues[q.Name] = it.queue
	it.do(putQueues, func(ctx context.Context) error {
		if err := p.Service.AcceptPolicy(ctx, domain.QueueRef{Project: p.ID}, q.Name, nil, q.SQS); err != nil {
			return err
		}
		created, err := p.Broker.CreateQueue(ctx, p.ID, q)
		it.queue.Ref = created.Ref
		return err
	})
}

// updateQueue plans the settings that both APIs share. Values outside the ranges of the REST API are set as SQS would.
func (it *item) updateQueue(w wantedQueue) {
	q := it.queue
	var rest domain.QueueChange
	var other domain.SQSChange
	if w.Mode != "" && w.Mode != q.Mode {
		it.keeps("queue_mode", q.Mode, immutable)
	}
	if w.Description != nil && changes(it, "description", api.ValueOr(q.Description, ""), *w.Description) {
		rest.Description = w.Description
	}
	lossy := func(field string, value any) {
		if !it.plan.prune || !it.plan.owns(q.Owner) { // otherwise see compareRetention
			it.keeps(field, value, deletesMessages)
		}
	}
	if keep := api.ValueOr(w.keep, q.Keep); keep != q.Keep && keep == domain.KeepUnread {
		lossy("keep", keepRetained)
	} else if changes(it, "keep", cmp.Or(q.Keep, keepRetained), cmp.Or(keep, keepRetained)) {
		rest.Keep = &keep
	}
	rest.OptionsChange = it.changedOptions(w)
	switch retention := cmp.Or(w.retention, q.Retention); {
	case retention < q.Retention:
		lossy("retention", q.Retention)
	case !changes(it, "retention", q.Retention, retention):
	case retention%time.Hour == 0:
		rest.Retention = &retention
	default:
		other.Retention = &retention
	}
	limit := maxRESTConsumes
	if q.isSQS || w.isSQS() || w.Kind != "" {
		limit = maxSQSConsumes
	}
	switch count := api.ValueOr(w.MaxConsumeCount, q.MaxConsumeCount); {
	case count < 0 || count > limit:
		it.reject("max_consume_count must be 0 to %d", limit)
	case !changes(it, "max_consume_count", q.MaxConsumeCount, count):
	case count <= maxRESTConsumes:
		rest.MaxConsumeCount = &count
	default:
		other.MaxConsumeCount = &count
	}
	if rest != (domain.QueueChange{}) {
		it.do(putQueues, it.update(rest))
	}
	if other.Retention != nil || other.MaxConsumeCount != nil {
		it.changeSQS(putQueues, nil, func(c *domain.SQSChange) { c.Retention, c.MaxConsumeCount = other.Retention, other.MaxConsumeCount })
	}
}

func (it *item) update(change domain.QueueChange) func(context.Context) error {
	return func(ctx context.Context) error {
		_, err := it.plan.Broker.UpdateQueue(ctx, it.queue.Ref, change)
		return err
	}
}

// checkTags accepts the tags that either API accepts. The SQS API, which can tag any queue, allows more and longer ones.
func checkTags(tags sqsqueue.Tags) error {
	others := maps.Clone(tags)
	if len(tags) <= domain.MaxSQSTags {
		maps.DeleteFunc(others, func(key, value string) bool { return domain.Tag{Key: key, Value: value}.Validate() == nil })
	}
	if len(others) == 0 {
		return nil
	}
	return others.Check()
}

func (it *item) putTags(tags sqsqueue.Tags) {
	q := it.queue
	var changed []domain.Tag
	for _, key := range slices.Sorted(maps.Keys(tags)) {
		if old, ok := q.tags[key]; !ok || old != tags[key] {
			changed = append(changed, domain.Tag{Key: key, Value: tags[key]})
			if ok {
				changes(it, "tag "+key, old, tags[key])
			} else {
				it.note("set tag %s=%s", key, tags[key])
			}
		}
	}
	if maps.Copy(q.tags, tags); len(changed) > 0 && it.check("tags", checkTags(q.tags)) {
		it.needs = append(it.needs, policy.Tag)
		it.exempt(func() {
			it.do(putQueues, func(ctx context.Context) error { return it.plan.Broker.PutSQSTags(ctx, q.Ref, changed) })
		})
	}
}
