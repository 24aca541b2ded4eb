package main

import (
	"cmp"
	"net/http"
	"strings"

	"dms/tenancy"

	"github.com/spf13/cobra"
)

func newFreeze() *cobra.Command {
	cmd := call("freeze PROJECT", "Stop a project's clients and deliveries", func(s *session, args []string) error {
		return s.changeProjectState(args[0], "/freeze")
	}, "dms project freeze shop")
	cmd.Long = `Freeze a project. Its clients get 503, and it delivers, forwards and calls nothing. Messages
still expire. A frozen project can be backed up and deleted.

The command returns when all nodes have finished their running requests to HTTP targets. If a
node does not respond, the command fails, but the project stays frozen on the others.`
	return cmd
}

func newUnfreeze() *cobra.Command {
	var force bool
	cmd := call("unfreeze PROJECT", "Reopen a frozen project", func(s *session, args []string) error {
		if force {
			return s.changeProjectState(args[0], "/unfreeze?force=true")
		}
		return s.changeProjectState(args[0], "/unfreeze")
	}, "dms project unfreeze shop")
	cmd.Long = `Reopen a frozen project. This also abandons an interrupted move that has not handed the
project over. The source of a finished move and the copy of an unfinished one need --force,
because the project could then be active in two clusters.`
	cmd.Flags().BoolVar(&force, "force", false, "unfreeze even if another cluster may serve the project")
	return cmd
}

func newActivate() *cobra.Command {
	cmd := call("activate PROJECT", "Let a held project call its endpoints", func(s *session, args []string) error {
		return s.changeProjectState(args[0], "/activate")
	}, "dms project activate shop")
	cmd.Long = `End the hold that "dms restore --hold" has set. The project starts to call its HTTP targets,
SNS subscriptions and alarm webhooks, except those that its users have paused. First make sure
that no other cluster serves the project.`
	return cmd
}

func (s *session) changeProjectState(project, operation string) error {
	path, _, err := s.find(projectsPath, "project", project)
	if err != nil {
		return err
	}
	return showView(s, http.MethodPost, path+operation, nil, projectDetails.describe)
}

// state returns "active", or the reasons why the project is not.
func (p projectDetails) state() string {
	var words []string
	switch {
	case p.Move == tenancy.MoveDone:
		words = append(words, "frozen (moved)")
	case p.Move != "":
		words = append(words, "frozen ("+string(p.Move)+" move)")
	case p.Frozen:
		words = append(words, "frozen")
	}
	if p.Held {
		words = append(words, "held")
	}
	return cmp.Or(strings.Join(words, ", "), "active")
}
