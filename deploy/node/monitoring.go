package node

import (
	"context"
	"fmt"
	"sync"
	"time"

	"dms/deploy"
	"dms/deploy/maintenance"
	"dms/deploy/node/servers"
	"dms/deploy/node/task"
	"dms/deploy/stats"
	"dms/monitor"
	"dms/monitor/history"
	"dms/monitor/leader"
	"dms/monitor/webhook"
)

// startAlarms starts queue sampling and alarm evaluation. Both run only on the holder of the cluster's monitoring lease.
func (n *Node) startAlarms(ctx context.Context) (stop, error) {
	var samples stats.Samples
	err := task.Retry(ctx, n.log, "open the monitoring streams", func(ctx context.Context) (err error) {
		samples, err = stats.OpenSamples(ctx, n.controlConn, n.config.Monitoring.HistoryBytes(n.maxStore))
		return err
	})
	if err != nil {
		return nil, err
	}
	keys := n.keys.Sealing("alarm webhook")
	sender, err := n.newSender()
	if err != nil {
		return nil, err
	}
	o := n.config.Monitoring
	var manager *leader.Alertmanager
	if o.AlertmanagerURL != "" {
		if manager, err = leader.NewAlertmanager(o.AlertmanagerURL, o.SampleEvery); err != nil {
			return nil, err
		}
	}
	n.history = history.New(samples.Fine, samples.Coarse)
	w, err := leader.New(leader.Options{
		Node: n.config.Node, Records: n.control, Journal: samples.Alarms, History: n.history, Sender: sender, Keys: keys, Alertmanager: manager, Groups: n.broker,
		Collector: &n.stats, Suspended: n.tenants.Suspended, AlarmQuota: n.tenants.alarmQuota,
		SampleEvery: o.SampleEvery, LeaseEvery: o.LeaseEvery, MaxAlarms: o.AlarmsPerProject, Unreadable: n.unreadable, Log: n.log,
	})
	if err != nil {
		return nil, err
	}
	n.alarms = w.Rules()
	return w.Close, n.monitor.Watch(w)
}

func (n *Node) newSender() (*webhook.Sender, error) {
	var o webhook.Options
	for _, s := range n.config.Monitoring.WebhookAllow {
		a, err := webhook.ParseAllowed(s)
		if err != nil {
			return nil, fmt.Errorf("monitoring.webhook_allow: %w", err)
		}
		o.Allowed = append(o.Allowed, a)
	}
	return webhook.New(o), nil
}

func (n *Node) startProbes(context.Context) (stop, error) {
	probes, err := n.monitor.Probes()
	if err != nil {
		return nil, err
	}
	return closing(maintenance.StartProbes(n.background, n.nodes, n.control, n.disks, probes)), nil
}

// EnvironmentWarnings describes the OTEL_* variables that a node in this environment would ignore. None of them stops a node.
func EnvironmentWarnings() []string { return monitor.CheckEnvironment() }

func (n *Node) dropDeletedSeries(context.Context) (stop, error) {
	c := maintenance.SeriesCleaner{Telemetry: n.monitor, History: n.history, Projects: n.tenants.registry, Broker: n.broker, Log: n.log}
	return closing(c.Start(n.background, n.config.Monitoring.SampleEvery)), nil
}

func (n *Node) startMonitor(context.Context) (_ stop, err error) {
	n.monitor, err = monitor.Start(monitor.Options{Node: n.config.Node, Version: deploy.Build().Version, Series: n.config.Monitoring.SeriesLimit, Log: n.parentLog})
	if err != nil {
		return nil, err
	}
	return n.monitor.Stop, nil
}

const nodeStateTTL = time.Second

func (n *Node) exportNode(context.Context) (stop, error) {
	var mu sync.Mutex
	var last monitor.Node
	var at time.Time
	return nil, n.monitor.Node(func() monitor.Node {
		mu.Lock()
		defer mu.Unlock()
		if time.Since(at) > nodeStateTTL {
			last, at = n.state(), time.Now()
		}
		last.Ready = n.notReady() == ""
		last.Scrubbed = n.scrubbed()
		last.OlderKeys, last.KeyConflicts = n.rotation.OlderKeys(), int64(len(n.rotation.Conflicts()))
		last.Unreadable = n.unreadable.Records()
		last.TokensRecalled, last.TokensVerified = n.credentials.Providers.Verified()
		last.PurgedEarly = int64(n.broker.Host.PurgedEarly())
		last.ReadByConsumer, last.ReadDirectly = n.broker.Node.MessagesRead()
		last.LostLeases = n.broker.Node.LostLeases()
		last.Routing = n.broker.Node.RoutingTotals()
		load := servers.Load(n.storage)
		last.SchedulingDelay, last.PacedElections = load.SchedulingDelay, load.PacedElections
		last.Load = nil
		for _, l := range n.facade.Load() {
			last.Load = append(last.Load, monitor.Load(l))
		}
		return last
	})
}

func (n *Node) state() monitor.Node {
	s := monitor.Node{DiskFree: n.disks.Fullest().Free, ClockBehind: n.clock.Behind()}
	for _, p := range n.tenants.registry.Known() {
		if p.Frozen {
			s.Frozen = append(s.Frozen, string(p.ID))
		}
		if p.Held {
			s.Held = append(s.Held, string(p.ID))
		}
	}
	for _, m := range n.storage.Servers() {
		s.StoreCommitted += n.tenants.registry.Committed()
		// A server that is stopping returns an error, and is omitted from the totals.
		if err := stats.AddServer(m, &s); err != nil && n.background.Context.Err() == nil {
			n.log.Warn("failed to read the state of the embedded server", "err", err)
		}
	}
	return s
}
