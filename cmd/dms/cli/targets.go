package cli

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"dms/facade/api"

	"github.com/spf13/cobra"
)

type routingFlags struct {
	filter, target string
	http           httpTargetFlags
	delivery       deliveryFlags
}

func (f *routingFlags) addTo(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.filter, "filter", "", "skip messages that do not match this CEL `expression`; empty for no filter")
	cmd.Flags().StringVar(&f.target, "target", "", "deliver the messages to this `queue` instead of to consumers")
	allowEmpty(cmd, "filter")
	f.http.addTo(cmd)
	f.delivery.addTo(cmd)
}

func (f *routingFlags) routing(s *session) (r api.GroupChange, _ error) {
	var target api.TargetChange
	delivery, err := f.delivery.change(s.cmd)
	if err == nil {
		err = f.http.applyTo(s.cmd, &target)
	}
	if err == nil && s.changed("target") {
		var q api.Queue
		q, err = s.queue(f.target)
		target.QueueID = &q.ID
	}
	if r.Filter, r.Target = ifChanged(s, "filter", f.filter), api.UnlessZero(target); delivery != (api.DeliveryChange{}) {
		r.Delivery = api.Set(delivery)
	}
	return r, err
}

func newGroupUpdate() *cobra.Command {
	var flags routingFlags
	var removeAuthorization bool
	cmd := call("update QUEUE GROUP", "Change a group's filter, target or delivery policy", func(s *session, args []string) error {
		r, err := flags.routing(s)
		if err != nil {
			return err
		}
		if removeAuthorization {
			if r.Target = cmp.Or(r.Target, new(api.TargetChange)); r.Target.Authorization != nil {
				return Usage("--remove-authorization cannot be combined with --authorization-file")
			}
			r.Target.Authorization = new("")
		}
		if r == (api.GroupChange{}) {
			return Usage("nothing to update: set --filter, --target, --target-url, or a delivery flag such as --rate")
		}
		q, g, err := s.group(args[0], args[1])
		if err != nil {
			return err
		}
		keepRetryBound(r.Delivery.OrZero(), g)
		return s.UpdateGroup(s.cmd.Context(), q, g.ID, r)
	}, `dms group update orders eu --filter 'attributes.region == "eu"'`,
		"dms group update orders billing --rate 50 --max-in-flight 20 --retry-min 1s --retry-max 10m")
	flags.addTo(cmd)
	cmd.Flags().BoolVar(&removeAuthorization, "remove-authorization", false, "stop sending an Authorization header to the target")
	return cmd
}

func newGroupTargets() *cobra.Command {
	return call("targets QUEUE", "List the filters and targets of a queue's groups", onQueue(func(s *session, q api.Queue, _ []string) error {
		groups, err := s.GroupsWithOutcomes(s.cmd.Context(), q.ID)
		if err != nil {
			return err
		}
		routed := []groupFormat{}
		table := [][]string{{"NAME", "FILTER", "TARGET", "PAUSED", "DELIVERED", "FILTERED OUT", "DEAD-LETTERED", "DISCARDED", "LAST SUCCESS", "LAST ERROR", "FILTER ERRORS"}}
		for _, g := range groups {
			if g.Filter != "" || g.Target != nil {
				routed, table = append(routed, formatGroup(g)), append(table, append(routingRow(g, groups), filterErrorsCell(g)))
			}
		}
		return s.showWithNotes(routed, table, targetNotes(groups))
	}), "dms group targets orders", "dms group targets topic:events")
}

// targetNotes describes the effective settings of each HTTP target and, after a failure, its URL and last response.
func targetNotes(groups []api.Group) (notes []string) {
	for _, g := range groups {
		if g.Target == nil || g.Target.Effective == nil {
			continue
		}
		var limits []string
		for _, l := range limitsOf(g) {
			limits = append(limits, l.String())
		}
		if g.Target.Timeout > 0 {
			limits = append(limits, fmt.Sprintf("timeout %ds", g.Target.Timeout))
		}
		notes = append(notes, groupLabel(g, groups)+": "+strings.Join(limits, ", "))
		if g.Target.URL != "" && api.Value(g.Target.Status).LastError != "" {
			notes = append(notes, "  url: "+g.Target.URL)
		}
		notes = append(notes, responseNote(g.Target)...)
	}
	return notes
}

// responseNote returns the indented line with a target's last response, if there is one.
func responseNote(t *api.GroupTarget) []string {
	switch s := api.Value(t.Status); {
	case s.LastResponse != "":
		return []string{"  last response: " + s.LastResponse}
	case s.ResponseWithheld:
		return []string{"  last response: not shown for internal addresses; an operator can set targets.show_responses"}
	}
	return nil
}

func routingRow(g api.Group, all []api.Group) []string {
	t, a := g.Target, accountOf(g)
	if t == nil {
		return []string{g.Name, g.Filter, "", "", "", outcomeCell(a, a.Filtered), "", "", "", ""}
	}
	success := moment(api.Value(t.Status).LastSuccess)
	if success == "" && api.Value(a.Acknowledged) > 0 { // the coordinator has restarted since
		success = "unknown"
	}
	return []string{
		groupLabel(g, all), filterOf(g), cmp.Or(t.Host, t.QueueName), strconv.FormatBool(g.DeliveryState == "paused"),
		outcomeCell(a, a.Acknowledged), outcomeCell(a, a.Filtered), outcomeCell(a, a.DeadLettered), outcomeCell(a, a.Discarded), success, lastFailure(t),
	}
}

// accountOf returns a group's outcomes. As in the metrics, a redriven message counts again.
func accountOf(g api.Group) (a api.Account) {
	if g.Outcomes != nil {
		return addAccounts(g.Outcomes.Account, g.Outcomes.Redriven)
	}
	return a
}

func lastFailure(t *api.GroupTarget) string {
	switch s := api.Value(t.Status); {
	case s.NeedsSecret:
		return "the target needs a secret; set it with --secret-file"
	case s.NeedsAuthorization:
		return "the target needs its Authorization value; set it with --authorization-file"
	case s.LastError != "":
		return moment(s.LastErrorAt) + " " + s.LastError
	}
	return ""
}

const authorizationUsage = "send the value in this `file`, such as \"Bearer TOKEN\", as the Authorization header; - reads standard input"

// httpTargetFlags set the HTTP target of a group. Secrets are read from files, because other users can see a command line.
type httpTargetFlags struct {
	url, secretFile, authorizationFile string
	maxAttempts                        int
	timeout                            time.Duration
	raw                                bool
}

func (f *httpTargetFlags) addTo(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.url, "target-url", "", "POST the messages to this `URL` instead of delivering them to consumers")
	cmd.Flags().StringVar(&f.secretFile, "secret-file", "", "sign the requests with the secret in this `file`; - reads standard input")
	cmd.Flags().StringVar(&f.authorizationFile, "authorization-file", "", authorizationUsage)
	cmd.Flags().DurationVar(&f.timeout, "target-timeout", 0, "fail a request after this `duration` (initially 15s)")
	cmd.Flags().BoolVar(&f.raw, "raw", false, "POST only the body of each message, without its attributes")
	cmd.Flags().IntVar(&f.maxAttempts, "max-attempts", 0, "dead-letter a message after this `number` of failed requests (initially 20)")
}

func (f *httpTargetFlags) applyTo(cmd *cobra.Command, t *api.TargetChange) error {
	given := cmd.Flags().Changed
	switch {
	case given("target-url") && given("target"):
		return Usage("--target cannot be combined with --target-url")
	case given("max-attempts") && f.maxAttempts < 1:
		return Usage("--max-attempts must be at least 1")
	case given("target-timeout") && (f.timeout < time.Second || f.timeout%time.Second != 0):
		return Usage("--target-timeout must be whole seconds, such as 30s")
	}
	if given("raw") {
		t.Raw = &f.raw
	}
	t.URL, t.Timeout, t.MaxAttempts = api.UnlessZero(f.url), api.UnlessZero(int(f.timeout/time.Second)), api.UnlessZero(f.maxAttempts)
	return readTargetSecrets(cmd, f.secretFile, f.authorizationFile, t)
}

// readTargetSecrets reads the files of --secret-file and --authorization-file, if they are given.
func readTargetSecrets(cmd *cobra.Command, secretFile, authorizationFile string, t *api.TargetChange) (err error) {
	given := cmd.Flags().Changed
	if secretFile == "-" && authorizationFile == "-" {
		return Usage("only one of --secret-file and --authorization-file can read standard input")
	}
	if given("secret-file") {
		t.Secret = new(string)
		*t.Secret, err = readSecretFile(cmd, "secret-file", secretFile)
	}
	if err == nil && given("authorization-file") {
		t.Authorization = new(string)
		*t.Authorization, err = readSecretFile(cmd, "authorization-file", authorizationFile)
	}
	return err
}
