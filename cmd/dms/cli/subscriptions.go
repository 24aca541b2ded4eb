package cli

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"math"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"dms/facade/api"

	"github.com/spf13/cobra"
)

// A subscription is a group of a topic that has a target. One with SNS attributes is filtered by a policy, any other by CEL.

// endpointOf names a group after its target: a queue, or a URL. Callers who may not see the URL get its host.
func endpointOf(g api.Group) string {
	if g.Target == nil {
		return g.Name
	}
	return cmp.Or(g.Target.URL, g.Target.QueueName, g.Target.Subscription["Endpoint"], g.Target.Host, g.Name)
}

func isSNS(g api.Group) bool { return g.Target != nil && len(g.Target.Subscription) > 0 }

func isUnconfirmed(g api.Group) bool {
	return isSNS(g) && g.Target.Subscription["PendingConfirmation"] == "true"
}

// groupLabel names a group for people. The name of a subscription is generated, so its endpoint stands for it: the queue,
// or the first of the URL's host, its path and a part of the generated name that tells it from the queue's other groups. The
// query of a URL is never shown, because it often holds a token.
func groupLabel(g api.Group, all []api.Group) string {
	if !isSNS(g) && !isNamedAfterURL(g) {
		return g.Name
	}
	host := func(g api.Group) string { return g.Target.Host }
	path := func(g api.Group) string {
		withoutQuery, _, _ := strings.Cut(endpointOf(g), "?")
		return withoutQuery
	}
	if host(g) == "" && g.Target.QueueName != "" {
		return g.Target.QueueName
	}
	for _, label := range []func(api.Group) string{host, path} {
		shares := func(other api.Group) bool {
			return other.ID != g.ID && other.Target != nil && label(other) == label(g)
		}
		if host(g) != "" && !slices.ContainsFunc(all, shares) {
			return label(g)
		}
	}
	if !isSNS(g) {
		return g.Name
	}
	return fmt.Sprintf("%s#%.8s", cmp.Or(host(g), "subscription"), strings.TrimPrefix(g.Name, "sns-"))
}

// findGroup selects a group by its name or ID, or else by its target or its label.
func findGroup(groups []api.Group, name string) (g api.Group, found bool, err error) {
	if g, ok := byIDOrName(groups, name, func(g api.Group) (string, string) { return g.ID, g.Name }); ok {
		return g, true, nil
	}
	var names []string
	for _, candidate := range groups {
		if t := candidate.Target; t != nil && name != "" && (endpointOf(candidate) == name || t.Subscription["Endpoint"] == name || t.Host == name || groupLabel(candidate, groups) == name) {
			label := groupLabel(candidate, groups)
			if label == name { // which the other candidates share
				label = candidate.Name
			}
			g, names = candidate, append(names, label)
		}
	}
	if len(names) > 1 {
		return g, false, fmt.Errorf("%d groups deliver to %q; use one of their names: %s", len(names), name, strings.Join(names, ", "))
	}
	return g, len(names) == 1, nil
}

// subscriptions returns a topic's subscriptions in the order of their endpoints.
func (s *session) subscriptions(topic api.Queue) ([]api.Group, error) {
	groups, err := s.Groups(s.cmd.Context(), topic.ID)
	groups = slices.DeleteFunc(groups, func(g api.Group) bool { return g.Target == nil })
	slices.SortFunc(groups, func(a, b api.Group) int { return cmp.Compare(endpointOf(a), endpointOf(b)) })
	return groups, err
}

func (s *session) subscription(topic api.Queue, endpoint string) (api.Group, error) {
	all, err := s.subscriptions(topic)
	if err != nil {
		return api.Group{}, err
	}
	g, found, err := findGroup(all, endpoint)
	if err == nil && !found {
		err = fmt.Errorf("topic %q has no subscription of %q", topic.Name, endpoint)
	}
	return g, err
}

func newSubscriptions() *cobra.Command {
	cmd := call("subscriptions TOPIC", "List a topic's subscriptions with their outcomes", onTopic(func(s *session, t api.Queue, _ []string) error {
		all, err := s.records("/queues/"+t.ID+"/groups", url.Values{"include_outcomes": {"true"}}, "groups", math.MaxInt)
		all = slices.DeleteFunc(all, func(r record) bool { return cell(r, "target") == "" })
		groups, err := decodeRecords[api.Group](all, err)
		if err != nil {
			return err
		}
		health := s.health(t.ID)
		table := [][]string{{"ENDPOINT", "HEALTH", "BACKLOG", "DELIVERED", "FILTERED OUT", "DEAD-LETTERED", "DISCARDED", "SKIPPED", "RAW", "FILTER", "DELIVERY", "LAST ERROR"}}
		for _, g := range groups {
			row := subscriptionRow(g, health(g.ID))
			if slices.ContainsFunc(groups, func(other api.Group) bool { return other.ID != g.ID && endpointOf(other) == row[0] }) {
				row[0] += " (" + g.Name + ")"
			}
			table = append(table, row)
		}
		slices.SortStableFunc(table[1:], func(a, b []string) int { return cmp.Compare(a[0], b[0]) })
		return s.showWithNotes(all, table, targetNotes(groups))
	}), "dms topic subscriptions events")
	cmd.Long = `List a topic's subscriptions, and count each one's messages by outcome. DISCARDED
messages waited for another project while this project or the topic was over 90% full.
A subscription has SKIPPED the messages that were published before its endpoint confirmed
it. A dead letter that is redriven to the subscription counts again, under its new outcome.`
	return cmd
}

func subscriptionRow(g api.Group, h groupHealth) []string {
	t, a := g.Target, accountOf(g)
	return []string{
		endpointOf(g), h.state(), number(g.Available), outcomeCell(a, a.Acknowledged), outcomeCell(a, a.Filtered), outcomeCell(a, a.DeadLettered),
		outcomeCell(a, a.Discarded), outcomeCell(a, a.Skipped), yesNo(!isSNS(g) && t.Host == "" || t.Raw || t.Subscription["RawMessageDelivery"] == "true"), cmp.Or(filterOf(g), "-"), deliveryCell(g), cmp.Or(lastFailure(t), "-"),
	}
}

func filterOf(g api.Group) string { return cmp.Or(g.Filter, g.Target.Subscription["FilterPolicy"]) }

type subscribeFlags struct {
	queue, policy, scope, deadQueue string
	raw, sns                        bool
	url, filter                     string
	secretFile, authorizationFile   string
}

func newSubscribe() *cobra.Command {
	var o subscribeFlags
	cmd := call("subscribe TOPIC", "Subscribe a queue or a URL to a topic", onAnyTopic(o.run, o.subscribeShared),
		`dms topic subscribe events --queue orders-eu --raw --filter-policy '{"region": ["eu"]}'`,
		`dms topic subscribe events --url https://example.com/hook --secret-file hook.secret`,
		"dms topic subscribe arn:aws:sns:local-1:111122223333:orders --queue analytics")
	cmd.Long = `Subscribe a queue or a URL to the messages that are published from now on.

A queue gets an SNS subscription, which wraps each message in the SNS envelope unless
--raw is set. A URL becomes an HTTP target, which gets a signed POST for each message.
With --sns, the URL gets an SNS subscription instead, which is pending until the
endpoint confirms it.

TOPIC or the queue can be an ARN in another project, whose policy must allow it. For
such a topic, repeating the command changes the given options.

Change the rate and retries with "dms group update topic:TOPIC ENDPOINT".`
	f := cmd.Flags()
	f.StringVar(&o.queue, "queue", "", "deliver to this `queue`")
	f.StringVar(&o.policy, "filter-policy", "", "for SNS: deliver only messages that match this SNS filter `policy`")
	scopeFlag(cmd, &o.scope)
	f.BoolVar(&o.raw, "raw", false, "deliver only the body of each message, without an envelope")
	f.StringVar(&o.deadQueue, "dead-letter-queue", "", "for SNS: move undeliverable messages to this `queue` instead of the subscription's dead letters")
	f.StringVar(&o.url, "url", "", "deliver to this `URL`")
	f.BoolVar(&o.sns, "sns", false, "use the SNS protocol for the URL")
	f.StringVar(&o.secretFile, "secret-file", "", "for an HTTP target: sign the requests with the secret in this `file`; - reads standard input")
	f.StringVar(&o.authorizationFile, "authorization-file", "", "for an HTTP target: "+authorizationUsage)
	f.StringVar(&o.filter, "filter", "", "for an HTTP target: deliver only messages that match this CEL `expression`")
	return cmd
}

func scopeFlag(cmd *cobra.Command, scope *string) {
	cmd.Flags().StringVar(scope, "filter-scope", "", "`part` of a message that the policy tests: attributes (initially) or body")
}

// policyScope returns the SNS name of a scope, or "" for none.
func policyScope(scope string) (string, error) {
	name, ok := map[string]string{"": "", "attributes": "MessageAttributes", "body": "MessageBody"}[scope]
	if !ok {
		return "", Usage(`--filter-scope must be "attributes" or "body"`)
	}
	return name, nil
}

func (o *subscribeFlags) run(s *session, topic api.Queue, _ []string) error {
	if (o.queue == "") == (o.url == "") {
		return Usage("set either --queue or --url")
	}
	subscribe, other, flags := o.subscribeSNS, "--url without --sns", []string{"secret-file", "authorization-file", "filter"}
	if o.url != "" && !o.sns {
		subscribe, other, flags = o.subscribeURL, "--queue or --sns", []string{"filter-policy", "filter-scope", "dead-letter-queue"}
	}
	if i := slices.IndexFunc(flags, s.changed); i >= 0 {
		return Usage("--" + flags[i] + " requires " + other)
	}
	var err error
	if o.queue != "" {
		if o.queue, err = s.queueNameOrARN(o.queue); err != nil {
			return err
		}
	}
	endpoint := cmp.Or(o.queue, o.url)
	isNew := func(g api.Group) bool { return endpointOf(g) == endpoint }
	all, err := s.subscriptions(topic)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(all, isNew) {
		return fmt.Errorf(`%q is already subscribed to topic %q; use "dms topic filter" or "dms topic unsubscribe"`, endpoint, topic.Name)
	}
	if err := subscribe(s, topic); err != nil {
		return err
	}
	if o.url != "" && o.sns {
		s.cmd.PrintErrln("the subscription is pending until the endpoint confirms it")
	}
	return s.Show(object{"topic": topic.Name, "endpoint": endpoint}, [][]string{{"subscribed " + endpoint + " to " + topic.Name}})
}

func (o *subscribeFlags) subscribeSNS(s *session, topic api.Queue) error {
	change, err := o.attributes(s)
	if err != nil {
		return err
	}
	return s.Subscribe(s.cmd.Context(), topic.ID, api.NewSubscription{Queue: o.queue, URL: o.url, SubscriptionChange: change})
}

// attributes returns the options of an SNS subscription that the command line sets.
func (o *subscribeFlags) attributes(s *session) (change api.SubscriptionChange, _ error) {
	scope, err := policyScope(o.scope)
	change.Attributes = make(map[string]string)
	if s.changed("filter-policy") {
		change.Attributes["FilterPolicy"] = o.policy
	}
	if scope != "" {
		change.Attributes["FilterPolicyScope"] = scope
	}
	if s.changed("raw") {
		change.Attributes["RawMessageDelivery"] = strconv.FormatBool(o.raw)
	}
	if change.DeadLetterQueue = ifChanged(s, "dead-letter-queue", o.deadQueue); err == nil && o.deadQueue != "" {
		*change.DeadLetterQueue, err = s.queueNameOrARN(o.deadQueue)
	}
	return change, err
}

func (o *subscribeFlags) subscribeURL(s *session, topic api.Queue) error {
	u, err := url.Parse(o.url)
	switch {
	case err != nil || u.Host == "":
		return Usage("--url must be an absolute URL, such as https://example.com/hook")
	case o.secretFile == "":
		return Usage("--url requires --secret-file, or --sns")
	}
	r := api.GroupChange{Filter: ifChanged(s, "filter", o.filter), Target: &api.TargetChange{URL: &o.url, Raw: api.UnlessZero(o.raw)}}
	if err := readTargetSecrets(s.cmd, o.secretFile, o.authorizationFile, r.Target); err != nil {
		return err
	}
	sum := sha256.Sum256([]byte(o.url))
	name := fmt.Sprintf("%s%x", namePrefix(u), sum[:4])
	_, err = s.CreateGroup(s.cmd.Context(), topic.ID, api.NewGroup{Name: name, GroupChange: r})
	return err
}

var notInGroupName, urlChecksum = regexp.MustCompile(`[^A-Za-z0-9]+`), regexp.MustCompile(`^[0-9a-f]{8}$`)

// namePrefix starts the generated name of a URL's group. A checksum of the URL follows it.
func namePrefix(u *url.URL) string {
	return fmt.Sprintf("%.23s-", notInGroupName.ReplaceAllString(u.Hostname(), "-"))
}

// isNamedAfterURL reports whether a group has the name that subscribeURL generates for its host.
func isNamedAfterURL(g api.Group) bool {
	if g.Target == nil {
		return false
	}
	u, err := url.Parse(g.Target.Host)
	if err != nil {
		return false
	}
	sum, ok := strings.CutPrefix(g.Name, namePrefix(u))
	return ok && urlChecksum.MatchString(sum)
}

func newUnsubscribe() *cobra.Command {
	cmd := call("unsubscribe TOPIC ENDPOINT", "Delete the subscription of a queue or a URL", onAnyTopic(func(s *session, t api.Queue, args []string) error {
		g, err := s.subscription(t, args[0])
		if err != nil {
			return err
		}
		return s.deleteGroup(t.ID, g, fmt.Sprintf("subscription %q of topic %q", groupLabel(g, nil), t.Name))
	}, unsubscribeShared), "dms topic unsubscribe events orders-eu", "dms topic unsubscribe arn:aws:sns:local-1:111122223333:orders analytics")
	Destructive(cmd)
	return cmd
}
