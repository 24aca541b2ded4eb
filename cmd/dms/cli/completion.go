package cli

import (
	"maps"
	"math"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

var flagChoices = map[string][]string{
	"output":       {"table", "json", "yaml"},
	"role":         {"viewer", "producer", "consumer", "manager", "operator"},
	"permission":   {"observe", "produce", "consume", "inspect", "manage"},
	"kind":         auditKinds,
	"filter-scope": {"attributes", "body"},
	"log-level":    {"debug", "info", "warn", "error"},
}

func completeFlags(cmd *cobra.Command) {
	register := func(flag string, complete cobra.CompletionFunc) {
		if cmd.Flags().Lookup(flag) != nil || cmd.PersistentFlags().Lookup(flag) != nil {
			_ = cmd.RegisterFlagCompletionFunc(flag, complete) // fails only if the flag is absent or already registered
		}
	}
	for flag, choices := range flagChoices {
		register(flag, cobra.FixedCompletions(choices, cobra.ShellCompDirectiveNoFileComp))
	}
	register("profile", completeProfiles)
	if cmd.ValidArgsFunction != nil { // a client command
		for _, flag := range []string{"queue", "target", "dead-letter-queue"} {
			register(flag, func(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
				return complete(cmd, []string{"QUEUE"}, nil), cobra.ShellCompDirectiveNoFileComp
			})
		}
	}
	if cmd.HasParent() && cmd.Parent().Name() == "profile" && strings.Contains(cmd.Use, " ") {
		cmd.ValidArgsFunction = completeProfiles
	}
	for _, sub := range cmd.Commands() {
		completeFlags(sub)
	}
}

func completeProfiles(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	saved, _ := readProfiles()
	return slices.Sorted(maps.Keys(saved.All)), cobra.ShellCompDirectiveNoFileComp
}

// complete returns the candidates for the next of the named arguments. It ignores errors, which a shell cannot show.
func complete(cmd *cobra.Command, names, args []string) (found []string) {
	s, err := open(cmd)
	if err != nil || len(args) >= len(names) {
		return nil
	}
	listed := func(path, field, column string) {
		all, _ := s.records(path, url.Values{}, field, math.MaxInt)
		for _, r := range all {
			found = append(found, cell(r, column))
		}
	}
	switch names[len(args)] {
	case "QUEUE":
		listed("/queues", "queues", "name")
	case "GROUP", "[GROUP]":
		if q, err := s.queue(args[len(args)-1]); err == nil {
			listed("/queues/"+q.ID+"/groups", "groups", "name")
		}
	case "TOPIC":
		topics, _ := s.Topics(s.cmd.Context())
		for _, t := range topics {
			found = append(found, t.Name)
		}
	case "ENDPOINT":
		if t, err := s.topic(args[len(args)-1]); err == nil {
			all, _ := s.subscriptions(t)
			for _, g := range all {
				found = append(found, endpointOf(g))
			}
		}
	case "ALARM":
		listed("/alarms", "alarms", "name")
	case "KEY":
		listed("/access-keys", "access_keys", "id")
	case "PROJECT":
		listed(projectsPath, "projects", "name")
	}
	return slices.DeleteFunc(found, func(name string) bool { return Plain(name) != name })
}
