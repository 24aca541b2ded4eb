package e2e

import (
	"bytes"
	"crypto/md5"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dms/facade/api"
	"dms/facade/client"
	"dms/facade/definitions"
	"dms/facade/service/sqsqueue"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/google/go-cmp/cmp"
)

// side is the project that a migration reads, or the one that it fills.
type side struct {
	Project
	t        *testing.T
	endpoint string
	rest     *client.Client
	sqs      *sqs.Client
}

func must[T any](v T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

// newSide starts a service. Its project 0 may have 1,000 queues.
func newSide(t *testing.T, project int) side {
	env := ownService(t, t.TempDir()).Env
	p := env.Projects[project]
	rest := must(client.New(client.Options{Endpoint: env.Endpoint, Project: p.ID, Token: client.Fixed(p.Token)}))(t)
	return side{p, t, env.Endpoint, rest, sqs.New(sqs.Options{
		BaseEndpoint: &env.Endpoint, Region: "eu-west-1", Credentials: credentials.NewStaticCredentialsProvider(p.AccessKey, p.SecretKey, ""),
	})}
}

func (s side) apply(file string) {
	s.t.Helper()
	for must(s.rest.ApplyDefinitions(s.t.Context(), []byte(file), definitions.Options{}))(s.t).Remaining > 0 {
	}
}

func (s side) queueID(name string) string {
	for _, q := range must(s.rest.Queues(s.t.Context()))(s.t) {
		if q.Name == name {
			return q.ID
		}
	}
	s.t.Fatalf("no queue %s", name)
	return ""
}

// fill sends the numbers below n, in turn to the given number of keys.
func (s side) fill(queue string, n, keys int) {
	id := s.queueID(queue)
	for i := 0; i < n; {
		var batch []client.Message
		for ; i < n && len(batch) < 1000; i++ {
			batch = append(batch, client.Message{Body: strconv.Itoa(i), GroupKey: fmt.Sprint("k", i%keys)})
		}
		must(s.rest.SendBulk(s.t.Context(), id, batch...))(s.t)
	}
}

// stored returns the messages of a queue in their order.
func (s side) stored(queue string) (all []api.Peeked) {
	for id, p := s.queueID(queue), (client.Peek{Limit: 200}); ; {
		page := must(s.rest.Peek(s.t.Context(), id, p))(s.t)
		if all, p.Cursor = append(all, page.Messages...), page.Next; p.Cursor == "" {
			return all
		}
	}
}

// wantNumbers checks that a queue holds each message of fill once, and a FIFO queue those of each key in order.
func (s side) wantNumbers(queue string, n, keys int) {
	s.t.Helper()
	seen := make(map[int]bool)
	for _, m := range s.stored(queue) {
		i := must(strconv.Atoi(strings.Trim(string(m.Body), `"`)))(s.t)
		if seen[i] || m.GroupKey != fmt.Sprint("k", i%keys) || strings.HasSuffix(queue, ".fifo") && i >= keys && !seen[i-keys] {
			s.t.Fatalf("%s: message %d of key %s is a duplicate (%t), or out of order", queue, i, m.GroupKey, seen[i])
		}
		seen[i] = true
	}
	if len(seen) != n {
		s.t.Fatalf("%s has %d messages, want %d", queue, len(seen), n)
	}
}

func (s side) receive(queue string) []types.Message {
	return must(s.sqs.ReceiveMessage(s.t.Context(), &sqs.ReceiveMessageInput{
		QueueUrl: &queue, MaxNumberOfMessages: 10, WaitTimeSeconds: 10,
		MessageAttributeNames: []string{"All"}, MessageSystemAttributeNames: []types.MessageSystemAttributeName{"All"},
	}))(s.t).Messages
}

// migration runs dms against a target, with the AWS variables of a source.
type migration struct {
	from, to side
	env      []string
}

func (m migration) command(args ...string) *exec.Cmd {
	if args[1] == "messages" && !slices.Contains(args, "--count-lag") { // the counts of DMS are exact
		args = append(args, "--count-lag=0s")
	}
	cmd := exec.CommandContext(m.to.t.Context(), binary, args...)
	cmd.Env = append([]string{
		"HOME=" + m.to.t.TempDir(), "DMS_ENDPOINT=" + m.to.endpoint, "DMS_PROJECT_ID=" + m.to.ID, "DMS_TOKEN=" + m.to.Token, "AWS_EC2_METADATA_DISABLED=true",
		"AWS_ENDPOINT_URL=" + m.from.endpoint, "AWS_REGION=eu-west-1", "AWS_ACCESS_KEY_ID=" + m.from.AccessKey, "AWS_SECRET_ACCESS_KEY=" + m.from.SecretKey,
	}, m.env...)
	return cmd
}

// run checks the exit status and parts of the output, in which columns are one space apart. It returns standard output.
func (m migration) run(status int, line string, parts ...string) string {
	m.to.t.Helper()
	var stdout, stderr bytes.Buffer
	cmd := m.command(strings.Fields(line)...)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	output := strings.Join(strings.Fields(stderr.String()+stdout.String()), " ")
	for _, part := range append(parts, "") {
		if cmd.ProcessState.ExitCode() != status || !strings.Contains(output, part) {
			m.to.t.Fatalf("dms %s: %v, want status %d and %q:\n%s%.3000s", line, err, status, part, &stderr, &stdout)
		}
	}
	return stdout.String()
}

// copyDefinitions applies the source's definitions, and checks that a second plan is empty. It returns the target's export.
func (m migration) copyDefinitions(notes ...string) (export definitions.File) {
	t := m.to.t
	t.Helper()
	m.to.apply(m.run(0, "migrate definitions", notes...))
	plan := must(m.to.rest.ApplyDefinitions(t.Context(), []byte(m.run(0, "migrate definitions")), definitions.Options{DryRun: true}))(t)
	for _, c := range plan.Changes {
		if c.Action != "unchanged" {
			t.Errorf("the second plan has %+v", c)
		}
	}
	must(0, m.to.rest.Call(t.Context(), http.MethodGet, "/definitions", nil, &export))(t)
	return export
}

// proxied returns a side behind a proxy. handle gets the SQS action or the path, and returns the response's status and body.
func (s side) proxied(handle func(action string, request []byte, forward func() (int, []byte)) (int, []byte)) side {
	to, transport := strings.TrimPrefix(s.endpoint, "http://"), &http.Transport{MaxIdleConnsPerHost: 100}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request, _ := io.ReadAll(r.Body) // a truncated request fails at the service
		action, isSQS := strings.CutPrefix(r.Header.Get("X-Amz-Target"), "AmazonSQS.")
		if !isSQS {
			action = r.URL.Path
		}
		status, body := handle(action, request, func() (int, []byte) {
			out := r.Clone(r.Context())
			out.URL.Scheme, out.URL.Host, out.Body = "http", to, io.NopCloser(bytes.NewReader(request))
			response, err := transport.RoundTrip(out)
			if err != nil {
				return http.StatusBadGateway, nil
			}
			defer response.Body.Close()
			body, _ := io.ReadAll(response.Body) // it is truncated only if the client is gone
			return response.StatusCode, body
		})
		w.WriteHeader(status)
		_, _ = w.Write(body)
	}))
	s.t.Cleanup(func() { server.Close(); transport.CloseIdleConnections() })
	s.endpoint = server.URL
	return s
}

// throttled rejects every twentieth request, as SQS and SNS do.
func (s side) throttled() side {
	var n atomic.Int64
	return s.proxied(func(action string, _ []byte, forward func() (int, []byte)) (int, []byte) {
		switch i := n.Add(1); {
		case i%20 != 0:
			return forward()
		case action == "/":
			return http.StatusTooManyRequests, []byte(`<ErrorResponse><Error><Code>Throttled</Code></Error></ErrorResponse>`)
		case action == "ReceiveMessage" && i%40 == 0:
			return http.StatusForbidden, []byte(`{"__type":"com.amazonaws.sqs#OverLimit"}`)
		}
		return http.StatusBadRequest, []byte(`{"__type":"com.amazonaws.sqs#RequestThrottled"}`)
	})
}

func TestMigration(t *testing.T) {
	t.Parallel()
	m := migration{from: newSide(t, 0), to: newSide(t, 1)}
	on := func(t *testing.T) migration {
		own := m
		own.from.t, own.to.t = t, t
		return own
	}
	t.Run("definitions", func(t *testing.T) { testMigratedDefinitions(on(t), 8) })
	for name, test := range map[string]func(*testing.T, migration){
		"kills":    func(_ *testing.T, m migration) { testKilledMigration(m, 600, 50) },
		"contents": testMigratedContents, "rejections": testRejectedMigration, "follow": testFollowingMigration, "guards": testMigrationGuards,
		"slow target": testSlowMigration, "reused ID": testMigrationOfAReusedID, "redeliveries": testMigrationCountsMessagesOnce,
		"lagging counts": testMigrationWithLaggingCounts, "denied": testMigrationChecksTheDestination, "unreadable": testUnreadableDefinitions,
		"MFA": testMigrationWithMFA, "dead letters": testMigratedDeadLetters, "groups": testMigrationReportsOtherGroups,
	} {
		t.Run(name, func(t *testing.T) { t.Parallel(); test(t, on(t)) })
	}
}

// create creates SQS queues on both sides.
func (m migration) create(names ...string) {
	file := "queues:\n"
	for _, name := range names {
		file += "- {name: " + name + ", sqs_attributes: {}}\n"
	}
	m.from.apply(file)
	m.to.apply(file)
}

func testMigratedDefinitions(m migration, n int) {
	file := func(account string) string {
		queues, topics := "queues:\n", "topics:\n"
		for i := range n / 2 {
			name, extra := fmt.Sprint("q", i), ""
			if i%2 == 1 {
				name, extra = name+".fifo", ", DeduplicationScope: messageGroup, FifoThroughputLimit: perMessageGroupId"
			}
			queues += fmt.Sprintf(`- {name: dead-%[1]s, sqs_attributes: {MessageRetentionPeriod: 14d, RedriveAllowPolicy: '{"redrivePermission":"byQueue","sourceQueueArns":["arn:aws:sqs:local-1:%[2]s:%[1]s"]}'}}
- {name: %[1]s, tags: {team: t%[3]d}, dead_letter_queue: dead-%[1]s, max_consume_count: 4, sqs_attributes: {VisibilityTimeout: 77%[4]s,
   Policy: '{"Statement":[{"Effect":"Deny","Principal":{"AWS":"%[2]s"},"Action":"sqs:PurgeQueue","Resource":"arn:aws:sqs:local-1:%[2]s:%[1]s"}]}'}}
`, name, account, i, extra)
			topics += fmt.Sprintf(`- {name: t-%[1]s, tags: {a: b}, attributes: {DisplayName: x}, subscriptions: [{queue: %[1]s, dead_letter_queue: dead-%[1]s,
   attributes: {RawMessageDelivery: true, FilterPolicyScope: MessageBody, FilterPolicy: {n: [%[2]d]}}}]}
`, name, i)
		}
		return queues + topics
	}
	t := m.to.t
	m.from.apply(file(sqsqueue.Account(m.from.ID)))
	m.from = m.from.throttled()
	export := m.copyDefinitions(fmt.Sprintf("read %d queues and %d topics", n, n/2))
	plan := must(m.to.rest.ApplyDefinitions(t.Context(), []byte(file(sqsqueue.Account(m.to.ID))), definitions.Options{DryRun: true}))(t)
	for _, c := range plan.Changes {
		if c.Action != "unchanged" {
			t.Errorf("the target lacks a setting of the source: %+v", c)
		}
	}
	if len(export.Queues) != n || len(export.Topics) != n/2 {
		t.Errorf("the target has %d queues and %d topics", len(export.Queues), len(export.Topics))
	}
}

// testKilledMigration kills the command five times, each time when it has stored messages and not yet deleted them.
func testKilledMigration(m migration, n, keys int) {
	t := m.to.t
	queues := map[string]int{"killed": keys, "killed-one.fifo": 1, "killed-many.fifo": keys}
	for name, keys := range queues {
		m.create(name)
		m.from.fill(name, n, keys)
	}
	var deletes atomic.Int64
	due, killed := make(chan struct{}), make(chan struct{})
	step := int64(3 * n / 10 / 7)
	m.from = m.from.proxied(func(action string, _ []byte, forward func() (int, []byte)) (int, []byte) {
		if action == "DeleteMessageBatch" {
			if i := deletes.Add(1); i%step == 0 && i <= 5*step {
				due <- struct{}{}
				<-killed
				return http.StatusBadGateway, nil
			}
		}
		return forward()
	}).throttled()
	const line = "migrate messages killed* --visibility-timeout 4s"
	for range 5 {
		cmd := m.command(strings.Fields(line)...)
		must(0, cmd.Start())(t)
		ended := make(chan error, 1)
		go func() { ended <- cmd.Wait() }()
		select {
		case <-due:
		case err := <-ended:
			t.Fatalf("the command ended before it was killed: %v", err)
		}
		must(0, cmd.Process.Kill())(t)
		<-ended
		killed <- struct{}{}
	}
	m.run(0, line)
	for name, keys := range queues {
		m.to.wantNumbers(name, n, keys)
	}
}

func testMigratedContents(t *testing.T, m migration) {
	m.create("contents", "contents.fifo")
	m.to.apply("queues: [{name: contents, sqs_attributes: {DelaySeconds: 900}}]") // the source has applied its delay already
	m.to.apply("queues: [{name: contents.fifo, sqs_attributes: {DelaySeconds: 900}}]")
	attributes := map[string]types.MessageAttributeValue{
		"text": {DataType: new("String.x"), StringValue: new("<é>")}, "n": {DataType: new("Number"), StringValue: new("1.5")},
		"bytes": {DataType: new("Binary"), BinaryValue: []byte{0, 255}},
	}
	send := func(queue, body string, id *string) {
		must(m.from.sqs.SendMessage(t.Context(), &sqs.SendMessageInput{
			QueueUrl: &queue, MessageBody: &body, MessageAttributes: attributes, MessageGroupId: new("g"), MessageDeduplicationId: id,
			MessageSystemAttributes: map[string]types.MessageSystemAttributeValue{"AWSTraceHeader": {DataType: new("String"), StringValue: new("Root=1-a")}},
		}))(t)
	}
	large := strings.Repeat(`"`, 1<<20-100)
	send("contents", large, nil)
	send("contents.fifo", "first", new("id-1"))
	send("contents.fifo", "second", new("id-2"))
	var failed sync.Once
	m.from = m.from.proxied(func(action string, request []byte, forward func() (int, []byte)) (status int, body []byte) {
		if status, body = forward(); action == "DeleteMessageBatch" && bytes.Contains(request, []byte(`"Id":"1"`)) {
			failed.Do(func() {
				body = []byte(`{"Successful":[{"Id":"0"}],"Failed":[{"Id":"1","Code":"InternalError","SenderFault":false}]}`)
			})
		}
		return status, bytes.ReplaceAll(body, []byte(`"id-2"`), []byte(`"id-1"`)) // as if the ID had been used again after five minutes
	})
	m.run(0, "migrate messages contents*", "contents 1 0 0", "contents.fifo 2 0 0")
	must(m.to.rest.Send(t.Context(), m.to.queueID("contents.fifo"), client.Message{Body: "new", GroupKey: "h"}))(t)
	counts := must(m.to.sqs.GetQueueAttributes(t.Context(), &sqs.GetQueueAttributesInput{
		QueueUrl: new("contents.fifo"), AttributeNames: []types.QueueAttributeName{"All"},
	}))(t).Attributes
	if counts[sqsqueue.ApproximateVisible] != "2" || counts[sqsqueue.ApproximateDelayed] != "1" {
		t.Errorf("want 2 moved messages that are due, and a new one that is delayed: %v", counts)
	}
	got := append(m.to.receive("contents"), m.to.receive("contents.fifo")...)
	if bodies := textsOf(got); !cmp.Equal(bodies, []string{large, "first", "second"}) {
		t.Fatalf("the bodies are %.20q", bodies)
	}
	for i, one := range got {
		a := one.Attributes
		if !bytes.Equal(must(json.Marshal(one.MessageAttributes))(t), must(json.Marshal(attributes))(t)) ||
			a["AWSTraceHeader"] != "Root=1-a" || a["MessageGroupId"] != "g" || i > 0 && a["MessageDeduplicationId"] != "id-1" {
			t.Errorf("message %d has %v and %v", i, one.MessageAttributes, a)
		}
	}
}

func testRejectedMigration(t *testing.T, m migration) {
	m.create("rejected", "rejected.fifo")
	m.from.fill("rejected", 30, 2)
	m.from.fill("rejected.fifo", 30, 2)
	direct := m
	m.from = m.from.proxied(func(_ string, _ []byte, forward func() (int, []byte)) (int, []byte) {
		status, body := forward() // DMS rejects an empty body
		body = bytes.ReplaceAll(body, fmt.Appendf(nil, "%x", md5.Sum([]byte("4"))), fmt.Appendf(nil, "%x", md5.Sum(nil)))
		return status, bytes.ReplaceAll(body, []byte(`"Body":"4"`), []byte(`"Body":""`))
	})
	m.run(1, "migrate messages rejected* --visibility-timeout 2s", "rejected 29 1 ", "rejected.fifo 17 1 ", `with the later messages of group "k0"`, "empty body")
	left := direct.from.receive("rejected")
	if len(left) != 1 || aws.ToString(left[0].Body) != "4" || left[0].Attributes["ApproximateReceiveCount"] != "2" {
		t.Errorf("the source has %+v, want message 4 after one receive by the command", left)
	}
	direct.run(0, "migrate messages rejected.fifo", "rejected.fifo 13 0 0")
	m.to.wantNumbers("rejected.fifo", 30, 2)
}

// testSlowMigration has DMS fail for longer than the visibility timeout, after it has stored the messages.
func testSlowMigration(t *testing.T, m migration) {
	m.create("slow.fifo", "slow-dead.fifo")
	m.from.apply("queues: [{name: slow.fifo, dead_letter_queue: slow-dead.fifo, max_consume_count: 1}]")
	m.from.fill("slow.fifo", 25, 1)
	m.run(1, "migrate messages slow.fifo", "maxReceiveCount is 1")
	recovery := sync.OnceValue(func() time.Time { return time.Now().Add(6 * time.Second) })
	m.to = m.to.proxied(func(_ string, request []byte, forward func() (int, []byte)) (int, []byte) {
		status, body := forward()
		if bytes.Contains(request, []byte("source_id")) && time.Now().Before(recovery()) {
			return http.StatusServiceUnavailable, nil
		}
		return status, body
	})
	m.run(0, "migrate messages slow* --force --visibility-timeout 4s", "retrying: 503", "slow-dead.fifo 0 0 0", "slow.fifo 25 0 0")
	m.to.wantNumbers("slow.fifo", 25, 1)
}

func testFollowingMigration(t *testing.T, m migration) {
	m.create("followed")
	var out bytes.Buffer
	cmd := m.command("migrate", "messages", "followed", "--follow", "--count-lag", "1h", "-o", "json")
	cmd.Stdout, cmd.Stderr = &out, &out
	must(0, cmd.Start())(t)
	for i := range 3 {
		m.from.fill("followed", 1, 1)
		waitFor(t, func() (bool, string) { return len(m.to.stored("followed")) == i+1, "the message has not arrived" })
	}
	must(0, cmd.Process.Signal(os.Interrupt))(t)
	err := cmd.Wait()
	unconfirmed := cmd.ProcessState.ExitCode() == 1 && strings.Contains(out.String(), `"remaining": null`)
	if !unconfirmed || !strings.Contains(out.String(), `"moved": 3`) {
		t.Errorf("%v: %s", err, &out)
	}
}

func testMigrationGuards(t *testing.T, m migration) {
	m.create("guarded")
	m.from.apply("queues: [{name: guarded-absent, sqs_attributes: {}}]")
	m.from.fill("guarded", 1, 1)
	m.run(1, "migrate messages guarded*", `"guarded-absent": the project has no such queue`)
	m.run(1, "migrate messages guarded typo", `no name matches "typo"`)

	itself := migration{from: m.from, to: m.from}
	itself.run(1, "migrate messages guarded", "points to this DMS")
	itself.from = m.from.proxied(func(_ string, _ []byte, forward func() (int, []byte)) (int, []byte) { return forward() })
	itself.run(1, "migrate messages guarded", "cannot be moved into itself")
	itself.env = []string{"DMS_ACCESS_KEY=" + m.from.AccessKey, "DMS_SECRET_KEY=" + m.from.SecretKey}
	itself.run(1, "migrate definitions", "is the key for this DMS")
	itself.run(1, "migrate definitions --source-endpoint "+itself.to.endpoint, "is the key for this DMS")
	itself.run(0, "migrate definitions guarded --source-endpoint "+itself.from.endpoint, "read 1 queue and")
	itself.run(1, "migrate messages guarded --source-endpoint "+itself.from.endpoint, "cannot be moved into itself")

	m.from = m.from.proxied(func(action string, _ []byte, forward func() (int, []byte)) (int, []byte) {
		if action == "DeleteMessageBatch" || action == "/" {
			return http.StatusForbidden, []byte(`{"__type":"AccessDenied"}`)
		}
		return forward()
	})
	m.run(0, "migrate definitions guarded", "not translated: all topics", "read 1 queue and")
	for range 2 {
		m.run(1, "migrate messages guarded", "stored in DMS, but not deleted")
	}
	m.to.wantNumbers("guarded", 1, 1)
}

// A DMS gives the same message ID to two sends that use one Idempotency-Key more than two minutes apart.
func testMigrationOfAReusedID(t *testing.T, m migration) {
	m.create("reused")
	m.from.fill("reused", 2, 1)
	ids := regexp.MustCompile(`"MessageId":"[^"]*"`)
	m.from = m.from.proxied(func(_ string, _ []byte, forward func() (int, []byte)) (int, []byte) {
		status, body := forward()
		return status, ids.ReplaceAll(body, []byte(`"MessageId":"same"`))
	})
	m.run(0, "migrate messages reused", "reused 2 0 0")
	m.to.wantNumbers("reused", 2, 1)
}

// SQS can confirm a deletion and still deliver the message again.
func testMigrationCountsMessagesOnce(t *testing.T, m migration) {
	m.create("redelivered")
	m.from.fill("redelivered", 5, 1)
	var ignored atomic.Bool
	m.from = m.from.proxied(func(action string, request []byte, forward func() (int, []byte)) (int, []byte) {
		if action != "DeleteMessageBatch" || ignored.Swap(true) {
			return forward()
		}
		var batch struct{ Entries []struct{ Id string } }
		must(0, json.Unmarshal(request, &batch))(t)
		return http.StatusOK, must(json.Marshal(map[string]any{"Successful": batch.Entries}))(t)
	})
	m.run(0, "migrate messages redelivered --visibility-timeout 2s", "redelivered 5 0 0")
	m.to.wantNumbers("redelivered", 5, 1)
}

// For its first seconds, the source neither counts nor delivers its message.
func testMigrationWithLaggingCounts(t *testing.T, m migration) {
	m.create("lagging")
	m.from.fill("lagging", 1, 1)
	counts := regexp.MustCompile(`("ApproximateNumberOfMessages\w*"):"\d+"`)
	consistent := sync.OnceValue(func() time.Time { return time.Now().Add(2 * time.Second) })
	m.from = m.from.proxied(func(action string, request []byte, forward func() (int, []byte)) (int, []byte) {
		if action == "ReceiveMessage" && time.Now().Before(consistent()) {
			return http.StatusOK, []byte(`{}`)
		}
		status, body := forward()
		return status, counts.ReplaceAll(body, []byte(`$1:"0"`))
	})
	m.run(0, "migrate messages lagging --count-lag 3s", "lagging 1 0 0")
	m.to.wantNumbers("lagging", 1, 1)
}

func testMigrationChecksTheDestination(t *testing.T, m migration) {
	m.create("denied", "full")
	m.from.fill("denied", 1, 1)
	m.from.fill("full", 1, 1)
	m.to.apply(`queues: [{name: denied, sqs_attributes: {Policy: '{"Statement":[{"Effect":"Deny","Principal":"*","Action":"sqs:SendMessage","Resource":"*"}]}'}}]`)
	m.to.apply("queues: [{name: full, max_bytes: 1MiB}]")
	large := client.Message{Body: strings.Repeat("x", 500_000)}
	must(m.to.rest.SendBulk(t.Context(), m.to.queueID("full"), large, large))(t)
	m.run(1, "migrate messages denied full", "does not accept messages from this credential", "raise max_bytes", "no message was received")
	for _, queue := range []string{"denied", "full"} {
		if left := m.from.receive(queue); len(left) != 1 || left[0].Attributes["ApproximateReceiveCount"] != "1" {
			t.Errorf("%s has %+v, want a message that the command has not received", queue, left)
		}
	}
}

func testUnreadableDefinitions(t *testing.T, m migration) {
	m.from.apply(`queues: [{name: part-open, sqs_attributes: {}}, {name: part-closed, sqs_attributes: {}}]
topics: [{name: part-news, subscriptions: [{queue: part-open}, {queue: part-closed}]}, {name: part-secret}]`)
	m.from = m.from.proxied(func(action string, request []byte, forward func() (int, []byte)) (int, []byte) {
		switch {
		case action == "ListQueueTags", action == "GetQueueAttributes" && bytes.Contains(request, []byte("part-closed")):
			return http.StatusForbidden, []byte(`{"__type":"AccessDenied"}`)
		case bytes.Contains(request, []byte("GetSubscriptionAttributes")), bytes.Contains(request, []byte("part-secret")):
			return http.StatusForbidden, []byte(`<ErrorResponse><Error><Code>AuthorizationError</Code></Error></ErrorResponse>`)
		}
		return forward()
	})
	var file definitions.File
	output := m.run(0, "migrate definitions part-* -o json", `not translated: queue "part-closed", which cannot be read`,
		`queue "part-open": the tags, which cannot`, `topic "part-secret", which cannot`, "part-open, which cannot", "because that queue cannot be read")
	must(0, json.Unmarshal([]byte(output), &file))(t)
	if len(file.Queues) != 1 || len(file.Topics) != 1 || len(file.Topics[0].Subscriptions) != 0 {
		t.Errorf("want one queue, and one topic without subscriptions: %s", output)
	}
	m.run(1, "migrate definitions part-closed", "no queue or topic could be read")
}

func testMigrationWithMFA(t *testing.T, m migration) {
	m.create("second-factor")
	key := m.from.Project
	m.from = m.from.proxied(func(_ string, request []byte, forward func() (int, []byte)) (int, []byte) {
		if !bytes.Contains(request, []byte("TokenCode=123456")) {
			return forward()
		}
		return http.StatusOK, fmt.Appendf(nil, `<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>%s</AccessKeyId>
<SecretAccessKey>%s</SecretAccessKey><SessionToken></SessionToken><Expiration>2099-01-01T00:00:00Z</Expiration></Credentials></AssumeRoleResult></AssumeRoleResponse>`,
			key.AccessKey, key.SecretKey)
	})
	config := t.TempDir() + "/config"
	must(0, os.WriteFile(config, []byte(`[profile user]
aws_access_key_id = USER
aws_secret_access_key = secret
[profile admin]
source_profile = user
role_arn = arn:aws:iam::111111111111:role/admin
mfa_serial = arn:aws:iam::111111111111:mfa/user
`), 0o600))(t)
	m.env = []string{"AWS_CONFIG_FILE=" + config, "AWS_ENDPOINT_URL_STS=" + m.from.endpoint}
	const line = "migrate definitions second-factor --source-profile admin"
	m.run(1, line, "standard input has no code")
	cmd := m.command(strings.Fields(line)...)
	cmd.Stdin = strings.NewReader("123456\n")
	if out, err := cmd.CombinedOutput(); err != nil || !bytes.Contains(out, []byte("MFA code for arn:aws:iam::111111111111:mfa/user: read 1 queue")) {
		t.Errorf("%v: %s", err, out)
	}
}

func testMigratedDeadLetters(t *testing.T, m migration) {
	const file = "queues: [{name: failing-dead, sqs_attributes: {}}, {name: failing, sqs_attributes: {}, dead_letter_queue: failing-dead, max_consume_count: 2}]"
	m.from.apply(file)
	m.to.apply(file)
	m.from.fill("failing", 1, 1)
	m.from.fill("failing-dead", 1, 1)
	migration{from: m.from, to: m.from}.run(0, "message dead-letter failing sqs 1")
	m.run(0, "migrate messages failing*", "failing-dead 2 0 0")
	m.run(0, "message list failing --dead", "REASON - ")
	m.run(0, "queue purge failing --dead --filter sequence==0", "purged 0 messages")
	m.run(0, "message redrive failing sqs --filter sequence<9", "0 of 1 moved")
	m.run(0, "message redrive failing sqs", "1 of 1 moved")
	if got := m.to.receive("failing"); len(got) != 1 {
		t.Errorf("the queue has %+v, want its dead letter", got)
	}
}

func testMigrationReportsOtherGroups(t *testing.T, m migration) {
	m.create("grouped")
	source := migration{from: m.from, to: m.from}
	source.run(0, "group create grouped billing")
	m.from.fill("grouped", 3, 1)
	m.run(0, "migrate definitions grouped", `not translated: queue "grouped": consumer group "billing" (backlog: 3,`)
	m.run(1, "migrate messages grouped", `consumer group "billing" keeps messages`, "grouped 3 0 3")
	source.run(0, "queue purge grouped --group billing")
	m.run(0, "migrate messages grouped", "grouped 0 0 0")
}
