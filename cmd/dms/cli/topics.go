package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"dms/facade/api"
	"dms/facade/client"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
	"dms/mapping/policy"

	"github.com/spf13/cobra"
)

func newTopic() *cobra.Command {
	var prefix string
	list := call("list", "List the topics of the project by name", func(s *session, _ []string) error {
		topics, err := s.Topics(s.cmd.Context())
		if err != nil {
			return err
		}
		topics = withPrefix(topics, prefix)
		table := [][]string{{"NAME", "MODE", "MESSAGES", "GROUPS", "CREATED"}}
		for _, t := range topics {
			table = append(table, []string{t.Name, t.Mode, number(t.Messages), number(t.Groups), moment(time.UnixMilli(t.CreatedMillis))})
		}
		return s.Show(format[[]queueFormat](topics), table)
	}, "dms topic list")
	list.Flags().StringVar(&prefix, "prefix", "", "list only the names that start with this `text`")
	show := call("show TOPIC", "Show a topic's settings", onTopic(func(s *session, t api.Queue, _ []string) error {
		return s.showQueue(t.ID)
	}), "dms topic show events")
	remove := call("delete TOPIC", "Delete a topic with its subscriptions", onTopic(func(s *session, t api.Queue, _ []string) error {
		t.Name = domain.TopicPrefix + t.Name
		return s.deleteQueue("/topics/", t)
	}), "dms topic delete events")
	Destructive(remove)
	cmd := Family("topic", "Manage topics and subscriptions, and publish messages", list, show, newCreateTopic(), newSubscribe(),
		newSubscriptions(), newSharedTopics(), newTopicFilter(), newTopicTest(), newPublish(), newUnsubscribe(), newShareTopic(), newUnshareTopic(), remove)
	cmd.Long = `Manage topics and subscriptions, and publish messages. SNS clients see the same topics.
The queue, group and message commands accept a topic as topic:NAME, and a subscription's
endpoint as the name of a group.`
	return cmd
}

func newCreateTopic() *cobra.Command {
	var fifo bool
	cmd := call("create NAME", "Create a topic", func(s *session, args []string) error {
		name := args[0]
		if s.changed("fifo") && fifo != strings.HasSuffix(name, sqsqueue.FIFO) {
			return Usage(fmt.Sprintf("the name of a FIFO topic must end in %q, and that of a standard topic must not", sqsqueue.FIFO))
		}
		t, err := s.CreateTopic(s.cmd.Context(), api.NewAWSQueue{Name: name})
		if e, ok := errors.AsType[*client.Error](err); ok && e.Code == "DMS.10240017" { // the name is taken
			return errors.New(e.Message)
		}
		if err != nil {
			return err
		}
		return s.Show(t, [][]string{{t.ID}})
	}, "dms topic create events", "dms topic create payments.fifo --fifo")
	cmd.Flags().BoolVar(&fifo, "fifo", false, `preserve message order within each group key; implied by a name that ends in ".fifo"`)
	return cmd
}

func (s *session) topic(name string) (api.Queue, error) {
	var list api.TopicList
	if err := s.Call(s.cmd.Context(), http.MethodGet, "/topics?name="+url.QueryEscape(strings.TrimPrefix(name, domain.TopicPrefix)), nil, &list); err != nil {
		return api.Queue{}, err
	}
	if t, ok := byIDOrName(list.Topics, strings.TrimPrefix(name, domain.TopicPrefix), func(t api.Queue) (string, string) { return t.ID, t.Name }); ok {
		return t, nil
	}
	return api.Queue{}, fmt.Errorf("topic %q not found", name)
}

// onTopic runs a command whose first argument is a topic. run gets the other arguments.
func onTopic(run func(s *session, topic api.Queue, args []string) error) func(*session, []string) error {
	return func(s *session, args []string) error {
		t, err := s.topic(args[0])
		if err != nil {
			return err
		}
		return run(s, t, args[1:])
	}
}

func newPublish() *cobra.Command {
	var message messageFlags
	var schedule scheduleFlags
	var subject, key string
	cmd := call("publish TOPIC BODY", "Publish a message and print its ID", func(s *session, args []string) error {
		find := s.topic
		if _, name, ok := policy.ParseARN(args[0]); ok && !strings.HasPrefix(name, domain.TopicPrefix) {
			return Usage(`the ARN is that of a queue; use "dms message send"`)
		} else if isARN(args[0]) {
			find = s.queueOrARN
		}
		t, err := find(args[0])
		if err != nil {
			return err
		}
		m, err := message.parse(s, args[1])
		switch {
		case err != nil:
			return err
		case m.Body == "":
			return Usage("BODY must not be empty")
		case t.Mode == string(domain.FIFO) && m.GroupKey == "":
			return Usage("a FIFO topic requires --group-key")
		case Plain(subject) != subject:
			return Usage("--subject must be printable text")
		case subject != "":
			m.Attributes["AWS.Subject"] = subject
		}
		if err := schedule.apply(s, m); err != nil {
			return err
		}
		ctx := context.WithoutCancel(s.cmd.Context()) // so that the result is known
		ctx = deduplicate(ctx, t, m, key)
		sent, err := s.Send(ctx, t.ID, *m)
		switch {
		case err != nil:
			return err
		case len(sent) != 1:
			return fmt.Errorf("the response has %s", Counted(len(sent), "result"))
		case sent[0].State != 0:
			return errors.New(api.Value(sent[0].Error))
		case t.Groups == 0 && !isARN(t.ID):
			s.cmd.PrintErrf("warning: topic %q has no subscriptions, so the message is not delivered\n", t.Name)
		}
		return s.Show(object{"id": sent[0].ID}, [][]string{{sent[0].ID}})
	}, `dms topic publish events '{"order": 42}' -a region=eu --number total=200`)
	cmd.Long = `Publish a message and print its ID. "dms message show topic:TOPIC ID" then shows its
outcome in each subscription. The BODY "-" is all of standard input. To publish many
messages, use "dms message send topic:TOPIC". TOPIC can be the ARN of a topic that
another project shares.`
	message.addTo(cmd)
	schedule.addTo(cmd)
	cmd.Flags().StringVar(&subject, "subject", "", "Subject of the SNS envelope")
	cmd.Flags().StringVar(&key, "dedup-id", "", dedupUsage)
	allowEmpty(cmd, "subject")
	return cmd
}
