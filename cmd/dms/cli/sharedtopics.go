package cli

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"dms/facade/api"

	"github.com/spf13/cobra"
)

// Commands name the topics and queues of other projects by their ARNs.

func isARN(text string) bool { return strings.HasPrefix(text, "arn:") }

// onAnyTopic is onTopic, but passes the ARN of another project's topic to shared.
func onAnyTopic(own func(*session, api.Queue, []string) error, shared func(s *session, arn string, args []string) error) func(*session, []string) error {
	return func(s *session, args []string) error {
		if isARN(args[0]) {
			return shared(s, args[0], args[1:])
		}
		return onTopic(own)(s, args)
	}
}

// queueNameOrARN returns the name of one of the project's queues, or an ARN as it is.
func (s *session) queueNameOrARN(text string) (string, error) {
	if isARN(text) {
		return text, nil
	}
	q, err := s.queue(text)
	return q.Name, err
}

func sharedTopicsPath(q api.Queue) string { return "/queues/" + q.ID + "/shared-topics" }

func (s *session) sharedTopics(q api.Queue) (list api.SharedTopicList, err error) {
	return list, s.Call(s.cmd.Context(), http.MethodGet, sharedTopicsPath(q), nil, &list)
}

func (o *subscribeFlags) subscribeShared(s *session, arn string, _ []string) error {
	if o.queue == "" || slices.ContainsFunc([]string{"url", "sns", "secret-file", "authorization-file", "filter"}, s.changed) {
		return Usage("a topic of another project requires --queue, and accepts no options of URLs")
	}
	q, err := s.queue(o.queue)
	if err != nil {
		return err
	}
	change, err := o.attributes(s)
	if err == nil {
		err = s.Call(s.cmd.Context(), http.MethodPut, sharedTopicsPath(q)+"/"+url.PathEscape(arn), change, nil)
	}
	if err != nil {
		return err
	}
	var result api.PolicyResult
	parts := strings.Split(arn, ":") // the server has accepted it
	test := api.PolicyTest{Action: "SendMessage", Account: parts[4], Source: "topic:" + parts[5]}
	if s.Call(s.cmd.Context(), http.MethodPost, "/queues/"+q.ID+"/policy-test", test, &result) == nil && result.Denied {
		s.cmd.PrintErrln(Plain(fmt.Sprintf(`warning: messages wait until the policy of queue %q allows the topic; run "dms queue share %[1]s %s"`, q.Name, arn)))
	}
	return s.Show(object{"topic": arn, "endpoint": q.Name}, [][]string{{"subscribed " + q.Name + " to " + arn}})
}

func unsubscribeShared(s *session, arn string, args []string) error {
	q, err := s.queue(args[0])
	if err != nil {
		return err
	}
	list, err := s.sharedTopics(q)
	if err != nil {
		return err
	}
	accountAndName := func(arn string) []string { return strings.Split(arn, ":")[min(4, strings.Count(arn, ":")):] }
	i := slices.IndexFunc(list.Topics, func(t api.SharedTopic) bool { return slices.Equal(accountAndName(t.ARN), accountAndName(arn)) })
	if i < 0 {
		return fmt.Errorf("queue %q is not subscribed to %s", q.Name, arn)
	}
	d := newDeletion("the subscription of queue %q to %s with a backlog of %s", q.Name, arn, Counted(list.Topics[i].Backlog, "message"))
	return s.delete(sharedTopicsPath(q)+"/"+url.PathEscape(arn), d)
}

func newSharedTopics() *cobra.Command {
	return call("shared QUEUE", "List a queue's subscriptions to topics of other projects", onQueue(func(s *session, q api.Queue, _ []string) error {
		list, err := s.sharedTopics(q)
		if err != nil {
			return err
		}
		table := [][]string{{"TOPIC", "STATE", "BACKLOG", "DEAD-LETTERED", "DISCARDED", "FILTER", "ERROR"}}
		for _, t := range list.Topics {
			status, state := api.Value(t.Status), "ok"
			switch {
			case t.Unavailable:
				table = append(table, []string{t.ARN, "unavailable", "-", "-", "-", "-", "-"})
				continue
			case t.Paused:
				state = "paused"
			case t.Revoked, t.Suspended:
				state = "suspended"
			case status.Failing:
				state = "failing"
			}
			if !status.Failing && status.LastSuccess.After(status.LastErrorAt) {
				status.LastError = ""
			}
			table = append(table, []string{
				t.ARN, state, number(t.Backlog), number(status.DeadLettered), number(status.Discarded),
				cmp.Or(t.Attributes["FilterPolicy"], "-"), cmp.Or(status.LastError, "-"),
			})
		}
		return s.Show(list.Topics, table)
	}), "dms topic shared analytics")
}
