package api

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"dms/deploy/node/nodetest"
	"dms/facade/aws"
	"dms/facade/openapitest"
	"dms/facade/service/sqsqueue"
	"dms/tenancy/auth/accesskey"
	"dms/tenancy/base/testkit"
)

// contents is part of every message, and of every failure reason, that the key must not see.
const contents = "private7f3a"

// gate calls operations with a key that has all permissions on the queues "mine" and "spare", all but inspect and consume on the
// queue "secret" and the topic "news", and none on the queue "elsewhere", to which the others refer.
type gate struct {
	twoAPIs   // of the project's manager
	scoped    accesskey.Key
	variables map[string]string
	routes    map[string][2]string // method and path by operationId
	client    *http.Client         // validates responses
	names     *strings.Replacer    // if set, it replaces the IDs in a path
	forbidden []string             // in any response
}

func (a twoAPIs) addGroup(queue, fields string) string {
	a.Helper()
	var made struct{ Groups []nodetest.Created }
	a.rest.Must(201, "POST", queue+"/groups", `{"groups":[{`+fields+`}]}`, &made)
	return made.Groups[0].ID
}

// body returns the response to a GET.
func (a twoAPIs) body(path string) string {
	a.Helper()
	var raw json.RawMessage
	a.rest.Must(200, "GET", path, "", &raw)
	return string(raw)
}

func newGate(a twoAPIs) *gate {
	mine := a.create("mine")
	hidden := a.create("elsewhere", "RedrivePolicy", a.policy("mine", 1))
	hiddenARN := a.attribute("elsewhere", "QueueArn")
	policy := fmt.Sprintf(`{"Statement":[{"Sid":"s","Effect":"Allow","Condition":{"ArnEquals":{"aws:SourceArn":%q}}}]}`, hiddenARN)
	secret := a.create("secret", "RedrivePolicy", a.policy("elsewhere", 1), "Policy", policy)
	a.do("StartMessageMoveTask", "SourceArn", a.attribute("mine", "QueueArn"), "DestinationArn", hiddenARN)
	a.endedTask(a.attribute("mine", "QueueArn"))
	a.deadLetter("elsewhere", "a dead letter for mine")
	a.awaitVisible("mine", 1)
	a.set("mine", "RedriveAllowPolicy", fmt.Sprintf(`{"redrivePermission":"byQueue","sourceQueueArns":[%q,%q]}`, hiddenARN, a.attribute("secret", "QueueArn")))
	topic := a.topic("news", "Policy", policy)
	g := &gate{twoAPIs: a, routes: make(map[string][2]string), forbidden: []string{contents, "elsewhere", path.Base(hidden), a.key.ID}}
	g.variables = map[string]string{
		"mine": path.Base(mine), "secret": path.Base(secret), "arn": strings.TrimSuffix(hiddenARN, ":elsewhere"),
		"topic": topic, "topicID": path.Base(a.pathOf("topic:news")),
		"subscription": a.subscribeRaw(topic, "elsewhere", "RedrivePolicy", redriveTo(topic, "elsewhere")),
		"workers":      a.addGroup(secret, `"name":"workers"`),
		"filtered":     a.addGroup(secret, `"name":"filtered","filter":"int(body) > 0"`),
		"forwarding":   a.addGroup(secret, `"name":"forwarding","target":{"queue_id":"`+path.Base(hidden)+`"}`),
	}
	g.variables["partner"] = sqsqueue.Account(string(a.cluster.AccessKey(1).Project))
	g.sendPrivate()
	a.rest.Must(204, "POST", g.expand("/queues/$secret/groups/$workers/messages/1/dead-letter"), `{"reason":"`+contents+`"}`, nil)
	a.body(g.expand("/queues/$secret/groups/$filtered/messages?time_wait=1"))
	a.create("spare")
	g.variables["feeding"] = path.Base(a.create("feeding", "RedrivePolicy", a.policy("spare", 5)))
	g.variables["readable"] = a.topic("readable")
	g.variables["readableID"], g.variables["subscriptionID"] = path.Base(a.pathOf("topic:readable")), groupOfARN(g.variables["subscription"])
	g.variables["readableSubscriptionID"] = groupOfARN(a.subscribeRaw(g.variables["readable"], "elsewhere"))
	g.scoped = a.granted("mine manage produce consume inspect", "spare manage produce consume inspect", "secret manage produce", "topic:news manage produce",
		"feeding manage", "topic:readable manage consume").key
	g.variables["keyID"], g.variables["keySecret"] = g.scoped.ID, string(g.scoped.Secret)

	doc, err := openapitest.Document()
	a.check(err)
	for template, item := range doc.Paths.Map() {
		for method, op := range item.Operations() {
			g.routes[op.OperationID] = [2]string{method, openapitest.FullPath(doc, template)}
		}
	}
	validating, err := openapitest.NewTransport(a.rest.Client.Transport)
	a.check(err)
	g.client = &http.Client{CheckRedirect: testkit.NoRedirect, Transport: validating}
	return g
}

func (g *gate) expand(text string) string {
	return os.Expand(text, func(name string) string { return g.variables[name] })
}

// sendPrivate sends messages to the queue and the topic that the key may not read.
func (g *gate) sendPrivate() {
	message := strings.ReplaceAll(`{"body":"X","attributes":{"X":"X"},"tags":["X"],"group_key":"X"}`, "X", contents)
	g.rest.Must(201, "POST", g.expand("/queues/$secret/messages"), `{"messages":[`+message+`,`+message+`]}`, nil)
	g.sns("Publish", "TopicArn", g.variables["topic"], "Message", contents)
}

var pathParameter = regexp.MustCompile(`\{\w+\}`)

// request returns the signed request of a call, and the client for it.
func (g *gate) request(c gateCall) (*http.Request, *http.Client) {
	parameters, err := url.ParseQuery(g.expand(c.parameters))
	g.check(err)
	method, target, body := http.MethodPost, "/", g.expand(c.body)
	service, action, isAWS := strings.Cut(c.operation, ":")
	if !isAWS {
		defaults := map[string]string{"project_id": string(g.key.Project), "queue_id": "$secret", "group_id": "$workers", "sequence": "2"}
		method, target = g.routes[c.operation][0], pathParameter.ReplaceAllStringFunc(g.routes[c.operation][1], func(name string) string {
			name = strings.Trim(name, "{}")
			defer parameters.Del(name)
			return cmp.Or(parameters.Get(name), g.expand(defaults[name]), strings.Repeat("0", 32))
		})
		if g.names != nil {
			target = g.names.Replace(target)
		}
		target += "?" + parameters.Encode()
	} else if service != "sqs" {
		parameters.Set("Action", action)
		parameters.Set("Version", map[string]string{"sns": aws.SNSVersion, "sts": aws.STSVersion}[service])
		body = parameters.Encode()
	}
	r, err := http.NewRequestWithContext(g.Context(), method, g.cluster.URL(g.T, 0)+target, strings.NewReader(body))
	g.check(err)
	if !isAWS {
		g.check(accesskey.Sign(r, []byte(body), g.scoped.ID, g.scoped.Secret, time.Now()))
		return r, g.client
	}
	if service == "sqs" {
		r.Header.Set("Content-Type", "application/x-amz-json-1.0")
		r.Header.Set("X-Amz-Target", "AmazonSQS."+action)
	}
	g.check(accesskey.SignAmazon(r, []byte(body), g.scoped.ID, g.scoped.Secret, "eu-west-1", service, time.Now()))
	return r, g.rest.Client
}

func (g *gate) call(c gateCall) {
	r, client := g.request(c)
	response, err := client.Do(r)
	if err != nil {
		g.Errorf("%+v: %v", c, err)
		return
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	g.check(err)
	if response.StatusCode != c.status {
		g.Errorf("%+v: got status %d: %.300s", c, response.StatusCode, body)
	}
	for _, text := range g.forbidden {
		if c.operation != "document" && strings.Contains(fmt.Sprint(response.Header)+string(body), text) {
			g.Errorf("%+v reveals %q: %.2000s", c, text, body)
		}
	}
}

// checkCovered fails for each operation that the service has and the calls lack.
func (g *gate) checkCovered(table string, calls []gateCall) {
	actions, err := os.ReadFile("../../facade/aws/testdata/actions.golden")
	g.check(err)
	var all []string
	for line := range strings.Lines(string(actions)) {
		all = append(all, strings.Fields(line)[0])
	}
	for operation := range g.routes {
		all = append(all, operation)
	}
	for _, operation := range all {
		if !slices.ContainsFunc(calls, func(c gateCall) bool { return c.operation == operation }) {
			g.Errorf("operation %s is not covered: add it to %s", operation, table)
		}
	}
}

func (a twoAPIs) testNoOperationRevealsMessages() {
	g, calls := newGate(a), slices.Clone(gateCalls)
	for operation := range strings.FieldsSeq(forbiddenToScopedKeys) {
		calls = append(calls, gateCall{operation: operation, status: http.StatusForbidden})
	}
	g.checkCovered("gateCalls", slices.Concat(calls, destructiveGateCalls))
	for _, c := range calls {
		g.call(c)
	}

	// Any route that a call has set up would carry the new messages, too.
	g.sendPrivate()
	a.await("a job running", func() any { return strings.Contains(a.body("/jobs"), `"running"`) }, false)
	a.await("copies for the legitimate targets", func() any {
		return strings.Count(a.body(a.pathOf("elsewhere")+"/messages?limit=50"), `"body":"`+contents) >= 6
	}, true)
	for _, source := range []string{"queue", "delayed", "dead_letters"} {
		g.call(gateCall{"peekMessages", 200, "queue_id=$mine&limit=50&source=" + source, ""})
	}
	for _, c := range destructiveGateCalls {
		g.call(c)
	}
}
