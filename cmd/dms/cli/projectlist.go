package cli

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"net/url"
	"slices"
	"strings"

	"dms/facade/api"

	"github.com/spf13/cobra"
)

// projectOrders are the values of "project list --sort". Each function returns a number that sorts highest first; names break ties.
var projectOrders = map[string]func(api.Project) float64{
	"name":       func(api.Project) float64 { return 0 },
	"health":     func(p api.Project) float64 { return float64(api.Value(p.Health).Rank) },
	"requests":   func(p api.Project) float64 { return api.Value(p.Traffic).Requests },
	"bytes":      func(p api.Project) float64 { return api.Value(p.Traffic).SentBytes },
	"rejections": func(p api.Project) float64 { return float64(api.Value(p.Traffic).RecentlyRejected) },
	"backlog":    func(p api.Project) float64 { return float64(api.Value(p.Health).Backlog) },
	"storage":    func(p api.Project) float64 { return float64(api.Value(p.Usage).StoredBytes) },
}

func newProjectList() *cobra.Command {
	var order string
	orders := slices.Sorted(maps.Keys(projectOrders))
	cmd := call("list", "List projects with their usage, traffic and health", func(s *session, _ []string) error {
		key, known := projectOrders[order]
		if !known && order != "" {
			return Usage(fmt.Sprintf("--sort %q: expected one of %s", order, strings.Join(orders, ", ")))
		}
		all, err := s.records(projectsPath, url.Values{"include_usage": {"true"}, "include_health": {"true"}}, "projects", math.MaxInt)
		projects, err := decodeRecords[api.Project](all, err)
		if err != nil {
			return err
		}
		if known {
			slices.SortStableFunc(projects, func(a, b api.Project) int { return cmp.Or(cmp.Compare(key(b), key(a)), cmp.Compare(a.Name, b.Name)) })
			position := make(map[string]int, len(projects))
			for i, p := range projects {
				position[string(p.ID)] = i
			}
			slices.SortFunc(all, func(a, b record) int { return position[cell(a, "id")] - position[cell(b, "id")] })
		}
		return s.Show(all, projectTable(projects))
	}, "dms project list", "dms project list --sort requests")
	cmd.Long = `List projects with their usage, traffic and health. The rates are averages of the last ten
seconds on all nodes. REJECTED counts the requests that a limit has rejected in the last 15 minutes.`
	cmd.Flags().StringVar(&order, "sort", "", "sort by "+strings.Join(orders, ", ")+"; the highest or worst comes first")
	_ = cmd.RegisterFlagCompletionFunc("sort", cobra.FixedCompletions(orders, cobra.ShellCompDirectiveNoFileComp)) // the flag exists
	return cmd
}

func projectTable(projects []api.Project) [][]string {
	table := [][]string{{"ID", "NAME", "STORAGE", "QUEUES", "TOPICS", "STATE", "ACCOUNT", "HEALTH", "BACKLOG", "REQUESTS/S", "SENT/S", "REJECTED", "RATE QUOTA"}}
	for _, p := range projects {
		storage, queues, topics := usageCells(p)
		backlog, t := "-", api.Value(p.Traffic)
		if p.Health != nil {
			backlog = number(p.Health.Backlog)
		}
		table = append(table, []string{
			string(p.ID), p.Name, storage, queues, topics, stateOf(p), p.Account, healthCell(p), backlog,
			perSecond(t.Requests), byteSize(int64(t.SentBytes)), number(t.RecentlyRejected), rateQuotaCell(p.Limits),
		})
	}
	return table
}

// healthCell names a project's worst problem, and counts the others.
func healthCell(p api.Project) string {
	switch h := p.Health; {
	case h == nil:
		return "unknown"
	case h.Problems > 1:
		return fmt.Sprintf("%s, +%d", h.Health, h.Problems-1)
	default:
		return h.Health
	}
}

func rateQuotaCell(l api.ProjectLimits) string {
	var quotas []string
	if l.RequestsPerSecond > 0 {
		quotas = append(quotas, number(l.RequestsPerSecond)+" sends/s")
	}
	if l.BytesPerSecond > 0 {
		quotas = append(quotas, byteSize(l.BytesPerSecond)+"/s")
	}
	return cmp.Or(strings.Join(quotas, ", "), "-")
}
