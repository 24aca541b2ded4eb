package cli

import (
	"cmp"
	"fmt"
	"net/http"

	"dms/facade/api"
)

// showServiceStatus is "dms status --all-projects".
func (s *session) showServiceStatus() error {
	var report api.ServiceHealth
	if err := s.Call(s.cmd.Context(), http.MethodGet, "/admin/v1/health", nil, &report); err != nil {
		return err
	}
	table := [][]string{{"PROJECT", "QUEUE", "GROUP", "HEALTH", "REASON", "SINCE", "BACKLOG", "IN FLIGHT", "DEAD LETTERS"}}
	for _, p := range report.Problems {
		reason := p.Reason
		if p.Reason == "failing_message" && p.Attempts > 0 {
			reason += fmt.Sprintf(", %d attempts", p.Attempts)
		}
		counts := []string{number(p.Backlog), number(p.InFlight), number(p.DeadLetters)}
		if p.Queue == "" {
			counts = []string{"-", "-", "-"}
		}
		names := []string{cmp.Or(p.ProjectName, string(p.ProjectID)), cmp.Or(p.Queue, "-"), cmp.Or(p.Group, "-")}
		table = append(table, append(append(names, p.Health, reason, cmp.Or(moment(p.Since), "-")), counts...))
	}
	if len(report.Problems) == 0 {
		table = [][]string{{fmt.Sprintf("nothing needs attention in %s projects with %s queues and topics", number(report.Projects), number(report.Queues))}}
	}
	return s.showWithNotes(report, table, serviceNotes(report))
}

func serviceNotes(report api.ServiceHealth) (notes []string) {
	if omitted := report.Total - len(report.Problems); omitted > 0 {
		notes = append(notes, fmt.Sprintf(`%s lesser problems are omitted; "dms project list" counts them for each project`, number(omitted)))
	}
	if report.MissingNodes > 0 {
		notes = append(notes, fmt.Sprintf("nodes that did not respond: %d; to see which: dms cluster status", report.MissingNodes))
	}
	for _, p := range report.Busiest {
		t := api.Value(p.Traffic)
		note := fmt.Sprintf("traffic of %s: %s requests/s, %s/s sent", cmp.Or(p.Name, string(p.ID)), perSecond(t.Requests), byteSize(int64(t.SentBytes)))
		if t.Rejected > 0 {
			note += fmt.Sprintf(", %s rejections/s", perSecond(t.Rejected))
		}
		if queue := api.Value(p.Health).BusiestQueue; queue != "" {
			note += "; its busiest queue is " + queue
		}
		notes = append(notes, note)
	}
	return notes
}
