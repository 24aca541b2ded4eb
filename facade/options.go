package facade

import (
	"context"
	"log/slog"
	"time"

	"dms/facade/middleware"
	"dms/facade/ports"
	"dms/facade/sqs"
	"dms/tenancy"
	"dms/tenancy/base/ratelimit"
)

// Options are the dependencies and settings of the API.
type Options struct {
	Queues   Queues
	Groups   Groups
	Messages Messages
	Tags     Tags
	// Workbench serves message management, which the original API does not have.
	Workbench Workbench
	Projects  Projects
	Tokens    Tokens
	Audit     Audit
	Trail     Trail

	// Targets serves filters, targets and SNS; nil disables them.
	Targets Targets
	// HTTPSubscriptions serves the SNS protocols http and https; nil rejects them.
	HTTPSubscriptions *HTTPSubscriptions

	// Tenants serves the admin API; nil disables it.
	Tenants Tenants
	// ProjectStates lets operators freeze, unfreeze and activate projects; nil disables that.
	ProjectStates ports.ProjectStates
	// Cluster serves cluster status and membership; nil disables these routes.
	Cluster Cluster
	// ProjectLimits are the limits of a new project if the operator gives none.
	ProjectLimits tenancy.Limits
	// StoredBytes returns how much of its storage quota a project uses; nil means that usage is not reported.
	StoredBytes func(context.Context, tenancy.ProjectID) (int64, error)

	// Metrics and Alarms serve monitoring; nil disables their routes.
	Metrics Metrics
	Alarms  Alarms
	// Stats provides the statistics for event streams and health reports; nil disables both.
	Stats Stats
	// Samples has the states of consumer groups, refreshed every SampleEvery; nil means that they are unknown.
	Samples     Samples
	SampleEvery time.Duration
	// Triage serves blocked keys, dead-letter causes and actions on single messages; nil disables these routes.
	Triage Triage
	// FilterTests serves dry runs of filters; nil disables that route.
	FilterTests FilterTests
	// Locator finds messages by ID; nil disables that route.
	Locator Locator
	// Heartbeat is the interval of keep-alive comments on an idle event stream; 0 means 15 s. The stream's credential is checked
	// at least as often.
	Heartbeat time.Duration

	// Console is served below /console/, and its sessions are accepted as credentials; nil disables it.
	Console Console

	// Signatures verifies signed requests; nil rejects them all. If it implements BasicAuth, the routes that send messages also
	// accept HTTP Basic authentication.
	Signatures Signatures
	// Current, if set, returns the current identity of an access key. If the key has expired or was deleted, the error wraps
	// tenancy.ErrUnauthenticated. Event streams need it, because their signature cannot be verified again.
	Current func(tenancy.Identity) (tenancy.Identity, error)
	// Exchange serves the ID token exchange; nil disables it.
	Exchange Exchange
	// Sessions serves the token operations of /v3, together with Exchange; nil disables them.
	Sessions Sessions
	// AccessKeys serves access keys; nil disables these routes.
	AccessKeys AccessKeys
	// WebIdentity serves AssumeRoleWithWebIdentity; nil disables it.
	WebIdentity WebIdentity

	// ProjectName, if set, returns the name of a project in use, or "". It does no I/O.
	ProjectName func(tenancy.ProjectID) string

	// PublicURL is the scheme and host at which clients reach the API. Empty means the host of each request. Region and Domain are
	// the names of the only region and the only domain. Empty means local-1 and Default.
	PublicURL, Region, Domain string

	// SQS serves the AWS endpoint; nil disables it.
	SQS SQS
	// Accounts sets the AWS account numbers of projects, for development. Other numbers are derived from the project IDs.
	Accounts map[tenancy.ProjectID]string
	// AnyCaller is the caller of all AWS requests, regardless of their credentials. It is for development only; nil means that
	// requests must be signed.
	AnyCaller *tenancy.Identity
	// KeyIdentity, if set, returns the identity of an access key, or the zero value. It is used only with AnyCaller, so that a
	// key of another project acts in its own project.
	KeyIdentity func(keyID string) tenancy.Identity
	// Encryption decides whether queues and topics may request encryption at rest.
	Encryption sqs.Encryption

	// CheckDisks, if set, returns an error while writes must be rejected. Only operations that store data call it. It must not block.
	CheckDisks func() error
	// AdmitSend, if set, may delay a send briefly. It returns an error if there is no memory for it.
	AdmitSend func(context.Context) error
	// Memory, if set, limits the memory that each project's requests hold.
	Memory *tenancy.MemoryLedger

	Capacity Capacity
	Limits   Limits
	// Proxies are the networks of trusted proxies. The API accepts the client address and the host that they report.
	Proxies ratelimit.Proxies

	// Observe, if set, is called after each response, from the request's goroutine. It must not block.
	Observe func(context.Context, Observation)

	Log *slog.Logger
	// Requests is the access log; nil means that only server errors are logged, in Log.
	Requests *slog.Logger
	Now      func() time.Time // nil means time.Now
}

// Capacity is how many requests of each class one node serves concurrently. Further requests get 503 immediately. 0 means the
// default. Each class has its own limit, so that waiting consumers cannot block acknowledgements, which free resources.
type Capacity middleware.Capacity

// Limits keep callers from using more than their share of this node. 0 means no limit.
type Limits middleware.Limits

// Observation describes one completed request, for metrics.
type Observation middleware.Observation

// Load counts the running requests of one class, and those that the node has rejected since it started.
type Load middleware.Load
