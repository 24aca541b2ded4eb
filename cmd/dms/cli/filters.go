package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"iter"
	"net/url"
	"strings"

	"dms/facade/api"
	"dms/facade/client"
	"dms/mapping/domain"

	"github.com/spf13/cobra"
)

type messageFlags struct {
	message             client.Message
	attributes, numbers []string
	isJSON              bool
}

func (m *messageFlags) addTo(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringArrayVarP(&m.attributes, "attribute", "a", nil, "text attribute as `name=value`; repeatable")
	f.StringArrayVar(&m.numbers, "number", nil, "Number attribute as `name=value`; repeatable")
	f.StringSliceVar(&m.message.MessageTags, "tag", nil, "message tag; repeatable")
	f.StringVar(&m.message.GroupKey, "group-key", "", "group key")
	f.BoolVar(&m.isJSON, "json", false, "treat the body as JSON instead of text")
}

type matchFlags struct {
	messageFlags
	test     api.FilterTest
	policy   string
	sequence uint64
	group    string
	id       string
}

func newMatch() *cobra.Command {
	var flags matchFlags
	cmd := call("match QUEUE [BODY]", "Test whether a filter matches a message", flags.run,
		`dms message match orders '{"total": 200}' --filter 'body.total * 1.2 >= 100'`,
		`dms message match topic:events hello --number count=3 --policy '{"count": [{"numeric": [">", 5]}]}'`,
		`dms message match orders --sequence 42 --group eu`,
		`dms message match topic:events --id 019a8c2e-5b1a-7c3e-9f00-1a2b3c4d5e6f --group orders-eu`)
	cmd.Long = `Test whether a CEL filter, an SNS filter policy or a group's own filter matches a
message, and show why not. Nothing is sent or consumed. The message is BODY (- for
standard input), or a stored message with --id or --sequence, which needs the inspect or
consume permission.`
	f := cmd.Flags()
	f.StringVar(&flags.test.Filter, "filter", "", "test this CEL `expression`")
	f.StringVar(&flags.policy, "policy", "", "test this SNS filter `policy`")
	f.StringVar(&flags.test.PolicyScope, "policy-scope", "", "`scope` of the policy: MessageAttributes (default) or MessageBody")
	f.StringVar(&flags.group, "group", "", "test the filter or subscription of this `group`")
	f.Uint64Var(&flags.sequence, "sequence", 0, "test the stored message with this sequence `number`")
	f.StringVar(&flags.id, "id", "", "test the stored message with this `ID`")
	flags.addTo(cmd)
	return cmd
}

func (f *matchFlags) run(s *session, args []string) (err error) {
	switch given := f.test.Filter + f.policy + f.group; {
	case given == "" || given != cmp.Or(f.test.Filter, f.policy, f.group):
		return Usage("set exactly one of --filter, --policy and --group")
	case f.test.PolicyScope != "" && f.policy == "":
		return Usage("--policy-scope requires --policy")
	case (len(args) > 1) == (f.sequence != 0 || f.id != ""), f.sequence != 0 && f.id != "":
		return Usage("give either BODY or --sequence or --id")
	case len(args) > 1:
		f.test.Message, err = f.request(s, args[1])
	case len(f.attributes)+len(f.numbers)+len(f.message.MessageTags)+len(f.message.GroupKey) > 0, f.isJSON:
		return Usage("--id or --sequence cannot be combined with flags that describe a message")
	}
	if err != nil {
		return err
	}
	f.test.Sequence = api.UnlessZero(f.sequence)
	q, err := s.queue(args[0])
	if err == nil && f.group != "" {
		var g api.Group
		_, g, err = s.group(args[0], f.group)
		f.test.Group = g.ID
	}
	if err == nil && f.id != "" {
		err = f.findMessage(s, q.ID)
	}
	if err != nil {
		return err
	}
	return s.showFilterTest(q.ID, f.test, f.policy)
}

// findMessage resolves --id. Unlike a filter test, a lookup can search the whole queue.
func (f *matchFlags) findMessage(s *session, queue string) error {
	id, err := domain.ParseMessageID(strings.ToLower(f.id))
	if err != nil {
		return Usage("--id must be the ID that a send returned")
	}
	found, _, err := s.locate(queue, string(id), url.Values{})
	if f.test.Sequence = api.UnlessZero(found.Sequence); found.Sequence == 0 {
		f.test.MessageID = new(string(id))
	}
	return cmp.Or(err, notFound(found, f.id))
}

func (s *session) showFilterTest(queue string, test api.FilterTest, policy string) error {
	test.Policy, _ = json.Marshal(policy) // a string can be encoded
	result, err := s.TestFilter(s.cmd.Context(), queue, test)
	if err != nil {
		return err
	}
	line := strings.ReplaceAll(result.Result, "_", " ")
	if result.Result == "error" {
		line += " (a group would receive the message)"
	} else if result.Unconfirmed {
		line = outcomeWord(domain.OutcomeSkipped)
	}
	return s.Show(result, [][]string{{strings.TrimSuffix(line+": "+result.Reason, ": ")}})
}

// request is parse for a filter test.
func (m *messageFlags) request(s *session, body string) (*api.NewMessage, error) {
	parsed, err := m.parse(s, body)
	if err != nil {
		return nil, err
	}
	message, err := parsed.Request()
	return &message, err
}

// parse returns the message with a body. For "-", the body is all of standard input.
func (m *messageFlags) parse(s *session, body string) (_ *client.Message, err error) {
	if body == "-" {
		if body, err = ReadStdin(s.cmd); err != nil {
			return nil, fmt.Errorf("standard input: %w", err)
		}
	}
	if err := checkText(body+m.message.GroupKey, false); err != nil {
		return nil, Usage("BODY or --group-key: " + err.Error())
	}
	if m.message.Body = body; m.isJSON {
		if !json.Valid([]byte(body)) {
			return nil, Usage("BODY is not valid JSON")
		}
		m.message.Body = json.RawMessage(body)
	}
	if m.message.Attributes, err = parseAttributes(m.attributes); err != nil {
		return nil, err
	}
	numbers, err := parsePairs("--number", m.numbers)
	if err != nil {
		return nil, err
	}
	dataTypes := make(map[string]string)
	for name, value := range numbers {
		var n json.Number
		if json.Unmarshal([]byte(value), &n) != nil || n.String() != value {
			return nil, Usage(fmt.Sprintf("--number %q must have the form name=number", name+"="+value))
		}
		if _, given := m.message.Attributes[name]; given {
			return nil, Usage(fmt.Sprintf("attribute %q is given by both --attribute and --number", name))
		}
		m.message.Attributes[name], dataTypes[name] = value, "Number"
		m.message.Attributes["AWS.Types"] = dataTypes
	}
	return &m.message, nil
}

// search yields the messages of all pages. It then warns of those on which the filter failed.
func (s *session) search(queue string, p client.Peek) iter.Seq2[api.Peeked, error] {
	return func(yield func(api.Peeked, error) bool) {
		var failed api.FilterErrors
		defer func() { s.warnFilterErrors(failed) }()
		for more := true; more; more = p.Cursor != "" {
			page, err := s.Peek(s.cmd.Context(), queue, p)
			if err != nil {
				yield(api.Peeked{}, err)
				return
			}
			failed = api.FilterErrors{Count: failed.Count + page.FilterErrors.Count, First: cmp.Or(failed.First, page.FilterErrors.First)}
			for _, m := range page.Messages {
				if !yield(m, nil) {
					return
				}
			}
			p.Cursor = page.Next
		}
	}
}

func (s *session) warnFilterErrors(failed api.FilterErrors) {
	if failed.Count > 0 {
		s.cmd.PrintErrf("warning: the filter failed on %d of the messages, and did not select them; the first was %q\n", failed.Count, failed.First)
	}
}

// filterErrorsCell counts the messages that a group received because its filter failed, and gives the last failure if it is known.
func filterErrorsCell(g api.Group) (cell string) {
	if g.Outcomes != nil {
		cell = number(g.Outcomes.FilterErrors)
	}
	if last := g.LastFilterError; last != nil {
		cell += fmt.Sprintf(" (%s %s)", moment(last.At), last.Reason)
	}
	return cell
}
