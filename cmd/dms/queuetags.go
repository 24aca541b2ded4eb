package main

import (
	"net/http"
	"strings"

	"github.com/spf13/cobra"
)

func newQueueTag() *cobra.Command {
	list := call("list QUEUE", "List a queue's tags", func(s *session, args []string) error {
		q, err := s.queue(args[0])
		if err != nil {
			return err
		}
		return s.showList("/queue/"+q.ID+"/tags", "tags", "key", "value")
	}, "dms queue tag list orders")
	return family("tag", "Manage queue tags", list,
		call("set QUEUE KEY=VALUE...", "Add or replace queue tags", changeTags("create"), "dms queue tag set orders team=shop"),
		call("delete QUEUE KEY...", "Delete queue tags", changeTags("delete"), "dms queue tag delete orders team"))
}

func changeTags(action string) func(*session, []string) error {
	return func(s *session, args []string) error {
		q, err := s.queue(args[0])
		if err != nil {
			return err
		}
		var tags []object
		for _, arg := range args[1:] {
			tag := object{"key": arg}
			if key, value, ok := strings.Cut(arg, "="); ok {
				tag = object{"key": key, "value": value}
			}
			tags = append(tags, tag)
		}
		return s.showResponse(http.MethodPost, "/queue/"+q.ID+"/tags/action", object{"action": action, "tags": tags})
	}
}
