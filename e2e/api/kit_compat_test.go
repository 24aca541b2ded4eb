//go:build compat

package api

import (
	"context"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"
)

// tool runs a program of the operator's kit. One that is missing fails the test: it is
// part of what is tested.
func tool(t *testing.T, folder, name string, args ...string) {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		t.Fatalf("%s is missing (Debian: apt-get install prometheus prometheus-alertmanager)", name)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Dir = folder
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
}

func TestPrometheusRulesPassTheirTests(t *testing.T) {
	tool(t, "../../deploy/examples/monitoring/prometheus", "promtool", "check", "config", "prometheus.yml")
	tool(t, "../../deploy/examples/monitoring/prometheus", "promtool", "check", "rules", "rules.yml")
	tool(t, "../../deploy/examples/monitoring/prometheus", "promtool", "test", "rules", "rules_test.yml")
	tool(t, "../../deploy/examples/monitoring/alertmanager", "amtool", "check-config", "alertmanager.yml")
}

// checkKit holds every expression of the kit against what nodes export.
func checkKit(t *testing.T, exported string) {
	t.Helper()
	known := make(map[string]bool)
	for _, r := range kitRules(t) {
		known[r.Record] = true
	}
	for line := range strings.Lines(exported) {
		if name := regexp.MustCompile(`^[a-z]\w*`).FindString(line); name != "" {
			known[name] = true
		}
	}
	reference, err := os.ReadFile("../../deploy/docs/reference/metrics.md")
	if err != nil {
		t.Fatal(err)
	}
	// A new, healthy node has no series of these metrics. The reference is generated from a scrape that has them.
	for _, name := range []string{"dms_project_memory_throttled", "dms_project_backup_age_seconds"} {
		known[name] = strings.Contains(string(reference), "| `"+name+"` |")
	}
	n := 0
	for where, expr := range expressions(t) {
		for _, name := range metricsOf(expr) {
			n++
			if !known[name] {
				t.Errorf("%s asks for %s, which nobody exports", where, name)
			}
		}
	}
	if n < 60 {
		t.Errorf("only %d uses of metrics were found", n)
	}
}
