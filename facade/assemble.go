package facade

import (
	"context"

	"dms/facade/aws"
	"dms/facade/definitions"
	"dms/facade/keystone"
	"dms/facade/middleware"
	"dms/facade/ports"
	"dms/facade/rest"
	"dms/facade/service"
	"dms/facade/service/confirm"
)

// assemble builds the gate, the protocol adapters and the router, and gives each the options that it uses.
func assemble(o Options) (a *API, err error) {
	a = &API{}
	if a.gate, err = middleware.New(gateOptions(o)); err != nil {
		return nil, err
	}
	if a.confirmations, err = newConfirmations(o); err != nil {
		return nil, err
	}
	var draining context.Context
	draining, a.drain = context.WithCancel(context.Background())
	ops := &service.Ops{Gate: a.gate, Queues: o.Queues, Messages: o.Messages, Workbench: o.Workbench, SQS: o.SQS, Draining: draining}
	a.aws = aws.New(a.gate, ops, aws.Options{
		Queues: o.Queues, Groups: o.Groups, Tags: o.Tags, Workbench: o.Workbench, Targets: o.Targets, SQS: o.SQS, WebIdentity: o.WebIdentity,
		AnyCaller: o.AnyCaller, Accounts: o.Accounts, KeyIdentity: o.KeyIdentity, PublicURL: o.PublicURL, Region: o.Region, Encryption: o.Encryption,
		Confirmations: a.confirmations, Log: o.Log, Now: o.Now,
	})
	a.keystone = keystone.New(a.gate, keystone.Options{
		Exchange: o.Exchange, Sessions: o.Sessions, ProjectName: o.ProjectName, Region: o.Region, Domain: o.Domain,
		HasConsole: o.Console != nil, Now: o.Now,
	})
	a.rest, err = rest.New(rest.Options{
		Gate: a.gate, Ops: ops, AWS: a.aws,
		Queues: o.Queues, Groups: o.Groups, Tags: o.Tags, Targets: o.Targets, SQS: o.SQS,
		Messages: o.Messages, Workbench: o.Workbench, Triage: o.Triage, FilterTests: o.FilterTests, Locator: o.Locator,
		Metrics: o.Metrics, Alarms: o.Alarms, Stats: o.Stats, Samples: o.Samples, SampleEvery: o.SampleEvery, Heartbeat: o.Heartbeat,
		Tenants: o.Tenants, Cluster: o.Cluster, AccessKeys: o.AccessKeys, TemporaryKeys: o.WebIdentity, Audit: o.Audit, Trail: o.Trail,
		ProjectLimits: o.ProjectLimits, ProjectStates: o.ProjectStates, StoredBytes: o.StoredBytes,
		Definitions: definitionsTemplate(o, a.confirmations), Encryption: o.Encryption, Draining: draining, Log: o.Log, Now: o.Now,
	})
	if err != nil {
		return nil, err
	}
	router, err := a.newRouter(o.Console)
	if err != nil {
		a.Close()
		return nil, err
	}
	a.handler = a.gate.Wrap(router)
	return a, nil
}

func gateOptions(o Options) middleware.Options {
	options := middleware.Options{
		Projects: o.Projects, Tenants: o.Tenants, Tokens: o.Tokens, Signatures: o.Signatures, Console: o.Console, Audit: o.Audit, Current: o.Current,
		DefaultProtocol: rest.Protocol{}, PublicURL: o.PublicURL, Proxies: o.Proxies,
		Capacity: middleware.Capacity(o.Capacity), Limits: middleware.Limits(o.Limits), CheckDisks: o.CheckDisks, AdmitSend: o.AdmitSend, Memory: o.Memory,
		Log: o.Log, Requests: o.Requests, Now: o.Now,
	}
	options.Names, _ = o.Queues.(ports.Names)
	if o.Observe != nil {
		options.Observe = func(ctx context.Context, request middleware.Observation) { o.Observe(ctx, Observation(request)) }
	}
	return options
}

// definitionsTemplate leaves Broker or Alarms nil if the options lack the operations that definitions need.
func definitionsTemplate(o Options, confirmations *confirm.Service) definitions.Project {
	template := definitions.Project{Accounts: o.Accounts, Region: o.Region, PublicURL: o.PublicURL, Encryption: o.Encryption, Confirmations: confirmations}
	if o.HTTPSubscriptions != nil {
		template.BaseURL = o.HTTPSubscriptions.LocalURL
	}
	template.Broker, _ = o.Queues.(definitions.Broker)
	template.Alarms, _ = o.Alarms.(definitions.Alarms)
	return template
}
