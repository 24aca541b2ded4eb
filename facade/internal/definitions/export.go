package definitions

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"dms/facade/internal/sns"
	"dms/facade/sqs"
	"dms/monitor/alarm"
)

// Export describes the project, sorted by name. Only managers may see webhook URLs, which often contain a secret.
func (p Project) Export(ctx context.Context, manager bool) (File, error) {
	f := File{Format: format, Queues: []Queue{}, Alarms: []Alarm{}}
	s, err := p.read(ctx, func(string) bool { return true })
	if err != nil {
		return f, err
	}
	for _, name := range slices.Sorted(maps.Keys(s.queues)) {
		if q := s.queues[name]; q.IsTopic() {
			f.addTopic(s, q)
		} else {
			f.addQueue(s, q)
		}
	}
	for _, rule := range s.alarms {
		f.addAlarm(s, rule, manager)
	}
	slices.SortStableFunc(f.Alarms, compareAlarms)
	return f, nil
}

func (f *File) omit(format string, args ...any) {
	f.Omitted = append(f.Omitted, fmt.Sprintf(format, args...))
}

func (f *File) addQueue(s state, q *queueState) {
	d := Queue{
		Name: q.Name, Mode: q.Mode, Description: q.Description, Keep: cmp.Or(string(q.Keep), keepRetained),
		MaxConsumeCount: &q.MaxConsumeCount, DeadLetterQueue: s.deadLetterQueue(q), Tags: q.tags,
	}
	if q.isSQS {
		d.SQSAttributes = maps.Clone(q.attributes)
		d.SQSAttributes[sqs.RetentionPeriod] = strconv.Itoa(int(q.Retention / time.Second))
		delete(d.SQSAttributes, sqs.RedrivePolicy)
		delete(d.SQSAttributes, sqs.FifoQueue)
	} else {
		d.RetentionHours = new(int(q.Retention / time.Hour))
	}
	if target := q.attributes.Redrive().Target; target != "" && d.DeadLetterQueue == "" {
		f.omit("queue %q: its dead-letter queue %q, which was deleted", q.Name, nameInARN(target))
	}
	if has := q.sqsGroup != nil; has != q.isSQS || q.isSQS && q.sqsGroup.Name != sqsGroupName {
		d.SQSGroup = &has
	}
	d.Groups = f.groupsOf(s, q)
	f.Queues = append(f.Queues, d)
}

// groupsOf describes the consumer groups that belong to neither SQS nor SNS, and the SQS group if it has a filter.
func (f *File) groupsOf(s state, q *queueState) (all []Group) {
	f.dropOrphans(s, q)
	for _, g := range q.groups {
		if (g != q.sqsGroup || g.Routing.Filter != "") && sns.SubscriptionOf(g.Routing) == nil {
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
	if r.Description != "" {
		d.Description = &r.Description
	}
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
