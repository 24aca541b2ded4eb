package cli

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"dms/facade/api"

	"github.com/spf13/cobra"
)

func newQueue() *cobra.Command {
	var prefix string
	list := call("list", "List the queues of the project by name", func(s *session, _ []string) error {
		queues, err := s.Queues(s.cmd.Context())
		if err != nil {
			return err
		}
		queues = withPrefix(queues, prefix)
		table := [][]string{{"NAME", "MODE", "MESSAGES", "GROUPS", "RETENTION", "CREATED"}}
		for _, q := range queues {
			table = append(table, []string{q.Name, q.Mode, number(q.Messages), number(q.Groups), durationText(q.Retention()), moment(time.UnixMilli(q.CreatedMillis))})
		}
		return s.Show(format[[]queueFormat](queues), table)
	}, "dms queue list", "dms queue list --prefix payments")
	list.Flags().StringVar(&prefix, "prefix", "", "list only the names that start with this `text`")
	remove := call("delete QUEUE", "Delete a queue with its messages and groups", onQueue(func(s *session, q api.Queue, _ []string) error {
		return s.deleteQueue("/queues/", q)
	}), "dms queue delete orders")
	Destructive(remove)
	show := call("show QUEUE", "Show a queue's settings", onQueue(func(s *session, q api.Queue, _ []string) error {
		return s.showQueue(q.ID)
	}), "dms queue show orders")
	return Family("queue", "Manage queues", list, show, newCreateQueue(), newUpdateQueue(), newQueueTag(), newShareQueue(), newUnshareQueue(), newPurge(), remove)
}

// withPrefix returns the queues whose names have a prefix, sorted by name. Only a prefix with "topic:" selects such names.
func withPrefix(all []api.Queue, prefix string) []api.Queue {
	slices.SortFunc(all, func(a, b api.Queue) int { return strings.Compare(a.Name, b.Name) })
	return slices.DeleteFunc(all, func(q api.Queue) bool {
		rest, ok := strings.CutPrefix(q.Name, strings.TrimSuffix(prefix, "*"))
		return !ok || strings.Contains(rest, ":")
	})
}

func newQueueTag() *cobra.Command {
	list := call("list QUEUE", "List a queue's tags", onQueue(func(s *session, q api.Queue, _ []string) error {
		return s.showList("/queue/"+q.ID+"/tags", "tags", "key", "value")
	}), "dms queue tag list orders")
	return Family("tag", "Manage queue tags", list,
		call("set QUEUE KEY=VALUE...", "Add or replace queue tags", changeTags("create"), "dms queue tag set orders team=shop"),
		call("delete QUEUE KEY...", "Delete queue tags", changeTags("delete"), "dms queue tag delete orders team"))
}

func changeTags(action string) func(*session, []string) error {
	return onQueue(func(s *session, q api.Queue, args []string) error {
		if action == "create" {
			if _, err := parsePairs("tag", args[1:]); err != nil {
				return err
			}
		}
		var tags []api.Tag
		for _, arg := range args[1:] {
			tag := api.Tag{Key: arg}
			if key, value, ok := strings.Cut(arg, "="); ok {
				tag = api.Tag{Key: key, Value: &value}
			}
			tags = append(tags, tag)
		}
		return s.showResponse(http.MethodPost, "/queue/"+q.ID+"/tags/action", api.TagAction{Action: action, Tags: tags})
	})
}
