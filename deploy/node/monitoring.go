package node

import (
	"context"
	"fmt"
	"sync"
	"time"

	"dms/deploy/maintenance"
	"dms/deploy/membership"
	"dms/deploy/node/servers"
	"dms/deploy/node/task"
	"dms/deploy/repair"
	"dms/deploy/stats"
	"dms/facade"
	"dms/facade/service/sqsqueue"
	"dms/monitor"
	"dms/monitor/history"
	"dms/monitor/leader"
	"dms/monitor/webhook"
)

// monitoring holds the components that observe the queues and the cluster.
type monitoring struct {
	history *history.History
	alarms  *leader.Rules
	cluster *membership.Tracker
}

func startMonitoring(ctx context.Context, s *sequence, c *core) (*monitoring, error) {
	if err := s.serve("figures", c.queues.stats.ServeSamples); err != nil {
		return nil, err
	}
	past, alarms, err := startAlarms(ctx, s, c)
	if err != nil {
		return nil, err
	}

	if err := startRateQuotas(s, c); err != nil {
		return nil, err
	}

	s.begin("probes")
	probes, err := c.monitor.Probes()
	if err != nil {
		return nil, err
	}
	s.onClose(maintenance.StartProbes(c.background, c.control.nodes, c.control.records, c.disks, probes))

	tracker, err := trackCluster(s, c)
	if err != nil {
		return nil, err
	}

	s.begin("stream memory")
	s.onClose(c.background.Every(countStreamsEvery, c.chargeStreams))

	s.begin("storage limit")
	c.queues.usage.Watch(c.background, tracker.PeerLimitUsed)

	return &monitoring{history: past, alarms: alarms, cluster: tracker}, nil
}

// startAlarms starts queue sampling and alarm evaluation. Both run only on the holder of the cluster's monitoring lease.
func startAlarms(ctx context.Context, s *sequence, c *core) (*history.History, *leader.Rules, error) {
	s.begin("alarms")
	o := c.config.Monitoring
	samples, err := task.RetryValue(ctx, c.log, "open the monitoring streams", func(ctx context.Context) (stats.Samples, error) {
		return stats.OpenSamples(ctx, c.control.conn, o.HistoryBytes(c.control.maxStore))
	})
	if err != nil {
		return nil, nil, err
	}
	sender, err := newSender(o.WebhookAllow)
	if err != nil {
		return nil, nil, err
	}
	var manager *leader.Alertmanager
	if o.AlertmanagerURL != "" {
		manager, err = leader.NewAlertmanager(o.AlertmanagerURL, o.SampleEvery)
		if err != nil {
			return nil, nil, err
		}
	}
	past := history.New(samples.Fine, samples.Coarse)
	w, err := leader.New(leader.Options{
		Node: c.config.Node, Records: c.control.records, Journal: samples.Alarms, History: past,
		Sender: sender, Keys: c.keys.Sealing("alarm webhook"), Alertmanager: manager,
		Groups: c.queues.broker, Collector: c.queues.stats, Suspended: c.tenants.Suspended, AlarmQuota: c.tenants.alarmQuota,
		SampleEvery: o.SampleEvery, LeaseEvery: o.LeaseEvery, MaxAlarms: o.AlarmsPerProject, Unreadable: c.unreadable, Log: c.log,
	})
	if err != nil {
		return nil, nil, err
	}
	s.onStop(w.Close)
	if err := s.serve("overview", func() (func(), error) { return c.queues.stats.ServeOverview(w.Latest) }); err != nil {
		return nil, nil, err
	}
	return past, w.Rules(), c.monitor.Watch(w, sqsqueue.Accounts(c.dev.accountNumbers).Of)
}

// startRateQuotas starts to share the projects' rate quotas with the other nodes, and to report their traffic.
func startRateQuotas(s *sequence, c *core) error {
	all := c.queues.stats
	if err := s.serve("traffic", all.ServeTraffic); err != nil {
		return err
	}
	if err := s.serve("demand", all.ServeDemand); err != nil {
		return err
	}
	s.begin("rate quotas")
	s.onClose(c.background.Every(stats.DivideEvery, all.DivideQuotas))
	return c.monitor.ProjectRequests(all.Quotas)
}

func newSender(allow []string) (*webhook.Sender, error) {
	var o webhook.Options
	for _, s := range allow {
		a, err := webhook.ParseAllowed(s)
		if err != nil {
			return nil, fmt.Errorf("monitoring.webhook_allow: %w", err)
		}
		o.Allowed = append(o.Allowed, a)
	}
	return webhook.New(o), nil
}

// EnvironmentWarnings describes the OTEL_* variables that a node in this environment would ignore. None of them stops a node.
func EnvironmentWarnings() []string { return monitor.CheckEnvironment() }

// exportMetrics registers the node's own metrics, and starts dropping the series of deleted queues.
func exportMetrics(s *sequence, c *core, past *history.History, api *facade.API) error {
	s.begin("node metrics")
	if err := exportNode(c, api); err != nil {
		return err
	}

	s.begin("series of deleted queues")
	cleaner := maintenance.SeriesCleaner{Telemetry: c.monitor, History: past, Projects: c.tenants.registry, Broker: c.queues.broker, Log: c.log}
	s.onClose(cleaner.Start(c.background, c.config.Monitoring.SampleEvery))
	return nil
}

// nodeStateTTL is how long the metrics that are read from the embedded servers are cached.
const nodeStateTTL = time.Second

func exportNode(c *core, api *facade.API) error {
	var mu sync.Mutex
	var last monitor.Node
	var at time.Time
	return c.monitor.Node(func() monitor.Node {
		mu.Lock()
		defer mu.Unlock()
		if time.Since(at) > nodeStateTTL {
			last, at = storageMetrics(c), time.Now()
		}
		last.Ready = c.status.notReady() == ""
		last.Scrubbed = scrubbed(c.repair)
		last.OlderKeys, last.KeyConflicts = c.rotation.OlderKeys(), int64(len(c.rotation.Conflicts()))
		last.Unreadable = c.unreadable.Records()
		last.TokensRecalled, last.TokensVerified = c.credentials.Providers.Verified()
		last.PurgedEarly = int64(c.queues.broker.Host.PurgedEarly())
		last.ReadByConsumer, last.ReadDirectly = c.queues.broker.Node.MessagesRead()
		last.LostLeases = c.queues.broker.Node.LostLeases()
		last.Routing = c.queues.broker.Node.RoutingTotals()
		load := servers.Load(c.storage)
		last.SchedulingDelay, last.PacedElections = load.SchedulingDelay, load.PacedElections
		last.Load = nil
		for _, l := range api.Load() {
			last.Load = append(last.Load, monitor.Load(l))
		}
		return last
	})
}

func storageMetrics(c *core) monitor.Node {
	s := monitor.Node{DiskFree: c.disks.Fullest().Free, ClockBehind: c.status.clock.Behind()}
	for _, p := range c.tenants.registry.Known() {
		if p.Frozen {
			s.Frozen = append(s.Frozen, string(p.ID))
		}
		if p.Held {
			s.Held = append(s.Held, string(p.ID))
		}
	}
	for _, m := range c.storage.Servers() {
		s.StoreCommitted += c.tenants.registry.Committed()
		// A server that is stopping returns an error, and is omitted from the totals.
		if err := stats.AddServer(m, &s); err != nil && c.background.Context.Err() == nil {
			c.log.Warn("failed to read the state of the embedded server", "err", err)
		}
	}
	return s
}

func scrubbed(r *repair.Repairer) monitor.Scrubbed {
	c := r.Counts()
	return monitor.Scrubbed{Passes: c.Passes, Readings: c.Readings, Bytes: c.Bytes, Found: c.Found, Repaired: c.Repaired}
}
