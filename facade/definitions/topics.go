package definitions

import (
	"cmp"
	"context"
	"maps"
	"regexp"
	"slices"

	"dms/facade/service/snstopic"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
)

type Topic struct {
	position
	Name          string              `json:"name"`
	External      bool                `json:"external,omitempty"` // the file only adds subscriptions and groups to it
	Region        string              `json:"region,omitempty"`   // of the TopicArn in envelopes
	Attributes    sqsqueue.Attributes `json:"attributes,omitempty"`
	Subscriptions []Subscription      `json:"subscriptions,omitempty"`
	Groups        []Group             `json:"groups,omitempty"` // other than subscriptions
	Tags          sqsqueue.Tags       `json:"tags,omitempty"`
}

func (f *File) addTopic(q *queueState) {
	t := snstopic.TopicOf(q.NewQueue)
	if t.DropInvalidDeliveryPolicy() {
		f.omit("topic %q: its DeliveryPolicy, which is invalid and has no effect", t.Name)
	}
	f.Topics = append(f.Topics, Topic{
		Name: t.Name, Region: t.Region, Attributes: t.Attributes, Tags: q.tags,
		Subscriptions: f.subscriptionsOf(q), Groups: groupsOf(q),
	})
	if q.Description != nil || q.Retention != domain.MaxRetention || q.DeadLetters() {
		f.omit("topic %q: description, retention_hours and max_consume_count", t.Name)
	}
}

func (s state) topics() (n int) {
	for _, q := range s.queues {
		if q.IsTopic() {
			n++
		}
	}
	return n
}

var regionName = regexp.MustCompile(`^[\w-]{0,64}$`)

// planTopics plans definitions that are sorted by name. The queues must have been planned.
func (p *plan) planTopics(ctx context.Context, all []Topic) {
	for i, d := range all {
		if ctx.Err() != nil {
			return
		}
		it := p.newItem("topic", d.Name, d.position)
		d.Subscriptions = it.resolveSubscribers(ctx, d.Subscriptions)
		t, err := snstopic.NewTopic(d.Name, cmp.Or(d.Region, p.Region), d.Attributes)
		switch {
		case i > 0 && all[i-1].Name == d.Name:
			it.reject("already defined on line %d", all[i-1].line)
		case err != nil:
			it.reject("%s", reason(err))
		case !regionName.MatchString(d.Region):
			it.reject("region must have at most 64 letters, digits, hyphens or underscores")
		default:
			var stored sqsqueue.Attributes
			it.queue = p.queues[domain.TopicPrefix+d.Name]
			if it.claimQueue(d.External, Topic{Region: d.Region, Attributes: d.Attributes, Tags: d.Tags}); it.queue == nil {
				it.addQueue(t.Queue())
			} else {
				stored = snstopic.TopicOf(it.queue.NewQueue).Attributes
			}
			it.check("attributes", p.Encryption.Check(ctx, stored, d.Attributes))
			it.queue.named, p.comparisons = true, append(p.comparisons, func() { it.compareTopic(d) })
			it.updateTopic(d)
			it.putTags(d.Tags)
			it.addGroups(wantedQueue{Queue: Queue{Groups: d.Groups}})
			it.exempt(func() { it.putSubscriptions(d.Subscriptions) })
		}
	}
}

func (it *item) updateTopic(d Topic) {
	old := snstopic.TopicOf(it.queue.NewQueue)
	if d.Region != "" && d.Region != old.Region {
		it.keeps("region", old.Region, immutable)
	}
	for _, warning := range d.Attributes.Warnings(it.plan.Encryption) {
		it.warn("%s", warning)
	}
	next, err := old.With(d.Attributes)
	changed := old.Differences(next)
	if _, given := d.Attributes[sqsqueue.Policy]; given && err == nil {
		it.acceptPolicy("attributes", next.Stored(nil), slices.Contains(changed, sqsqueue.Policy))
	}
	if !it.check("attributes", err) || len(changed) == 0 {
		return
	}
	for _, name := range changed {
		changes(it, name, old.Attributes[name], next.Attributes[name])
	}
	attributes, setsPolicy := maps.Clone(d.Attributes), slices.Contains(changed, sqsqueue.Policy)
	if !setsPolicy { // a routine deployment does not set it again
		delete(attributes, sqsqueue.Policy)
	}
	it.changeTopic(putQueues, changed, attributes, setsPolicy)
}

// changeTopic plans to set attributes, of which the named ones change.
func (it *item) changeTopic(when phase, changed []string, attributes map[string]string, setsPolicy bool) {
	change := func(t snstopic.Topic, _ map[string]string) (snstopic.Topic, bool, error) {
		next, err := t.With(attributes)
		return next, setsPolicy, err
	}
	it.changeAttributes(changed, func() {
		it.do(when, func(ctx context.Context) error {
			return it.plan.Service.ChangeTopic(ctx, it.queue.Ref, it.Name, change)
		})
	})
}
