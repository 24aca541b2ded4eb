package wronginput

import (
	"cmp"
	"context"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"dms/e2e"
	"dms/facade/aws"
	"dms/facade/service/sqsqueue"
	"dms/tenancy/auth/accesskey"
	"dms/tenancy/base/testkit"
	"dms/tenancy/base/testkit/porttest"
)

const (
	keyID     = "FIRST"
	projectID = "8f14e45fceea167a5a36dedd4bea2543"
	region    = "local-1"
)

// service is a running program, with the objects that requests name.
type service struct {
	t         *testing.T
	url       string
	secret    accesskey.Secret
	client    *e2e.Client // sends the token
	variables map[string]string
	names     int // how many $new has yielded
}

func startService(t *testing.T, binary string) *service {
	dir, address := t.TempDir(), porttest.Addresses(t, 2)
	if out, err := exec.Command(binary, "keys", "init", "--dir", dir+"/keys", "--secret", dir+"/secret").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	secret, err := os.ReadFile(dir + "/secret")
	if err != nil {
		t.Fatal(err)
	}
	config := filepath.Join(dir, "dms.yaml")
	err = os.WriteFile(config, fmt.Appendf(nil, `
api: {listen: %q}
admin: {listen: "127.0.0.1:0"}
cluster: {listen: %q}
disk: {limit: 2GiB, reserve: 1MiB, keep_free: 64MiB}
stop: {drain: 0s}
limits: {failures_per_second: 0}
tenants: {limits: {queues: 200, groups_per_queue: 100, stored: 64MiB}}
access_keys: [{id: %s, secret_file: secret, project: %s, project_name: first, roles: [manager, operator]}]
`, address[0], address[1], keyID, projectID), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	process, err := e2e.Launch(exec.Command(binary, "serve", "--config", config), nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := process.Stop(context.Background()); err != nil {
			t.Error(err)
		}
	})
	s := &service{t: t, url: "http://" + address[0], secret: accesskey.Secret(strings.TrimSpace(string(secret)))}
	signIn := fmt.Sprintf(`{"auth": {"identity": {"methods": ["password"], "password": {"user": {"id": %q, "password": %q}}}}}`, keyID, string(s.secret))
	testkit.Eventually(t, func() (string, bool) {
		select {
		case <-process.Exited():
			t.Fatalf("the service has exited:\n%s", process.Log())
		default:
		}
		answer, err := e2e.NewClient(s.url, "", nil).Do(t.Context(), http.MethodPost, "/v3/auth/tokens", signIn)
		if err != nil || answer.Status != http.StatusCreated {
			return fmt.Sprint(answer, err, process.Log()), false
		}
		s.variables = map[string]string{"token": answer.Header.Get("X-Subject-Token")}
		s.client = e2e.NewClient(s.url, s.variables["token"], nil)
		answer, err = s.client.Do(t.Context(), http.MethodGet, "/v2/"+projectID+"/queues", "")
		return fmt.Sprint(answer, err), answer.Status == http.StatusOK
	})
	s.newFixture()
	return s
}

// newFixture creates an object of each kind. $absent_NAME is well-formed like $NAME, but does not exist.
func (s *service) newFixture() {
	const base, absentUUID = "/v2/" + projectID, "00000000-0000-4000-8000-000000000000"
	absentHex := strings.Repeat("0", 31) + "1"
	set := func(name, value, absent string) { s.variables[name], s.variables["absent_"+name] = value, absent }
	create := func(name, path, body, absent string) {
		answer, err := s.client.Do(s.t.Context(), http.MethodPost, s.expand(path), body)
		var created struct {
			ID     string
			Groups []struct{ ID string }
		}
		if err != nil || answer.Status != http.StatusCreated || json.Unmarshal(answer.Body, &created) != nil {
			s.t.Fatalf("POST %s: %v %v", path, answer, err)
		}
		if created.ID == "" {
			created.ID = created.Groups[0].ID
		}
		set(name, created.ID, absent)
	}
	create("spare_project", "/admin/v1/projects", `{"name": "spare"}`, absentHex)
	create("queue_id", base+"/queues", `{"name": "orders", "redrive_policy": "enable", "max_consume_count": 5}`, absentUUID)
	create("group_id", base+"/queues/$queue_id/groups", `{"groups": [{"name": "billing"}]}`, "g-"+absentUUID)
	create("sqs_id", base+"/sqs-queues", `{"name": "jobs"}`, absentUUID)
	create("fifo_id", base+"/sqs-queues", `{"name": "jobs.fifo", "attributes": {"FifoQueue": "true"}}`, absentUUID)
	create("alarm_id", base+"/alarms", `{"name": "a", "metric": "available_messages", "comparison": ">", "threshold": 1}`, absentHex)
	create("access_key_id", base+"/access-keys", `{"roles": ["viewer"]}`, strings.Repeat("A", 20))

	account := sqsqueue.Account(projectID)
	sns := "arn:aws:sns:" + region + ":" + account + ":"
	set("project_id", projectID, absentHex)
	set("token", s.variables["token"], "dms1.absent")
	set("url", "http://dms/"+account+"/jobs", "http://dms/"+account+"/absent")
	set("fifo_url", "http://dms/"+account+"/jobs.fifo", "http://dms/"+account+"/absent.fifo")
	set("arn", sqsqueue.ARN(region, account, "jobs"), sqsqueue.ARN(region, account, "absent"))
	set("topic", sns+"news", sns+"absent")
	// Release 0.7.0 has no REST routes for topics.
	s.callAWS("sns", "", "Action=CreateTopic&Version="+aws.SNSVersion+"&Name=news")
	subscribed := s.callAWS("sns", "", "Action=Subscribe&Version="+aws.SNSVersion+"&TopicArn=$topic&Protocol=sqs&Endpoint=$arn")
	var result struct {
		ARN string `xml:"SubscribeResult>SubscriptionArn"`
	}
	if err := xml.Unmarshal(subscribed.Body, &result); err != nil || result.ARN == "" {
		s.t.Fatalf("Subscribe: %v %v", subscribed, err)
	}
	set("subscription", result.ARN, sns+"news:"+absentUUID)
	set("subscription_id", "g-"+strings.TrimPrefix(result.ARN, sns+"news:"), "g-"+absentUUID)
	topics, _ := s.client.Do(s.t.Context(), http.MethodGet, base+"/topics", "")
	set("topic_id", cmp.Or(uuid.FindString(string(topics.Body)), absentUUID), absentUUID)
	// No request needs these to exist.
	for name, absent := range map[string]string{
		"topic_arn": "arn:aws:sns:" + region + ":123456789012:absent", "job_id": absentUUID, "message_id": "019a8c2e-5b1a-7c3e-9f00-1a2b3c4d5e6f",
		"sequence": "999999", "key": "absent", "member": "absent", "idp": "absent", "protocol": "absent",
	} {
		set(name, absent, absent)
	}
}

var (
	variable = regexp.MustCompile(`\$\w+`)
	uuid     = regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)
)

// callAWS sends a signed request: in the JSON protocol if it has a target, and otherwise in the query protocol.
func (s *service) callAWS(api, target, body string) e2e.Answer {
	body = s.expand(body)
	r, err := http.NewRequestWithContext(s.t.Context(), http.MethodPost, s.url+"/", strings.NewReader(body))
	if err != nil {
		s.t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if target != "" {
		r.Header.Set("Content-Type", "application/x-amz-json-1.0")
		r.Header.Set("X-Amz-Target", target)
	}
	if err := accesskey.SignAmazon(r, []byte(body), keyID, s.secret, region, api, time.Now()); err != nil {
		s.t.Fatal(err)
	}
	answer, err := s.client.Send(r)
	if err != nil {
		s.t.Fatal(err)
	}
	return answer
}

func (s *service) expand(text string) string {
	return variable.ReplaceAllStringFunc(text, func(name string) string {
		if name == "$new" {
			s.names++
			return fmt.Sprint("new", s.names)
		}
		value, ok := s.variables[name[1:]]
		if !ok {
			s.t.Fatalf("%s is not defined", name)
		}
		return value
	})
}
