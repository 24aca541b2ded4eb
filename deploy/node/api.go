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
	"dms/deploy/config"
	"dms/deploy/freeze"
	"dms/deploy/membership"
	"dms/deploy/snskey"
	"dms/facade"
	"dms/facade/middleware"
	"dms/facade/ports"
	"dms/facade/service/sqsqueue"
	"dms/monitor"
	"dms/monitor/cluster"
	"dms/tenancy"
)

func (n *Node) createAPI(context.Context) (stop, error) {
	requests, err := n.monitor.Requests()
	if err != nil {
		return nil, err
	}
	meter, err := n.monitor.Messages(&n.traffic, n.broker.CachedNames)
	if err != nil {
		return nil, err
	}
	n.broker.ObserveSettlements(meter.RecordSettlement)
	denied, err := n.monitor.PolicyDenials()
	if err != nil {
		return nil, err
	}
	accessLog, err := n.requestLog()
	if err != nil {
		return nil, err
	}
	tokenKeys := n.keys.Sealing("sns confirmation")
	projects, api := n.tenants.registry, n.config.API
	n.facade, err = facade.New(facade.Options{
		Deps: ports.Deps{
			Broker: n.broker, Meter: meter, History: n.history, Stats: &n.stats, Alarms: n.alarms,
			Projects: auth.Admission{Projects: projects, IsConfiguredKey: n.keystore.IsConfigured},
			Tenants:  freeze.Tenants{Registry: projects, Nodes: n.nodes}, ProjectStates: n.freezer, Cluster: clusterReport{n.cluster, n.backupAges},
			Audit: n.trail, Credentials: n.credentials, AccessKeys: n.clusterKeys(), Console: n.console,
			Pusher: n.pusher, SigningKeys: n.snsKeys, TokenKeys: tokenKeys,
			Current: n.keystore.Current, ProjectName: n.tenants.name, StoredBytes: n.usage.ProjectBytes, Log: n.log,

			PublicURL: api.PublicURL, LocalURL: n.URL(), Region: api.Region, Domain: api.Domain,
			ProviderIDs: n.providerIDs(), ProjectLimits: n.projectLimits(), SampleEvery: n.config.Monitoring.SampleEvery,
			Encryption: sqsqueue.Encryption{Active: n.cluster.Encrypted, Confirm: n.cluster.ConfirmEncrypted, Simulated: n.simulatesEncryption},
			Accounts:   n.accountNumbers, AnyCaller: n.anyCaller, KeyIdentity: n.keyIdentity,
		},
		Config: middleware.Config{
			Limits: n.requestLimits(), Proxies: api.TrustedProxies, Memory: n.ledger, CheckDisks: n.cluster.CheckDisks, AdmitSend: n.admitSend,
			Observe: observe(requests, n.tls != nil), Denied: denied, Requests: accessLog,
		},
	})
	if err != nil {
		return nil, err
	}
	return closing(n.facade.Close), nil
}

func (n *Node) providerIDs() map[string]string {
	ids := make(map[string]string)
	for _, p := range n.providers {
		ids[p.Issuer] = p.ID
	}
	return ids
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
	return NewLogger(config.LogOptions{Level: "info", Format: n.config.Log.Format}, to)
}

func (n *Node) requestLimits() middleware.Limits {
	l := n.config.Limits
	return middleware.Limits{
		RequestsPerSecond: l.RequestsPerSecond, BytesPerSecond: int(l.BytesPerSecond), FailuresPerSecond: l.FailuresPerSecond,
		PollsPerSource: l.PollsPerSource, PollsPerProject: l.PollsPerProject, UploadsPerSource: int(l.UploadsPerSource),
		StreamsPerSource: l.StreamsPerSource, StreamsPerProject: l.StreamsPerProject,
	}
}

func observe(requests *monitor.Requests, tls bool) func(context.Context, middleware.Observation) {
	return func(ctx context.Context, o middleware.Observation) {
		r := monitor.Request{
			Method: o.Method, Route: o.Route, TLS: tls, Status: o.Status, Code: o.Code, Duration: o.Duration,
			AWSService: o.AWSService, Action: o.Action,
		}
		requests.Record(ctx, r)
		r.End(ctx)
	}
}

// enableAPI runs n.preload, if set, and starts serving API requests.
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

// drain fails the readiness check, ends long polls, and gives other requests three fifths of the time left in ctx.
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

func (n *Node) openSigningKeys(context.Context) (_ stop, err error) {
	n.snsKeys, err = snskey.New(n.control, n.keys.Sealing("sns signing"))
	return nil, err
}

// serveBackups serves backups and restores to clients that hold the cluster's keys.
func (n *Node) serveBackups(context.Context) (stop, error) {
	credential, err := backup.NewCredential(n.keys)
	if err != nil {
		return nil, err
	}
	n.backupAges = backupservice.NewAges(n.control, n.tenants.registry)
	service := backupservice.Service{
		Projects: n.tenants.registry, Accounts: n.tenants.Accounts, Broker: n.broker, Keys: n.keystore, Alarms: n.alarms, Trail: n.trail,
		Control: n.control, Ages: n.backupAges, Defaults: n.projectLimits(), CheckFits: n.usage.CheckRestoreFits, CheckVersions: n.cluster.CheckVersions,
		Service: n.freezer, DeleteSettings: n.deleteSettings, ClusterKeys: n.keys, ClientCertificates: n.config.API.ClientCAFile != "",
	}
	n.backups = backup.NewHandler(service, credential, n.log, backup.Guard{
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
