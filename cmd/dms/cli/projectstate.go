package cli

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"dms/facade/api"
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
		return s.changeProjectState(args[0], "/unfreeze?force="+strconv.FormatBool(force))
	}, "dms project unfreeze shop")
	cmd.Long = `Reopen a frozen project. This also abandons an interrupted move that has not handed the
project over. The source of a finished move and the copy of an unfinished one need --force,
because the project could then be active in two clusters.`
	cmd.Flags().BoolVar(&force, "force", false, "unfreeze even if another cluster may serve the project")
	return cmd
}

func newActivate() *cobra.Command {
	var all bool
	cmd := call("activate [PROJECT]", "Let a held project call its endpoints", func(s *session, args []string) error {
		switch {
		case all == (len(args) == 1):
			return Usage("expected either PROJECT or --all")
		case all:
			return s.activateAll()
		}
		return s.changeProjectState(args[0], "/activate")
	}, "dms project activate shop", "dms project activate --all")
	cmd.Long = `End the hold that "dms restore --hold" or tenants.start_held has set. The project starts to
call its HTTP targets, SNS subscriptions and alarm webhooks, except those that its users have
paused. First make sure that no other cluster serves the project. A frozen project stays frozen.`
	cmd.Flags().BoolVar(&all, "all", false, "activate all held projects, except those that are moving or have moved away")
	return cmd
}

type heldProject struct {
	ID   string `json:"id"`
	Name string `json:"name"`

	move tenancy.MoveState
}

func (p heldProject) String() string { return cmp.Or(p.Name, p.ID) }

func (s *session) heldProjects() ([]heldProject, error) {
	projects, err := decodeRecords[api.Project](s.records(projectsPath, url.Values{}, "projects", math.MaxInt))
	if err != nil {
		return nil, err
	}
	held := []heldProject{}
	for _, p := range projects {
		if p.Held {
			held = append(held, heldProject{string(p.ID), p.Name, p.Move})
		}
	}
	return held, nil
}

// activateAll continues after a failure. It skips both copies of a move, because another cluster may serve the project.
func (s *session) activateAll() error {
	ctx := s.cmd.Context()
	held, err := s.heldProjects()
	if hasStatus(err, http.StatusTooManyRequests) || hasStatus(err, http.StatusServiceUnavailable) { // a wrong address fails at once
		held, err = retryTransient(ctx, s.heldProjects)
	}
	if err != nil {
		return err
	}
	if len(held) == 0 {
		s.cmd.PrintErrln("no project is held")
		return s.Show(held, nil)
	}
	activated, table := []record{}, [][]string{{"ID", "NAME", "STATE"}}
	var failed error
	for _, p := range held {
		if p.move == tenancy.MoveDone {
			s.cmd.PrintErrf("project %s stays held: it has moved to another cluster\n", Plain(p.String()))
			continue
		} else if p.move != "" {
			failed = errors.Join(failed, fmt.Errorf(`project %s stays held: its move is unfinished; repeat "dms project move"`, p))
			continue
		}
		r, err := retryTransient(ctx, func() (r record, err error) {
			err = s.Call(ctx, http.MethodPost, projectsPath+"/"+p.ID+"/activate", nil, &r)
			return r, err
		})
		details, err := decodeRecords[api.Project]([]record{r}, err)
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("activate project %s: %w", p, err))
			continue
		}
		activated, table = append(activated, r), append(table, []string{p.ID, p.Name, stateOf(details[0])})
	}
	return errors.Join(s.Show(activated, table), failed)
}

func (s *session) changeProjectState(project, operation string) error {
	path, _, err := s.find(projectsPath, "project", project)
	if err != nil {
		return err
	}
	return showView(s, http.MethodPost, path+operation, nil, describeProject)
}

// stateOf returns "active", or the reasons why the project is not.
func stateOf(p api.Project) string {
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
