package cli

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"dms/facade/api"
	"dms/facade/client"
	"dms/mapping/domain"
	"dms/tenancy/base/tick"

	"github.com/spf13/cobra"
)

// shownCharacters limits a body or a list of attributes in the table.
const shownCharacters = 200

func (s *session) showMessageTable(q api.Queue, found api.Location) error {
	groups, err := s.Groups(s.cmd.Context(), q.ID)
	if err != nil {
		return err
	}
	if err := s.Show(nil, messageRows(found)); err != nil || len(found.Groups) == 0 {
		return err
	}
	table := [][]string{{}, {"GROUP", "OUTCOME", "DETAILS"}}
	if strings.HasPrefix(q.Name, domain.TopicPrefix) {
		table[1][0] = "SUBSCRIPTION"
	}
	for _, h := range found.Groups {
		name := h.Name
		if i := slices.IndexFunc(groups, func(g api.Group) bool { return g.ID == h.Group }); i >= 0 {
			name = groupLabel(groups[i], groups)
		}
		outcome := progressWord(h.Outcome, h.State)
		if found.Status == string(domain.PresenceDelayed) {
			outcome = "delayed"
		}
		table = append(table, []string{name, outcome, cmp.Or(outcomeDetails(h), "-")})
	}
	return s.Show(nil, table)
}

func messageRows(found api.Location) (rows view) {
	add := rows.add
	m := api.Value(found.Message)
	add("ID", m.ID)
	if found.Sequence > 0 {
		add("Sequence", number(found.Sequence))
	}
	add("Sent", moment(m.Sent))
	if d := m.Dead; d != nil {
		add("First received", moment(d.FirstReceived))
		add("Dead-lettered", moment(d.Died))
		add("Source queue", d.QueueName)
		add("Source group", cmp.Or(d.GroupName, d.Group))
		add("Attempts", number(d.Failures))
		add("Reason", d.Reason)
	}
	add("Due", moment(found.Due))
	add("Group key", m.GroupKey)
	add("Tags", strings.Join(m.MessageTags, ", "))
	var attributes []string
	for _, name := range slices.Sorted(maps.Keys(m.Attributes)) {
		if !strings.HasPrefix(name, "AWS.") { // data types and other bookkeeping
			attributes = append(attributes, name+"="+bodyOf(m.Attributes[name]))
		}
	}
	add("Attributes", abridged(strings.Join(attributes, ", "), "-o yaml"))
	switch {
	case found.Message != nil:
		add("Body", abridged(bodyOf(m.Body), "--raw"))
	case found.Status == string(domain.PresenceCancelled):
		add("Body", "(cancelled before it was due)")
	case found.Status == string(domain.PresenceGone):
		add("Body", `(no longer stored, or needs the "inspect" permission)`)
	default:
		add("Body", `(needs the "inspect" permission on the queue that has the message)`)
	}
	return rows
}

// abridged cuts a long text, and names the flag that shows all of it.
func abridged(text, flag string) string {
	if start := fmt.Sprintf("%.*s", shownCharacters, text); start != text {
		return start + "... (" + flag + " shows all)"
	}
	return text
}

// outcomeDetails says why the message has its outcome, and where it went.
func outcomeDetails(h api.GroupHistory) string {
	var parts []string
	add := func(text string) {
		if text != "" {
			parts = append(parts, text)
		}
	}
	add(h.Reason)
	if h.Failures > 0 {
		add(Counted(h.Failures, "failed attempt"))
	}
	if add(h.LastError); h.Dead != nil {
		add(h.Dead.Reason)
	}
	if !h.Until.IsZero() {
		add("until " + moment(h.Until))
	}
	if h.Redriven != nil {
		add("after a redrive: " + progressWord(h.Redriven.Outcome, h.Redriven.State))
	}
	for _, to := range []*api.MessageRef{h.Copy, h.DeadLetterCopy} {
		switch {
		case to == nil:
		case to.Confirmed:
			add(fmt.Sprintf("in queue %s as %s", to.Name, to.ID))
		default:
			add("search for this ID in queue " + to.Name)
		}
	}
	return strings.Join(parts, "; ")
}

func newTail() *cobra.Command {
	var search client.Search
	cmd := call("tail QUEUE", "Watch new messages without consuming them", func(s *session, args []string) error {
		ctx := s.cmd.Context()
		q, err := s.queue(args[0])
		if err != nil {
			return err
		}
		newest, err := s.Peek(ctx, q.ID, client.Peek{Newest: true, Limit: 1, LastSequence: true})
		if err != nil {
			return err
		}
		t := tail{s: s, last: api.Value(newest.LastSequence), searches: search.Filter+search.Text != ""}
		if len(newest.Messages) > 0 {
			t.last = max(t.last, newest.Messages[0].Sequence)
		}
		request := client.Peek{Limit: pageSize, LastSequence: true, Search: search}
		for {
			if request.Cursor == "" {
				request.FromSequence = t.last + 1
			}
			page, err := s.Peek(ctx, q.ID, request)
			if ctx.Err() != nil {
				return nil // Ctrl-C
			}
			if err == nil {
				err = t.show(page)
			}
			if err != nil {
				return err
			}
			if t.searches { // a page without a match has a cursor if the search is unfinished
				request.Cursor = page.Next
			}
			if len(page.Messages) == 0 && request.Cursor == "" && !tick.Sleep(ctx, pollInterval) {
				return nil
			}
		}
	}, "dms message tail orders", `dms message tail orders --filter 'attributes.region == "eu"'`)
	cmd.Long = `Watch new messages without consuming them.

Topics and SQS queues delete messages once they are consumed. The command reports on
standard error how many were deleted before it could show them, except with
--filter or --text.`
	cmd.Flags().StringVar(&search.Filter, "filter", "", "only messages that match this CEL `expression`")
	cmd.Flags().StringVar(&search.Text, "text", "", "only messages whose body contains this text")
	return cmd
}

// tail accounts for every sequence of a queue: it shows the message or reports it as missed.
type tail struct {
	s        *session
	last     uint64
	searches bool // so a gap may be a message that does not match
}

func (t *tail) show(page api.Page) error {
	for _, m := range page.Messages {
		t.missedThrough(m.Sequence - 1)
		t.last = m.Sequence
		if err := t.s.showNext(format[messageFormat](m), row(m)); err != nil {
			return err
		}
	}
	t.s.warnFilterErrors(page.FilterErrors)
	if page.Next == "" {
		t.missedThrough(api.Value(page.LastSequence))
	}
	return nil
}

func (t *tail) missedThrough(seq uint64) {
	switch {
	case seq <= t.last:
		return
	case t.searches:
	case seq == t.last+1:
		fmt.Fprintf(t.s.cmd.ErrOrStderr(), "dms: 1 message was deleted before it could be shown (sequence %d)\n", seq)
	default:
		fmt.Fprintf(t.s.cmd.ErrOrStderr(), "dms: %d messages were deleted before they could be shown (sequences %d to %d)\n", seq-t.last, t.last+1, seq)
	}
	t.last = seq
}
