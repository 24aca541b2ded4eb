package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"dms/facade/api"
	"dms/facade/client"
	"dms/mapping/domain"

	"github.com/spf13/cobra"
)

type session struct {
	*client.Client
	Printer
	cmd     *cobra.Command
	profile profile
	token   func(context.Context) (string, error)
}

func call(use, short string, run func(s *session, args []string) error, examples ...string) *cobra.Command {
	cmd := Command(use, short, func(cmd *cobra.Command, args []string) error {
		s, err := open(cmd)
		if err != nil {
			return err
		}
		return run(s, args)
	}, examples...)
	UsesGlobal(cmd, "profile", "project", "ca", "output")
	if !strings.HasSuffix(use, " FILE") {
		cmd.ValidArgsFunction = func(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
			return complete(cmd, strings.Fields(use)[1:], args), cobra.ShellCompDirectiveNoFileComp
		}
	}
	return cmd
}

// open selects the service. It connects only if it must look up the project.
func open(cmd *cobra.Command) (_ *session, err error) {
	s := &session{cmd: cmd}
	if s.Printer, err = NewPrinter(cmd); err != nil {
		return nil, err
	}
	var project string
	if s.profile, project, err = choose(cmd); err != nil {
		return nil, err
	}
	c, err := s.profile.httpClient()
	if err != nil {
		return nil, err
	}
	s.token = s.profile.tokenSource(c)
	if s.profile.Project, err = s.resolveProject(c, project); err != nil {
		return nil, err
	}
	s.Client, err = client.New(client.Options{Endpoint: s.profile.Endpoint, Project: s.profile.Project, Token: s.token, HTTP: c})
	return s, err
}

func (s *session) changed(flag string) bool { return s.cmd.Flags().Changed(flag) }

var errNoChange = Usage("nothing to update: set at least one flag")

// byIDOrName prefers an ID, because a name can look like one, and its owner still has its own ID.
func byIDOrName[T any](all []T, wanted string, keys func(T) (id, name string)) (found T, ok bool) {
	for _, one := range all {
		if id, name := keys(one); id == wanted {
			return one, true
		} else if name == wanted {
			found, ok = one, true
		}
	}
	return found, ok
}

func (s *session) queue(name string) (api.Queue, error) {
	queues, err := s.QueuesNamed(s.cmd.Context(), name)
	if err != nil {
		return api.Queue{}, err
	}
	if q, ok := byIDOrName(queues, name, func(q api.Queue) (string, string) { return q.ID, q.Name }); ok {
		return q, nil
	}
	topic := domain.TopicPrefix + name
	if queues, _ = s.QueuesNamed(s.cmd.Context(), topic); slices.ContainsFunc(queues, func(q api.Queue) bool { return q.Name == topic }) {
		return api.Queue{}, fmt.Errorf("queue %q not found; for the topic, write %q", name, topic)
	}
	return api.Queue{}, fmt.Errorf("queue %q not found", name)
}

func (s *session) group(queue, name string) (string, api.Group, error) {
	q, err := s.queue(queue)
	if err != nil {
		return "", api.Group{}, err
	}
	groups, err := s.Groups(s.cmd.Context(), q.ID)
	if err != nil {
		return "", api.Group{}, err
	}
	g, found, err := findGroup(groups, name)
	if err == nil && !found {
		err = fmt.Errorf("consumer group %q not found in queue %q", name, queue)
	}
	return q.ID, g, err
}

// onQueue runs a command whose first argument is a queue. run gets all arguments.
func onQueue(run func(s *session, q api.Queue, args []string) error) func(*session, []string) error {
	return func(s *session, args []string) error {
		q, err := s.queue(args[0])
		if err != nil {
			return err
		}
		return run(s, q, args)
	}
}

// onGroup runs a command whose first arguments are a queue and one of its groups. run gets the queue's ID and all arguments.
func onGroup(run func(s *session, queue string, g api.Group, args []string) error) func(*session, []string) error {
	return func(s *session, args []string) error {
		q, g, err := s.group(args[0], args[1])
		if err != nil {
			return err
		}
		return run(s, q, g, args)
	}
}

// ifChanged returns nil unless the flag is on the command line.
func ifChanged[T any](s *session, flag string, value T) *T {
	if s.changed(flag) {
		return &value
	}
	return nil
}

// selector returns a field that is absent if it is empty.
func selector(value string) api.Nullable[string] {
	return api.Nullable[string]{Given: value != "", Value: api.UnlessZero(value)}
}
