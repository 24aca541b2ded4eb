package leader

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"dms/monitor/alarm"
	"dms/tenancy/storage/jsclient"
)

// Alertmanager is a Prometheus Alertmanager client. It resends firing alarms periodically, or they would count as resolved.
type Alertmanager struct {
	client *http.Client
	url    string
	keep   time.Duration
	told   map[string]alert // last sent, by project, alarm and target; only the watcher uses it
}

// alert is an element of the body of POST /api/v2/alerts.
type alert struct {
	Labels      map[string]string `json:"labels"`
	Annotations map[string]string `json:"annotations,omitempty"`
	StartsAt    time.Time         `json:"startsAt"`
	EndsAt      time.Time         `json:"endsAt"`
}

const alertmanagerTimeout = 5 * time.Second

// NewAlertmanager returns a client of the Alertmanager with the base URL. every is the time between samples.
func NewAlertmanager(base string, every time.Duration) (*Alertmanager, error) {
	u, err := url.Parse(base)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, fmt.Errorf("%q is not a valid Alertmanager URL", base)
	}
	return &Alertmanager{
		client: &http.Client{
			Timeout:       alertmanagerTimeout,
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }, // the URL can hold credentials
		},
		url:  strings.TrimRight(base, "/") + "/api/v2/alerts",
		keep: max(6*every, time.Minute),
		told: make(map[string]alert),
	}, nil
}

// post sends the alarms that fire now, and those that have stopped since the last time.
func (m *Alertmanager) post(ctx context.Context, alarms map[string]*watchedAlarm, now time.Time) error {
	firing := make(map[string]alert)
	for key, a := range alarms {
		if a.rule.Muted(now) {
			continue
		}
		for _, t := range a.state.Firing() {
			firing[key+"/"+string(t.Queue)+"/"+string(t.Group)] = newAlert(a, t, now.Add(m.keep))
		}
	}
	all := slices.AppendSeq(make([]alert, 0, len(firing)), maps.Values(firing))
	for key, a := range m.told {
		if _, still := firing[key]; !still {
			a.EndsAt = now
			all = append(all, a)
		}
	}
	if len(all) == 0 {
		return nil
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, m.url, bytes.NewReader(jsclient.JSON(all)))
	if err != nil {
		return fmt.Errorf("notify Alertmanager: %w", err)
	}
	req.Header.Set("Content-Type", "application/json")
	res, err := m.client.Do(req)
	if err != nil {
		return fmt.Errorf("notify Alertmanager: %w", err)
	}
	defer res.Body.Close()
	said, _ := io.ReadAll(io.LimitReader(res.Body, 1024)) // for the error only
	if res.StatusCode/100 != 2 {
		return fmt.Errorf("notify Alertmanager: status %d: %s", res.StatusCode, said)
	}
	m.told = firing
	return nil
}

func newAlert(a *watchedAlarm, t alarm.Target, until time.Time) alert {
	tags := map[string]string{
		"alertname": a.rule.AlertName(), "severity": string(a.rule.Severity), "project": string(a.project), "alarm_id": string(a.rule.ID),
		"metric": a.rule.Metric, "queue": t.QueueName, "queue_id": string(t.Queue),
	}
	if t.Group != "" {
		tags["group"], tags["group_id"] = t.GroupName, string(t.Group)
	}
	summary := cmp.Or(a.rule.Description, fmt.Sprintf("%s %s %g", a.rule.Metric, a.rule.Comparison, a.rule.Threshold))
	return alert{Labels: tags, Annotations: map[string]string{"summary": summary}, StartsAt: t.Since, EndsAt: until}
}
