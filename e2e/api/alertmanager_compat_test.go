//go:build compat

package api

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestTheExampleAlertmanagerInhibitsOnlyWithinACluster(t *testing.T) {
	t.Parallel()
	example, err := os.ReadFile("../../deploy/examples/monitoring/alertmanager/alertmanager.yml")
	if err != nil {
		t.Fatal(err)
	}
	pager := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(pager.Close)
	dir := t.TempDir()
	config := write(t, filepath.Join(dir, "alertmanager.yml"), strings.ReplaceAll(string(example), "https://pager.example.com", pager.URL))
	manager := process(t, "prometheus-alertmanager", func(address string) []string {
		return []string{"--config.file=" + config, "--storage.path=" + dir, "--web.listen-address=" + address, "--cluster.listen-address="}
	})
	type labels = map[string]string
	cases := []struct {
		labels labels
		want   string // state and receiver
	}{
		{labels{"alertname": "DMSNoQuorum", "alarm_id": "1", "severity": "critical"}, "active tenants"},
		{labels{"alertname": "DMSMessagesAboutToExpire", "project": "p"}, "active operators"},
		{labels{"alertname": "DMSNoQuorum", "job": "dms", "cluster": "paris"}, "active operators"},
		{labels{"alertname": "DMSDiskNearlyFull", "job": "dms", "cluster": "london"}, "active operators"},
		{labels{"alertname": "DMSDiskNearlyFull", "job": "dms", "cluster": "paris"}, "suppressed operators"},
	}
	var alerts []any
	for _, c := range cases {
		alerts = append(alerts, map[string]any{"labels": c.labels})
	}
	body, _ := json.Marshal(alerts)
	res, err := http.Post(manager+"/api/v2/alerts", "application/json", bytes.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	res.Body.Close()
	within(t, "the states of the alerts", func() (string, bool) {
		var known []struct {
			Labels    labels
			Status    struct{ State string }
			Receivers []struct{ Name string }
		}
		getJSON(t, manager+"/api/v2/alerts", &known)
		got := make(map[string]string)
		for _, a := range known {
			got[fmt.Sprint(a.Labels)] = a.Status.State + " " + a.Receivers[0].Name
		}
		for _, c := range cases {
			if state := got[fmt.Sprint(c.labels)]; state != c.want {
				return fmt.Sprintf("%v is %q, want %q", c.labels, state, c.want), false
			}
		}
		return "", true
	})
}

// Other services export the same standard metric names.
func TestTheKitSelectsStandardMetricsByJob(t *testing.T) {
	for where, expr := range expressions(t) {
		for _, name := range metricsOf(expr) {
			if !strings.HasPrefix(name, "dms") && strings.Count(expr, name) != strings.Count(expr, name+`{job="dms"`) {
				t.Errorf(`%s selects %s without job="dms"`, where, name)
			}
		}
	}
}
