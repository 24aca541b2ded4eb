package cli

import (
	"errors"
	"net/http"
	"net/url"
	"slices"
	"time"
	"uuid"

	"dms/tenancy/audit"

	"github.com/spf13/cobra"
)

var auditKinds = []string{string(audit.Change), string(audit.Rejection), string(audit.Use), "all"}

func newAudit() *cobra.Command {
	var service bool
	path := func() string {
		if service {
			return "/admin/v1/audit"
		}
		return "/audit"
	}
	var limit int
	var since, until time.Duration
	var kind, queue string
	list := call("list", "List audit records, newest first", func(s *session, _ []string) error {
		if limit < 1 {
			return Usage("--limit must be at least 1")
		}
		query := url.Values{"limit": {number(min(limit, pageSize))}}
		for _, name := range []string{"action", "actor"} {
			if s.changed(name) {
				query.Set(name, s.cmd.Flag(name).Value.String())
			}
		}
		if since != 0 {
			query.Set("from", time.Now().Add(-since).UTC().Format(time.RFC3339))
		}
		if until != 0 {
			query.Set("to", time.Now().Add(-until).UTC().Format(time.RFC3339))
		}
		switch {
		case kind == "" && s.format == "table" && !s.changed("action"):
			query.Set("kind", string(audit.Change))
		case kind == "" || kind == "all":
		case slices.Contains(auditKinds, kind):
			query.Set("kind", kind)
		default:
			return Usage(`--kind must be "change", "refusal", "use" or "all"`)
		}
		if s.changed("queue") {
			if _, err := uuid.Parse(queue); err != nil { // only the ID finds a deleted queue
				q, err := s.queue(queue)
				if err != nil {
					return err
				}
				queue = q.ID
			}
			query.Set("queue", queue)
		}
		all, err := s.records(path(), query, "records", limit)
		if err == nil && s.format != "table" {
			return s.Show(all, nil)
		}
		records, err := decodeRecords[audit.Record](all, err)
		if err != nil {
			return err
		}
		return s.Show(nil, auditTable(records, s.auditNames()))
	}, "dms audit list --queue orders --since 7d", "dms audit list --action deleteQueue", "dms audit list --kind refusal")
	list.Long = `List audit records, newest first. Each change has a record. Rejected calls (refusal) and
calls that move messages (use) are counted in one record a minute.

The table shows only changes, unless --kind or --action is set. JSON and YAML output has
all kinds by default.`
	list.Flags().StringVar(&kind, "kind", "", "only records of this `kind`: change, refusal, use or all")
	list.Flags().StringVar(&queue, "queue", "", "only records about this `queue`; give the ID of a deleted one")
	list.Flags().DurationVar(&until, "until", 0, "only records older than this")
	list.Flags().IntVar(&limit, "limit", 50, "maximum number of records")
	list.Flags().DurationVar(&since, "since", 0, "only records newer than this")
	list.Flags().String("action", "", "only this operation, such as deleteQueue")
	list.Flags().String("actor", "", "only this subject, access key or client")
	verify := call("verify", "Verify the audit trail; exit 1 if it is not intact", func(s *session, _ []string) error {
		var report record
		if err := s.Call(s.cmd.Context(), http.MethodGet, path()+"/verify", nil, &report); err != nil {
			return err
		}
		if err := s.showDetails(report); err != nil || cell(report, "intact") == "true" {
			return err
		}
		return errors.New("the audit trail is not intact")
	}, "dms audit verify")
	for _, cmd := range []*cobra.Command{list, verify} {
		cmd.Flags().BoolVar(&service, "service", false, "use the service's trail instead of the project's (operator role)")
	}
	return Family("audit", "Read and verify the audit trail", list, verify)
}
