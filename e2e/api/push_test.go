package api

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"testing"
	"time"

	"dms/deploy/backup"
	"dms/deploy/backup/backupstore"
	"dms/deploy/config"
	"dms/deploy/engine/enginetest"
	"dms/deploy/node/nodetest"
	"dms/monitor/webhook"
	"dms/tenancy"
)

const targetSecret = "SECRET of the target"

// pushTest has a project of its own, and shares one allowed endpoint. That fails requests for /failing, and those that
// lack targetAuthorization for /guarded or have it for another path.
type pushTest struct {
	twoAPIs
	project  tenancy.ProjectID
	endpoint string
	log      *nodetest.Log
	received *nodetest.Log // a line for each request to /recorded
	replayed *nodetest.Log // the same for /replayed
}

func TestHTTPTargets(t *testing.T) {
	t.Parallel()
	received, replayed := new(nodetest.Log), new(nodetest.Log)
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		signature := webhook.Sign([]byte(targetSecret), r.Header.Get("Webhook-Id"), r.Header.Get("Webhook-Timestamp"), body)
		authorized := r.Header.Get("Authorization") == map[string]string{"/guarded": targetAuthorization}[r.URL.Path]
		if record := map[string]*nodetest.Log{"/recorded": received, "/replayed": replayed}[r.URL.Path]; record != nil {
			fmt.Fprintln(record, string(body), r.Header.Get("Webhook-Id"))
		}
		if r.URL.Path == "/failing" || !authorized || r.Header.Get("Webhook-Signature") != signature {
			http.Error(w, "an internal detail", http.StatusInternalServerError)
		}
	}))
	t.Cleanup(endpoint.Close)
	log := new(nodetest.Log)
	c := nodetest.StartLogged(t, slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug})), watched, func(o *config.Config) { o.Targets.Allow = []string{endpoint.URL} })
	subtests := concurrently(t)
	defer subtests.wait()
	for name, test := range map[string]func(pushTest){
		"validation": pushTest.testValidation, "permissions and secrecy": pushTest.testSecrecy, "failing": pushTest.testFailing,
		"definitions": pushTest.testDefinitions, "restore": pushTest.testRestore, "authorization": pushTest.testAuthorization,
		"defined authorization": pushTest.testDefinedAuthorization, "restored authorization": pushTest.testRestoredAuthorization,
		"restored IDs": pushTest.testRestoredIDs, "IDs of a seek after a restore": pushTest.testRestoredSeek, "restore preview": pushTest.testPreview,
	} {
		subtests.run(name, func(t *testing.T) {
			test(pushTest{twoAPIs: twoAPIs{T: t, cluster: c}, endpoint: endpoint.URL, log: log, received: received, replayed: replayed}.inNewProject())
		})
	}
}

func (p pushTest) inNewProject() pushTest {
	p.project = enginetest.NewProject().ID
	p.twoAPIs = p.inProject(p.project)
	return p
}

func (p pushTest) target(urlPath string) string {
	return fmt.Sprintf(`"url":"%s%s?token=SECRET","secret":%q`, p.endpoint, urlPath, targetSecret)
}

// hook creates a queue with the group "hook", and returns both paths.
func (p pushTest) hook(urlPath string) (queue, group string) {
	var q nodetest.Created
	p.rest.Must(201, "POST", "/queues", `{"name":"orders"}`, &q)
	queue = "/queues/" + q.ID
	return queue, queue + "/groups/" + p.addGroup(queue, `"name":"hook","target":{`+p.target(urlPath)+`}`)
}

func (p pushTest) awaitText(url, part string) {
	p.Helper()
	nodetest.WaitWithin(p.T, time.Minute, url+" has "+part, func() (string, bool) {
		body := p.body(url)
		return body, strings.Contains(body, part)
	})
}

func (p pushTest) testValidation() {
	forbidden := httptest.NewServer(http.NotFoundHandler()) // which alarms may call
	defer forbidden.Close()
	queue, group := p.hook("/")
	other := path.Base(p.create("other"))
	forwarding := queue + "/groups/" + p.addGroup(queue, `"name":"copies","target":{"queue_id":"`+other+`"}`)
	for _, fields := range []string{
		`"url":""`, `"url":"` + forbidden.URL + `"`, `"url":"` + p.endpoint + `/` + strings.Repeat("x", 2048) + `"`,
		`"secret":""`, `"secret":"short"`, `"secret":"` + strings.Repeat("x", 257) + `"`, `"queue_id":"` + other + `"`,
		`"concurrency":4`, `"paused":true`, `"timeout":0`, `"timeout":1.5`, `"timeout":61`, `"max_attempts":-1`, `"max_attempts":1001`,
	} {
		p.rest.Must(400, "PATCH", group, `{"target":{`+fields+`}}`, nil)
		for name, valid := range map[string]string{"url": p.endpoint, "secret": targetSecret} {
			if !strings.Contains(fields, `"`+name+`"`) {
				fields += fmt.Sprintf(",%q:%q", name, valid)
			}
		}
		p.rest.Must(400, "POST", queue+"/groups", `{"groups":[{"name":"g","target":{`+fields+`}}]}`, nil)
	}
	p.rest.Must(400, "POST", queue+"/groups", `{"groups":[{"name":"g","target":{"url":"`+p.endpoint+`"}}]}`, nil)
	p.rest.Must(400, "PATCH", forwarding, `{"target":{`+p.target("/")+`}}`, nil)
	p.rest.Must(400, "GET", group+"/messages", "", nil)
	p.rest.Must(200, "PATCH", group, `{"target":{"timeout":60},"delivery":{"max_in_flight":100}}`, nil)
	p.awaitText(queue+"/groups", fmt.Sprintf(`"host":%q,"url":"%[1]s/?token=SECRET","timeout":60,"max_attempts":20`, p.endpoint))
}

func (p pushTest) testSecrecy() {
	queue, group := p.hook("/")
	fill(p.rest, queue, 10)
	p.awaitText(queue+"/groups", `"delivered":10`)
	create, change := `{"groups":[{"name":"g","target":{`+p.target("/")+`}}]}`, `{"target":{"url":"`+p.endpoint+`/other"}}`
	for _, grant := range []string{"orders manage", "orders consume"} {
		caller := p.granted(grant).withToken()
		caller.Must(403, "POST", queue+"/groups", create, nil)
		caller.Must(403, "PATCH", group, change, nil)
	}
	p.granted("orders manage consume").withToken().Must(201, "POST", queue+"/groups", create, nil)

	p.awaitText("/audit", `"endpoints":["`+p.endpoint+`"]`)
	viewer, consumer := p, p
	viewer.rest = patient(nodetest.NewCaller(p.T, p.cluster.URL(p.T, 1), p.project, p.cluster.Token(p.T, p.project, tenancy.Viewer)))
	consumer.rest = p.granted("orders consume").withToken()
	viewer.awaitText(queue+"/groups", `"host":"`+p.endpoint+`","timeout"`)
	viewer.awaitText("/definitions", "only managers can export")
	for _, text := range []string{viewer.body(queue + "/groups"), consumer.body(queue + "/groups"), viewer.body("/definitions"), p.body("/audit"), p.log.String()} {
		p.equal("a URL's token or a secret is shown", strings.Contains(text, "SECRET"), false)
	}
	p.equal("a manager sees the secret", strings.Contains(p.body(queue+"/groups")+p.body("/definitions"), targetSecret), false)
}

func (p pushTest) testFailing() {
	queue, _ := p.hook("/failing")
	fill(p.rest, queue, 10)
	p.awaitText(queue+"/groups", `"last_status":500,"probing":true`)
	p.awaitText("/health", `"health":"failing"`)
	p.awaitText("/health", `"state":"stuck","reason":"target_failing"`)
	listing := p.body(queue + "/groups")
	p.equal(listing+" withholds the response", strings.Contains(listing, `"last_response_withheld":true`) && !strings.Contains(listing, "internal"), true)
}

// apply returns the first plan. Like the CLI, it repeats the request until nothing remains.
func (p pushTest) apply(file string) string {
	type plan struct {
		Changes  []struct{ Details []string }
		Warnings []string
	}
	var first struct {
		plan
		Remaining int
	}
	p.rest.Must(200, "POST", "/definitions", file, &first)
	for remaining := first.Remaining; remaining > 0; {
		var next struct{ Remaining int }
		p.rest.Must(200, "POST", "/definitions", file, &next)
		remaining = next.Remaining
	}
	return fmt.Sprint(first.plan)
}

func (p pushTest) testDefinitions() {
	has := func(result, part string) {
		p.Helper()
		p.equal(result+" has "+part+" and no secret", strings.Contains(result, part) && !strings.Contains(result, "SECRET"), true)
	}
	full := definedTarget(p.target("/") + `,"max_attempts":3`)
	has(p.apply(full), "push hook to "+p.endpoint)
	unchanged := p.apply(`{"queues":["orders"]}`)
	exported := p.body("/definitions")
	p.equal("the second plan", p.apply(full), unchanged)
	p.equal("the plan of the export", p.apply(exported), unchanged)
	has(p.apply(definedTarget(`"timeout":5`)), "timeout")
	for _, invalid := range []string{`"concurrency":4`, `"timeout":0`, `"secret":"short"`, `"url":"ftp://example.test"`} {
		p.rest.Must(400, "POST", "/definitions", definedTarget(invalid), nil)
	}

	p = p.inNewProject()
	has(p.apply(exported), "delivers nothing until its target has a secret")
	queue := p.firstQueue()
	fill(p.rest, queue, 10)
	p.awaitText(queue+"/groups", `"needs_secret":true`)
	p.awaitText("/health", `"health_reason":"needs_secret"`)
	has(p.apply(full), "replace the secret")
	p.awaitText(queue+"/groups", `"delivered":10`)
}

func (p pushTest) firstQueue() string {
	var list struct{ Queues []nodetest.Created }
	p.rest.Must(200, "GET", "/queues", "", &list)
	return "/queues/" + list.Queues[0].ID
}

func (p pushTest) testRestore() {
	queue, group := p.hook("/failing")
	fill(p.rest, queue, 10)
	client, err := backup.Reach(backup.Address{URL: p.cluster.URL(p.T, 0), KeysDir: p.cluster.Config(0).KeysDir})
	p.check(err)
	var told nodetest.Log
	client.Notify = func(line string) { fmt.Fprintln(&told, line) }
	folder := backupstore.Dir(p.TempDir())
	index, err := client.Take(p.Context(), folder, "test", []tenancy.ProjectID{p.project})
	p.check(err)
	repair := `{"delivery":{"paused":false},"target":{"url":"` + p.endpoint + `"}}`

	verified, err := backup.Verify(p.Context(), folder, index.Project(p.project), "orders", client.Notify)
	p.check(err)
	restored, err := client.RestoreQueue(p.Context(), verified, p.project, "restored")
	p.check(err)
	p.rest.Must(200, "PATCH", fmt.Sprintf("/queues/%s/groups/%s", restored.ID, restored.Groups["hook"]), repair, nil)
	p.awaitText(fmt.Sprintf("/queues/%s/groups", restored.ID), `"delivered":10`)

	other := enginetest.NewProject().ID
	p.check(client.Restore(p.Context(), folder, index.Project(p.project), other))
	p.equal(told.String()+" names the paused target", strings.Contains(told.String(), "paused 1 HTTP target or"), true)
	p.twoAPIs = p.inProject(other)
	p.awaitText(queue+"/groups", `"paused":true`)
	p.rest.Must(200, "PATCH", group, repair, nil)
	p.awaitText(queue+"/groups", `"failing":false,"needs_secret":true`)
	p.rest.Must(200, "PATCH", group, fmt.Sprintf(`{"target":{"secret":%q}}`, targetSecret), nil)
	p.awaitText(queue+"/groups", `"delivered":10`)
}
