package api

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dms/deploy/config"
	"dms/deploy/node/nodetest"
	"dms/facade/api"
	"dms/facade/rest"
)

func TestOperators(t *testing.T) {
	t.Parallel()
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "PRIVATE response", http.StatusInternalServerError)
	}))
	t.Cleanup(endpoint.Close)
	c := nodetest.Start(t, watched, func(o *config.Config) { o.Targets.Allow = []string{endpoint.URL} })
	subtests := concurrently(t)
	defer subtests.wait()
	subtests.run("problems are named without data", func(t *testing.T) { testOperatorsSeeNoData(t, c, endpoint.URL) })
	subtests.run("a rate quota slows only sends", func(t *testing.T) { testRateQuota(t, c) })
}

// problemsOf returns a project's lines in the operators' report, sorted.
func (a twoAPIs) problemsOf(operator *nodetest.Caller) string {
	var report api.ServiceHealth
	operator.Do("GET", "/health", "", &report)
	var lines []string
	for _, p := range report.Problems {
		if p.ProjectID == a.key.Project {
			group := regexp.MustCompile(`#\w{8}$`).ReplaceAllString(p.Group, "#ID")
			lines = append(lines, fmt.Sprintf("%s/%s/%s %s %s", p.ProjectName, p.Queue, group, p.Health, p.Reason))
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// Everything that the tenant stores, apart from names, contains PRIVATE or the endpoint's address.
func testOperatorsSeeNoData(t *testing.T, c *nodetest.Cluster, endpoint string) {
	a, operator := newLimitedProject(t, c, `"groups_per_queue":5`)[0], operatorOf(t, c)
	project := "/projects/" + string(a.key.Project)
	operator.Must(200, "PATCH", project, `{"name":"shop"}`, nil)

	var created nodetest.Created
	a.rest.Must(201, "POST", "/queues", `{"name":"orders","description":"PRIVATE","redrive_policy":"enable","max_consume_count":1}`, &created)
	orders := "/queues/" + created.ID
	billing := orders + "/groups/" + a.addGroup(orders, `"name":"billing"`)
	a.addGroup(orders, `"name":"unread","filter":"body != 'PRIVATE filter'"`)
	a.addGroup(orders, `"name":"hook","target":{"url":"`+endpoint+`/PRIVATE?token=PRIVATE","secret":"PRIVATE secret of the target","max_attempts":1000}`)
	a.rest.Must(201, "POST", orders+"/messages", `{"messages":[{"body":"PRIVATE body","attributes":{"PRIVATE":"PRIVATE"}}]}`, nil)
	var delivered []struct{ Handler string }
	a.rest.Must(200, "GET", billing+"/messages?time_wait=10", "", &delivered)
	a.rest.Must(200, "POST", billing+"/ack", `{"message":[{"handler":"`+delivered[0].Handler+`","status":"fail","reason":"PRIVATE reason"}]}`, nil)
	a.rest.Must(201, "POST", "/alarms", `{"name":"a","description":"PRIVATE","metric":"queued_messages","comparison":">","threshold":0,
		"webhooks":[{"url":"`+endpoint+`/PRIVATE","secret":"PRIVATE secret of the webhook"}]}`, nil)
	topic := a.topic("events")
	a.sns("Subscribe", "TopicArn", topic, "Protocol", "http", "Endpoint", endpoint+"/PRIVATE")
	a.subscribeRaw(topic, "missing")
	a.sns("Publish", "TopicArn", topic, "Message", "PRIVATE")
	a.rest.Must(201, "POST", "/queues", `{"name":"small","max_bytes":1048576}`, &created)
	for range 10 {
		a.rest.Must(201, "POST", "/queues/"+created.ID+"/messages", `{"messages":[{"body":"`+strings.Repeat("PRIVATE", 14_000)+`"}]}`, nil)
	}
	a.await("the tenant to see the full queue", func() any { return strings.Contains(a.body("/health?queue_id="+created.ID), `"full":true`) }, true)

	for node := range 3 { // at least two of them are not the monitoring leader
		operator.Base = c.URL(t, node) + "/admin/v1"
		a.await("the problems", func() any { return a.problemsOf(operator) }, strings.Join([]string{
			"shop/orders/billing dead_letters has_dead_letters",
			"shop/orders/hook failing endpoint_failing",
			"shop/orders/unread stuck no_consumer",
			"shop/small/ full max_bytes",
			"shop/topic:events/subscription#ID unconfirmed not_confirmed",
			"shop/topic:events/to missing failing target_missing",
		}, "\n"))
	}
	var shown api.Project
	operator.Must(200, "GET", project+"?include_health=true", "", &shown)
	a.equal("health and account", fmt.Sprint(shown.Health.Health, shown.Health.Problems, shown.Account), fmt.Sprint("full", 6, a.account()))

	// The requests run in this order. Those on members name none, because the test needs its nodes.
	const everything = "?include_usage=true&include_health=true"
	calls := [][4]string{
		{"GET", "/health", "/health"}, {"GET", "/projects", "/projects" + everything}, {"GET", "/projects/{project}", project + everything},
		{"POST", "/projects", "/projects", `{"first_key":true,"id":"` + string(a.key.Project) + `"}`},
		{"PATCH", "/projects/{project}", project, `{"limits":{"queues":9}}`},
		{"GET", "/cluster", "/cluster"}, {"DELETE", "/cluster/members/{member}", "/cluster/members/none"},
		{"POST", "/cluster/members/{member}/retire", "/cluster/members/none/retire"},
		{"POST", "/projects/{project}/freeze", project + "/freeze"}, {"POST", "/projects/{project}/unfreeze", project + "/unfreeze"},
		{"POST", "/projects/{project}/activate", project + "/activate"},
		{"GET", "/audit", "/audit"}, {"GET", "/audit/verify", "/audit/verify"}, {"DELETE", "/projects/{project}", project},
	}
	uncalled := make(map[string]bool)
	for _, rt := range new(rest.Adapter).AdminRoutes() {
		uncalled[rt.Method+" "+strings.TrimPrefix(rt.Pattern, "/admin/v1")] = true
	}
	responses := map[string]string{}
	for node := range 3 {
		responses[fmt.Sprint("metrics of node ", node)] = scrapeNode(t, c.Node(t, node).AdminURL())
	}
	a.contains("the metrics", strings.Join(slices.Collect(maps.Values(responses)), ""), `name="shop/topic:events/to missing"`)
	for _, call := range calls {
		delete(uncalled, call[0]+" "+call[1])
		responses[call[0]+" "+call[1]] = responseText(t, operator, call[0], call[2], call[3])
	}
	a.equal("operator routes without a call", fmt.Sprint(uncalled), "map[]")
	for call, response := range responses {
		for _, private := range []string{"PRIVATE", strings.TrimPrefix(endpoint, "http://"), string(a.key.Secret)} {
			if strings.Contains(response, private) {
				t.Errorf("%s reveals %q: %.2000s", call, private, response)
			}
		}
	}
}

// responseText returns the body of a response with any status.
func responseText(t *testing.T, c *nodetest.Caller, method, path, body string) string {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, c.Base+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Header = http.Header{"X-Auth-Token": {c.Token}, "Content-Type": {"application/json"}}
	response, err := c.Client.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	var text json.RawMessage
	if err := json.NewDecoder(response.Body).Decode(&text); err != nil && response.StatusCode != http.StatusNoContent {
		t.Fatalf("%s %s: %v", method, path, err)
	}
	return string(text)
}

// e2e/cluster measures the rate under a flood.
func testRateQuota(t *testing.T, c *nodetest.Cluster) {
	nodes, operator := newLimitedProject(t, c, ""), operatorOf(t, c)
	a, project := nodes[0], "/projects/"+string(nodes[0].key.Project)
	queue, topic := a.create("jobs"), a.topic("news")
	for range 20 {
		a.send("jobs", "x")
	}
	operator.Must(400, "PATCH", project, `{"limits":{"bytes_per_second":1000}}`, nil)
	operator.Must(400, "PATCH", project, `{"limits":{"requests_per_second":-1}}`, nil)
	operator.Must(200, "PATCH", project, `{"limits":{"bytes_per_second":1024}}`, nil)
	a.contains("the project's audit trail", a.body("/audit"), "bytes_per_second")

	// One large send uses up a node's share for minutes.
	large := strings.Repeat("x", 200_000)
	for i, n := range nodes {
		n.awsNode = i
		n.await("SQS to be throttled", func() any { return n.try("SendMessage", "QueueUrl", "jobs", "MessageBody", large).Error }, "RequestThrottled")
		n.snsFails("Throttling", "Publish", "TopicArn", topic, "Message", "x")
		for _, route := range []string{"/messages", "/bulk/messages", "/bulk/lines"} {
			impatient := nodetest.NewCaller(t, c.URL(t, i), a.key.Project, n.rest.Token)
			n.contains(route, responseText(t, impatient, "POST", queue+route, `{"messages":[{"body":"x"}]}`), "rate quota of 1024 bytes per second")
		}
	}
	for range 20 {
		a.do("DeleteMessage", "QueueUrl", a.do("GetQueueUrl", "QueueName", "jobs").QueueURL, "ReceiptHandle", a.receive("jobs").ReceiptHandle)
	}
	var quotas api.Quotas
	a.rest.Must(200, "GET", "/quotas?include_rates=true", "", &quotas)
	rates := quotas.Quotas.Rates
	a.equal("the quota and the rejections", fmt.Sprint(rates.BytesPerSecond, rates.Traffic.RecentlyRateLimited), "1024 15")
	a.await("the operators' report", func() any {
		a.try("SendMessage", "QueueUrl", "jobs", "MessageBody", "x")
		return strings.Contains(a.problemsOf(operator), "// rejecting rate_quota")
	}, true)

	operator.Must(200, "PATCH", project, `{"limits":{"bytes_per_second":0}}`, nil)
	a.await("a send without the quota", func() any { return a.try("SendMessage", "QueueUrl", "jobs", "MessageBody", large).Error }, "")
}
