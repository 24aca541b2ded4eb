//go:build compat

package alarm

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"
)

// Prometheus itself says what it makes of texts that mean something to it.
func TestPrometheusTakesTextsAsTheyAre(t *testing.T) {
	texts := []string{
		"{{ $labels.queue }}", "{{{ $value }}}", "{{{{ $value }}}}", "{{", "}}", "{{/*", `{{"{{"}}`, "{{- 1 -}} x", "{ {{", "{{{",
		"$labels.queue ${x} %d", `a "b" \n \ 'c' # d: e`, "- [x]: &a *b !c |", "\u0085\u2028\ufeff\u202e é 🎉", " ends with a space ",
	}
	var rules []Rule
	var alerts []any
	for i, text := range texts {
		r := rule()
		r.ID, r.Name, r.Description = ID(fmt.Sprintf("%032x", i)), text, text
		if err := r.Validate(); err != nil {
			t.Fatalf("%q: %v", text, err)
		}
		rules = append(rules, r)
		alerts = append(alerts, map[string]any{"alertname": text, "eval_time": "5m", "exp_alerts": []any{map[string]any{
			"exp_labels":      map[string]string{"severity": "major", "alarm_id": string(r.ID), "project": project, "queue": "orders"},
			"exp_annotations": map[string]string{"summary": text},
		}}})
	}
	tests, err := yaml.Marshal(map[string]any{"rule_files": []string{"rules.yml"}, "evaluation_interval": "1m", "tests": []any{map[string]any{
		"interval": "1m", "alert_rule_test": alerts,
		"input_series": []any{map[string]string{"series": fmt.Sprintf("dms_group_messages_available{project=%q,queue=%q}", project, "orders"), "values": "200x10"}},
	}}})
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for name, content := range map[string][]byte{"rules.yml": Prometheus(project, rules), "test.yml": tests} {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	path, err := exec.LookPath("promtool")
	if err != nil {
		t.Fatal("promtool is missing (Debian: apt-get install prometheus)")
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, path, "test", "rules", "test.yml")
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
