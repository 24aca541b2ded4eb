//go:build soak

package incidents

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"dms/deploy/node/nodetest"
	"dms/tenancy/base/testkit/porttest"
)

// alertPending replaces the time for which the condition of an alert must hold.
const alertPending = 10 * time.Second

// startPrometheus evaluates the example rules on the site's nodes. Only their times are shorter.
func (s *site) startPrometheus(t *testing.T) {
	rules, err := os.ReadFile("../../deploy/examples/monitoring/prometheus/rules.yml")
	check(t, err)
	rules = regexp.MustCompile(`(?m)^( +for:) \w+$`).ReplaceAll(rules, []byte("$1 "+alertPending.String()))
	rules = regexp.MustCompile(`(_seconds\) >) [69]00\b`).ReplaceAll(rules, fmt.Appendf(nil, "$1 %.0f", threshold.Seconds()))
	// The windows of rates, and the ages at which a continuous backup counts as running and as stopped, are a tenth as long.
	rules = regexp.MustCompile(`(rate\(.*)\[5m\]`).ReplaceAll(rules, []byte("$1[30s]"))
	rules = regexp.MustCompile(`(rate\(.*)\[10m\]`).ReplaceAll(rules, []byte("$1[1m]"))
	rules = regexp.MustCompile(`(?m)(backup_age_seconds.* [<>] \d\d)0$`).ReplaceAll(rules, []byte("$1"))
	var targets []string
	for i := range nodetest.Size {
		targets = append(targets, s.Config(i).Admin.Listen)
	}
	dir, address := t.TempDir(), porttest.Address(t)
	check(t, os.WriteFile(filepath.Join(dir, "rules.yml"), rules, 0o600))
	check(t, os.WriteFile(filepath.Join(dir, "prometheus.yml"), fmt.Appendf(nil, `
global: {scrape_interval: 3s, evaluation_interval: 3s}
rule_files: [rules.yml]
scrape_configs: [{job_name: dms, static_configs: [{targets: ["%s"]}]}]
`, strings.Join(targets, `", "`)), 0o600))

	cmd := exec.CommandContext(t.Context(), "prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=data", "--web.listen-address="+address, "--log.level=error")
	cmd.Dir, cmd.Stderr = dir, t.Output()
	check(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test kills it
	await(t, "Prometheus", func() (string, bool) {
		_, err := s.get(t.Context(), "http://"+address+"/-/ready", http.Header{})
		return fmt.Sprint(err), err == nil
	})

	s.alerts = func(t *testing.T, label string) (names []string) {
		body, err := s.get(t.Context(), "http://"+address+"/api/v1/query?query="+url.QueryEscape(`ALERTS{alertstate="firing",`+label+`}`), http.Header{})
		check(t, err)
		var response struct {
			Data struct {
				Result []struct{ Metric map[string]string }
			}
		}
		check(t, json.Unmarshal(body, &response))
		for _, series := range response.Data.Result {
			names = append(names, series.Metric["alertname"])
		}
		slices.Sort(names)
		return slices.Compact(names)
	}
}
