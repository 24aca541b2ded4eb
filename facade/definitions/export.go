package definitions

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"time"

	"dms/facade/api"
	"dms/facade/service/snstopic"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/monitor/alarm"
)

// Export describes the project, sorted by name. Only managers may see the URLs of webhooks and targets, which often contain a secret.
func (p Project) Export(ctx context.Context, manager bool) (File, error) {
	f := File{Format: format, Queues: []Queue{}, Alarms: []Alarm{}}
	s, err := p.read(ctx, func(string) bool { return true })
	if err != nil {
		return f, err
	}
	f.omitBrokenLinks(s)
	for _, name := range slices.Sorted(maps.Keys(s.queues)) {
		q := s.queues[name]
		if p.Call != nil && !p.Service.MayDescribe(p.Call, q.Queue) {
			if err := p.Call.Enforce(q.Ref.Queue, policy.Describe); err != nil {
				return f, err
			}
		}
		if f.omitHTTPTargets(q, manager); q.IsTopic() {
			f.addTopic(q)
		} else {
			f.addQueue(q)
		}
	}
	for _, rule := range s.alarms {
		f.addAlarm(s, rule, manager)
	}
	slices.SortFunc(f.Alarms, func(a, b Alarm) int {
		if order := compareAlarms(a, b); order != 0 {
			return order
		}
		x, _ := json.Marshal(a) // names need not be unique, and the stored order differs between projects
		y, _ := json.Marshal(b)
		return bytes.Compare(x, y)
	})
	return f, nil
}

func (f *File) addQueue(q *queueState) {
	d := Queue{
		Name: q.Name, Mode: q.Mode, Description: api.UnlessZero(api.ValueOr(q.Description, "")), Keep: cmp.Or(string(q.Keep), keepRetained),
		MaxConsumeCount: &q.MaxConsumeCount, DeadLetterQueue: q.deadLetterQueue, Tags: q.tags, OptionsChange: q.Options.AsChange(),
	}
	attributes := q.exportedAttributes()
	for _, name := range []string{sqsqueue.RetentionPeriod, sqsqueue.RedrivePolicy, sqsqueue.FifoQueue} {
		delete(attributes, name)
	}
	for _, option := range domain.AllOptions {
		delete(attributes, option.SQSName)
	}
	if q.isSQS || q.Retention%time.Hour != 0 {
		attributes[sqsqueue.RetentionPeriod] = strconv.Itoa(int(q.Retention / time.Second))
	} else {
		d.RetentionHours = new(int(q.Retention / time.Hour))
	}
	if len(attributes) > 0 {
		d.SQSAttributes = attributes
	}
	if looksLikeSQS := len(attributes) > 0 || q.deadLetterQueue != "" || q.MaxConsumeCount > maxRESTConsumes; looksLikeSQS && !q.isSQS {
		d.Kind = api.KindREST
	}
	if has := q.sqsGroup != nil; has != q.isSQS || q.isSQS && q.sqsGroup.Name != sqsGroupName {
		d.SQSGroup = &has
	}
	if q.sqsGroup != nil && q.sqsGroup.Name != sqsGroupName {
		d.SQSGroupName = q.sqsGroup.Name
	}
	d.Groups, d.SubscribesTo = groupsOf(q), f.sharedTopicsOf(q)
	f.Queues = append(f.Queues, d)
}

// groupsOf describes the consumer groups that belong to neither SQS nor SNS, and the SQS group if it has a filter or a policy.
func groupsOf(q *queueState) (all []Group) {
	for _, g := range q.groups {
		if (g != q.sqsGroup || g.Routing != domain.Routing{}) && snstopic.SubscriptionOf(g.Routing) == nil {
			all = append(all, describeGroup(g))
		}
	}
	slices.SortFunc(all, func(a, b Group) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

func (f *File) addAlarm(s state, r alarm.Rule, manager bool) {
	d := Alarm{
		Name: r.Name, Metric: r.Metric, Comparison: r.Comparison, Threshold: &r.Threshold, ForSeconds: new(r.For.Seconds()),
		ResolveThreshold: r.Resolve, ResolveForSeconds: new(r.ResolveFor.Seconds()), Severity: r.Severity, Enabled: new(!r.Disabled),
	}
	d.Description = api.UnlessZero(r.Description)
	if d.Queue, d.Group = s.scopeOf(r); r.Queue != "" && d.Queue == "" || r.Group != "" && d.Group == "" {
		f.omit("alarm %q, whose queue or consumer group was deleted or is not exported", r.Name)
		return
	}
	switch {
	case len(r.Webhooks) == 0:
	case manager:
		for _, w := range r.Webhooks {
			d.Webhooks = append(d.Webhooks, Webhook{URL: w.URL})
		}
		f.omit("alarm %q: webhook secrets", r.Name)
	default:
		f.omit("alarm %q: webhooks, which only managers can export", r.Name)
	}
	f.Alarms = append(f.Alarms, d)
}

// scopeOf returns the names of the queue and group that a rule selects, as far as they exist.
func (s state) scopeOf(r alarm.Rule) (queue, group string) {
	for _, q := range s.queues {
		if r.Queue == "" || q.Ref.Queue != r.Queue {
			continue
		}
		for _, g := range q.groups {
			if r.Group != "" && g.Ref.Group == r.Group {
				group = g.Name
			}
		}
		return q.Name, group
	}
	return "", ""
}
