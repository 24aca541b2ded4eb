package aws

import (
	"context"
	"time"

	"dms/mapping/dms"
	"dms/tenancy"
)

// Queues is the part of facade.Queues that this package uses.
type Queues interface {
	CreateQueue(context.Context, tenancy.ProjectID, dms.NewQueue) (dms.Queue, error)
	Queues(context.Context, tenancy.ProjectID) ([]dms.Queue, error)
	Queue(context.Context, dms.QueueRef) (dms.Queue, error)
}

// Groups is the part of facade.Groups that this package uses.
type Groups interface {
	Groups(context.Context, dms.QueueRef, dms.GroupView) (dms.Queue, []dms.Group, error)
	DeleteGroup(context.Context, dms.GroupRef) error
}

// SQS is the part of facade.SQS that this package uses.
type SQS interface {
	QueueNamed(ctx context.Context, project tenancy.ProjectID, name string, uncached bool) (dms.QueueRef, error)
	SQSQueue(context.Context, dms.QueueRef) (dms.Queue, dms.GroupID, error)
	MakeSQSGroup(context.Context, dms.QueueRef) (dms.GroupID, error)
	ChangeSQS(context.Context, dms.QueueRef, func(map[string]string) (dms.SQSChange, error)) error
	PutSQSTags(context.Context, dms.QueueRef, []dms.Tag) error
	MoveQueued(ctx context.Context, from dms.QueueRef, to dms.QueueID, name string, rate int) (dms.Job, error)
	UseHandles(context.Context, dms.GroupRef, []dms.HandleUse) (rejected []error, err error)
}

// Tags is the part of facade.Tags that this package uses.
type Tags interface {
	QueueTags(context.Context, dms.QueueRef) ([]dms.Tag, error)
	RemoveTags(context.Context, dms.QueueRef, []dms.TagRemoval) (removed int, err error)
}

// Targets is the part of facade.Targets that this package uses.
type Targets interface {
	CreateGroupsAt(context.Context, dms.QueueRef, []dms.NewGroup) ([]dms.Group, error)
	Routes(context.Context, dms.QueueRef) ([]dms.Group, error)
	UpdateGroup(ctx context.Context, ref dms.GroupRef, change func(*dms.Routing) error) (dms.Group, error)
}

// Workbench is the part of facade.Workbench that this package uses.
type Workbench interface {
	Purge(context.Context, dms.QueueRef, dms.Purge) (int64, error)
	Jobs(context.Context, dms.QueueRef) ([]dms.Job, error)
	CancelJob(context.Context, dms.QueueRef, dms.JobID) (dms.Job, error)
}

// WebIdentity is the part of facade.WebIdentity that this package uses.
type WebIdentity interface {
	VerifyWebIdentity(ctx context.Context, token string) (tenancy.Identity, time.Time, error)
	IssueTemporary(id tenancy.Identity, sessionName string, notAfter time.Time) (tenancy.TemporaryCredentials, error)
}
