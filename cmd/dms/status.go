package main

import (
	"slices"

	"github.com/spf13/cobra"
)

func newStatus() *cobra.Command {
	return call("status", "Show backlogs, dead letters, lost messages and group states", func(s *session, _ []string) error {
		type line struct {
			Queue   string `json:"queue"`
			Group   string `json:"group"`
			Waiting int64  `json:"waiting"`
			Dead    int64  `json:"dead_letters"`
			*groupHealth
			DeliveryState string `json:"delivery_state,omitempty"`
		}
		queues, err := s.Queues(s.cmd.Context())
		if err != nil {
			return err
		}
		health := s.health("")
		all, table := []line{}, [][]string{slices.Concat([]string{"QUEUE", "GROUP", "WAITING", "DEAD LETTERS"}, healthHeader, []string{"DELIVERY"})}
		for _, q := range queues {
			groups, err := s.Groups(s.cmd.Context(), q.ID)
			if err != nil {
				return err
			}
			if len(groups) == 0 && q.Messages > 0 {
				all = append(all, line{Queue: q.Name, Waiting: q.Messages})
				table = append(table, slices.Concat([]string{q.Name, "(none)", number(q.Messages), "0"}, groupHealth{State: "-"}.cells(), []string{"-"}))
			}
			for _, g := range groups {
				if h := health(g.ID); h.loses() || g.Available > 0 || g.DeadAvailable > 0 || h.Delayed != nil && *h.Delayed > 0 {
					all = append(all, line{q.Name, g.Name, g.Available, h.deadLetters(g), &h, g.DeliveryState})
					table = append(table, slices.Concat([]string{q.Name, g.Name, number(g.Available), number(h.deadLetters(g))}, h.cells(), []string{deliveryCell(g)}))
				}
			}
		}
		if len(all) == 0 {
			table = [][]string{{"no backlog and no dead letters"}}
		}
		return s.show(all, table)
	}, "dms status")
}
