package main

import (
	"errors"
	"net/http"
	"strconv"

	"github.com/spf13/cobra"

	"dms/facade/client"
)

// selector is a string flag that rejects an empty value, so that an unset shell variable cannot select every message.
type selector struct{ value *string }

func (s selector) String() string { return *s.value }
func (s selector) Type() string   { return "string" }

func (s selector) Set(value string) error {
	if *s.value = value; value == "" {
		return errors.New("must not be empty")
	}
	return nil
}

func causeFlag(cmd *cobra.Command, cause *string) {
	cmd.Flags().Var(selector{cause}, "cause", `only dead letters with this cause, as shown by "dms message causes"`)
}

func (s *session) purge(queue, source, group, cause string, dryRun bool) (int64, error) {
	if cause == "" {
		return s.Purge(s.cmd.Context(), queue, source, group, dryRun)
	}
	var purged struct{ Messages int64 }
	body := object{"source": source, "group_id": group, "cause": cause, "dry_run": dryRun}
	err := s.Call(s.cmd.Context(), http.MethodPost, "/queues/"+queue+"/purge", body, &purged)
	return purged.Messages, err
}

func newCauses() *cobra.Command {
	return call("causes QUEUE GROUP", "Count a group's dead letters by cause", onGroup(func(s *session, q string, g client.Group, _ []string) error {
		var found struct {
			Causes   []record `json:"causes"`
			Counted  int64    `json:"counted"`
			Other    int64    `json:"other"`
			Complete bool     `json:"complete"`
		}
		if err := s.Call(s.cmd.Context(), http.MethodGet, "/queues/"+q+"/dead-letter-causes?group_id="+g.ID, nil, &found); err != nil {
			return err
		}
		if !found.Complete {
			s.cmd.PrintErrf("warning: only the oldest %d dead letters were counted\n", found.Counted)
		}
		table := tableOf(found.Causes, "count", "cause")
		if found.Other > 0 {
			table = append(table, []string{number(found.Other), "(other causes)"})
		}
		return s.show(found, table)
	}), "dms message causes orders billing")
}

func newBlocked() *cobra.Command {
	return call("blocked QUEUE GROUP", "List the group keys that a failing message blocks", onGroup(func(s *session, q string, g client.Group, _ []string) error {
		var found struct {
			Total       int      `json:"total"`
			Keys        []record `json:"keys"`
			LastFailure record   `json:"last_failure"`
		}
		if err := s.Call(s.cmd.Context(), http.MethodGet, "/queues/"+q+"/groups/"+g.ID+"/blocked-keys", nil, &found); err != nil {
			return err
		}
		if found.Total > len(found.Keys) {
			s.cmd.PrintErrf("warning: showing %d of %d blocked keys\n", len(found.Keys), found.Total)
		}
		return s.show(found, tableOf(found.Keys, "group_key", "sequence", "failures", "messages_behind", "next_attempt", "last_error"))
	}), "dms group blocked orders billing")
}

func newSkip() *cobra.Command {
	cmd := call("skip QUEUE GROUP SEQUENCE", "Remove one message from a group's backlog", func(s *session, args []string) error {
		return s.withdraw(args, "Skip", "/skip", nil)
	}, "dms message skip orders billing 42")
	destructive(cmd)
	return cmd
}

func newDeadLetter() *cobra.Command {
	var reason string
	cmd := call("dead-letter QUEUE GROUP SEQUENCE", "Dead-letter one message of a group's backlog", func(s *session, args []string) error {
		return s.withdraw(args, "Dead-letter", "/dead-letter", object{"reason": reason})
	}, "dms message dead-letter orders billing 42 --reason 'invalid address'")
	cmd.Flags().StringVar(&reason, "reason", "", "reason to record instead of the last failure's")
	destructive(cmd)
	return cmd
}

func (s *session) withdraw(args []string, verb, action string, body any) error {
	sequence, err := strconv.ParseUint(args[2], 10, 64)
	if err != nil {
		return usage(`SEQUENCE must be a number from "dms message list" or "dms group blocked"`)
	}
	q, g, err := s.group(args[0], args[1])
	if err != nil {
		return err
	}
	if err := s.confirm("%s message %d for group %q of queue %q", verb, sequence, args[1], args[0]); err != nil {
		return err
	}
	return s.showResponse(http.MethodPost, "/queues/"+q+"/groups/"+g.ID+"/messages/"+number(sequence)+action, body)
}
