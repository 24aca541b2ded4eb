package config

import (
	"fmt"
	"math"
	"net/url"
	"time"

	"dms/monitor"
	"dms/monitor/webhook"
)

type MonitoringOptions struct {
	SampleEvery time.Duration `yaml:"sample_every"` // 200ms to 10m; alarms are evaluated as often
	LeaseEvery  time.Duration `yaml:"lease_every"`  // renewals of the monitoring leader's lease, 100ms to 1m
	// HistoryLimit is how much the samples may take. 0 means a fiftieth of the disk limit, at most 1 GiB.
	HistoryLimit     Bytes `yaml:"history_limit"`
	SeriesLimit      int   `yaml:"series_limit"` // of one metric, at each node; 100 to 1000000
	AlarmsPerProject int   `yaml:"alarms_per_project"`
	// WebhookAllow are addresses to which notifications of alarms may go, beside public ones on
	// port 443: "10.1.2.3:8443", "10.0.0.0/8". With http:// in front, plain HTTP is allowed.
	WebhookAllow    []string `yaml:"webhook_allow"`
	AlertmanagerURL string   `yaml:"alertmanager_url"` // gets all alarms of all projects; empty is none
}

func defaultMonitoring() MonitoringOptions {
	return MonitoringOptions{
		SampleEvery: 10 * time.Second, LeaseEvery: 3 * time.Second,
		SeriesLimit: monitor.DefaultSeries, AlarmsPerProject: 1000,
	}
}

func (o MonitoringOptions) validate(p *problems) {
	inRange(p, "monitoring.sample_every", o.SampleEvery, 200*time.Millisecond, 10*time.Minute, "200ms to 10m")
	inRange(p, "monitoring.lease_every", o.LeaseEvery, 100*time.Millisecond, time.Minute, "100ms to 1m")
	inRangeOrZero(p, "monitoring.history_limit", o.HistoryLimit, leastHistory, math.MaxInt64, fmt.Sprint("at least ", leastHistory))
	inRange(p, "monitoring.series_limit", o.SeriesLimit, 100, 1_000_000, "100 to 1000000")
	inRange(p, "monitoring.alarms_per_project", o.AlarmsPerProject, 1, 1000, "1 to 1000")
	for i, s := range o.WebhookAllow {
		_, err := webhook.ParseAllowed(s)
		p.check(fmt.Sprintf("monitoring.webhook_allow[%d]", i), err)
	}
	if s := o.AlertmanagerURL; s != "" {
		if u, err := url.Parse(s); err != nil || u.Host == "" || u.User != nil || u.Scheme != "http" && u.Scheme != "https" {
			p.add("monitoring.alertmanager_url: %q must be a URL without credentials", s)
		}
	}
}

const (
	leastHistory = 16 << 20
	maxHistory   = 1 << 30
)

// HistoryBytes returns the storage limit for samples. total is one server's storage limit.
func (o MonitoringOptions) HistoryBytes(total int64) int64 {
	if o.HistoryLimit > 0 {
		return int64(o.HistoryLimit)
	}
	return min(max(total/50, leastHistory), maxHistory)
}
