package facade

import "dms/facade/ports"

// The dependencies of the API. Package ports documents their methods.
type (
	// Queues manages the queues of projects.
	Queues ports.Queues
	// Groups manages the consumer groups of queues.
	Groups ports.Groups
	// Messages sends, delivers and settles messages.
	Messages ports.Messages
	// SQS has the operations that only the AWS endpoint needs.
	SQS ports.SQS
	// Tags manages the resource tags of queues.
	Tags ports.Tags
	// Targets manages the filters and targets of consumer groups.
	Targets ports.Targets
	// Inspection reads messages and consumer activity without changing anything.
	Inspection ports.Inspection
	// Maintenance updates and purges queues.
	Maintenance ports.Maintenance
	// Positions sets the positions of consumer groups, and extends visibility timeouts.
	Positions ports.Positions
	// Jobs redrives dead letters.
	Jobs ports.Jobs
	// Workbench is the message management API: the operations that the original API does not have.
	Workbench ports.Workbench
	// Triage finds failing messages and removes them from a group's backlog.
	Triage ports.Triage
	// FilterTests evaluates filters and SNS filter policies without delivering anything.
	FilterTests ports.FilterTests
	// Locator finds messages by their IDs.
	Locator ports.Locator
	// Metrics queries the history of queue and group metrics.
	Metrics ports.Metrics
	// Stats returns the current statistics of a project's queues and groups, from memory.
	Stats ports.Stats
	// Samples returns the newest sample that the monitoring leader has stored.
	Samples ports.Samples
	// Alarms manages the alarms of projects.
	Alarms ports.Alarms
	// Console is the web console: its pages and its sessions.
	Console ports.Console
	// Projects admits the project of a caller, and provisions it on first use.
	Projects ports.Projects
	// Tenants is the project registry, as operators use it.
	Tenants ports.Tenants
	// Cluster has the operations on the JetStream cluster.
	Cluster ports.Cluster
	// Audit writes the audit trail.
	Audit ports.Audit
	// Trail reads the audit trail.
	Trail ports.Trail
	// Tokens verifies bearer tokens of identity providers and of this service.
	Tokens ports.Tokens
	// Exchange issues tokens of this service in exchange for others.
	Exchange ports.Exchange
	// Sessions inspects and revokes tokens, and verifies the secrets of access keys.
	Sessions ports.Sessions
	// AccessKeys manages the access keys of projects.
	AccessKeys ports.AccessKeys
	// Signatures verifies requests signed with an access key.
	Signatures ports.Signatures
	// WebIdentity exchanges tokens of identity providers for temporary AWS credentials, which Signatures then accepts.
	WebIdentity ports.WebIdentity
	// BasicAuth verifies access keys that are sent with HTTP Basic authentication.
	BasicAuth ports.BasicAuth
	// SigningKeys has the RSA keys that sign the messages of SNS subscriptions over HTTP.
	SigningKeys ports.SigningKeys
)
