package api

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"dms/deploy/node/nodetest"
	"dms/tenancy"
	"dms/tenancy/auth/accesskey"
)

// twoAPIs uses one project through the SQS API and the REST API.
type twoAPIs struct {
	*testing.T
	cluster *nodetest.Cluster
	rest    *nodetest.Caller
	key     accesskey.Key
	host    string // replaces the Host header of SQS requests
	awsNode int    // receives the SQS and SNS requests
}

// newTwoAPIs returns a manager of the key's project, on the first node.
func newTwoAPIs(t *testing.T, c *nodetest.Cluster, key accesskey.Key) twoAPIs {
	return twoAPIs{T: t, cluster: c, key: key, rest: patient(nodetest.NewCaller(t, c.URL(t, 0), key.Project, c.Token(t, key.Project, tenancy.Manager)))}
}

type sqsMessage struct {
	MessageID, Body, ReceiptHandle string
	Attributes                     map[string]string
}

type sqsTask struct {
	Status, FailureReason string
	Moved                 int `json:"ApproximateNumberOfMessagesMoved"`
	ToMove                int `json:"ApproximateNumberOfMessagesToMove"`
}

type sqsResponse struct {
	TaskHandle        string
	Error             string `json:"__type"`
	MessageID         string
	Message, QueueURL string
	QueueURLs         []string
	Attributes        map[string]string
	Messages          []sqsMessage
	Results           []sqsTask
	Failed            []struct{ Code string }
}

// fieldsOf builds a JSON object from names and values.
func fieldsOf(pairs ...any) map[string]any {
	fields := make(map[string]any)
	for pair := range slices.Chunk(pairs, 2) {
		fields[pair[0].(string)] = pair[1]
	}
	return fields
}

func (a twoAPIs) check(err error) {
	a.Helper()
	if err != nil {
		a.Fatal(err)
	}
}

func (a twoAPIs) equal(what string, got, want any) {
	a.Helper()
	if got != want {
		a.Fatalf("%s: got %+v, want %+v", what, got, want)
	}
}

func (a twoAPIs) await(what string, get func() any, want any) {
	a.Helper()
	nodetest.WaitWithin(a.T, nodetest.Recovery, fmt.Sprintf("%s to be %+v", what, want), func() (string, bool) {
		got := get()
		return fmt.Sprintf("%+v", got), got == want
	})
}

func (a twoAPIs) try(action string, fields ...any) (out sqsResponse) {
	a.Helper()
	body, err := json.Marshal(fieldsOf(fields...))
	a.check(err)
	r, err := http.NewRequestWithContext(a.Context(), http.MethodPost, a.cluster.URL(a.T, a.awsNode)+"/", bytes.NewReader(body))
	a.check(err)
	r.Host = a.host
	r.Header.Set("Content-Type", "application/x-amz-json-1.0")
	r.Header.Set("X-Amz-Target", "AmazonSQS."+action)
	a.check(accesskey.SignAmazon(r, body, a.key.ID, a.key.Secret, "eu-west-1", "sqs", time.Now()))
	response, err := a.rest.Client.Do(r)
	a.check(err)
	defer response.Body.Close()
	body, err = io.ReadAll(response.Body)
	a.check(err)
	a.check(json.Unmarshal(body, &out))
	_, out.Error, _ = strings.Cut(out.Error, "#")
	return out
}

func (a twoAPIs) do(action string, fields ...any) sqsResponse {
	a.Helper()
	out := a.try(action, fields...)
	if out.Error != "" {
		a.Fatalf("%s: %s: %s", action, out.Error, out.Message)
	}
	return out
}

// create creates a queue and returns its REST path.
func (a twoAPIs) create(queue string, attributes ...any) string {
	a.Helper()
	if strings.HasSuffix(queue, ".fifo") {
		attributes = append(attributes, "FifoQueue", "true", "ContentBasedDeduplication", "true")
	}
	a.do("CreateQueue", "QueueName", queue, "Attributes", fieldsOf(attributes...))
	return a.pathOf(queue)
}

// pathOf returns the REST path of a queue.
func (a twoAPIs) pathOf(queue string) string {
	a.Helper()
	var list struct{ Queues []struct{ ID, Name string } }
	a.rest.Must(200, "GET", "/queues", "", &list)
	for _, q := range list.Queues {
		if q.Name == queue {
			return "/queues/" + q.ID
		}
	}
	a.Fatalf("queue %s is not listed", queue)
	return ""
}

func (a twoAPIs) attribute(queue, name string) string {
	a.Helper()
	return a.do("GetQueueAttributes", "QueueUrl", queue, "AttributeNames", []string{name}).Attributes[name]
}

func (a twoAPIs) set(queue string, attributes ...any) {
	a.Helper()
	a.do("SetQueueAttributes", "QueueUrl", queue, "Attributes", fieldsOf(attributes...))
}

func (a twoAPIs) policy(target string, count int) string {
	return fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":%d}`, a.attribute(target, "QueueArn"), count)
}

func (a twoAPIs) send(queue, body string) {
	a.Helper()
	a.do("SendMessage", "QueueUrl", queue, "MessageBody", body, "MessageGroupId", "g")
}

func (a twoAPIs) receive(queue string) sqsMessage {
	a.Helper()
	var got []sqsMessage
	a.await("messages received from "+queue, func() any {
		got = a.do("ReceiveMessage", "QueueUrl", queue, "WaitTimeSeconds", 5, "VisibilityTimeout", 3600, "AttributeNames", []string{"All"}).Messages
		return len(got)
	}, 1)
	return got[0]
}

func (a twoAPIs) release(queue string, m sqsMessage) {
	a.Helper()
	a.do("ChangeMessageVisibility", "QueueUrl", queue, "ReceiptHandle", m.ReceiptHandle, "VisibilityTimeout", 0)
}

// deadLetter sends a message and fails it once.
func (a twoAPIs) deadLetter(queue, body string) {
	a.Helper()
	a.send(queue, body)
	a.release(queue, a.receive(queue))
}

func (a twoAPIs) awaitVisible(queue string, n int) {
	a.Helper()
	a.await("visible messages of "+queue, func() any { return a.attribute(queue, "ApproximateNumberOfMessages") }, fmt.Sprint(n))
}

// keptDeadLetters counts the dead letters that the groups of a queue keep.
func (a twoAPIs) keptDeadLetters(path string) (n int) {
	var list struct {
		Groups []struct {
			Dead int `json:"available_deadletters"`
		}
	}
	a.rest.Must(200, "GET", path+"/groups?include_deadletter=true", "", &list)
	for _, g := range list.Groups {
		n += g.Dead
	}
	return n
}

// endedTask waits for the end of the latest move task of a queue.
func (a twoAPIs) endedTask(arn string) (task sqsTask) {
	a.Helper()
	a.await("the task running", func() any {
		task = a.do("ListMessageMoveTasks", "SourceArn", arn).Results[0]
		return task.Status == "RUNNING"
	}, false)
	return task
}

// limitedTo returns a client whose access key manages only the queues with these REST paths.
func (a twoAPIs) limitedTo(paths ...string) twoAPIs {
	var grants []string
	for _, path := range paths {
		grants = append(grants, fmt.Sprintf(`{"queue_id":%q,"permissions":["manage"]}`, strings.TrimPrefix(path, "/queues/")))
	}
	return a.withKey(`{"queues":[` + strings.Join(grants, ",") + `]}`)
}

// withKey returns a client with a new access key.
func (a twoAPIs) withKey(request string) twoAPIs {
	var key struct{ ID, Secret string }
	a.rest.Must(201, "POST", "/access-keys", request, &key)
	a.key = accesskey.Key{ID: key.ID, Secret: accesskey.Secret(key.Secret)}
	return a
}
