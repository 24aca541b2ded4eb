package definitions

import (
	"context"
	"errors"
	"slices"
	"strings"

	"dms/facade/internal/confirm"
	"dms/facade/internal/sns"
	"dms/facade/internal/sqsqueue"
	"dms/facade/sqs"
	"dms/mapping/dms"
	"dms/monitor/alarm"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/panics"
)

// concurrency is how many queues are read or changed at a time.
const concurrency = 4

// Broker reads and changes queues.
type Broker interface {
	Queues(context.Context, tenancy.ProjectID) ([]dms.Queue, error)
	Groups(context.Context, dms.QueueRef, dms.GroupView) (dms.Queue, []dms.Group, error)
	SQSQueue(context.Context, dms.QueueRef) (dms.Queue, dms.GroupID, error)
	Flows(context.Context, tenancy.ProjectID) (dms.Flows, error)
	QueueTags(context.Context, dms.QueueRef) ([]dms.Tag, error)

	CreateQueue(context.Context, tenancy.ProjectID, dms.NewQueue) (dms.Queue, error)
	UpdateQueue(context.Context, dms.QueueRef, dms.QueueChange) (dms.Queue, error)
	ChangeSQS(context.Context, dms.QueueRef, func(map[string]string) (dms.SQSChange, error)) error
	CreateGroups(context.Context, dms.QueueRef, []string) ([]dms.Group, error)
	CreateGroupsAt(context.Context, dms.QueueRef, []dms.NewGroup) ([]dms.Group, error)
	UpdateGroup(context.Context, dms.GroupRef, func(*dms.Routing) error) (dms.Group, error)
	MakeSQSGroupNamed(context.Context, dms.QueueRef, ...string) (dms.GroupID, error)
	CheckRouting(dms.GroupRef, dms.Mode, dms.Routing) error
	CheckRoutingSize([]dms.NewGroup) error
	CheckHTTPTarget(old, next *dms.GroupTarget) error
	HasTargetSecret(tenancy.ProjectID, *dms.HTTPTarget, dms.TargetSecret) bool
	HasTargetAuthorization(tenancy.ProjectID, *dms.HTTPTarget, dms.TargetSecret) bool
	PutSQSTags(context.Context, dms.QueueRef, []dms.Tag) error
}

// Alarms reads, validates and changes alarm rules.
type Alarms interface {
	Alarms(context.Context, tenancy.ProjectID) ([]alarm.Rule, []alarm.State, error)
	CreateAlarm(context.Context, tenancy.ProjectID, alarm.Rule) (alarm.Rule, error)
	ReplaceAlarm(context.Context, tenancy.ProjectID, alarm.ID, alarm.Rule) (alarm.Rule, error)
	DeleteAlarm(context.Context, tenancy.ProjectID, alarm.ID) error
	CheckAlarm(alarm.Rule) error
	MaxAlarms() int
	HasWebhook(context.Context, tenancy.ProjectID, alarm.ID, alarm.Webhook) (bool, error)
}

// Project gives access to the definitions of one project. The caller must have project-wide permissions.
type Project struct {
	tenancy.Project
	Broker    Broker
	Alarms    Alarms
	Turns     *Turns
	Accounts  sns.Accounts
	Region    string // of new ARNs
	PublicURL string // of the API, if it is configured
	BaseURL   string // at which the caller has reached the API
	// Confirmations is nil if subscriptions over HTTP are disabled.
	Confirmations *confirm.Service
	Encryption    sqs.Encryption
}

// queueState is a stored or planned queue. Planned queues and groups have no IDs until their steps have run.
type queueState struct {
	dms.Queue
	attributes sqs.Attributes
	isSQS      bool
	groups     []*dms.Group
	sqsGroup   *dms.Group // one of groups, or nil
	tags       sqs.Tags
	// deadLetterQueue is the name of the existing or planned queue that receives its dead letters, or "".
	deadLetterQueue string
}

func (q *queueState) group(name string) *dms.Group {
	if i := slices.IndexFunc(q.groups, func(g *dms.Group) bool { return g.Name == name }); i >= 0 {
		return q.groups[i]
	}
	return nil
}

// state is a snapshot of a project.
type state struct {
	queues map[string]*queueState // by name
	alarms []alarm.Rule
}

func nameInARN(arn string) string { return arn[strings.LastIndexByte(arn, ':')+1:] }

// read takes a snapshot. It includes groups and tags only for the queues that detailed selects.
func (p Project) read(ctx context.Context, detailed func(name string) bool) (s state, err error) {
	if s.alarms, _, err = p.Alarms.Alarms(ctx, p.ID); err != nil {
		return s, err
	}
	queues, err := p.Broker.Queues(ctx, p.ID)
	if err != nil {
		return s, err
	}
	found := make([]*queueState, len(queues))
	reads, ctx := panics.WithContext(ctx)
	reads.SetLimit(concurrency)
	for i, stored := range queues {
		reads.Go(func() (err error) {
			q := &queueState{Queue: stored, tags: sqs.Tags{}}
			if detailed(q.Name) {
				err = p.readDetails(ctx, q)
			}
			if errors.Is(err, &errcode.Error{Code: errcode.QueueNotFound}) { // deleted meanwhile
				return nil
			}
			q.attributes, q.isSQS = sqsqueue.Settings(q.Queue), sqsqueue.Configured(q.Queue)
			found[i] = q
			return err
		})
	}
	err = reads.Wait()
	s.queues = make(map[string]*queueState, len(found))
	for _, q := range found {
		if q != nil {
			s.queues[q.Name] = q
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
	return s, err
}

func (p Project) readDetails(ctx context.Context, q *queueState) error {
	_, groups, err := p.Broker.Groups(ctx, q.Ref, dms.GroupView{})
	if err != nil {
		return err
	}
	_, sqsGroup, err := p.Broker.SQSQueue(ctx, q.Ref)
	if err != nil {
		return err
	}
	for _, g := range groups {
		if q.groups = append(q.groups, &g); g.Ref.Group == sqsGroup {
			q.sqsGroup = &g
		}
	}
	tags, err := p.Broker.QueueTags(ctx, q.Ref)
	for _, tag := range tags {
		q.tags[tag.Key] = tag.Value
	}
	return err
}
