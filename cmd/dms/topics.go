package main

import (
	"fmt"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"dms/facade/client"
	"dms/mapping/dms"

	"github.com/spf13/cobra"
)

func newTopic() *cobra.Command {
	list := call("list", "List the topics of the project", func(s *session, _ []string) error {
		topics, err := s.topics()
		if err != nil {
			return err
		}
		table := [][]string{{"NAME", "MODE", "MESSAGES", "GROUPS", "CREATED"}}
		for _, t := range topics {
			table = append(table, []string{t.Name, t.Mode, number(t.Messages), number(t.Groups), moment(time.UnixMilli(t.CreatedMillis))})
		}
		return s.show(topics, table)
	}, "dms topic list")
	show := call("show TOPIC", "Show a topic's settings", onTopic(func(s *session, t client.Queue) error {
		return s.showResponse(http.MethodGet, "/queues/"+t.ID, nil)
	}), "dms topic show events")
	subscriptions := call("subscriptions TOPIC", "List a topic's subscriptions", onTopic(listSubscriptions), "dms topic subscriptions events")
	remove := call("delete TOPIC", "Delete a topic with its subscriptions", onTopic(func(s *session, t client.Queue) error {
		if err := s.confirm("Delete topic %q with its subscriptions and undelivered messages", t.Name); err != nil {
			return err
		}
		return s.DeleteQueue(s.cmd.Context(), t.ID)
	}), "dms topic delete events")
	destructive(remove)
	cmd := family("topic", "Inspect and delete SNS topics", list, show, subscriptions, remove)
	cmd.Long = `Inspect and delete SNS topics. Create them with an SNS client or "dms apply".
The queue, group and message commands accept a topic as topic:NAME.`
	return cmd
}

// topics returns the queues that are topics, under their SNS names.
func (s *session) topics() ([]client.Queue, error) {
	queues, err := s.Queues(s.cmd.Context())
	topics := []client.Queue{}
	for _, q := range queues {
		if name, ok := strings.CutPrefix(q.Name, dms.TopicPrefix); ok {
			q.Name = name
			topics = append(topics, q)
		}
	}
	return topics, err
}

// onTopic runs a command whose argument is the name or ID of a topic.
func onTopic(run func(*session, client.Queue) error) func(*session, []string) error {
	return func(s *session, args []string) error {
		topics, err := s.topics()
		if err != nil {
			return err
		}
		for _, t := range topics {
			if t.Name == strings.TrimPrefix(args[0], dms.TopicPrefix) || t.ID == args[0] {
				return run(s, t)
			}
		}
		return fmt.Errorf("topic %q not found", args[0])
	}
}

func listSubscriptions(s *session, topic client.Queue) error {
	groups, err := s.records("/queues/"+topic.ID+"/groups", url.Values{}, "groups", math.MaxInt)
	if err != nil {
		return err
	}
	groups = slices.DeleteFunc(groups, func(g record) bool { return cell(g, "target.subscription.Endpoint") == "" })
	table := tableOf(groups, "target.queue_name", "name", "available_messages", "target.paused",
		"target.subscription.RawMessageDelivery", "target.subscription.FilterPolicy", "target.status.last_error")
	table[0] = []string{"QUEUE", "GROUP", "WAITING", "PAUSED", "RAW", "FILTER POLICY", "LAST ERROR"}
	return s.show(groups, table)
}
