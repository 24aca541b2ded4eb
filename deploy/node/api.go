package node

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"time"

	"dms/deploy/auth"
	"dms/deploy/backup"
	"dms/deploy/backupservice"
	"dms/deploy/freeze"
	"dms/deploy/membership"
	"dms/deploy/snskey"
	"dms/facade"
	"dms/facade/sqs"
	"dms/monitor"
	"dms/monitor/cluster"
	"dms/tenancy"
)

func (n *Node) createAPI(context.Context) (stop, error) {
	requests, err := n.monitor.Requests()
	if err != nil {
		return nil, err
	}
	messages, err := n.monitor.Measure(n.broker, &n.traffic)
	if err != nil {
		return nil, err
	}
	projects, creds := n.tenants.registry, n.credentials
	accessLog, err := n.requestLog()
	if err != nil {
		return nil, err
	}
	subscriptions, err := n.httpSubscriptions()
	if err != nil {
		return nil, err
	}
	n.facade, err = facade.New(facade.Options{
		Queues: n.broker, Groups: n.broker, Messages: messages, Tags: n.broker, Workbench: n.broker, SQS: n.broker, AnyCaller: n.anyCaller,
		KeyIdentity: n.keyIdentity, Encryption: sqs.Encryption{Active: n.cluster.Encrypted, Confirm: n.cluster.ConfirmEncrypted, Simulated: n.simulatesEncryption},
		Samples: n.history, SampleEvery: n.config.Monitoring.SampleEvery, Triage: n.broker, Locator: n.broker,
		Alarms: n.alarms, Metrics: n.history, Console: n.console, Targets: n.broker, FilterTests: n.broker, HTTPSubscriptions: subscriptions,
		Stats:    &n.stats,
		Projects: auth.Admission{Projects: projects, IsConfiguredKey: n.keystore.IsConfigured},
		Tokens:   creds, Exchange: creds, Signatures: creds, Current: n.keystore.Current,
		Sessions: creds, AccessKeys: n.clusterKeys(), WebIdentity: creds, ProjectName: n.tenants.name,
		Audit: n.trail, Trail: n.trail, Tenants: freeze.Tenants{Registry: projects, Nodes: n.nodes}, ProjectStates: n.freezer, ProjectLimits: n.projectLimits(),
		Cluster: clusterReport{n.cluster, n.backupAges}, CheckDisks: n.cluster.CheckDisks, AdmitSend: n.admitSend, Memory: n.ledger, StoredBytes: n.usage.ProjectBytes,
		Limits: n.requestLimits(), Proxies: n.config.API.TrustedProxies,
		PublicURL: n.config.API.PublicURL, Region: n.config.API.Region, Domain: n.config.API.Domain, Accounts: n.accountNumbers,
		Observe: observe(requests, n.tls != nil),
		Log:     n.log, Requests: accessLog,
	})
	if err != nil {
		return nil, err
	}
	return closing(n.facade.Close), nil
}

// requestLog returns the access logger, or nil if request logging is disabled.
func (n *Node) requestLog() (*slog.Logger, error) {
	if !n.config.Log.Requests {
		return nil, nil
	}
	to := n.config.Log.RequestsTo
	if to == nil {
		to = os.Stdout
	}
	return NewLogger(LogOptions{Level: "info", Format: n.config.Log.Format}, to)
}

func (n *Node) requestLimits() facade.Limits {
	l := n.config.Limits
	return facade.Limits{
		RequestsPerSecond: l.RequestsPerSecond, BytesPerSecond: int(l.BytesPerSecond), FailuresPerSecond: l.FailuresPerSecond,
		PollsPerSource: l.PollsPerSource, PollsPerProject: l.PollsPerProject, UploadsPerSource: int(l.UploadsPerSource),
		StreamsPerSource: l.StreamsPerSource, StreamsPerProject: l.StreamsPerProject,
	}
}

// observe returns the callback that records the telemetry of each API request.
func observe(requests *monitor.Requests, tls bool) func(context.Context, facade.Observation) {
	return func(ctx context.Context, o facade.Observation) {
		r := monitor.Request{
			Method: o.Method, Route: o.Route, TLS: tls, Status: o.Status, Code: o.Code, Duration: o.Duration,
			AWSService: o.AWSService, Action: o.Action,
		}
		requests.Record(ctx, r)
		r.End(ctx)
	}
}

// enableAPI runs the optional n.preload function and starts serving API requests. The returned function shuts the API down
// gracefully.
func (n *Node) enableAPI(ctx context.Context) (stop, error) {
	if n.preload != nil {
		if err := n.preload(ctx); err != nil {
			return nil, err
		}
	}
	handler := n.route(n.monitor.Trace(n.facade.Handler()))
	n.handler.Store(&handler)
	return n.drain, nil
}

// drain shuts the API down gracefully. It fails the readiness check, ends long polls, and gives the other requests three
// fifths of the time until the deadline of ctx.
func (n *Node) drain(ctx context.Context) error {
	n.draining.Store(true)
	n.facade.Drain()
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)*3/5)
		defer cancel()
	}
	if err := n.apiServer.Shutdown(ctx); err != nil {
		return fmt.Errorf("requests were aborted during shutdown: %w", err)
	}
	return nil
}

func (n *Node) openSigningKeys(context.Context) (stop, error) {
	sealing, err := n.keys.Sealing("sns signing")
	if err == nil {
		n.snsKeys, err = snskey.New(n.control, sealing)
	}
	return nil, err
}

func (n *Node) httpSubscriptions() (*facade.HTTPSubscriptions, error) {
	tokenKeys, err := n.keys.Sealing("sns confirmation")
	return &facade.HTTPSubscriptions{Pusher: n.pusher, Keys: n.snsKeys, TokenKeys: tokenKeys, LocalURL: n.URL()}, err
}

// serveBackups serves backups and restores to clients that hold the cluster's keys.
func (n *Node) serveBackups(context.Context) (stop, error) {
	credential, err := backup.NewCredential(n.keys)
	if err != nil {
		return nil, err
	}
	n.backupAges = backupservice.NewAges(n.control, n.tenants.registry)
	service := backupservice.Service{
		Projects: n.tenants.registry, Accounts: n.tenants.accounts, Broker: n.broker, Keys: n.keystore, Alarms: n.alarms, Trail: n.trail,
		Control: n.control, Ages: n.backupAges, Defaults: n.projectLimits(), CheckFits: n.usage.CheckRestoreFits,
		Service: n.freezer, DeleteSettings: n.deleteSettings, ClusterKeys: n.keys, ClientCertificates: n.config.API.ClientCAFile != "",
	}
	n.backups = backup.NewGuardedHandler(service, credential, n.log, backup.Guard{
		Audit: n.trail, Spend: n.keystore.Spend, Proxies: n.config.API.TrustedProxies, FailuresPerSecond: n.config.Limits.FailuresPerSecond,
	})
	return nil, n.monitor.BackupAges(func(ctx context.Context) map[tenancy.ProjectID]time.Duration {
		ages, _ := n.backupAges.ByProject(ctx)
		return ages
	})
}

// clusterReport adds the state of backups to the cluster's report.
type clusterReport struct {
	*membership.Tracker
	ages *backupservice.Ages
}

func (r clusterReport) Cluster(ctx context.Context) (cluster.State, error) {
	state, err := r.Tracker.Cluster(ctx)
	state.Backups = r.ages.Summary(ctx)
	return state, err
}
