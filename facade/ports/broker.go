package ports

import (
	"context"

	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/tenancy"
)

// Broker is the message broker. The API reaches queues only through it, so no handler can reach the storage.
type Broker interface {
	Queues
	Groups
	Messages
	Tags
	Jobs
}

// Queues manages the queues of projects, including those that store topics.
type Queues interface {
	// CreateQueue returns when every node can use the queue.
	CreateQueue(context.Context, tenancy.ProjectID, domain.NewQueue) (domain.Queue, error)
	// Queues lists all queues of the project, newest first.
	Queues(context.Context, tenancy.ProjectID) ([]domain.Queue, error)
	// SelectQueues returns the first queues by name that wanted accepts, at most limit of them.
	SelectQueues(ctx context.Context, project tenancy.ProjectID, detail domain.Detail, limit int, wanted func(id domain.QueueID, name string) bool) ([]domain.Queue, error)
	Queue(context.Context, domain.QueueRef) (domain.Queue, error)
	// QueueNamed finds a queue by its name. Unless uncached is set, the result may come from a stale cache.
	QueueNamed(ctx context.Context, project tenancy.ProjectID, name string, uncached bool) (domain.QueueRef, error)
	// SQSQueue returns the cached queue and the group from which SQS clients receive, or "" if that group does not exist yet.
	SQSQueue(context.Context, domain.QueueRef) (domain.Queue, domain.GroupID, error)
	// CurrentSQSQueue is SQSQueue without the cache.
	CurrentSQSQueue(context.Context, domain.QueueRef) (domain.Queue, domain.GroupID, error)
	// Configurations lists all queues of the project with their groups and tags, without counters.
	Configurations(context.Context, tenancy.ProjectID) ([]domain.Configuration, error)
	// SetOwner and CountLoss mean the queue if the reference names no group. CountLoss counts the messages that a deletion would lose.
	SetOwner(ctx context.Context, ref domain.GroupRef, owner string) error
	CountLoss(_ context.Context, _ domain.GroupRef, caller tenancy.ProjectID) (int64, error)
	// Flows returns the queues to which each queue of the project passes messages.
	Flows(context.Context, tenancy.ProjectID) (domain.Flows, error)

	// FindShared finds a queue or topic of owner for a request of another project. Without a grant, or with orSubscribed a
	// subscription, the error is QueueNotFound.
	FindShared(ctx context.Context, owner tenancy.ProjectID, name string, r policy.Request, orSubscribed, uncached bool) (domain.QueueRef, error)
	// SharedTopics returns the ARNs of the topics in other projects that were noted for a queue.
	SharedTopics(context.Context, domain.QueueRef) ([]string, error)
	NoteSharedTopic(ctx context.Context, queue domain.QueueRef, arn string) error
	ForgetSharedTopic(ctx context.Context, queue domain.QueueRef, arn string) error
	// CancelSharedMessage is CancelMessage for a message that the account of another project has sent.
	CancelSharedMessage(ctx context.Context, ref domain.QueueRef, id domain.MessageID, sender string) error
	// Policy returns the access policy of a queue or topic, or nil if none is enforced.
	Policy(context.Context, domain.QueueRef, policy.Freshness) (*policy.Policy, error)

	UpdateQueue(context.Context, domain.QueueRef, domain.QueueChange) (domain.Queue, error)
	// ChangeSQS updates the attributes with a function, which receives the stored attributes and may be called several times.
	ChangeSQS(context.Context, domain.QueueRef, func(map[string]string) (domain.SQSChange, error)) error
	// Purge returns how many messages it has removed, or would remove.
	Purge(context.Context, domain.QueueRef, domain.Purge) (int64, error)
	PurgeSelected(context.Context, domain.QueueRef, domain.Purge) (domain.Purged, error)
	DeleteQueue(context.Context, domain.QueueRef) error
	// DeleteEmptyQueue fails instead of losing a message, even one that arrives during the call.
	DeleteEmptyQueue(context.Context, domain.QueueRef) error
}

// Groups manages consumer groups with their positions, filters and targets.
type Groups interface {
	// CreateGroupsAt creates all the groups or none, and returns them in request order.
	CreateGroupsAt(context.Context, domain.QueueRef, []domain.NewGroup) ([]domain.Group, error)
	CreateSQSGroup(context.Context, domain.QueueRef) (domain.GroupID, error)
	CreateSQSGroupNamed(context.Context, domain.QueueRef, ...string) (domain.GroupID, error)
	Groups(context.Context, domain.QueueRef, domain.GroupView) (domain.Queue, []domain.Group, error)
	// GroupNamed finds the group that has one of the names. Unless uncached is set, the result may come from a stale cache.
	GroupNamed(ctx context.Context, ref domain.QueueRef, uncached bool, names ...string) (domain.GroupID, error)
	// Routes lists a queue's groups without counters.
	Routes(context.Context, domain.QueueRef) ([]domain.Group, error)
	Consumers(context.Context, domain.GroupRef) (domain.Consumers, error)
	// UpdateGroup may call change several times, and returns its error as it is.
	UpdateGroup(ctx context.Context, ref domain.GroupRef, change func(*domain.Routing) error) (domain.Group, error)
	MoveGroup(ctx context.Context, ref domain.GroupRef, to domain.Position, dryRun bool) (domain.Move, error)
	DeleteGroup(context.Context, domain.GroupRef) error

	// The remaining methods validate and compare settings, and store nothing.
	TestFilter(context.Context, domain.QueueRef, domain.FilterTest) (domain.Verdict, error)
	CheckRouting(domain.GroupRef, domain.Mode, domain.Routing) error
	CheckRoutingSize([]domain.NewGroup) error
	CheckHTTPTarget(old, next *domain.GroupTarget) error
	HasTargetSecret(tenancy.ProjectID, *domain.HTTPTarget, domain.TargetSecret) bool
	HasTargetAuthorization(tenancy.ProjectID, *domain.HTTPTarget, domain.TargetSecret) bool
}

// Messages sends, delivers, settles and inspects messages. A successful send or acknowledgement is on disk on a quorum of nodes.
type Messages interface {
	Send(context.Context, domain.QueueRef, domain.Send) ([]domain.Sent, error)
	Receive(context.Context, domain.GroupRef, domain.Receive) (domain.Batch, error)
	// Acknowledge settles the deliveries up to the first failed one.
	Acknowledge(context.Context, domain.GroupRef, domain.Kind, []domain.Ack) (settled int, err error)
	// AcknowledgeEach settles each delivery independently, and returns an error or nil for each.
	AcknowledgeEach(context.Context, domain.GroupRef, domain.Kind, []domain.Ack) (rejected []error, err error)
	// Extend extends visibility timeouts, and returns a new handle for each delivery.
	Extend(context.Context, domain.GroupRef, domain.Kind, []domain.Extend) ([]domain.Handle, error)
	// UseHandles deletes messages or changes their visibility as SQS does, and returns an error or nil for each.
	UseHandles(context.Context, domain.GroupRef, []domain.HandleUse) (rejected []error, err error)
	CancelMessage(context.Context, domain.QueueRef, domain.MessageID) error
	SkipMessage(ctx context.Context, ref domain.GroupRef, seq uint64) error
	DeadLetterMessage(ctx context.Context, ref domain.GroupRef, seq uint64, reason string) error

	// The remaining methods change nothing.
	Peek(context.Context, domain.QueueRef, domain.Peek) (domain.Page, error)
	Message(context.Context, domain.QueueRef, uint64) (domain.History, error)
	Locate(context.Context, domain.QueueRef, domain.Locate) (domain.Location, error)
	BlockedKeys(context.Context, domain.GroupRef) (domain.Blocked, error)
	// DeadLetterQueues returns those of a group. Without a group, it returns those of the queue, led by the queue itself if it is one.
	DeadLetterQueues(context.Context, domain.GroupRef) ([]domain.DeadLetterQueue, error)
	DeadLetterCauses(context.Context, domain.QueueRef, domain.GroupID, ...domain.Holder) (domain.Causes, error)
}

type Tags interface {
	QueueTags(context.Context, domain.QueueRef) ([]domain.Tag, error)
	PutTags(context.Context, domain.QueueRef, []domain.Tag) error
	// PutSQSTags is PutTags with the limits of SQS.
	PutSQSTags(context.Context, domain.QueueRef, []domain.Tag) error
	RemoveTags(context.Context, domain.QueueRef, []domain.TagRemoval) (removed int, err error)
	ProjectTags(context.Context, tenancy.ProjectID) ([]domain.TagValues, error)
	FindQueues(context.Context, tenancy.ProjectID, domain.TagQuery) ([]domain.TaggedQueue, error)
}

// Jobs moves messages in the background.
type Jobs interface {
	Redrive(context.Context, domain.GroupRef, domain.Redrive) (domain.Job, error)
	// MoveQueued starts moving messages to another queue, or back to their source queues if to is "".
	MoveQueued(ctx context.Context, from domain.QueueRef, to domain.QueueID, name string, rate int) (domain.Job, error)
	// Jobs lists the jobs of a project, or of one queue if the reference names one.
	Jobs(context.Context, domain.QueueRef) ([]domain.Job, error)
	Job(context.Context, domain.QueueRef, domain.JobID) (domain.Job, error)
	CancelJob(context.Context, domain.QueueRef, domain.JobID) (domain.Job, error)
}
