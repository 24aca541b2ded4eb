package cli

import (
	"dms/facade/api"
	"dms/mapping/domain"

	"github.com/spf13/cobra"
)

func outcomeWord(o domain.Outcome) string {
	switch o {
	case domain.OutcomeAcknowledged:
		return "delivered"
	case domain.OutcomeFiltered:
		return "filtered out"
	case domain.OutcomeDeadLettered:
		return "dead-lettered"
	case domain.OutcomeSettled, "":
		return "unknown"
	}
	return string(o)
}

// progressWord returns a message's outcome or, while it is in the backlog, whether it is ready or in flight.
func progressWord(outcome, state string) string {
	switch {
	case domain.Outcome(outcome) != domain.OutcomePending:
		return outcomeWord(domain.Outcome(outcome))
	case domain.State(state) == domain.Leased, domain.State(state) == domain.Delivered:
		return "in flight"
	}
	return "ready"
}

func newGroupOutcomes() *cobra.Command {
	cmd := call("outcomes QUEUE", "Count each group's messages by outcome", onQueue(func(s *session, q api.Queue, _ []string) error {
		groups, err := s.GroupsWithOutcomes(s.cmd.Context(), q.ID)
		if err != nil {
			return err
		}
		type listed struct {
			ID   string `json:"id"`
			Name string `json:"name"`
			api.Outcomes
		}
		all := []listed{}
		table := [][]string{{"NAME", "MESSAGES", "BACKLOG", "DELIVERED", "FILTERED OUT", "DEAD-LETTERED", "DISCARDED", "SKIPPED", "EXPIRED", "UNKNOWN", "FILTER ERRORS"}}
		for _, g := range groups {
			o := api.Value(g.Outcomes)
			all, table = append(all, listed{g.ID, g.Name, o}), append(table, append(accountRow(groupLabel(g, groups), o.Account), number(o.FilterErrors)))
			if o.Redriven.Messages > 0 || !o.Redriven.Complete {
				table = append(table, append(accountRow(groupLabel(g, groups)+" (redriven)", o.Redriven), "-"))
			}
		}
		return s.Show(all, table)
	}), "dms group outcomes orders", "dms group outcomes topic:events")
	cmd.Long = `Count the messages since each group's start or last seek. Every message is in the
backlog or has one outcome. A message is DELIVERED once a consumer has acknowledged it,
or the group's target has accepted it.
If some outcomes were not recorded, "5+" means at least five and "?" means unknown.`
	return cmd
}

func accountRow(name string, a api.Account) []string {
	row := []string{name, number(a.Messages), number(a.Backlog)}
	for _, n := range []*int64{a.Acknowledged, a.Filtered, a.DeadLettered, a.Discarded, a.Skipped, a.Expired} {
		row = append(row, outcomeCell(a, n))
	}
	if !a.Complete && a.Unknown == 0 {
		return append(row, "?")
	}
	return append(row, number(a.Unknown))
}

func outcomeCell(a api.Account, n *int64) string {
	switch {
	case n == nil:
		return "?"
	case !a.Complete:
		return number(*n) + "+"
	}
	return number(*n)
}

func addAccounts(a, b api.Account) api.Account {
	complete := a.Complete && b.Complete
	add := func(x, y *int64) *int64 {
		if sum := api.Value(x) + api.Value(y); sum > 0 || complete {
			return &sum
		}
		return nil
	}
	return api.Account{
		Messages: a.Messages + b.Messages, Backlog: a.Backlog + b.Backlog, Unknown: a.Unknown + b.Unknown, Complete: complete,
		Acknowledged: add(a.Acknowledged, b.Acknowledged), DeadLettered: add(a.DeadLettered, b.DeadLettered), Filtered: add(a.Filtered, b.Filtered),
		Discarded: add(a.Discarded, b.Discarded), Skipped: add(a.Skipped, b.Skipped), Expired: add(a.Expired, b.Expired),
	}
}
