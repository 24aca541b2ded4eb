package node

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"time"

	"dms/deploy/auth"
	"dms/deploy/backup"
	"dms/deploy/backupservice"
	"dms/deploy/config"
	"dms/deploy/freeze"
	"dms/deploy/membership"
	"dms/facade"
	"dms/facade/console"
	"dms/facade/middleware"
	"dms/facade/ports"
	"dms/facade/service/sqsqueue"
	"dms/monitor"
	"dms/monitor/cluster"
	"dms/tenancy"
)

// createAPI creates the console, the backup service and the API. It also returns the handler that serves them all.
func createAPI(s *sequence, c *core, m *monitoring, freezer *freeze.Service) (*facade.API, http.Handler, error) {
	s.begin("console")
	web, err := newConsole(c)
	if err != nil {
		return nil, nil, err
	}

	s.begin("backups")
	ages := backupservice.NewAges(c.control.records, c.tenants.registry)
	backups, err := newBackupHandler(c, m, freezer, ages)
	if err != nil {
		return nil, nil, err
	}

	s.begin("api")
	api, err := newFacade(c, m, freezer, web, ages)
	if err != nil {
		return nil, nil, err
	}
	s.onClose(api.Close)

	return api, &routes{api: c.monitor.Trace(api.Handler()), backups: backups, devIDP: c.dev.idp, providers: c.logins.providers}, nil
}

func newFacade(c *core, m *monitoring, freezer *freeze.Service, web *console.Console, ages *backupservice.Ages) (*facade.API, error) {
	q, t, api := c.queues, c.tenants, c.config.API
	requests, err := c.monitor.Requests()
	if err != nil {
		return nil, err
	}
	meter, err := c.monitor.Messages(q.traffic, q.broker.CachedNames)
	if err != nil {
		return nil, err
	}
	q.broker.ObserveSettlements(meter.RecordSettlement)
	denied, err := c.monitor.PolicyDenials()
	if err != nil {
		return nil, err
	}
	accessLog, err := requestLog(c.config)
	if err != nil {
		return nil, err
	}
	return facade.New(facade.Options{
		Deps: ports.Deps{
			Broker: q.broker, Meter: meter, History: m.history, Stats: q.stats, Alarms: m.alarms,
			Projects: auth.Admission{Projects: t.registry, IsConfiguredKey: t.keystore.IsConfigured},
			Tenants:  freeze.Tenants{Registry: t.registry, Nodes: c.control.nodes}, ProjectStates: freezer, Cluster: clusterReport{m.cluster, ages},
			Audit: c.trail, Credentials: c.credentials, AccessKeys: c.clusterKeys(), Console: web,
			Pusher: q.pusher, SigningKeys: q.snsKeys, TokenKeys: c.keys.Sealing("sns confirmation"),
			Current: t.keystore.Current, ProjectName: t.name, StoredBytes: q.usage.ProjectBytes, Log: c.log,

			PublicURL: api.PublicURL, LocalURL: c.api.url, Region: api.Region, Domain: api.Domain,
			ProviderIDs: providerIDs(c.logins.providers), ProjectLimits: t.defaults, SampleEvery: c.config.Monitoring.SampleEvery,
			Encryption: sqsqueue.Encryption{Active: m.cluster.Encrypted, Confirm: m.cluster.ConfirmEncrypted, Simulated: c.dev.simulatesEncryption},
			Accounts:   c.dev.accountNumbers, AnyCaller: c.dev.anyCaller, KeyIdentity: t.keyIdentity,
		},
		Config: middleware.Config{
			Limits: requestLimits(c.config), Quotas: q.stats.Quotas, Proxies: api.TrustedProxies,
			Memory: c.memory.ledger, CheckDisks: m.cluster.CheckDisks, AdmitSend: c.memory.admitSend,
			Observe: observe(requests, c.api.tls != nil), Denied: denied, Requests: accessLog,
		},
	})
}

// providerIDs maps the issuer of each identity provider to its ID.
func providerIDs(providers []config.IdentityProvider) map[string]string {
	ids := make(map[string]string)
	for _, p := range providers {
		ids[p.Issuer] = p.ID
	}
	return ids
}

// requestLog returns the access logger, or nil if request logging is disabled.
func requestLog(c config.Config) (*slog.Logger, error) {
	if !c.Log.Requests {
		return nil, nil
	}
	to := c.Log.RequestsTo
	if to == nil {
		to = os.Stdout
	}
	return NewLogger(config.LogOptions{Level: "info", Format: c.Log.Format}, to)
}

func requestLimits(c config.Config) middleware.Limits {
	l := c.Limits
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

// drain fails the readiness check, ends long polls, and gives other requests three fifths of the time left in ctx.
func (r *running) drain(ctx context.Context) error {
	r.state.draining.Store(true)
	r.facade.Drain()
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)*3/5)
		defer cancel()
	}
	if err := r.api.server.Shutdown(ctx); err != nil {
		return fmt.Errorf("requests were aborted during shutdown: %w", err)
	}
	return nil
}

// newBackupHandler serves backups and restores to clients that hold the cluster's keys. It also exports the ages of the backups.
func newBackupHandler(c *core, m *monitoring, freezer *freeze.Service, ages *backupservice.Ages) (http.Handler, error) {
	credential, err := backup.NewCredential(c.keys)
	if err != nil {
		return nil, err
	}
	t := c.tenants
	service := backupservice.Service{
		Projects: t.registry, Accounts: t.Accounts, Broker: c.queues.broker, Keys: t.keystore, Alarms: m.alarms, Trail: c.trail,
		Control: c.control.records, Ages: ages, Defaults: t.defaults,
		CheckFits: c.queues.usage.CheckRestoreFits, CheckVersions: m.cluster.CheckVersions,
		Service: freezer, DeleteSettings: t.remover.deleteSettings, ClusterKeys: c.keys, ClientCertificates: c.config.API.ClientCAFile != "",
	}
	handler := backup.NewHandler(service, credential, c.log, backup.Guard{
		Audit: c.trail, Spend: t.keystore.Spend, Proxies: c.config.API.TrustedProxies, FailuresPerSecond: c.config.Limits.FailuresPerSecond,
	})
	return handler, c.monitor.BackupAges(func(ctx context.Context) map[tenancy.ProjectID]time.Duration {
		byProject, _ := ages.ByProject(ctx)
		return byProject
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
