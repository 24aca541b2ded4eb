package aws

import (
	"log/slog"
	"time"

	"dms/facade/middleware"
	"dms/facade/ports"
	"dms/facade/service"
	"dms/facade/service/confirm"
	"dms/facade/sns"
	"dms/facade/sqs"
	"dms/tenancy"
)

// Options are the dependencies and settings of an Adapter. facade.Options documents them.
type Options struct {
	Queues      ports.Queues
	Groups      ports.Groups
	Tags        ports.Tags
	Workbench   ports.Workbench
	Targets     ports.Targets
	SQS         ports.SQS
	WebIdentity ports.WebIdentity
	// Confirmations is nil if subscriptions over HTTP are disabled.
	Confirmations *confirm.Service

	AnyCaller   *tenancy.Identity
	KeyIdentity func(keyID string) tenancy.Identity
	Accounts    sns.Accounts
	PublicURL   string
	Region      string
	Encryption  sqs.Encryption

	Log *slog.Logger
	Now func() time.Time
}

// An Adapter serves the AWS endpoint.
type Adapter struct {
	gate    *middleware.Gate
	ops     *service.Ops
	o       Options
	actions actionTable
}

// New returns an adapter whose requests pass g.
func New(g *middleware.Gate, ops *service.Ops, o Options) *Adapter {
	return &Adapter{gate: g, ops: ops, o: o, actions: newActionTable()}
}
