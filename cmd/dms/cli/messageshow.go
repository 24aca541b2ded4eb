package cli

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"dms/facade/api"
	"dms/mapping/domain"

	"github.com/spf13/cobra"
)

func newShowMessage() *cobra.Command {
	var raw bool
	cmd := call("show QUEUE MESSAGE", "Show a message and its outcome in each group", func(s *session, args []string) error {
		sequence, notNumber := strconv.ParseUint(args[1], 10, 64)
		id, notID := domain.ParseMessageID(strings.ToLower(args[1]))
		if notNumber != nil && notID != nil {
			return Usage(`MESSAGE must be a message ID, or a sequence number from "dms message list"`)
		}
		if raw && s.format != "table" {
			return errRawFormat
		}
		q, err := s.queue(args[0])
		switch {
		case err != nil:
			return err
		case !raw && s.format == "table" && isTerminal(s.out):
			return s.explainMessage(q, string(id), sequence)
		case notID == nil:
			return s.showLocation(q.ID, string(id), raw)
		case !raw:
			return s.showResponse(http.MethodGet, "/queues/"+q.ID+"/messages/"+number(sequence), nil)
		}
		h, err := s.Message(s.cmd.Context(), q.ID, sequence)
		if err != nil {
			return err
		}
		return s.showRaw(h.Message.Body, "")
	}, "dms message show orders 019a8c2e-5b1a-7c3e-9f00-1a2b3c4d5e6f", "dms message show orders 42", "dms message show orders 42 --raw > order.json")
	cmd.Long = `Show a message and its outcome in each group.

MESSAGE is a sequence number, or the ID that a REST, SQS or SNS send returned. An ID
also finds delayed, recently consumed, dead-lettered and redriven messages. To follow
a copy or a dead letter into another queue, pass that queue and the ID shown.

A terminal gets a table, with the reason why a filter rejects the message. A pipe gets
the API's fields as YAML, without that reason; "dms message match --id" prints it.

The command fails if the message is not found.`
	cmd.Flags().BoolVar(&raw, "raw", false, "print only the body, byte for byte")
	return cmd
}

// locate searches until it finds the message or has searched everything. It returns the last response.
func (s *session) locate(queue, id string, query url.Values) (found api.Location, response json.RawMessage, err error) {
	for {
		path := strings.TrimSuffix("/queues/"+queue+"/messages/by-id/"+id+"?"+query.Encode(), "?")
		if err := s.Call(s.cmd.Context(), http.MethodGet, path, nil, &response); err != nil {
			return found, nil, err
		}
		found = api.Location{}
		if err := json.Unmarshal(response, &found); err != nil || found.Next == "" {
			return found, response, err
		}
		query.Set("cursor", found.Next)
	}
}

// notFound returns an error if the lookup has not found the message.
func notFound(found api.Location, id string) error {
	if found.Status != string(domain.PresenceUnknown) {
		return nil
	}
	return fmt.Errorf("message %s was not found: it has expired, was consumed or purged, or was sent to another queue", id)
}

// explainMessage prints the table of the message with an ID or, if that is empty, with a sequence.
func (s *session) explainMessage(q api.Queue, id string, sequence uint64) (err error) {
	var found api.Location
	if id != "" {
		found, _, err = s.locate(q.ID, id, url.Values{"explain": {"true"}})
	} else {
		found.Sequence = sequence
		err = s.Call(s.cmd.Context(), http.MethodGet, "/queues/"+q.ID+"/messages/"+number(sequence)+"?explain=true", nil, &found)
	}
	if err := cmp.Or(err, notFound(found, id)); err != nil {
		return err
	}
	return s.showMessageTable(q, found)
}

// showLocation prints the server's response, or only the body.
func (s *session) showLocation(queue, id string, raw bool) error {
	found, response, err := s.locate(queue, id, url.Values{})
	if err != nil {
		return err
	}
	missing := notFound(found, id)
	switch {
	case !raw:
		return errors.Join(s.showDetails(response), missing)
	case missing != nil:
		return missing
	case found.Message == nil:
		return errors.New(`the message's body is not available: it is not stored, or the credential may not inspect the queue that has it`)
	}
	return s.showRaw(found.Message.Body, "")
}

func causeFlag(cmd *cobra.Command, cause *string) {
	cmd.Flags().StringVar(cause, "cause", "", `only dead letters with this cause, as shown by "dms message causes"`)
}

func newCauses() *cobra.Command {
	return call("causes QUEUE [GROUP]", "Count the dead letters of a queue, a group or a dead-letter queue by cause", onDeadLetters(func(s *session, q, group string) error {
		var found struct {
			Causes   []record `json:"causes"`
			Counted  int64    `json:"counted"`
			Other    int64    `json:"other"`
			Complete bool     `json:"complete"`
		}
		if err := s.Call(s.cmd.Context(), http.MethodGet, strings.TrimSuffix("/queues/"+q+"/dead-letter-causes?group_id="+group, "?group_id="), nil, &found); err != nil {
			return err
		}
		if !found.Complete {
			s.cmd.PrintErrf("warning: only the oldest %d dead letters were counted\n", found.Counted)
		}
		table := tableOf(found.Causes, "count", "cause")
		if found.Other > 0 {
			table = append(table, []string{number(found.Other), "(other causes)"})
		}
		return s.Show(found, table)
	}), "dms message causes orders billing", "dms message causes orders-dlq")
}

func newBlocked() *cobra.Command {
	return call("blocked QUEUE GROUP", "List the group keys that a failing message blocks", onGroup(func(s *session, q string, g api.Group, _ []string) error {
		var found struct {
			Total       int      `json:"total"`
			Keys        []record `json:"keys"`
			LastFailure record   `json:"last_failure"`
		}
		if err := s.Call(s.cmd.Context(), http.MethodGet, "/queues/"+q+"/groups/"+g.ID+"/blocked-keys", nil, &found); err != nil {
			return err
		}
		if found.Total > len(found.Keys) {
			s.cmd.PrintErrf("warning: showing %d of %d blocked keys\n", len(found.Keys), found.Total)
		}
		return s.Show(found, tableOf(found.Keys, "group_key", "sequence", "failures", "messages_behind", "next_attempt", "last_error"))
	}), "dms group blocked orders billing")
}
