package rest

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	"dms/facade/aws"
	"dms/facade/definitions"
	"dms/facade/middleware"
	"dms/facade/ports"
	"dms/facade/rest/live"
	"dms/facade/service"
	"dms/facade/sqs"
	"dms/tenancy"
)

// Options are the dependencies and settings of an Adapter. facade.Options documents the fields that it has too.
type Options struct {
	Gate *middleware.Gate
	Ops  *service.Ops
	AWS  *aws.Adapter

	Queues      ports.Queues
	Groups      ports.Groups
	Tags        ports.Tags
	Targets     ports.Targets
	SQS         ports.SQS
	Messages    ports.Messages
	Workbench   ports.Workbench
	Triage      ports.Triage
	FilterTests ports.FilterTests
	Locator     ports.Locator

	Metrics     ports.Metrics
	Alarms      ports.Alarms
	Stats       ports.Stats
	Samples     ports.Samples
	SampleEvery time.Duration
	Heartbeat   time.Duration

	Tenants       ports.Tenants
	ProjectStates ports.ProjectStates
	Cluster       ports.Cluster
	AccessKeys    ports.AccessKeys
	TemporaryKeys ports.WebIdentity
	Audit         ports.Audit
	Trail         ports.Trail
	ProjectLimits tenancy.Limits
	StoredBytes   func(context.Context, tenancy.ProjectID) (int64, error)

	// Definitions is the template of every project's definitions. Without a Broker or Alarms, their routes respond with 404.
	Definitions definitions.Project
	Encryption  sqs.Encryption
	// Draining is canceled when the node starts to shut down.
	Draining context.Context
	Log      *slog.Logger
	Now      func() time.Time
}

// An Adapter serves the REST API. Its handlers are grouped by subject, and each group has only the dependencies that it uses.
type Adapter struct {
	queues      *queueAPI
	messages    *messageAPI
	monitoring  *monitoringAPI
	projects    *projectAPI
	definitions *definitionsAPI
}

// New returns an adapter. The caller must close it.
func New(o Options) (a *Adapter, err error) {
	o.Heartbeat = cmp.Or(max(o.Heartbeat, 0), defaultHeartbeat)
	a = &Adapter{
		queues: &queueAPI{
			ops: o.Ops, aws: o.AWS, queues: o.Queues, groups: o.Groups, tags: o.Tags, targets: o.Targets, sqs: o.SQS,
			workbench: o.Workbench, flows: o.Definitions.Broker, encryption: o.Encryption,
		},
		messages: &messageAPI{
			gate: o.Gate, ops: o.Ops, targets: o.Targets, messages: o.Messages, workbench: o.Workbench, triage: o.Triage,
			filterTests: o.FilterTests, locator: o.Locator, sqs: o.SQS,
		},
		monitoring: &monitoringAPI{
			gate: o.Gate, workbench: o.Workbench, metrics: o.Metrics, alarms: o.Alarms, stats: o.Stats, samples: o.Samples,
			sampleEvery: o.SampleEvery, heartbeat: o.Heartbeat, draining: o.Draining, log: o.Log, now: o.Now,
		},
		projects: &projectAPI{
			gate: o.Gate, queues: o.Queues, tenants: o.Tenants, cluster: o.Cluster, accessKeys: o.AccessKeys, temporaryKeys: o.TemporaryKeys, audit: o.Audit,
			trail: o.Trail, states: o.ProjectStates, projectLimits: o.ProjectLimits, storedBytes: o.StoredBytes, log: o.Log,
		},
		definitions: &definitionsAPI{
			gate: o.Gate, template: o.Definitions, log: o.Log,
		},
	}
	a.monitoring.hub, err = live.NewHub(live.Options{Look: a.monitoring.projectReader, Every: refreshInterval, Linger: refreshLinger})
	if err != nil {
		return nil, err
	}
	return a, nil
}

// Close stops the readers of event streams and waits for them. No request may be running.
func (a *Adapter) Close() { a.monitoring.hub.Close() }

// queueAPI serves queues, consumer groups and resource tags.
type queueAPI struct {
	ops        *service.Ops
	aws        *aws.Adapter
	queues     ports.Queues
	groups     ports.Groups
	tags       ports.Tags
	targets    ports.Targets
	sqs        ports.SQS
	workbench  ports.Workbench
	flows      definitions.Broker // may be nil
	encryption sqs.Encryption
}

// messageAPI sends, delivers, inspects and redrives messages.
type messageAPI struct {
	gate        *middleware.Gate
	ops         *service.Ops
	targets     ports.Targets
	messages    ports.Messages
	workbench   ports.Workbench
	triage      ports.Triage
	filterTests ports.FilterTests
	locator     ports.Locator
	sqs         ports.SQS
}

// monitoringAPI serves metrics, alarms, health reports and event streams.
type monitoringAPI struct {
	gate        *middleware.Gate
	workbench   ports.Workbench
	metrics     ports.Metrics
	alarms      ports.Alarms
	stats       ports.Stats
	samples     ports.Samples
	sampleEvery time.Duration
	heartbeat   time.Duration
	draining    context.Context
	log         *slog.Logger
	now         func() time.Time
	hub         *live.Hub
}

// projectAPI serves access keys, quotas, the audit trail and the admin API.
type projectAPI struct {
	gate          *middleware.Gate
	queues        ports.Queues
	tenants       ports.Tenants
	states        ports.ProjectStates
	cluster       ports.Cluster
	accessKeys    ports.AccessKeys
	temporaryKeys ports.WebIdentity
	audit         ports.Audit
	trail         ports.Trail
	projectLimits tenancy.Limits
	storedBytes   func(context.Context, tenancy.ProjectID) (int64, error)
	log           *slog.Logger
}

// definitionsAPI exports and applies definitions files.
type definitionsAPI struct {
	gate     *middleware.Gate
	template definitions.Project
	log      *slog.Logger
	turns    definitions.Turns
}
