package definitions

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"dms/facade/api"
	"dms/facade/service/snstopic"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/monitor/alarm"
)

// fields lists the fields of one object that have a value, but are not in the file.
type fields struct {
	*item
	id, owner string
	prefix    string // names a group or subscription
}

func (f fields) list(field string, value any, keepBecause string) *Extra {
	e := Extra{Kind: f.Kind, Name: f.Name, Field: f.prefix + field, Value: fmt.Sprintf("%.80s", fmt.Sprint(value)), Action: Reset}
	e.id, e.Reason, e.Drift = f.id+" "+field, keepBecause, keepBecause == ""
	return f.plan.addExtra(e, f.owner)
}

// resets lists a field if it is extra, and reports whether this run resets it.
func (f fields) resets(extra bool, field string, value any) bool {
	if !extra || f.list(field, value, "").Action == Keep || !f.plan.prune {
		return false
	}
	f.note("reset %s%s", f.prefix, field)
	return true
}

// resetAttributes lists the named attributes that the file omits, and returns the change that removes them.
func (f fields) resetAttributes(names []string, stored, given map[string]string) map[string]string {
	removed := make(map[string]string)
	for _, name := range names {
		if _, ok := given[name]; f.resets(!ok, name, stored[name]) {
			removed[name] = ""
		}
	}
	if _, removesPolicy := removed[sqsqueue.Policy]; removesPolicy {
		f.noteSuspensions(nil)
	}
	return removed
}

func (it *item) queueFields() fields {
	return fields{item: it, id: string(it.queue.Ref.Queue), owner: it.queue.Owner}
}

// compareQueue claims the groups that a definition names, and lists the fields that it omits.
func (it *item) compareQueue(w wantedQueue) {
	q, f := it.queue, it.queueFields()
	if it.compareGroups(w.Groups); w.External || it.Action == Create {
		return
	}
	if g := q.sqsGroup; g != nil && it.plan.named[g] == nil {
		if q.dropsSQSGroup = !api.ValueOr(w.SQSGroup, true); !q.dropsSQSGroup {
			it.compareGroups([]Group{{Name: g.Name}})
		}
	}
	var change domain.QueueChange
	if description := api.ValueOr(q.Description, ""); f.resets(w.Description == nil && description != "", "description", description) {
		change.Description = new("")
	}
	if f.resets(w.MaxConsumeCount == nil && w.DeadLetterQueue == "" && q.DeadLetters(), "max_consume_count", q.MaxConsumeCount) {
		change.MaxConsumeCount = new(0)
	}
	change.OptionsChange = f.resetOptions(w)
	if change != (domain.QueueChange{}) {
		it.do(resetFields, it.update(change))
	}
	if to := q.attributes.Redrive().Target; w.DeadLetterQueue == "" && to != "" && api.ValueOr(w.MaxConsumeCount, 1) != 0 {
		if f.resets(true, "dead_letter_queue", nameInARN(to)) {
			it.changeSQS(resetFields, sqsqueue.Attributes{sqsqueue.RedrivePolicy: ""}, func(c *domain.SQSChange) { c.MaxConsumeCount = nil })
		}
		if it.plan.owns(q.Owner) {
			q.deadLetterQueue = ""
		}
	}
	f.compareRetention(w)
	f.compareSQSAttributes(w)
	f.compareTags(w.Tags)
}

// compareRetention also plans the values in the file that could delete messages. The defaults depend on the kind of queue, so
// there are none while the file and the queue disagree about it.
func (f fields) compareRetention(w wantedQueue) {
	q := f.queue
	keep, retention := domain.KeepRetained, domain.Retention
	if w.isSQS() {
		keep, retention = domain.KeepUnread, sqsqueue.Attributes{}.Seconds(sqsqueue.RetentionPeriod)
	} else if q.isSQS {
		keep, retention = q.Keep, q.Retention
		f.list("sqs_attributes", "{}", "an SQS queue stays one")
	}
	keep, retention = api.ValueOr(w.keep, keep), cmp.Or(w.retention, retention)
	reset := func(extra, loses bool, field string, value any, step func(context.Context) error) {
		if !extra {
			return
		}
		resets := f.resets(true, field, value)
		e := f.plan.extras[len(f.plan.extras)-1]
		if loses {
			e.holder.QueueRef = q.Ref
		}
		if resets {
			f.do(resetFields, f.plan.guarded(e, step))
		}
	}
	shorter, trims := retention < q.Retention, keep == domain.KeepUnread
	reset(keep != q.Keep && (w.keep == nil || trims), trims, "keep", cmp.Or(q.Keep, keepRetained), f.update(domain.QueueChange{Keep: &keep}))
	step := f.update(domain.QueueChange{Retention: &retention})
	if retention%time.Hour != 0 {
		step = f.sqsStep(nil, func(c *domain.SQSChange) { c.Retention = &retention })
	}
	reset(retention != q.Retention && (w.retention == 0 || shorter), shorter, "retention", q.Retention, step)
}

func (f fields) compareSQSAttributes(w wantedQueue) {
	stored := f.queue.attributes
	base := sqsqueue.Attributes{sqsqueue.FifoQueue: stored[sqsqueue.FifoQueue]}
	given, err := base.Set(w.SQSAttributes, false) // which adds the attributes that others imply
	if err != nil {
		given = w.SQSAttributes
	}
	defaults := base.All(nil)
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(stored)), func(name string) bool {
		if name == sqsqueue.DeduplicationScope && given[name] == "" && stored[name] != defaults[name] {
			f.list(name, stored[name], immutable)
		}
		comparedElsewhere := []string{sqsqueue.RetentionPeriod, sqsqueue.RedrivePolicy, sqsqueue.DeduplicationScope}
		return stored[name] == defaults[name] || slices.Contains(comparedElsewhere, name) || sqsqueue.IsOption(name)
	})
	if removed := slices.Collect(maps.Keys(f.resetAttributes(names, stored, given))); len(removed) > 0 {
		f.changeAttributes(removed, func() {
			f.changeSQS(resetFields, nil, func(c *domain.SQSChange) {
				maps.DeleteFunc(c.Attributes, func(name, _ string) bool { return slices.Contains(removed, name) })
			})
		})
	}
}

func (f fields) compareTags(given sqsqueue.Tags) {
	var removed []domain.TagRemoval
	for _, key := range slices.Sorted(maps.Keys(f.queue.tags)) {
		if _, ok := given[key]; f.resets(!ok, "tag "+key, f.queue.tags[key]) {
			removed = append(removed, domain.TagRemoval{Key: key})
		}
	}
	if len(removed) == 0 {
		return
	}
	f.needs = append(f.needs, policy.Untag)
	f.exempt(func() {
		f.do(resetFields, func(ctx context.Context) error {
			_, err := f.plan.Broker.RemoveTags(ctx, f.queue.Ref, removed)
			return err
		})
	})
}

// compareTopic is compareQueue for a topic.
func (it *item) compareTopic(d Topic) {
	it.compareGroups(d.Groups)
	for _, s := range d.Subscriptions {
		it.compareSubscription(s)
	}
	if d.External || it.Action == Create {
		return
	}
	f, stored := it.queueFields(), snstopic.TopicOf(it.queue.NewQueue)
	if removed := f.resetAttributes(stored.Differences(snstopic.Topic{}), stored.Attributes, d.Attributes); len(removed) > 0 {
		it.changeTopic(resetFields, slices.Collect(maps.Keys(removed)), removed, false)
	}
	f.compareTags(d.Tags)
}

func (it *item) compareGroups(all []Group) {
	for _, d := range all {
		g := it.claimGroup("group "+d.Name, d.Name)
		if g == nil {
			continue
		}
		f, t := fields{it, string(g.Ref.Group), g.Owner, "group " + d.Name + ": "}, g.Routing.Target
		filter := f.resets(d.Filter == nil && g.Routing.Filter != "", "filter", g.Routing.Filter)
		var timeout, attempts, raw bool
		if t != nil && d.Target == nil {
			f.list("target", cmp.Or(t.Queue.Name, "URL"), immutable).Drift = g.Owner == it.plan.owner
		} else if t.IsHTTP() {
			timeout = f.resets(d.Target.Timeout == nil && t.HTTP.Timeout != 0, "timeout", t.HTTP.Timeout)
			attempts = f.resets(d.Target.MaxAttempts == nil && t.HTTP.MaxAttempts != 0, "max_attempts", t.HTTP.MaxAttempts)
			raw = f.resets(d.Target.Raw == nil && t.HTTP.Raw, "raw", true)
			if t.HTTP.SealedAuthorization != "" && d.Target.Authorization == nil && !d.Target.RemoveAuthorization {
				f.list("authorization", "", "only remove_authorization removes it")
			}
		}
		f.resetGroup(g, d.Delivery, filter || timeout || attempts || raw, func(r *domain.Routing) error {
			if filter {
				r.Filter = ""
			}
			if timeout {
				r.Target.HTTP.Timeout = 0
			}
			if raw {
				r.Target.HTTP.Raw = false
			}
			if attempts {
				r.Target.HTTP.MaxAttempts = 0
			}
			return nil
		})
	}
}

func (it *item) compareSubscription(d Subscription) {
	g := it.claimGroup("subscription "+d.label(), d.groupName())
	if g == nil || !g.Routing.Target.IsSubscription() {
		return
	}
	f, stored := fields{it, string(g.Ref.Group), g.Owner, "subscription " + d.endpoint() + ": "}, snstopic.SubscriptionOf(g.Routing)
	given := map[string]string{}
	if maps.Copy(given, d.Attributes); d.DeadLetterQueue != "" || given[snstopic.RedrivePolicy] != "" {
		given[snstopic.RedrivePolicy] = ""
	} else if delete(given, snstopic.RedrivePolicy); it.plan.owns(g.Owner) {
		pruned := *it.plan.named[g].Target
		pruned.DeadLetter, it.plan.named[g].Target = domain.Destination{}, &pruned
	}
	removed := f.resetAttributes(stored.Differences(nil), stored, given)
	f.resetGroup(g, d.Delivery, len(removed) > 0, func(r *domain.Routing) error {
		return snstopic.Configure(r.Target, removed, nil)
	})
}

// resetGroup compares the delivery policy, and plans one write for it and for the other resets of a group.
func (f fields) resetGroup(g *domain.Group, d *Delivery, others bool, reset func(*domain.Routing) error) {
	old := g.Routing.Delivery
	if old.Paused && (d == nil || d.Paused == nil) {
		f.list("delivery.paused", true, "only paused: false resumes a group")
	}
	old.Paused = false
	limits := fmt.Sprintf("rate %s, max_in_flight %s, retry %s", limitText(old.Rate), limitText(old.MaxInFlight), retryText(old.Retry))
	delivery := f.resets(d == nil && old != domain.DeliveryPolicy{}, "delivery", limits)
	if !delivery && !others {
		return
	}
	f.needs = append(f.needs, policy.Action{Queue: "SetQueueAttributes", Topic: "SetSubscriptionAttributes"})
	f.routes[g.Name] = *f.plan.named[g] // for the access policy
	f.exempt(func() {
		f.do(resetFields, func(ctx context.Context) error {
			_, err := f.plan.Broker.UpdateGroup(ctx, g.Ref, func(r *domain.Routing) error {
				if delivery {
					new(Delivery).applyTo(r)
				}
				return reset(r)
			})
			return err
		})
	})
}

// resetRule returns a stored rule without the fields that this run resets.
func (it *item) resetRule(d Alarm, r alarm.Rule) alarm.Rule {
	f := fields{item: it, id: string(r.ID), owner: r.Owner}
	queue, group := it.plan.scopeOf(r)
	resetField(f, d.Description == nil, "description", &r.Description, "")
	resetField(f, d.ForSeconds == nil, "for_seconds", &r.For, 0)
	resetField(f, d.ResolveForSeconds == nil, "resolve_for_seconds", &r.ResolveFor, 0)
	resetField(f, d.Severity == "", "severity", &r.Severity, alarm.Major)
	if f.resets(d.Enabled == nil && r.Disabled, "enabled", false) {
		r.Disabled = false
	}
	if f.resets(d.ResolveThreshold == nil && r.Resolve != nil, "resolve_threshold", api.ValueOr(r.Resolve, 0)) {
		r.Resolve = nil
	}
	if f.resets(d.Webhooks == nil && len(r.Webhooks) > 0, "webhooks", len(r.Webhooks)) {
		r.Webhooks = nil
	}
	if f.resets(d.Queue == "" && r.Queue != "", "queue", queue) {
		r.Queue = ""
	}
	if f.resets(d.Group == "" && r.Group != "", "group", group) {
		r.Group = ""
	}
	if it.plan.owns(r.Owner) {
		queue, group = "", ""
	}
	it.plan.watch(d.Name, cmp.Or(d.Queue, queue), cmp.Or(d.Group, group))
	return r
}

func resetField[T comparable](f fields, omitted bool, name string, field *T, byDefault T) {
	if f.resets(omitted && *field != byDefault, name, *field) {
		*field = byDefault
	}
}
