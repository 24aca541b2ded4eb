package alarm

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"dms/monitor/sample"
	"dms/tenancy"
)

// Prometheus returns the rules as a Prometheus rule file, which has no resolve threshold. ResolveFor becomes keep_firing_for.
func Prometheus(project tenancy.ProjectID, rules []Rule) []byte {
	var b strings.Builder
	fmt.Fprintf(&b, "groups:\n  - name: %s\n    rules:", strconv.Quote("dms."+string(project)))
	n := 0
	for _, r := range rules {
		m, _, ok := sample.Find(r.Metric)
		if !ok || r.Disabled {
			continue
		}
		n++
		selector := fmt.Sprintf("project=%q", project)
		if r.Queue != "" {
			selector += fmt.Sprintf(",queue_id=%q", r.Queue)
		}
		if r.Group != "" {
			selector += fmt.Sprintf(",group_id=%q", r.Group)
		}
		by := "project, queue_id, queue"
		if m.Level == sample.Group {
			by += ", group_id, group"
		}
		// For a moment two nodes may export the metrics of a queue.
		expr := fmt.Sprintf("max by (%s) (%s{%s}) %s %s", by, m.Prometheus, selector, r.Comparison, strconv.FormatFloat(r.Threshold, 'g', -1, 64))
		fmt.Fprintf(&b, "\n      - alert: %s\n        expr: %s\n        for: %ds", strconv.Quote(r.AlertName()), strconv.Quote(expr), int64(r.For.Seconds()))
		if s := int64(r.ResolveFor.Seconds()); s > 0 {
			fmt.Fprintf(&b, "\n        keep_firing_for: %ds", s)
		}
		fmt.Fprintf(&b, "\n        labels:\n          severity: %s\n          alarm_id: %s", strconv.Quote(string(r.Severity)), strconv.Quote(string(r.ID)))
		summary := cmp.Or(r.Description, m.Help)
		fmt.Fprintf(&b, "\n        annotations:\n          summary: %s", strconv.Quote(literal(summary)))
	}
	if n == 0 {
		b.WriteString(" []")
	}
	b.WriteString("\n")
	return []byte(b.String())
}

// AlertName returns the alertname label. A name that starts with "DMS", reserved for the operator's alerts, gets a prefix.
func (r Rule) AlertName() string {
	if strings.HasPrefix(r.Name, "DMS") {
		return "tenant:" + r.Name
	}
	return r.Name
}

// literal escapes a text of a tenant, because annotations are templates.
func literal(s string) string { return strings.ReplaceAll(s, "{{", `{{"{{"}}`) }
