package cli

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"dms/facade/api"
	"dms/facade/client"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"

	"github.com/spf13/cobra"
)

const (
	pageSize     = 100
	pollInterval = 500 * time.Millisecond
)

func newMessage() *cobra.Command {
	return Family("message", "Send, browse, consume and redrive messages",
		newSend(), newList(), newShowMessage(), newTail(), newConsume(), newRedrive(),
		newMatch(), newCauses(), newCancel(), newSkip(), newDeadLetter(),
		newMessageImport(), newMessageExport(),
		newSettle("ack", "Acknowledge messages by receipt handle", "success"),
		newSettle("fail", "Requeue messages and count a failed attempt", "fail"),
		newSettle("release", "Requeue messages without counting a failed attempt", "release"))
}

func row(m api.Peeked) []string {
	return []string{number(m.Sequence), moment(m.Sent), preview(m.Body)}
}

func preview(raw json.RawMessage) string {
	body := []rune(bodyOf(raw))
	if len(body) > 100 {
		body = append(body[:100], '…')
	}
	return string(body)
}

// listedMessage has a sequence only if it is the queue's, as other commands need. Dead letters and delayed messages have their own.
type listedMessage struct {
	Sequence     uint64 `json:"sequence,omitempty"`
	DeadSequence uint64 `json:"dead_letter_sequence,omitempty"`
	messageFormat
	Failures int `json:"failures,omitempty"`
}

// list returns the result and the table for messages of the source.
func (o source) list(queue string, messages []api.Peeked) ([]listedMessage, [][]string) {
	all, table := []listedMessage{}, [][]string{{"SEQUENCE", "SENT", "BODY"}}
	hasFailures := slices.ContainsFunc(messages, func(m api.Peeked) bool { return m.Failures > 0 })
	if hasFailures {
		table[0] = slices.Insert(table[0], 2, "FAILED ATTEMPTS")
	} else if o.delayed {
		table[0] = []string{"ID", "SENT", "DUE", "BODY"}
	} else if o.dead {
		table[0] = append(table[0], "REASON")
	}
	for _, m := range messages {
		listed, cells := listedMessage{Sequence: m.Sequence, messageFormat: format[messageFormat](m), Failures: m.Failures}, row(m)
		if hasFailures {
			cells = slices.Insert(cells, 2, number(m.Failures))
		} else if o.delayed {
			listed.Sequence, cells = 0, []string{m.ID, cells[1], moment(m.Due), cells[2]}
		} else if o.dead {
			listed.Sequence, listed.DeadSequence = m.QueueSequence(queue), m.Sequence
			cells = append(cells, api.Value(m.Dead).Reason)
			cells[0] = "-" // a migrated dead letter has never been in this queue
			if listed.Sequence > 0 {
				cells[0] = number(listed.Sequence)
			}
		}
		all, table = append(all, listed), append(table, cells)
	}
	return all, table
}

// source selects which messages of a queue to browse or purge.
type source struct {
	group         string
	dead, delayed bool
}

func (o *source) flags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&o.group, "group", "", "only this group's backlog or, with --dead, its dead letters")
	cmd.Flags().BoolVar(&o.dead, "dead", false, "only dead letters, also in dead-letter queues")
	cmd.Flags().BoolVar(&o.delayed, "delayed", false, "only delayed messages")
}

func (o source) name() string {
	switch {
	case o.dead:
		return "dead_letters"
	case o.delayed:
		return "delayed"
	case o.group != "":
		return "backlog"
	}
	return "queue"
}

func (o source) resolve(s *session, queue string) (queueID string, g api.Group, err error) {
	if o.delayed && (o.dead || o.group != "") {
		return "", g, Usage("--delayed cannot be combined with --dead or --group")
	}
	if o.group != "" {
		return s.group(queue, o.group)
	}
	q, err := s.queue(queue)
	if delay := sqsqueue.Attributes(q.SQS).Seconds(sqsqueue.DelaySeconds); o.delayed && q.Mode == string(domain.FIFO) && delay > 0 {
		fmt.Fprintf(s.cmd.ErrOrStderr(), "dms: messages that wait for this FIFO queue's own delay of %s are already in the queue, and --delayed leaves them out\n", durationText(delay))
	}
	return q.ID, g, err
}

func searchFlags(cmd *cobra.Command, search *client.Search) {
	cmd.Flags().StringSliceVar(&search.MessageTags, "tag", nil, "only messages with this tag; repeatable")
	cmd.Flags().StringVar(&search.GroupKey, "group-key", "", "only messages with this group key (SQS message group ID)")
	causeFlag(cmd, &search.Cause)
	cmd.Flags().StringVar(&search.Text, "text", "", "only messages whose body contains this text")
	cmd.Flags().StringVar(&search.Filter, "filter", "", "only messages that match this CEL expression, such as 'body.total > 100'")
}

// numbering makes the sequence in a filter mean the one that lists show. Other filters do not need the parameter.
func numbering(filter string) string {
	if strings.Contains(filter, "sequence") {
		return api.NumberingOfQueue
	}
	return ""
}

// chosenIDs are the values of --id.
type chosenIDs []string

func (ids *chosenIDs) flag(cmd *cobra.Command) {
	cmd.Flags().StringSliceVar((*[]string)(ids), "id", nil, "only the dead letters with this message `ID`; repeatable")
}

func (ids chosenIDs) field() (field api.Nullable[[]string]) {
	if len(ids) > 0 {
		field = api.Set([]string(ids))
	}
	return field
}

// unmatched returns the IDs for which a dry run counts no dead letter. A total cannot tell, because one ID can select a dead letter in
// each group. A single ID needs no dry run, and is left to check.
func (ids chosenIDs) unmatched(count func(one chosenIDs) (int64, error)) (missing []string, _ error) {
	if len(ids) < 2 {
		return nil, nil
	}
	for _, id := range ids {
		n, err := count(chosenIDs{id})
		if err != nil {
			return nil, err
		}
		if n == 0 {
			missing = append(missing, id)
		}
	}
	return missing, nil
}

// check returns an error if an ID has selected nothing. missing is the result of unmatched.
func (ids chosenIDs) check(found int64, missing []string) error {
	distinct := make(map[string]bool)
	for _, id := range ids {
		distinct[strings.ToLower(id)] = true
	}
	if len(missing) == 0 && found >= int64(len(distinct)) {
		return nil
	}
	others := "the others are"
	if len(missing) > 0 {
		others = "the messages with these IDs (" + strings.Join(missing, ", ") + ") are"
	}
	return fmt.Errorf("%s selected only %s; %s not dead letters here, or are in flight", Counted(len(distinct), "ID"), Counted(found, "dead letter"), others)
}

func newList() *cobra.Command {
	p := client.Peek{Newest: true}
	var from source
	var limit int
	cmd := call("list QUEUE", "List messages, newest first, without consuming them", func(s *session, args []string) error {
		switch {
		case limit < 1:
			return Usage("--limit must be at least 1")
		case p.Search.Cause != "" && !from.dead:
			return Usage("--cause requires --dead")
		}
		q, g, err := from.resolve(s, args[0])
		if err != nil {
			return err
		}
		p.Source, p.Group, p.Limit = from.name(), g.ID, min(limit, pageSize)
		p.Numbering = numbering(p.Search.Filter)
		var all []api.Peeked
		for m, err := range s.search(q, p) {
			if err != nil {
				return err
			}
			if all = append(all, m); len(all) >= limit {
				break
			}
		}
		return s.Show(from.list(q, all))
	}, "dms message list orders --text refund", "dms message list orders --dead -o json")
	cmd.Long = `List messages, newest first, without consuming them. The table shows the first 100
characters of each body; JSON and YAML output is complete. A dead letter has the
sequence that it has or had in QUEUE, and a delayed message gets one when it is due.
That is also the sequence in --filter, here and in a purge or redrive.

For an SQS queue, or with --group, the table also shows the attempts that have
failed or timed out, if a listed message has any.`
	cmd.Flags().IntVar(&limit, "limit", 20, "maximum number of messages")
	from.flags(cmd)
	searchFlags(cmd, &p.Search)
	return cmd
}
