package definitions

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"dms/facade/middleware"
	"dms/facade/ports"
	"dms/facade/service"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
	"dms/monitor/alarm"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

const concurrency = 4

// Project gives access to the definitions of one project. The caller must have project-wide permissions.
type Project struct {
	tenancy.Project
	*ports.Deps
	Service *service.Service
	Call    *middleware.Call // whose caller the access policies bind; nil for a preloaded file
	Turns   *Turns
	BaseURL string // at which the caller has reached the API
}

// queueState is a stored or planned queue. Planned queues and groups have no IDs until their steps have run.
type queueState struct {
	domain.Queue
	attributes sqsqueue.Attributes
	isSQS      bool
	becomesSQS bool // the file describes it as an SQS queue
	groups     []*domain.Group
	sqsGroup   *domain.Group // one of groups, or nil
	tags       sqsqueue.Tags
	shared     []service.SharedTopic // its subscriptions to other projects' topics, except those that the file names
	// deadLetterQueue is the name of the existing or planned queue that receives its dead letters, or "".
	deadLetterQueue string
	unreadable      bool // its groups and tags are unknown
	// named and dropsSQSGroup say whether the file has the queue, and with sqs_group: false.
	named, dropsSQSGroup bool
}

func (q *queueState) group(name string) *domain.Group {
	if i := slices.IndexFunc(q.groups, func(g *domain.Group) bool { return g.Name == name }); i >= 0 {
		return q.groups[i]
	}
	return nil
}

type state struct {
	queues map[string]*queueState // by name
	alarms []alarm.Rule
}

func nameInARN(arn string) string { return arn[strings.LastIndexByte(arn, ':')+1:] }

// read takes a snapshot. It fails if a queue that needed selects is unreadable.
func (p Project) read(ctx context.Context, needed func(name string) bool) (s state, err error) {
	if s.alarms, _, err = p.Alarms.Alarms(ctx, p.ID); err != nil {
		return s, err
	}
	all, err := p.Broker.Configurations(ctx, p.ID)
	if err != nil {
		return s, err
	}
	s.queues = make(map[string]*queueState, len(all))
	for _, c := range all {
		if c.Unreadable && needed(c.Queue.Name) {
			_, err := p.Broker.Routes(ctx, c.Queue.Ref) // for the cause
			return s, cmp.Or[error](err, &errcode.Error{Code: errcode.Unavailable})
		}
		q := &queueState{Queue: c.Queue, tags: sqsqueue.Tags{}, unreadable: c.Unreadable}
		q.attributes, q.isSQS = sqsqueue.Settings(q.Queue), sqsqueue.IsSQS(q.Queue)
		for _, g := range c.Groups {
			if q.groups = append(q.groups, &g); g.Ref.Group == c.SQSGroup {
				q.sqsGroup = &g
			}
		}
		for _, tag := range c.Tags {
			q.tags[tag.Key] = tag.Value
		}
		if s.queues[q.Name] = q; c.HasSharedTopics && p.Call != nil {
			if q.shared, err = p.Service.SharedTopics(p.Call, q.Ref, q.Name); err != nil {
				return s, err
			}
		}
	}
	for _, q := range s.queues {
		if target := s.queues[nameInARN(q.attributes.Redrive().Target)]; target != nil && q.DeadLettersGoTo(target.Queue) {
			q.deadLetterQueue = target.Name
		}
	}
	for i := range s.alarms {
		s.followNames(&s.alarms[i])
	}
	return s, nil
}
