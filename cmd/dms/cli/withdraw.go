package cli

import (
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"dms/facade/api"
	"dms/mapping/domain"

	"github.com/spf13/cobra"
)

const messageArgument = `MESSAGE is an ID, or a sequence number from "dms message list" or "dms group blocked"`

func newSkip() *cobra.Command {
	cmd := call("skip QUEUE GROUP MESSAGE", "Remove one message from a group's backlog", func(s *session, args []string) error {
		return s.withdraw(args, "Skip", "skipped", nil)
	}, "dms message skip orders billing 42")
	cmd.Long = cmd.Short + ".\n" + messageArgument + "."
	Destructive(cmd)
	return cmd
}

func newCancel() *cobra.Command {
	cmd := call("cancel QUEUE ID", "Cancel a delayed message", func(s *session, args []string) error {
		q, err := s.queueOrARN(args[0])
		if err != nil {
			return err
		}
		if err := s.Call(s.cmd.Context(), http.MethodDelete, "/queues/"+q.ID+"/delayed/"+url.PathEscape(args[1]), nil, nil); err != nil {
			return err
		}
		return s.Show(object{"id": args[1], "outcome": domain.OutcomeCancelled}, [][]string{{"cancelled message " + args[1]}})
	}, "dms message cancel reminders 019a8c2e-5b1a-8000-9f2d-c1a2b3c4d5e6")
	cmd.Long = `Cancel a delayed message, so that it is never delivered. The command fails if the
message is already due, and can be repeated for 24 hours.`
	return cmd
}

func newDeadLetter() *cobra.Command {
	var reason string
	cmd := call("dead-letter QUEUE GROUP MESSAGE", "Dead-letter one message of a group's backlog", func(s *session, args []string) error {
		return s.withdraw(args, "Dead-letter", "dead-lettered", api.Withdrawal{Reason: reason})
	}, "dms message dead-letter orders billing 42 --reason 'invalid address'")
	cmd.Long = cmd.Short + ".\n" + messageArgument + "."
	cmd.Flags().StringVar(&reason, "reason", "", "reason to record instead of the last failure's")
	allowEmpty(cmd, "reason")
	Destructive(cmd)
	return cmd
}

// withdraw removes a message from a group's backlog, and says which. verb is also the name of the operation.
func (s *session) withdraw(args []string, verb, done string, body any) error {
	q, g, err := s.group(args[0], args[1])
	if err != nil {
		return err
	}
	m, err := s.identify(q, args[2])
	if err != nil {
		return err
	}
	what := fmt.Sprintf("message %d for group %q of queue %q", m.Sequence, args[1], args[0])
	if m.Body != nil {
		what += fmt.Sprintf(" (ID %s, sent %s, body %q)", m.ID, moment(m.Sent), preview(m.Body))
	}
	if err := s.confirm("%s %s", verb, what); err != nil {
		return err
	}
	path := "/queues/" + q + "/groups/" + g.ID + "/messages/" + number(m.Sequence) + "/" + strings.ToLower(verb)
	if err := s.Call(s.cmd.Context(), http.MethodPost, path, body, nil); err != nil {
		return err
	}
	return s.Show(object{"sequence": m.Sequence, "id": m.ID}, [][]string{{done + " " + what}})
}

// identify finds a message by ID or sequence. It omits the body if the caller may not read it, or only a redriven copy is left.
func (s *session) identify(queue, message string) (api.Peeked, error) {
	if sequence, err := strconv.ParseUint(message, 10, 64); err == nil {
		h, err := s.Message(s.cmd.Context(), queue, sequence)
		if hasStatus(err, http.StatusForbidden) || hasStatus(err, http.StatusNotFound) {
			return api.Peeked{MessageInfo: api.MessageInfo{Sequence: sequence}}, nil
		}
		return h.Message, err
	}
	id, err := domain.ParseMessageID(strings.ToLower(message))
	if err != nil {
		return api.Peeked{}, Usage(messageArgument)
	}
	found, _, err := s.locate(queue, string(id), url.Values{})
	m := api.Peeked{MessageInfo: api.MessageInfo{ID: string(id)}}
	switch {
	case err != nil:
		return m, err
	case found.Status == string(domain.PresenceDelayed):
		return m, fmt.Errorf("message %s is delayed, and enters the backlog only when it is due; use \"dms message cancel\"", id)
	case found.Sequence == 0:
		return m, fmt.Errorf("message %s is not in the queue", id)
	case found.Message != nil:
		m = *found.Message
	}
	m.Sequence = found.Sequence
	return m, nil
}
