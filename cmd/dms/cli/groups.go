package cli

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"dms/facade/api"
	"dms/tenancy/base/textfile"

	"github.com/spf13/cobra"
)

func newGroup() *cobra.Command {
	list := call("list QUEUE", "List the consumer groups of a queue", onQueue(func(s *session, q api.Queue, _ []string) error {
		groups, err := s.GroupsWithOutcomes(s.cmd.Context(), q.ID)
		if err != nil {
			return err
		}
		type listed struct {
			groupFormat
			groupHealth
		}
		all := []listed{}
		health := s.health(q.ID)
		table := [][]string{slices.Concat([]string{"NAME"}, healthHeader, backlogHeader, []string{"CONSUMED", "DELIVERY"})}
		for _, g := range groups {
			h := health(g.ID)
			all = append(all, listed{formatGroup(g), h})
			counts := append(h.backlogCells(g.Available, h.deadLetters(g)), number(h.consumed(g)))
			table = append(table, slices.Concat([]string{groupLabel(g, groups)}, h.healthCells(), counts, []string{deliveryCell(g)}))
		}
		return s.Show(all, table)
	}), "dms group list orders")
	var newest bool
	var flags routingFlags
	create := call("create QUEUE NAME", "Create a consumer group", onQueue(func(s *session, q api.Queue, args []string) error {
		var at *api.Position
		if newest {
			at = &api.Position{To: "end"}
		} else if s.changed("newest") { // overrides the default of a target
			at = &api.Position{To: "begin"}
		}
		routing, err := flags.routing(s)
		if err != nil {
			return err
		}
		id, err := s.CreateGroup(s.cmd.Context(), q.ID, api.NewGroup{Name: args[1], Position: at, GroupChange: routing})
		if err != nil {
			return err
		}
		return s.Show(map[string]string{"id": id, "name": args[1]}, [][]string{{id}})
	}), "dms group create orders billing", `dms group create orders eu --filter 'attributes.region == "eu"' --target orders-eu`,
		"dms group create orders hook --target-url https://example.com/orders --secret-file hook.secret")
	flags.addTo(create)
	create.Flags().BoolVar(&newest, "newest", false, "start after the newest message instead of at the oldest; implied by --target and --target-url")
	remove := call("delete QUEUE GROUP", "Delete a group with its dead letters", onGroup(func(s *session, q string, g api.Group, args []string) error {
		return s.deleteGroup(q, g, fmt.Sprintf("group %q of %s", groupLabel(g, nil), queueLabel(args[0])))
	}), "dms group delete orders billing")
	Destructive(remove)
	consumers := call("consumers QUEUE GROUP", "List a group's recent consumers", onGroup(listConsumers), "dms group consumers orders billing")
	return Family("group", "Manage consumer groups", list, create, newGroupUpdate(), newGroupPause(), newGroupResume(), newGroupTargets(), newGroupOutcomes(), consumers, newBlocked(), newSeek(), remove)
}

func listConsumers(s *session, q string, g api.Group, _ []string) error {
	found, err := s.Consumers(s.cmd.Context(), q, g.ID)
	if err != nil {
		return err
	}
	if !found.Complete {
		s.cmd.PrintErrln("warning: the list is incomplete: a node did not respond or exceeded its tracking limits")
	}
	table := [][]string{{"SUBJECT", "ADDRESS", "WAITING POLLS", "IN FLIGHT", "LAST POLL", "USER AGENT"}}
	for _, c := range found.Consumers {
		table = append(table, []string{c.Actor.Subject, c.Address, number(c.Waiting), number(c.InFlight), moment(c.LastPoll), c.UserAgent})
	}
	return s.Show(format[consumersFormat](found), table)
}

func newSeek() *cobra.Command {
	var dryRun bool
	cmd := call("seek QUEUE GROUP POSITION", "Replay or skip messages by resetting a group's position", func(s *session, args []string) error {
		to, err := parsePosition(args[2])
		if err != nil {
			return err
		}
		q, g, err := s.group(args[0], args[1])
		if err != nil {
			return err
		}
		if prompts(s.cmd) {
			effect, err := s.Seek(s.cmd.Context(), q, g.ID, api.Seek{Position: to, DryRun: true})
			if err != nil {
				return err
			}
			if err := s.confirm("Reset group %q of queue %q to position %s (%s)", args[1], args[0], args[2], describeSeek(effect)); err != nil {
				return err
			}
		}
		move, err := s.Seek(s.cmd.Context(), q, g.ID, api.Seek{Position: to, DryRun: dryRun})
		if err != nil {
			return err
		}
		summary := describeSeek(move)
		if dryRun {
			summary += " (dry run)"
		}
		return s.Show(move.SeekEffect, [][]string{{summary}})
	}, "dms group seek orders billing begin --dry-run", "dms group seek orders billing 2h")
	cmd.Long = `Reset a group's position to replay or skip messages. POSITION is "begin", "end", a
sequence number, an RFC 3339 time, or a duration such as 2h for that long ago.
Receipt handles of in-flight messages become invalid.`
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show the effect without seeking")
	Destructive(cmd)
	return cmd
}

func describeSeek(move api.SeekResult) string {
	summary := fmt.Sprintf("%d to replay, %d skipped", move.Repeated, move.Skipped)
	if !move.Exact {
		return "about " + summary
	}
	return summary
}

func parsePosition(text string) (api.Position, error) {
	if text == "begin" || text == "end" {
		return api.Position{To: text}, nil
	}
	if n, err := strconv.ParseUint(text, 10, 64); err == nil && n > 0 {
		return api.Position{To: "sequence", Sequence: &n}, nil
	}
	if t, err := time.Parse(time.RFC3339, text); err == nil {
		return api.Position{To: "time", Time: new(t.UTC().Format(time.RFC3339Nano))}, nil
	}
	if d, err := textfile.ParseDuration(text); err == nil && d > 0 {
		return api.Position{To: "time", Time: new(time.Now().Add(-d).UTC().Format(time.RFC3339Nano))}, nil
	}
	return api.Position{}, Usage(fmt.Sprintf(
		`invalid position %q: expected "begin", "end", a sequence number, a time such as 2026-01-31T12:00:00Z, or a duration`, text))
}
