package api

import (
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dms/deploy/backup"
	"dms/deploy/backup/backupstore"
	"dms/deploy/config"
	"dms/deploy/engine/enginetest"
	"dms/deploy/keyring"
	"dms/deploy/node/nodetest"
	"dms/tenancy"
)

// subscriberTest has a project, a topic and an endpoint of its own.
type subscriberTest struct {
	pushTest
	arn, url string // of the topic and the endpoint
	requests chan snsRequest
	status   *atomic.Int64 // of the responses to notifications, and to all requests for /guarded
}

type snsRequest struct {
	header                                  http.Header
	body                                    string
	Type, TopicArn, Message, Token          string
	SubscribeURL, SigningCertURL, Signature string
	SignatureVersion                        string
}

func TestSNSOverHTTP(t *testing.T) {
	t.Parallel()
	log := new(nodetest.Log)
	c := nodetest.StartLogged(t, slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug})), watched, allowLoopbackTargets)
	subtests := concurrently(t)
	defer subtests.wait()
	for name, test := range map[string]func(subscriberTest){
		"confirmation": subscriberTest.testConfirmation, "tokens": subscriberTest.testTokens, "invalid subscriptions": subscriberTest.testInvalid,
		"topic attributes": subscriberTest.testTopicChanges, "failures": subscriberTest.testFailures, "secrecy": subscriberTest.testURLSecrecy,
		"definitions": subscriberTest.testDefinedSubscription, "restore": subscriberTest.testRestoredSubscription,
		"link of a new project": subscriberTest.testLinkOfNewProject, "failed confirmation": subscriberTest.testFailedConfirmation,
		"unsigned requests":     subscriberTest.testUnsignedRequests,
		"signatures for queues": subscriberTest.testSignedQueue,
		"last response":         subscriberTest.testLastResponse, "end of failures": subscriberTest.testFailingEnds,
		"effective settings": subscriberTest.testEffectiveSettings, "redrive": subscriberTest.testRedriveToEndpoint,
	} {
		subtests.run(name, func(t *testing.T) {
			test(newSubscriberTest(t, c, log))
		})
	}
}

func allowLoopbackTargets(o *config.Config) {
	o.Targets.Allow, o.Targets.ShowResponses = []string{"http://127.0.0.1"}, true
}

func newSubscriberTest(t *testing.T, c *nodetest.Cluster, log *nodetest.Log) subscriberTest {
	s := subscriberTest{pushTest: pushTest{twoAPIs: twoAPIs{T: t, cluster: c}, log: log}.inNewProject(), requests: make(chan snsRequest, 100), status: new(atomic.Int64)}
	s.status.Store(http.StatusOK)
	server := httptest.NewServer(http.HandlerFunc(s.receive))
	t.Cleanup(server.Close)
	s.endpoint, s.url, s.arn = server.URL, server.URL+"/in?token=SECRET", s.topic("events")
	return s
}

func TestSNSOverHTTPAcrossKeyRotation(t *testing.T) {
	t.Parallel()
	c := nodetest.StartNodes(t, 1, allowLoopbackTargets)
	s := newSubscriberTest(t, c, nil)
	arn := s.sns("Subscribe", append(s.parameters(), "ReturnSubscriptionArn", "true")...).SubscriptionArn
	before := s.next()

	c.StopAll(t)
	folder := c.Config(0).KeysDir
	for range 2 { // the second step is refused within a minute of the first
		s.check(os.Chtimes(filepath.Join(folder, "sealing.keys"), time.Time{}, time.Now().Add(-time.Hour)))
		_, err := keyring.Rotate(folder, keyring.Sealing)
		s.check(err)
	}
	c.StartAll(t)

	s.equal("ARN for the earlier token", s.open(c.URL(t, 0)+"/?Action=ConfirmSubscription&Token="+before.Token).SubscriptionArn, arn)
	var after snsRequest
	s.await("whether messages name a new certificate", func() any {
		s.publish("m")
		after = s.next()
		return path.Base(after.SigningCertURL) != path.Base(before.SigningCertURL)
	}, true)
	for _, r := range []snsRequest{before, after} {
		s.equal("status of "+r.SigningCertURL, s.certificateStatus(0, r.SigningCertURL), http.StatusOK)
	}
}

func (s subscriberTest) certificateStatus(node int, url string) int {
	response, err := s.rest.Client.Get(s.cluster.URL(s.T, node) + "/" + path.Base(url))
	s.check(err)
	s.check(response.Body.Close())
	return response.StatusCode
}

func groupOfARN(subscription string) string {
	return "g-" + subscription[strings.LastIndexByte(subscription, ':')+1:]
}

func (s subscriberTest) receive(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	got := snsRequest{header: r.Header, body: string(body)}
	_ = json.Unmarshal(body, &got) // a raw message need not be JSON
	if got.Token == "" || r.URL.Path == "/guarded" {
		w.WriteHeader(int(s.status.Load()))
	}
	s.requests <- got
}

func (s subscriberTest) next() (r snsRequest) {
	s.Helper()
	select {
	case r = <-s.requests:
	case <-time.After(nodetest.Recovery):
		s.Fatal("the endpoint got no request")
	}
	return r
}

func (s subscriberTest) parameters(attributes ...string) []string {
	return withAttributes(attributes, "TopicArn", s.arn, "Protocol", "http", "Endpoint", s.url)
}

// open sends a GET without credentials.
func (s subscriberTest) open(url string) snsResult {
	r, err := http.NewRequestWithContext(s.Context(), http.MethodGet, url, nil)
	s.check(err)
	return s.snsResponse(r)
}

func (s subscriberTest) confirmed(attributes ...string) (arn string) {
	s.Helper()
	s.sns("Subscribe", s.parameters(attributes...)...)
	got := s.open(s.next().SubscribeURL)
	s.equal("error of the confirmation: "+got.Message, got.Code, "")
	return got.SubscriptionArn
}

func (s subscriberTest) publish(message string, more ...string) {
	s.Helper()
	s.sns("Publish", append(more, "TopicArn", s.arn, "Message", message)...)
}

func (s subscriberTest) state(arn string) string {
	own, topic := s.sns("GetSubscriptionAttributes", "SubscriptionArn", arn), s.sns("GetTopicAttributes", "TopicArn", s.arn)
	return fmt.Sprintf("pending %s, authenticated %s, %s+%s, %v", own.attribute("PendingConfirmation"), own.attribute("ConfirmationWasAuthenticated"),
		topic.attribute("SubscriptionsConfirmed"), topic.attribute("SubscriptionsPending"), s.sns("ListSubscriptions").Subscriptions)
}

func (s subscriberTest) testConfirmation() {
	s.equal("result", s.sns("Subscribe", s.parameters()...).SubscriptionArn, "pending confirmation")
	first := s.next()
	s.equal("type", first.header.Get("X-Amz-Sns-Message-Type"), "SubscriptionConfirmation")
	arn := s.sns("Subscribe", append(s.parameters(), "ReturnSubscriptionArn", "true")...).SubscriptionArn
	s.equal("a repeated Subscribe sends a new token", s.next().Token != first.Token, true)
	s.equal("state", s.state(arn), "pending true, authenticated false, 0+1, [PendingConfirmation]")
	topic := s.pathOf("topic:events")
	s.awaitText(topic+"/groups", `"protocol":"http","pending_until":"`)

	missed := s.sns("Publish", "TopicArn", s.arn, "Message", "skipped while pending").MessageID
	s.awaitLocation(topic, missed, "consumed: skipped")
	s.equal("reason", s.reason(topic+"/messages/by-id/"+missed), "the subscription is pending confirmation")
	s.publish("just before the confirmation")
	for node := range 2 {
		link := strings.Replace(first.SubscribeURL, s.cluster.URL(s.T, 0), s.cluster.URL(s.T, 1+node), 1)
		got := s.open(link)
		s.equal(fmt.Sprintf("ARN confirmed on node %d (error: %q, %q)", 1+node, got.Code, got.Message), got.SubscriptionArn, arn)
	}
	s.equal("state", s.state(arn), "pending false, authenticated false, 1+0, ["+arn+"]")
	s.equal("result after the confirmation", s.sns("Subscribe", s.parameters()...).SubscriptionArn, arn)
	s.publish(`{"default":"d","sqs":"q","http":"after"}`, "MessageStructure", "json")
	got := s.next()
	s.equal("notification", got.Message+" "+got.header.Get("X-Amz-Sns-Subscription-Arn"), "after "+arn)
	s.awaitText(topic+"/groups?include_outcomes=true", `"acknowledged":1,"dead_lettered":0,"filtered":0,"discarded":0,"skipped":2`)
	s.awaitLocation(topic, missed, "consumed: skipped")
	s.equal("audited confirmations", strings.Count(s.body("/audit"), `"subscription-endpoint"`), 1)

	for url, want := range map[string]int{got.SigningCertURL: 200, "/SimpleNotificationService-" + strings.Repeat("0", 32) + ".pem": 404} {
		s.equal("status of "+url, s.certificateStatus(2, url), want)
	}
	s.equal("unsigned Unsubscribe", s.open(s.cluster.URL(s.T, 0)+"/?Action=Unsubscribe&SubscriptionArn="+arn).Code, "MissingAuthenticationToken")
	s.sns("Unsubscribe", "SubscriptionArn", arn)
	s.equal("token of a deleted subscription", s.open(first.SubscribeURL).Code, "InvalidParameter")
}

func (s subscriberTest) testFailedConfirmation() {
	s.url = s.endpoint + "/guarded"
	groups := s.pathOf("topic:events") + "/groups"
	var link string
	for _, status := range []int64{401, 301, 503} {
		s.status.Store(status)
		arn := s.sns("Subscribe", append(s.parameters(), "ReturnSubscriptionArn", "true")...).SubscriptionArn
		link = s.next().SubscribeURL
		s.awaitText(groups, fmt.Sprintf(`"failing":true,"last_error":"the confirmation request failed: the endpoint returned HTTP %d"`, status))
		s.awaitText(groups, fmt.Sprintf(`"last_status":%d`, status))
		attributes := fmt.Sprint(s.sns("GetSubscriptionAttributes", "SubscriptionArn", arn).Keys) + s.body("/definitions") + s.body(groups)
		s.equal("the failure is shown as an attribute", strings.Contains(attributes, "PendingFailure"), false)
	}
	s.equal("error of the confirmation", s.open(link).Code, "")
	s.awaitText(groups, `"failing":false}`)
}

func (s subscriberTest) testUnsignedRequests() {
	for query, namespace := range map[string]string{
		"Unsubscribe&SubscriptionArn=" + s.arn: "//sns.", "ListTopics&Version=2010-03-31": "//sns.", "GetCallerIdentity&Version=2011-06-15": "//sts.", "ListQueues": "//queue.",
	} {
		response, err := s.rest.Client.Get(s.cluster.URL(s.T, 0) + "/?Action=" + query)
		s.check(err)
		body, err := io.ReadAll(response.Body)
		s.check(err)
		s.check(response.Body.Close())
		s.equal(fmt.Sprintf("%s has the namespace %s", body, namespace), strings.Contains(string(body), namespace), true)
	}
}

// A node accepts a link before its cache has the project.
func (s subscriberTest) testLinkOfNewProject() {
	for node := 1; node < nodetest.Size; node++ {
		fresh := newSubscriberTest(s.T, s.cluster, s.log)
		fresh.sns("Subscribe", fresh.parameters()...)
		got := fresh.open(s.cluster.URL(s.T, node) + "/?Action=ConfirmSubscription&Token=" + fresh.next().Token)
		s.equal("the link returns an ARN; error: "+got.Message, strings.HasPrefix(got.SubscriptionArn, fresh.arn+":"), true)
	}
}

func (s subscriberTest) testTokens() {
	arn := s.sns("Subscribe", append(s.parameters(), "ReturnSubscriptionArn", "true")...).SubscriptionArn
	got := s.next()
	s.equal("altered token", s.open(got.SubscribeURL+"00").Code, "InvalidParameter")
	s.equal("authentication without a signature", s.open(got.SubscribeURL+"&AuthenticateOnUnsubscribe=true").Code, "AuthorizationError")
	other := s.inNewProject()
	other.snsFails("InvalidParameter", "ConfirmSubscription", "TopicArn", other.topic("events"), "Token", got.Token)
	s.snsFails("InvalidParameter", "ConfirmSubscription", "TopicArn", s.topic("unrelated"), "Token", got.Token)
	s.equal("state", s.state(arn), "pending true, authenticated false, 0+1, [PendingConfirmation]")
	s.equal("ARN", s.sns("ConfirmSubscription", "TopicArn", s.arn, "Token", got.Token, "AuthenticateOnUnsubscribe", "true").SubscriptionArn, arn)
	s.equal("state", s.state(arn), "pending false, authenticated true, 1+0, ["+arn+"]")
}

func (s subscriberTest) testInvalid() {
	for reason, parameters := range map[string][]string{
		"must match the protocol": append(s.parameters(), "Protocol", "https"),
		"user name or password":   append(s.parameters(), "Endpoint", strings.Replace(s.url, "//", "//user:SECRET@", 1)),
		"FIFO topic":              append(s.parameters(), "TopicArn", s.topic("t.fifo", "FifoTopic", "true")),
		"numRetries":              s.parameters("DeliveryPolicy", `{"healthyRetryPolicy":{"numRetries":101}}`),
		"FIFO queue":              s.parameters("RedrivePolicy", redriveTo(s.arn, "dead.fifo")),
		"SignMessages":            subscription(s.arn, "q", "SignMessages", "yes"),
	} {
		got := s.snsFails("InvalidParameter", "Subscribe", parameters...).Message
		s.equal(got+" contains "+reason, strings.Contains(got, reason) && !strings.Contains(got, "SECRET"), true)
	}
	s.snsFails("AuthorizationError", "Subscribe", append(s.parameters(), "Endpoint", strings.Replace(s.url, "127.0.0.1", "127.0.0.2", 1))...)
	s.granted("topic:events manage").snsFails("AuthorizationError", "Subscribe", s.parameters()...)
	s.equal("subscriptions", len(s.sns("ListSubscriptions").Subscriptions), 0)
	s.granted("topic:events manage consume").sns("Subscribe", s.parameters()...)
}

func (s subscriberTest) testTopicChanges() {
	arn := s.confirmed()
	format := func() string {
		s.publish("m")
		got := s.next()
		return fmt.Sprintf("%s, version %q, signed %t, raw %t", got.header.Get("Content-Type"), got.SignatureVersion, got.Signature != "", got.body == "m")
	}
	s.equal("default", format(), `text/plain; charset=UTF-8, version "1", signed true, raw false`)
	s.sns("SetTopicAttributes", "TopicArn", s.arn, "AttributeName", "SignatureVersion", "AttributeValue", "2")
	s.sns("SetTopicAttributes", "TopicArn", s.arn, "AttributeName", "DeliveryPolicy", "AttributeValue", `{"http":{"defaultRequestPolicy":{"headerContentType":"application/json"}}}`)
	s.equal("after changes of the topic", format(), `application/json, version "2", signed true, raw false`)
	effective := s.sns("GetSubscriptionAttributes", "SubscriptionArn", arn).attribute("EffectiveDeliveryPolicy")
	s.equal(effective+" has the topic's content type", strings.Contains(effective, `"requestPolicy":{"headerContentType":"application/json"}`), true)
	s.sns("SetSubscriptionAttributes", "SubscriptionArn", arn, "AttributeName", "SignMessages", "AttributeValue", "false")
	s.equal("unsigned", format(), `application/json, version "", signed false, raw false`)
	s.sns("SetSubscriptionAttributes", "SubscriptionArn", arn, "AttributeName", "RawMessageDelivery", "AttributeValue", "true")
	s.equal("raw", format(), `application/json, version "", signed false, raw true`)
}

func (s subscriberTest) testFailures() {
	s.create("dead")
	arn := s.confirmed("RedrivePolicy", redriveTo(s.arn, "dead"), "DeliveryPolicy", `{"healthyRetryPolicy":{"numRetries":2,"numNoDelayRetries":1,"maxDelayTarget":1}}`)
	for status, attempts := range map[int64]int{500: 3, 404: 1} {
		s.status.Store(status)
		s.publish("m")
		letter := s.take("dead").Body
		s.equal(fmt.Sprint("attempts with ", status), len(s.requests), attempts)
		for range attempts {
			s.equal("request", s.next().body, letter)
		}
	}

	s.status.Store(400)
	s.do("DeleteQueue", "QueueUrl", "dead")
	s.publish("kept by the group")
	s.next()
	topic := s.pathOf("topic:events")
	s.awaitText(topic+"/groups", `"dead_lettered":3`)
	s.status.Store(200)
	s.rest.Must(202, "POST", topic+"/redrive", `{"group_id":"`+groupOfARN(arn)+`","target":"group"}`, nil)
	s.equal("redriven message", s.next().Message, "kept by the group")
}

func (s subscriberTest) testURLSecrecy() {
	arn := s.confirmed()
	groups := s.pathOf("topic:events") + "/groups"
	s.equal("endpoint for a manager", s.sns("GetSubscriptionAttributes", "SubscriptionArn", arn).attribute("Endpoint"), s.url)
	shown := []string{s.log.String()}
	for _, caller := range []twoAPIs{s.withKey(`{"roles":["viewer"]}`), s.granted("topic:events consume")} {
		s.equal("endpoint", caller.sns("GetSubscriptionAttributes", "SubscriptionArn", arn).attribute("Endpoint"), s.endpoint)
		s.equal("listed endpoint", fmt.Sprint(caller.sns("ListSubscriptions").Endpoints), "["+s.endpoint+"]")
		rest := s.pushTest
		rest.rest = caller.withToken()
		shown = append(shown, rest.body(groups))
	}
	viewer := s.pushTest
	viewer.rest = patient(nodetest.NewCaller(s.T, s.cluster.URL(s.T, 1), s.project, s.cluster.Token(s.T, s.project, tenancy.Viewer)))
	shown = append(shown, viewer.body("/definitions"))
	s.sns("Unsubscribe", "SubscriptionArn", arn)
	s.awaitText("/audit", `"endpoints":["`+s.endpoint+`"]`)
	for _, text := range append(shown, s.body("/audit")) {
		s.equal(text+" has the URL's token", strings.Contains(text, "SECRET"), false)
	}
}

func (s subscriberTest) testDefinedSubscription() {
	file := `{"queues":["dead"],"topics":[{"name":"events","subscriptions":[{"url":"` + s.url + `","dead_letter_queue":"dead","attributes":{"RawMessageDelivery":"true"}}]}]}`
	s.rest.Must(200, "POST", "/definitions?dry_run=true", file, nil)
	plan := s.apply(file)
	s.equal(plan+" names only the host", strings.Contains(plan, "subscribe "+s.endpoint) && !strings.Contains(plan, "SECRET"), true)
	link := s.next().SubscribeURL
	plan = s.apply(file)
	s.equal(plan+" only warns", strings.HasPrefix(plan, "{[{[]} {[]}] [") && strings.Contains(plan, "pending confirmation"), true)
	arn := s.open(link).SubscriptionArn
	exported := s.body("/definitions")
	s.equal(exported+" has the subscription", strings.Contains(exported, `"url":"`+s.url+`","dead_letter_queue":"dead"`), true)
	for _, same := range []string{file, exported} {
		s.equal("second plan", s.apply(same), "{[{[]} {[]}] []}")
	}
	s.equal("Subscribe finds it", s.sns("Subscribe", s.parameters()...).SubscriptionArn, arn)
	s.publish("m")
	s.equal("the only further request", s.next().body, "m")
	for _, invalid := range []string{`"url":"ftp://127.0.0.1"`, `"url":"http://127.0.0.2"`, `"url":"` + s.url + `","queue":"dead"`} {
		s.rest.Must(400, "POST", "/definitions", `{"topics":[{"name":"events","subscriptions":[{`+invalid+`}]}]}`, nil)
	}
}

func (s subscriberTest) testRestoredSubscription() {
	arn := s.confirmed()
	client, err := backup.Reach(backup.Address{URL: s.cluster.URL(s.T, 0), KeysDir: s.cluster.Config(0).KeysDir})
	s.check(err)
	client.Notify = func(line string) { s.Log(line) }
	folder, other := backupstore.Dir(s.TempDir()), enginetest.NewProject().ID
	index, err := client.Take(s.Context(), folder, "test", []tenancy.ProjectID{s.project})
	s.check(err)
	s.check(client.Restore(s.Context(), folder, index.Project(s.project), other))

	s.twoAPIs = s.inProject(other)
	s.arn = s.topic("events")
	groups := s.pathOf("topic:events") + "/groups"
	s.awaitText(groups, `"paused":true`)
	s.publish("m")
	s.rest.Must(200, "PATCH", groups+"/"+groupOfARN(arn), `{"delivery":{"paused":false}}`, nil)
	got := s.next()
	s.equal("notification of the copy", got.TopicArn+" "+got.Message, s.arn+" m")
}

// verifiedVersion verifies the next envelope of a queue, and returns its SignatureVersion.
func (s subscriberTest) verifiedVersion(queue string) string {
	s.Helper()
	var m map[string]string
	if s.check(json.Unmarshal([]byte(s.take(queue).Body), &m)); m["Signature"] == "" {
		return "unsigned"
	}
	response, err := s.rest.Client.Get(m["SigningCertURL"])
	s.check(err)
	text, err := io.ReadAll(response.Body)
	s.check(errors.Join(err, response.Body.Close()))
	s.equal("status of the certificate", response.StatusCode, http.StatusOK)
	block, _ := pem.Decode(text)
	certificate, err := x509.ParseCertificate(block.Bytes)
	s.check(err)
	var signed []byte
	for _, name := range []string{"Message", "MessageId", "Subject", "Timestamp", "TopicArn", "Type"} {
		if m[name] != "" {
			signed = fmt.Appendf(signed, "%s\n%s\n", name, m[name])
		}
	}
	signature, err := base64.StdEncoding.DecodeString(m["Signature"])
	s.check(err)
	algorithms := map[string]x509.SignatureAlgorithm{"1": x509.SHA1WithRSA, "2": x509.SHA256WithRSA}
	s.check(certificate.CheckSignature(algorithms[m["SignatureVersion"]], signed, signature))
	return m["SignatureVersion"]
}

func (s subscriberTest) testSignedQueue() {
	for _, queue := range []string{"plain", "signed", "raw", "signed.fifo", "dead"} {
		s.create(queue)
	}
	plain := s.sns("Subscribe", subscription(s.arn, "plain")...).SubscriptionArn
	s.sns("Subscribe", subscription(s.arn, "signed", "SignMessages", "true", "RedrivePolicy", redriveTo(s.arn, "dead"))...)
	s.subscribeRaw(s.arn, "raw", "SignMessages", "true")
	s.publish("<é>", "Subject", "s")
	s.equal("by default", s.verifiedVersion("plain"), "unsigned")
	s.equal("with SignMessages", s.verifiedVersion("signed"), "1")
	s.equal("raw body", s.take("raw").Body, "<é>")
	s.equal("exported", strings.Contains(s.body("/definitions"), "SignMessages"), true)

	s.sns("SetSubscriptionAttributes", "SubscriptionArn", plain, "AttributeName", "SignMessages", "AttributeValue", "true")
	s.sns("SetTopicAttributes", "TopicArn", s.arn, "AttributeName", "SignatureVersion", "AttributeValue", "2")
	s.do("DeleteQueue", "QueueUrl", "signed")
	s.publish("m")
	s.equal("after the changes", s.verifiedVersion("plain"), "2")
	s.equal("dead letter", s.verifiedVersion("dead"), "2")

	s.arn = s.topic("t.fifo", "FifoTopic", "true")
	s.sns("Subscribe", subscription(s.arn, "signed.fifo", "SignMessages", "true")...)
	s.publish("m", "MessageGroupId", "g", "MessageDeduplicationId", "d")
	s.equal("FIFO", s.verifiedVersion("signed.fifo"), "1")
}
