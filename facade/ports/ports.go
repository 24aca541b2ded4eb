package ports

import (
	"context"
	"crypto"
	"net/http"
	"time"

	"dms/mapping/domain"
	"dms/monitor/alarm"
	"dms/monitor/cluster"
	"dms/monitor/history"
	"dms/monitor/leader"
	"dms/monitor/sample"
	"dms/tenancy"
	"dms/tenancy/audit"
	"dms/tenancy/auth/accesskey"
)

// The API uses the rest of the service only through the interfaces below, so no handler can reach the storage.

// Queues manages the queues of projects.
type Queues interface {
	// CreateQueue returns when every node can use the queue.
	CreateQueue(context.Context, tenancy.ProjectID, domain.NewQueue) (domain.Queue, error)
	// Queues lists all queues of the project, newest first.
	Queues(context.Context, tenancy.ProjectID) ([]domain.Queue, error)
	Queue(context.Context, domain.QueueRef) (domain.Queue, error)
	DeleteQueue(context.Context, domain.QueueRef) error
}

// QueueSelector is an optional extension of Queues, which lists some queues without reading the others.
type QueueSelector interface {
	// SelectQueues returns the first queues by name that wanted accepts, at most limit of them, without message counts.
	SelectQueues(ctx context.Context, project tenancy.ProjectID, limit int, wanted func(id domain.QueueID, name string) bool) ([]domain.Queue, error)
}

// Groups manages the consumer groups of queues.
type Groups interface {
	// CreateGroups creates all the groups or none, and returns them in request order.
	CreateGroups(context.Context, domain.QueueRef, []string) ([]domain.Group, error)
	Groups(context.Context, domain.QueueRef, domain.GroupView) (domain.Queue, []domain.Group, error)
	DeleteGroup(context.Context, domain.GroupRef) error
}

// Messages sends, delivers and settles messages. A successful send or acknowledgement is on disk on a quorum of nodes.
type Messages interface {
	Send(context.Context, domain.QueueRef, domain.Send) ([]domain.Sent, error)
	Receive(context.Context, domain.GroupRef, domain.Receive) (domain.Batch, error)
	// Acknowledge settles the deliveries up to the first failed one.
	Acknowledge(context.Context, domain.GroupRef, domain.Kind, []domain.Ack) (settled int, err error)
	// AcknowledgeEach settles each delivery independently, and returns an error or nil for each.
	AcknowledgeEach(context.Context, domain.GroupRef, domain.Kind, []domain.Ack) (rejected []error, err error)
}

// SQS has the operations that only the AWS endpoint needs. SQS clients receive from one consumer group of each queue.
type SQS interface {
	// QueueNamed finds a queue by its name. Unless uncached is set, the result may come from a stale cache.
	QueueNamed(ctx context.Context, project tenancy.ProjectID, name string, uncached bool) (domain.QueueRef, error)
	// SQSQueue returns the cached queue and its SQS group, or "" if the group does not exist yet.
	SQSQueue(context.Context, domain.QueueRef) (domain.Queue, domain.GroupID, error)
	// CurrentSQSQueue is SQSQueue without the cache.
	CurrentSQSQueue(context.Context, domain.QueueRef) (domain.Queue, domain.GroupID, error)
	CreateSQSGroup(context.Context, domain.QueueRef) (domain.GroupID, error)
	// ChangeSQS updates the attributes with a function, which receives the stored attributes and may be called several times.
	ChangeSQS(context.Context, domain.QueueRef, func(map[string]string) (domain.SQSChange, error)) error
	PutSQSTags(context.Context, domain.QueueRef, []domain.Tag) error
	// MoveQueued starts moving messages to another queue, or back to their source queues if to is "".
	MoveQueued(ctx context.Context, from domain.QueueRef, to domain.QueueID, name string, rate int) (domain.Job, error)
	// UseHandles deletes messages or changes their visibility, and returns an error or nil for each.
	UseHandles(context.Context, domain.GroupRef, []domain.HandleUse) (rejected []error, err error)
}

// Tags manages the resource tags of queues.
type Tags interface {
	QueueTags(context.Context, domain.QueueRef) ([]domain.Tag, error)
	PutTags(context.Context, domain.QueueRef, []domain.Tag) error
	RemoveTags(context.Context, domain.QueueRef, []domain.TagRemoval) (removed int, err error)
	ProjectTags(context.Context, tenancy.ProjectID) ([]domain.TagValues, error)
	FindQueues(context.Context, tenancy.ProjectID, domain.TagQuery) ([]domain.TaggedQueue, error)
}

// Targets manages the filters and targets of consumer groups.
type Targets interface {
	CreateGroupsAt(context.Context, domain.QueueRef, []domain.NewGroup) ([]domain.Group, error)
	// Routes lists a queue's groups without counters.
	Routes(context.Context, domain.QueueRef) ([]domain.Group, error)
	// UpdateGroup may call change several times, and returns its error as it is.
	UpdateGroup(ctx context.Context, ref domain.GroupRef, change func(*domain.Routing) error) (domain.Group, error)
}

// Names reads the names of queues and groups for audit records.
type Names interface {
	SQSQueue(context.Context, domain.QueueRef) (domain.Queue, domain.GroupID, error)
	Routes(context.Context, domain.QueueRef) ([]domain.Group, error)
}

// Inspection reads messages and consumer activity without changing anything.
type Inspection interface {
	Peek(context.Context, domain.QueueRef, domain.Peek) (domain.Page, error)
	Message(context.Context, domain.QueueRef, uint64) (domain.History, error)
	Consumers(context.Context, domain.GroupRef) (domain.Consumers, error)
}

// Maintenance updates and purges queues.
type Maintenance interface {
	UpdateQueue(context.Context, domain.QueueRef, domain.QueueChange) (domain.Queue, error)
	// Purge returns how many messages it has removed, or would remove.
	Purge(context.Context, domain.QueueRef, domain.Purge) (int64, error)
}

// Positions sets the positions of consumer groups, and extends visibility timeouts.
type Positions interface {
	CreateGroupsAt(context.Context, domain.QueueRef, []domain.NewGroup) ([]domain.Group, error)
	MoveGroup(ctx context.Context, ref domain.GroupRef, to domain.Position, dryRun bool) (domain.Move, error)
	// Extend returns a new handle for each delivery.
	Extend(context.Context, domain.GroupRef, domain.Kind, []domain.Extend) ([]domain.Handle, error)
}

// Jobs redrives dead letters.
type Jobs interface {
	Redrive(context.Context, domain.GroupRef, domain.Redrive) (domain.Job, error)
	// Jobs lists the jobs of a project, or of one queue if the reference names one.
	Jobs(context.Context, domain.QueueRef) ([]domain.Job, error)
	Job(context.Context, domain.QueueRef, domain.JobID) (domain.Job, error)
	CancelJob(context.Context, domain.QueueRef, domain.JobID) (domain.Job, error)
}

// Workbench is the message management API: the operations that the original API does not have.
type Workbench interface {
	Inspection
	Maintenance
	Positions
	Jobs
}

// Triage finds failing messages and removes them from a group's backlog.
type Triage interface {
	BlockedKeys(context.Context, domain.GroupRef) (domain.Blocked, error)
	DeadLetterCauses(context.Context, domain.QueueRef, domain.GroupID) (domain.Causes, error)
	SkipMessage(ctx context.Context, ref domain.GroupRef, seq uint64) error
	DeadLetterMessage(ctx context.Context, ref domain.GroupRef, seq uint64, reason string) error
}

// FilterTests evaluates filters and SNS filter policies without delivering anything.
type FilterTests interface {
	TestFilter(context.Context, domain.QueueRef, domain.FilterTest) (domain.Verdict, error)
}

// Locator finds messages by their IDs.
type Locator interface {
	Locate(context.Context, domain.QueueRef, domain.Locate) (domain.Location, error)
}

// Metrics queries the history of queue and group metrics.
type Metrics interface {
	Query(ctx context.Context, project tenancy.ProjectID, q history.Query, now time.Time) ([]history.Series, error)
}

// Stats returns the current statistics of a project's queues and groups, from memory. Unavailable values are marked as such.
type Stats interface {
	Stats(context.Context, tenancy.ProjectID) ([]domain.QueueStats, error)
}

// Samples returns the newest sample that the monitoring leader has stored.
type Samples interface {
	Last(context.Context, tenancy.ProjectID) (sample.Frame, bool, error)
}

// Alarms manages the alarms of projects. It never returns webhook secrets.
type Alarms interface {
	// Alarms lists rules, oldest first, each with its state.
	Alarms(context.Context, tenancy.ProjectID) ([]alarm.Rule, []alarm.State, error)
	Alarm(context.Context, tenancy.ProjectID, alarm.ID) (alarm.Rule, alarm.State, error)
	CreateAlarm(context.Context, tenancy.ProjectID, alarm.Rule) (alarm.Rule, error)
	// ReplaceAlarm keeps the secret of a webhook if the new rule gives none.
	ReplaceAlarm(context.Context, tenancy.ProjectID, alarm.ID, alarm.Rule) (alarm.Rule, error)
	DeleteAlarm(context.Context, tenancy.ProjectID, alarm.ID) error
	// MuteAlarm suppresses notifications until the given time.
	MuteAlarm(ctx context.Context, project tenancy.ProjectID, id alarm.ID, until time.Time) (alarm.Rule, error)
	TestAlarm(context.Context, tenancy.ProjectID, alarm.ID) ([]leader.Delivery, error)
	History(context.Context, tenancy.ProjectID, alarm.ID) ([]leader.AlarmEvent, error)
}

// Console is the web console: its pages and its sessions.
type Console interface {
	http.Handler // serves everything below /console/
	// Route returns the pattern that matches a path.
	Route(path string) string
	// Caller returns the identity of the request's session, and false if the request has no session cookie. Its errors are those
	// of Tokens.
	Caller(*http.Request) (tenancy.Identity, bool, error)
	// Presented reports whether the request has a session cookie, valid or not.
	Presented(*http.Request) bool
	// UsedBy records user activity in the session.
	UsedBy(*http.Request)
}

// Projects admits the project of a caller, and provisions it on first use. The context of Admit has the caller.
type Projects interface {
	Admit(ctx context.Context, id tenancy.ProjectID, name string) (tenancy.Project, error)
}

// Tenants is the project registry, as operators use it.
type Tenants interface {
	// All and Project read this node's cache. Changes made through other nodes arrive within seconds.
	All() []tenancy.Project
	Project(tenancy.ProjectID) (tenancy.Project, error)
	// Create creates a project. If it exists, the error wraps tenancy.ErrExists.
	Create(context.Context, tenancy.Project) error
	// Change updates a project with a function, which may be called several times.
	Change(context.Context, tenancy.ProjectID, func(tenancy.Project) (tenancy.Project, error)) (tenancy.Project, error)
	// Delete removes a project and all its data. It is idempotent.
	Delete(context.Context, tenancy.ProjectID) error
}

// ProjectStates freezes and holds projects. Its methods are idempotent.
type ProjectStates interface {
	// Freeze returns once all nodes have stopped the project's work. The project can be frozen although Freeze fails.
	Freeze(context.Context, tenancy.ProjectID) error
	// Unfreeze needs force if another cluster may have an active copy of the project.
	Unfreeze(ctx context.Context, id tenancy.ProjectID, force bool) error
	// Activate ends a hold.
	Activate(context.Context, tenancy.ProjectID) error
}

// Cluster has the operations on the JetStream cluster.
type Cluster interface {
	// Cluster queries all nodes. It also works when most of them are down.
	Cluster(context.Context) (cluster.State, error)
	// RemoveMember removes a permanently lost node, whose replicas the other nodes then rebuild. If that is not possible, the
	// error wraps cluster.ErrNoMember or cluster.ErrNotNow.
	RemoveMember(ctx context.Context, name string) error
	// RetireMember removes a running node once its replicas have moved to other nodes. Its errors are those of RemoveMember.
	RetireMember(ctx context.Context, name string) error
}

// Audit writes the audit trail.
type Audit interface {
	// Ready returns an error while nothing can be written to the project's trail.
	Ready(context.Context, tenancy.ProjectID) error
	// Write returns when the record is on disk on a quorum of nodes. After a timeout, the record is written in the background.
	Write(context.Context, tenancy.ProjectID, audit.Record) error
	// Note counts a call and never blocks.
	Note(tenancy.ProjectID, audit.Kind, audit.Count)
}

// Trail reads the audit trail.
type Trail interface {
	Page(context.Context, tenancy.ProjectID, audit.Query) (audit.Page, error)
	Verify(context.Context, tenancy.ProjectID) (audit.Report, error)
}

// Tokens verifies bearer tokens of identity providers and of this service. The API checks their certificate binding itself.
type Tokens interface {
	VerifyToken(ctx context.Context, token string) (tenancy.Identity, time.Time, error)
}

// Exchange issues tokens of this service in exchange for others.
type Exchange interface {
	// VerifyIDToken verifies an ID token of an identity provider. The API checks its certificate binding itself.
	VerifyIDToken(ctx context.Context, provider, token string) (tenancy.Identity, time.Time, error)
	// Issue issues a token for the identity. The token expires by notAfter, and is bound to the same certificate as the identity.
	// An identity with offers and no grants gets a token without a project.
	Issue(id tenancy.Identity, notAfter time.Time) (token string, expires time.Time, err error)
}

// Sessions inspects and revokes tokens, and verifies the secrets of access keys.
type Sessions interface {
	// InspectToken verifies a token like VerifyToken, and returns all its claims.
	InspectToken(ctx context.Context, token string) (tenancy.Token, error)
	// RevokeToken revokes the token and all tokens that were issued in exchange for it.
	RevokeToken(ctx context.Context, t tenancy.Token, by tenancy.Identity) error
	// VerifySecret checks the secret of an access key. source is the caller's address. The returned time is the key's expiry, or
	// zero if it has none.
	VerifySecret(keyID, secret, source string) (tenancy.Identity, time.Time, error)
}

// AccessKeys manages the access keys of projects. A secret is returned only once.
type AccessKeys interface {
	List(context.Context, tenancy.ProjectID) ([]tenancy.AccessKey, error)
	Create(ctx context.Context, p tenancy.Project, by tenancy.Identity, k tenancy.NewAccessKey) (tenancy.AccessKey, accesskey.Secret, error)
	Change(ctx context.Context, p tenancy.ProjectID, id string, by tenancy.Identity, c tenancy.KeyChange) (tenancy.AccessKey, error)
	Rotate(ctx context.Context, p tenancy.ProjectID, id string, by tenancy.Identity, overlap time.Duration) (tenancy.AccessKey, accesskey.Secret, error)
	Delete(ctx context.Context, p tenancy.ProjectID, id string) error
}

// Signatures verifies requests signed with an access key.
type Signatures interface {
	// VerifyRequest verifies a request. If it is invalid, the error wraps tenancy.ErrUnauthenticated. body reads the body, and is
	// called only if the access key exists; its error is returned unchanged. hosts are other host names that the client may have
	// signed.
	VerifyRequest(r *http.Request, hosts []string, body func() ([]byte, error)) (tenancy.Identity, error)
}

// WebIdentity exchanges tokens of identity providers for temporary AWS credentials, which Signatures then accepts.
type WebIdentity interface {
	// VerifyWebIdentity verifies an ID token or access token of any provider. The API checks its certificate binding itself.
	VerifyWebIdentity(ctx context.Context, token string) (tenancy.Identity, time.Time, error)
	// IssueTemporary issues credentials for an identity with one project. They expire by notAfter, and are bound to the same
	// certificate as the identity.
	IssueTemporary(id tenancy.Identity, sessionName string, notAfter time.Time) (tenancy.TemporaryCredentials, error)
	RevokeTemporary(ctx context.Context, keyID string, by tenancy.Identity) error
}

// BasicAuth verifies access keys that are sent with HTTP Basic authentication.
type BasicAuth interface {
	// VerifyBasic checks the secret, and that the key allows this. Otherwise the error wraps tenancy.ErrUnauthenticated. source
	// is the caller's address.
	VerifyBasic(keyID, secret, source string) (tenancy.Identity, error)
}

// SigningKeys has the RSA keys that sign the messages of SNS subscriptions over HTTP.
type SigningKeys interface {
	// SigningKey returns the current key, and the ID of its certificate: 32 hexadecimal digits.
	SigningKey(context.Context) (key crypto.Signer, certificateID string, err error)
	// Certificate returns a current or earlier certificate, or nil if there is none with this ID.
	Certificate(ctx context.Context, id string) (pem []byte, err error)
}
