package config

import (
	"errors"
	"fmt"
	"net/url"
	"time"

	"dms/monitor"
	"dms/monitor/webhook"
)

// MonitoringOptions configure sampling and alarms.
type MonitoringOptions struct {
	SampleEvery time.Duration `yaml:"sample_every"` // 200ms to 10m; alarms are evaluated as often
	LeaseEvery  time.Duration `yaml:"lease_every"`  // renewals of the monitoring leader's lease, 100ms to 1m
	// HistoryLimit is how much the samples may take. 0 means a fiftieth of the disk limit, at most
	// 1 GiB.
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

func (o MonitoringOptions) validate() error {
	var errs []error
	bad := func(format string, args ...any) { errs = append(errs, fmt.Errorf("monitoring."+format, args...)) }
	if o.SampleEvery < 200*time.Millisecond || o.SampleEvery > 10*time.Minute {
		bad("sample_every: %s, expected 200ms to 10m", o.SampleEvery)
	}
	if o.LeaseEvery < 100*time.Millisecond || o.LeaseEvery > time.Minute {
		bad("lease_every: %s, expected 100ms to 1m", o.LeaseEvery)
	}
	if o.HistoryLimit != 0 && o.HistoryLimit < leastHistory {
		bad("history_limit: %d, expected at least %d", o.HistoryLimit, leastHistory)
	}
	if o.SeriesLimit < 100 || o.SeriesLimit > 1_000_000 {
		bad("series_limit: %d, expected 100 to 1000000", o.SeriesLimit)
	}
	if o.AlarmsPerProject < 1 || o.AlarmsPerProject > 1000 {
		bad("alarms_per_project: %d, expected 1 to 1000", o.AlarmsPerProject)
	}
	for i, s := range o.WebhookAllow {
		if _, err := webhook.ParseAllowed(s); err != nil {
			bad("webhook_allow[%d]: %w", i, err)
		}
	}
	if s := o.AlertmanagerURL; s != "" {
		if u, err := url.Parse(s); err != nil || u.Host == "" || u.User != nil || u.Scheme != "http" && u.Scheme != "https" {
			bad("alertmanager_url: %q must be a URL without credentials", s)
		}
	}
	return errors.Join(errs...)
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
