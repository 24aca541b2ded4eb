package cli

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"dms/facade/api"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
	"dms/mapping/policy"

	"github.com/spf13/cobra"
)

func newAccount() *cobra.Command {
	cmd := call("account", "Print the project's account number", func(s *session, _ []string) error {
		var state api.ProjectState
		if err := s.Call(s.cmd.Context(), http.MethodGet, "/state", nil, &state); err != nil {
			return err
		}
		if state.Account == "" {
			return errors.New(`the service does not report the account number before 0.9.0; it is the fifth part of the ARN in "dms queue show"`)
		}
		return s.Show(object{"account": state.Account}, [][]string{{state.Account}})
	}, "dms account")
	cmd.Long = `Print the project's account number. Another project needs it to share a queue or
topic with this one.`
	return cmd
}

// shareable describes the commands that share a queue or a topic.
type shareable struct {
	arguments string
	uses      [2]struct{ name, meaning string }
	find      func(s *session, name string) (api.Queue, error)
}

var (
	shareableQueue = shareable{
		arguments: "QUEUE ACCOUNT|TOPIC_ARN",
		uses:      [2]struct{ name, meaning string }{{sqsqueue.UseSend, "send messages"}, {sqsqueue.UseReceive, "receive and delete messages"}},
		find:      (*session).queue,
	}
	shareableTopic = shareable{
		arguments: "TOPIC ACCOUNT",
		uses:      [2]struct{ name, meaning string }{{sqsqueue.UsePublish, "publish messages"}, {sqsqueue.UseSubscribe, "subscribe its queues"}},
		find: func(s *session, name string) (api.Queue, error) {
			t, err := s.topic(name)
			t.Name = domain.TopicPrefix + t.Name
			return t, err
		},
	}
)

const sharingHelp = `

The command edits the access policy, and keeps the statements that were written by hand.
If Terraform or a definitions file sets the policy, make the change there.`

func newShareQueue() *cobra.Command {
	cmd := shareableQueue.share("Share a queue with another project", "dms queue share orders 111122223333 --send",
		"dms queue share inbox arn:aws:sns:local-1:111122223333:events")
	cmd.Long = `Let the project with an account number send to a queue or receive from it, or let a
topic of another project deliver to it. "dms account" prints a project's number.` + sharingHelp
	return cmd
}

func newShareTopic() *cobra.Command {
	cmd := shareableTopic.share("Share a topic with another project", "dms topic share events 111122223333 --subscribe")
	cmd.Long = `Let the project with an account number publish to a topic or subscribe to it.
"dms account" prints a project's number.` + sharingHelp
	return cmd
}

const unsharingHelp = ` Without a flag, all uses end.
The exit status is 1 if a statement still grants the access.` + sharingHelp

func newUnshareQueue() *cobra.Command {
	cmd := shareableQueue.unshare("Stop sharing a queue with another project", "dms queue unshare orders 111122223333")
	cmd.Long = `Stop sharing a queue with an account or a topic, and delete the queue's subscriptions
to that account's topics with their backlogs.` + unsharingHelp
	return cmd
}

func newUnshareTopic() *cobra.Command {
	cmd := shareableTopic.unshare("Stop sharing a topic with another project", "dms topic unshare events 111122223333")
	cmd.Long = `Stop sharing a topic with an account, and delete the subscriptions of that account's
queues with their backlogs.` + unsharingHelp
	return cmd
}

// request returns the request for an account number or a topic's ARN, with the uses of the flags.
func (k shareable) request(s *session, partner string) (req api.Share, _ error) {
	for _, use := range k.uses {
		if given, _ := s.cmd.Flags().GetBool(use.name); given {
			req.Uses = append(req.Uses, use.name)
		}
	}
	switch {
	case !isARN(partner):
		req.Account = partner
	case len(req.Uses) > 0:
		return req, Usage(fmt.Sprintf("--%s needs an account number, not an ARN", req.Uses[0]))
	default:
		req.TopicARN = partner
	}
	return req, nil
}

// queueOrARN is session.queue for the commands that work on another project's queue. Of an ARN, only the name is known.
func (s *session) queueOrARN(name string) (api.Queue, error) {
	if !isARN(name) {
		return s.queue(name)
	}
	if _, _, ok := policy.ParseARN(name); !ok {
		return api.Queue{}, Usage(fmt.Sprintf("%q is not the ARN of a queue or topic, such as arn:aws:sqs:REGION:ACCOUNT:NAME", name))
	}
	q := api.Queue{ID: name, Name: name}
	if strings.HasSuffix(name, sqsqueue.FIFO) {
		q.Mode = string(domain.FIFO)
	}
	return q, nil
}

// groupOrARN is session.group for the commands that work on another project's queue.
func (s *session) groupOrARN(queue, name string) (string, api.Group, error) {
	if !isARN(queue) {
		return s.group(queue, name)
	}
	q, err := s.queueOrARN(queue)
	var g api.Group
	g.ID, g.Name = name, name
	return q.ID, g, err
}

func (k shareable) share(short string, examples ...string) *cobra.Command {
	cmd := call("share "+k.arguments, short, func(s *session, args []string) error {
		req, err := k.request(s, args[1])
		if err != nil {
			return err
		}
		if req.TopicARN == "" && len(req.Uses) == 0 {
			return Usage(fmt.Sprintf("set --%s, --%s or both", k.uses[0].name, k.uses[1].name))
		}
		q, err := k.find(s, args[0])
		if err != nil {
			return err
		}
		var result api.SharingResult
		if err := s.Call(s.cmd.Context(), http.MethodPost, "/queues/"+q.ID+"/share", req, &result); err != nil {
			return err
		}
		s.printWarnings(result.Warnings)
		line := fmt.Sprintf("%s grants %s to account %s", queueLabel(q.Name), strings.Join(result.Actions, ", "), result.Account)
		if req.TopicARN != "" {
			line = fmt.Sprintf("%s accepts messages from topic %s", queueLabel(q.Name), req.TopicARN)
		}
		return s.Show(result, [][]string{{line}})
	}, examples...)
	for _, use := range k.uses {
		cmd.Flags().Bool(use.name, false, "let the account "+use.meaning)
	}
	return cmd
}

func (k shareable) unshare(short string, examples ...string) *cobra.Command {
	var dryRun bool
	cmd := call("unshare "+k.arguments, short, func(s *session, args []string) error {
		req, err := k.request(s, args[1])
		if err != nil {
			return err
		}
		q, err := k.find(s, args[0])
		if err != nil {
			return err
		}
		return s.unshare(q, req, dryRun)
	}, examples...)
	for _, use := range k.uses {
		cmd.Flags().Bool(use.name, false, "end only the grant to "+use.meaning)
	}
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show what would be removed, and change nothing")
	Destructive(cmd)
	return cmd
}

// unshare previews the change, asks for confirmation, and deletes only the subscriptions of the preview.
func (s *session) unshare(q api.Queue, share api.Share, dryRun bool) error {
	path, req := "/queues/"+q.ID+"/unshare", api.Unshare{Share: share, DryRun: true}
	var preview, result api.SharingResult
	if err := s.Call(s.cmd.Context(), http.MethodPost, path, req, &preview); err != nil {
		return err
	}
	if dryRun || len(preview.Statements)+len(preview.Subscriptions) == 0 {
		return s.reportUnshared(q, preview)
	}
	request := ""
	for _, sub := range preview.Subscriptions {
		req.DeleteSubscriptions = append(req.DeleteSubscriptions, sub.ID)
		request += "  " + Plain("delete "+describeEnded(sub)) + "\n"
	}
	if err := s.confirm("%sStop sharing %s with account %s", request, Plain(queueLabel(q.Name)), preview.Account); err != nil {
		return err
	}
	req.DryRun = false
	if err := s.Call(s.cmd.Context(), http.MethodPost, path, req, &result); err != nil {
		return err
	}
	return s.reportUnshared(q, result)
}

func describeEnded(sub api.EndedSubscription) string {
	return fmt.Sprintf("subscription %s with %s", sub.Name, Counted(sub.Messages, "message"))
}

// reportUnshared prints a result, and returns an error if the account keeps access or a subscription.
func (s *session) reportUnshared(q api.Queue, r api.SharingResult) (incomplete error) {
	removed, deleted := "removed", "deleted "
	if r.DryRun {
		removed, deleted = "would remove", "would delete "
	}
	var table [][]string
	for _, name := range r.Statements {
		table = append(table, []string{fmt.Sprintf("%s statement %q of %s", removed, name, queueLabel(q.Name))})
	}
	for _, sub := range r.Subscriptions {
		if sub.Deleted || r.DryRun {
			table = append(table, []string{deleted + describeEnded(sub)})
		} else {
			incomplete = errors.Join(incomplete, fmt.Errorf("the new %s was kept; repeat the command to delete it", describeEnded(sub)))
		}
	}
	for _, name := range r.Remaining {
		incomplete = errors.Join(incomplete, fmt.Errorf(`statement %q was written by hand, and still grants access to account %s; change it with "dms policy set"`, name, r.Account))
	}
	if table == nil && incomplete == nil {
		table = [][]string{{fmt.Sprintf("%s has no such grant to account %s", queueLabel(q.Name), r.Account)}}
	}
	s.printWarnings(r.Warnings)
	return errors.Join(s.Show(r, table), incomplete)
}

func (s *session) printWarnings(warnings []string) {
	for _, warning := range warnings {
		s.cmd.PrintErrln("warning:", Plain(warning))
	}
}
