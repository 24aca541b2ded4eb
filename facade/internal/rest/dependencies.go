package rest

import (
	"context"
	"time"

	"dms/mapping/dms"
	"dms/monitor/alarm"
	"dms/monitor/cluster"
	"dms/monitor/history"
	"dms/monitor/sample"
	"dms/monitor/watch"
	"dms/tenancy"
	"dms/tenancy/accesskey"
	"dms/tenancy/audit"
)

// Queues is the part of facade.Queues that this package uses.
type Queues interface {
	CreateQueue(context.Context, tenancy.ProjectID, dms.NewQueue) (dms.Queue, error)
	Queues(context.Context, tenancy.ProjectID) ([]dms.Queue, error)
	Queue(context.Context, dms.QueueRef) (dms.Queue, error)
	DeleteQueue(context.Context, dms.QueueRef) error
}

// Groups is the part of facade.Groups that this package uses.
type Groups interface {
	CreateGroups(context.Context, dms.QueueRef, []string) ([]dms.Group, error)
	Groups(context.Context, dms.QueueRef, dms.GroupView) (dms.Queue, []dms.Group, error)
	DeleteGroup(context.Context, dms.GroupRef) error
}

// Messages is the part of facade.Messages that this package uses.
type Messages interface {
	Acknowledge(context.Context, dms.GroupRef, dms.Kind, []dms.Ack) (settled int, err error)
	AcknowledgeEach(context.Context, dms.GroupRef, dms.Kind, []dms.Ack) (rejected []error, err error)
}

// SQS is the part of facade.SQS that this package uses.
type SQS interface {
	QueueNamed(ctx context.Context, project tenancy.ProjectID, name string, uncached bool) (dms.QueueRef, error)
}

// Tags is the part of facade.Tags that this package uses.
type Tags interface {
	QueueTags(context.Context, dms.QueueRef) ([]dms.Tag, error)
	PutTags(context.Context, dms.QueueRef, []dms.Tag) error
	RemoveTags(context.Context, dms.QueueRef, []dms.TagRemoval) (removed int, err error)
	ProjectTags(context.Context, tenancy.ProjectID) ([]dms.TagValues, error)
	FindQueues(context.Context, tenancy.ProjectID, dms.TagQuery) ([]dms.TaggedQueue, error)
}

// Targets is the part of facade.Targets that this package uses.
type Targets interface {
	Routes(context.Context, dms.QueueRef) ([]dms.Group, error)
	UpdateGroup(ctx context.Context, ref dms.GroupRef, change func(*dms.Routing) error) (dms.Group, error)
}

// Workbench is the part of facade.Workbench that this package uses.
type Workbench interface {
	Peek(context.Context, dms.QueueRef, dms.Peek) (dms.Page, error)
	Message(context.Context, dms.QueueRef, uint64) (dms.History, error)
	Consumers(context.Context, dms.GroupRef) (dms.Consumers, error)
	UpdateQueue(context.Context, dms.QueueRef, dms.QueueChange) (dms.Queue, error)
	CreateGroupsAt(context.Context, dms.QueueRef, []dms.NewGroup) ([]dms.Group, error)
	MoveGroup(ctx context.Context, ref dms.GroupRef, to dms.Position, dryRun bool) (dms.Move, error)
	Extend(context.Context, dms.GroupRef, dms.Kind, []dms.Extend) ([]dms.Handle, error)
	Redrive(context.Context, dms.GroupRef, dms.Redrive) (dms.Job, error)
	Jobs(context.Context, dms.QueueRef) ([]dms.Job, error)
	Job(context.Context, dms.QueueRef, dms.JobID) (dms.Job, error)
	CancelJob(context.Context, dms.QueueRef, dms.JobID) (dms.Job, error)
}

// Triage is the part of facade.Triage that this package uses.
type Triage interface {
	BlockedKeys(context.Context, dms.GroupRef) (dms.Blocked, error)
	DeadLetterCauses(context.Context, dms.QueueRef, dms.GroupID) (dms.Causes, error)
	SkipMessage(ctx context.Context, ref dms.GroupRef, seq uint64) error
	DeadLetterMessage(ctx context.Context, ref dms.GroupRef, seq uint64, reason string) error
}

// FilterTests is the part of facade.FilterTests that this package uses.
type FilterTests interface {
	TestFilter(context.Context, dms.QueueRef, dms.FilterTest) (dms.Verdict, error)
}

// Locator is the part of facade.Locator that this package uses.
type Locator interface {
	Locate(context.Context, dms.QueueRef, dms.Locate) (dms.Location, error)
}

// Metrics is the part of facade.Metrics that this package uses.
type Metrics interface {
	Query(ctx context.Context, project tenancy.ProjectID, q history.Query, now time.Time) ([]history.Series, error)
}

// Figures is the part of facade.Figures that this package uses.
type Figures interface {
	Figures(context.Context, tenancy.ProjectID) ([]dms.QueueFigures, error)
}

// Samples is the part of facade.Samples that this package uses.
type Samples interface {
	Last(context.Context, tenancy.ProjectID) (sample.Frame, bool, error)
}

// Alarms is the part of facade.Alarms that this package uses.
type Alarms interface {
	Alarms(context.Context, tenancy.ProjectID) ([]alarm.Rule, []alarm.State, error)
	Alarm(context.Context, tenancy.ProjectID, alarm.ID) (alarm.Rule, alarm.State, error)
	CreateAlarm(context.Context, tenancy.ProjectID, alarm.Rule) (alarm.Rule, error)
	ReplaceAlarm(context.Context, tenancy.ProjectID, alarm.ID, alarm.Rule) (alarm.Rule, error)
	DeleteAlarm(context.Context, tenancy.ProjectID, alarm.ID) error
	MuteAlarm(ctx context.Context, project tenancy.ProjectID, id alarm.ID, until time.Time) (alarm.Rule, error)
	TestAlarm(context.Context, tenancy.ProjectID, alarm.ID) ([]watch.Delivery, error)
	History(context.Context, tenancy.ProjectID, alarm.ID) ([]watch.Happening, error)
}

// Tenants is the part of facade.Tenants that this package uses.
type Tenants interface {
	All() []tenancy.Project
	Project(tenancy.ProjectID) (tenancy.Project, error)
	Create(context.Context, tenancy.Project) error
	Change(context.Context, tenancy.ProjectID, func(tenancy.Project) (tenancy.Project, error)) (tenancy.Project, error)
	Delete(context.Context, tenancy.ProjectID) error
}

// Cluster is the part of facade.Cluster that this package uses.
type Cluster interface {
	Cluster(context.Context) (cluster.State, error)
	RemoveMember(ctx context.Context, name string) error
	RetireMember(ctx context.Context, name string) error
}

// Audit is the part of facade.Audit that this package uses.
type Audit interface {
	Ready(context.Context, tenancy.ProjectID) error
}

// Trail is the part of facade.Trail that this package uses.
type Trail interface {
	Page(context.Context, tenancy.ProjectID, audit.Query) (audit.Page, error)
	Verify(context.Context, tenancy.ProjectID) (audit.Report, error)
}

// AccessKeys is the part of facade.AccessKeys that this package uses.
type AccessKeys interface {
	List(context.Context, tenancy.ProjectID) ([]tenancy.AccessKey, error)
	Create(ctx context.Context, p tenancy.Project, by tenancy.Identity, k tenancy.NewAccessKey) (tenancy.AccessKey, accesskey.Secret, error)
	Change(ctx context.Context, p tenancy.ProjectID, id string, by tenancy.Identity, c tenancy.KeyChange) (tenancy.AccessKey, error)
	Rotate(ctx context.Context, p tenancy.ProjectID, id string, by tenancy.Identity, overlap time.Duration) (tenancy.AccessKey, accesskey.Secret, error)
	Delete(ctx context.Context, p tenancy.ProjectID, id string) error
}

// TemporaryKeys is the part of facade.WebIdentity that this package uses.
type TemporaryKeys interface {
	RevokeTemporary(ctx context.Context, keyID string, by tenancy.Identity) error
}
