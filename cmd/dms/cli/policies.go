package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"dms/facade/api"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
	"dms/mapping/policy"

	"github.com/spf13/cobra"
)

func newPolicy() *cobra.Command {
	show := call("show QUEUE", "Print an access policy", onQueue(func(s *session, q api.Queue, _ []string) error {
		if err := s.Call(s.cmd.Context(), http.MethodGet, "/queues/"+q.ID, nil, &q); err != nil { // a list omits what the policy hides
			return err
		}
		if policyOf(q) == "" {
			return fmt.Errorf("%s has no policy", queueLabel(q.Name))
		}
		if s.format == "table" {
			s.format = "json"
		}
		return s.Show(json.RawMessage(policyOf(q)), nil)
	}), "dms policy show orders > policy.json", "dms policy show topic:events -o yaml")
	set := call("set QUEUE FILE", "Replace an access policy with a JSON or YAML file, or - for standard input", onQueue(func(s *session, q api.Queue, args []string) error {
		text, err := ReadDefinitions(s.cmd, args[1])
		if err != nil {
			return err
		}
		document, err := parsePolicyFile(string(text))
		if err != nil {
			return Usage(fmt.Sprintf("file %s is not an access policy, so nothing was changed: %v", args[1], err))
		}
		return s.setPolicy(q, document)
	}), "dms policy set orders policy.json")
	remove := call("delete QUEUE", "Remove an access policy", onQueue(func(s *session, q api.Queue, _ []string) error {
		return s.setPolicy(q, "")
	}), "dms policy delete orders")
	cmd := Family("policy", "Manage and test the access policies of queues and topics", newListPolicies(), show, set, remove, newTestPolicy())
	cmd.Long = `Manage and test the access policies of queues and topics. For a topic, QUEUE is "topic:NAME".`
	return cmd
}

func policyOf(q api.Queue) string { return cmp.Or(q.SQS[sqsqueue.Policy], q.SNS[sqsqueue.Policy]) }

func (s *session) setPolicy(q api.Queue, text string) error {
	path := "/queues/" + q.ID + "/sqs-attributes"
	if strings.HasPrefix(q.Name, domain.TopicPrefix) {
		path = "/topics/" + q.ID
	}
	var changed api.Queue
	err := s.Call(s.cmd.Context(), http.MethodPatch, path, api.AttributesChange{Attributes: map[string]string{sqsqueue.Policy: text}}, &changed)
	s.printWarnings(changed.Warnings)
	s.reportSuspensions(changed)
	return err
}

// reportSuspensions prints the subscriptions that a change of the queue's policy has suspended or resumed.
func (s *session) reportSuspensions(changed api.Queue) {
	for _, change := range changed.Suspensions {
		s.cmd.PrintErrln(Plain(queueLabel(changed.Name) + ": " + change.String()))
	}
}

// PolicyEffects describes what a stored policy denies and grants, and which of its statements have no effect. reported are the grants
// according to the server, for a source without its bookkeeping.
func PolicyEffects(source policy.Source, reported ...api.PolicyGrant) []string {
	source.Account = cmp.Or(source.Account, sqsqueue.Account(string(source.Project)))
	p := policy.Compile(source)
	effects := slices.Concat(p.Restrictions(), p.Ineffective())
	for _, g := range p.Grants() {
		active := slices.ContainsFunc(reported, func(r api.PolicyGrant) bool { return r.Account == g.Account && r.Active })
		effects = append(effects, g.Describe(active || g.Project != ""))
	}
	return effects
}

func newListPolicies() *cobra.Command {
	cmd := call("list", "List what the project's access policies deny and grant", func(s *session, _ []string) error {
		var list api.QueueList
		if err := s.Call(s.cmd.Context(), http.MethodGet, "/queues?include_sqs=true", nil, &list); err != nil {
			return err
		}
		type listed struct {
			Name    string   `json:"name"`
			Effects []string `json:"effects"`
		}
		all, table := []listed{}, [][]string{{"NAME", "EFFECT"}}
		slices.SortFunc(list.Queues, func(a, b api.Queue) int { return cmp.Compare(a.Name, b.Name) })
		for _, q := range list.Queues {
			arn := strings.Split(q.ARN, ":")
			if policyOf(q) == "" || len(arn) < 6 {
				continue
			}
			effects := PolicyEffects(policy.Source{Account: arn[4], Name: q.Name, Text: policyOf(q)}, q.Grants...)
			all = append(all, listed{q.Name, append([]string{}, effects...)})
			if len(effects) == 0 {
				effects = []string{"denies nothing"}
			}
			for _, effect := range effects {
				table = append(table, []string{q.Name, effect})
			}
		}
		return s.Show(all, table)
	}, "dms policy list")
	cmd.Long = `List the queues and topics that have an access policy, with what it denies, what it
grants to other projects, and the statements that have no effect. The command evaluates
the policies itself, so you can run it before you upgrade the nodes.`
	return cmd
}

func newTestPolicy() *cobra.Command {
	var test api.PolicyTest
	var secure bool
	cmd := call("test QUEUE ACTION", "Show which statement denies a request", onQueue(func(s *session, q api.Queue, args []string) error {
		test.Action, test.Secure = args[1], ifChanged(s, "secure-transport", secure)
		var result api.PolicyResult
		if err := s.Call(s.cmd.Context(), http.MethodPost, "/queues/"+q.ID+"/policy-test", test, &result); err != nil {
			return err
		}
		table := [][]string{{"STATEMENT", "EFFECT", "APPLIES", "REASON"}}
		for _, st := range result.Statements {
			table = append(table, []string{st.Name, st.Effect, yesNo(st.Applies), cmp.Or(st.Reason, "-")})
		}
		if err := s.Show(result, table); err != nil {
			return err
		}
		if result.Denied && result.Statement == "" {
			return fmt.Errorf("no statement grants %s to %s", result.Action, result.Principal)
		}
		if result.Denied {
			return fmt.Errorf("statement %q denies %s to %s", result.Statement, result.Action, result.Principal)
		}
		if test.Principal != "" && len(test.Roles) == 0 {
			result.Principal += " without any role; pass its roles with --role"
		}
		s.cmd.PrintErrln(Plain(fmt.Sprintf("no statement denies %s to %s", result.Action, result.Principal)))
		return nil
	}), "dms policy test orders ReceiveMessage", "dms policy test orders SendMessage --role producer --source-ip 192.0.2.7",
		"dms policy test orders SendMessage --from topic:events")
	cmd.Long = `Evaluate an access policy for an SQS or SNS action, and show the result of each statement.
By default, the request is your own. Permissions are not considered. The exit status is 1
if the policy denies the request.`
	f := cmd.Flags()
	f.StringVar(&test.Account, "account", "", "test a caller or a topic of the project with this account `number`")
	f.StringVar(&test.Principal, "principal", "", "test this `caller`, an access key ID or PROVIDER/SUBJECT, with the roles of --role")
	f.StringSliceVar(&test.Roles, "role", nil, "test a caller with this `role`; repeatable")
	f.StringVar(&test.Source, "from", "", "test a delivery from this `queue`, or from topic:NAME")
	f.StringVar(&test.SourceIP, "source-ip", "", "test a request from this `address`")
	f.BoolVar(&secure, "secure-transport", false, "test a request with TLS, or with =false one without")
	f.StringVar(&test.Endpoint, "endpoint", "", "for Subscribe: the `URL`, or the name of the queue")
	return cmd
}
