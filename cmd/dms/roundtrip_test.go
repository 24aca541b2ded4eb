package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"

	"dms/facade/client"
	"dms/facade/definitions"
	"dms/tenancy/base/testkit"
)

// TestFilesRoundTrip shares one service between the tests of definitions files and message files.
func TestFilesRoundTrip(t *testing.T) {
	service(t, "--any-credentials")
	t.Run("one hop in any order", testOneHopInAnyOrder)
	t.Run("SQS queue rules", testSQSQueueRules)
	t.Run("SQS queue creation", testSQSQueueCreation)
	t.Run("links that broke later", testExportOfBrokenLinks)
	t.Run("random messages", func(t *testing.T) { testRandomMessages(t, 1) })
	t.Run("SQS output", testImportOfSQSOutput)
	t.Run("messages in flight", testExportBehindAnotherConsumer)
}

// apis calls the REST, SQS and SNS APIs of a development service as the manager of its first project.
type apis struct {
	*testing.T
	*client.Client
}

func connect(t *testing.T, suffix string) apis {
	c, err := client.New(client.Options{
		Endpoint: os.Getenv("DMS_ENDPOINT"), Project: os.Getenv("DMS_PROJECT" + suffix + "_ID"), Token: client.Fixed(os.Getenv("DMS_TOKEN" + suffix)),
	})
	if err != nil {
		t.Fatal(err)
	}
	return apis{t, c}
}

// emptyProjects returns the first project, and empties both when the test ends.
func emptyProjects(t *testing.T) apis {
	t.Cleanup(func() {
		connect(t, "").deleteAll()
		connect(t, "2").deleteAll()
	})
	return connect(t, "")
}

// rest returns a rejection, and fails the test for any other error.
func (a apis) rest(method, path string, body, result any) error {
	a.Helper()
	err := a.Call(context.Background(), method, path, body, result)
	if e, ok := errors.AsType[*client.Error](err); err != nil && (!ok || e.Status >= http.StatusInternalServerError) {
		a.Fatalf("%s %s: %v", method, path, err)
	}
	return err
}

func (a apis) must(err error) {
	a.Helper()
	if err != nil {
		a.Fatal(err)
	}
}

func (a apis) post(r *http.Request) (string, error) {
	a.Helper()
	resp, err := (&http.Client{CheckRedirect: testkit.NoRedirect}).Do(r)
	a.must(err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode >= http.StatusInternalServerError {
		a.Fatalf("%s, %v", body, err)
	}
	if resp.StatusCode != http.StatusOK {
		return "", errors.New(string(body))
	}
	return string(body), nil
}

// sqs uses the JSON protocol.
func (a apis) sqs(action string, in object) (string, error) {
	a.Helper()
	r, err := http.NewRequest(http.MethodPost, os.Getenv("DMS_ENDPOINT"), strings.NewReader(jsonText(in)))
	a.must(err)
	r.Header = http.Header{"Content-Type": {"application/x-amz-json-1.0"}, "X-Amz-Target": {"AmazonSQS." + action}}
	return a.post(r)
}

// sns takes the names and values of parameters in turn.
func (a apis) sns(action string, parameters ...string) error {
	a.Helper()
	form := url.Values{"Action": {action}, "Version": {"2010-03-31"}}
	for i := 0; i < len(parameters); i += 2 {
		form.Set(parameters[i], parameters[i+1])
	}
	r, err := http.NewRequest(http.MethodPost, os.Getenv("DMS_ENDPOINT"), strings.NewReader(form.Encode()))
	a.must(err)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	_, err = a.post(r)
	return err
}

func (a apis) setAttributes(queue string, attributes object) error {
	_, err := a.sqs("SetQueueAttributes", object{"QueueUrl": queue, "Attributes": attributes})
	return err
}

func (a apis) createSQS(name string, attributes object) error {
	if strings.HasSuffix(name, ".fifo") {
		attributes["FifoQueue"] = "true"
	}
	_, err := a.sqs("CreateQueue", object{"QueueName": name, "Attributes": attributes})
	return err
}

func (a apis) subscribe(topic, queue string, attributes ...string) error {
	parameters := []string{"TopicArn", topicARN(topic), "Protocol", "sqs", "Endpoint", queueARN(queue)}
	for i := 0; i < len(attributes); i += 2 {
		entry := fmt.Sprintf("Attributes.entry.%d.", i/2+1)
		parameters = append(parameters, entry+"key", attributes[i], entry+"value", attributes[i+1])
	}
	return a.sns("Subscribe", parameters...)
}

// apply returns the error of a definitions file.
func (a apis) apply(file string) error {
	_, err := a.ApplyDefinitions(a.Context(), []byte(file), definitions.Options{})
	return err
}

type named struct{ ID, Name string }

// queues includes topics.
func (a apis) queues() []named {
	var list struct{ Queues []named }
	a.must(a.rest(http.MethodGet, "/queues", nil, &list))
	return list.Queues
}

func (a apis) queueID(name string) string {
	for _, q := range a.queues() {
		if q.Name == name {
			return q.ID
		}
	}
	return "missing"
}

func (a apis) addGroup(queue string, group object) error {
	return a.rest(http.MethodPost, "/queues/"+a.queueID(queue)+"/groups", object{"groups": []object{group}}, nil)
}

func (a apis) deleteAll() {
	var list struct{ Alarms []named }
	a.must(a.rest(http.MethodGet, "/alarms", nil, &list))
	for _, alarm := range list.Alarms {
		a.must(a.rest(http.MethodDelete, "/alarms/"+alarm.ID, nil, nil))
	}
	for _, q := range a.queues() {
		a.must(a.rest(http.MethodDelete, "/queues/"+q.ID, nil, nil))
	}
}

func queueARN(name string) string { return "arn:aws:sqs:eu-west-1:123456789012:" + name }
func topicARN(name string) string { return "arn:aws:sns:eu-west-1:123456789012:" + name }

func redrivePolicy(queue string, count int) string {
	return jsonText(object{"deadLetterTargetArn": queueARN(queue), "maxReceiveCount": count})
}

func jsonText(v any) string {
	text, _ := json.Marshal(v)
	return string(text)
}

// chooser makes the random choices of a property test.
type chooser struct{ *rand.Rand }

func newChooser(seed int) chooser { return chooser{rand.New(rand.NewPCG(uint64(seed), 0))} }

func pick[T any](c chooser, options ...T) T { return options[c.IntN(len(options))] }

// some returns a random subset of the fields.
func (c chooser) some(fields object) object {
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if c.IntN(2) == 0 {
			delete(fields, name)
		}
	}
	return fields
}

// text joins pieces that mean something in YAML or JSON.
func (c chooser) text() string {
	var text string
	for range 1 + c.IntN(3) {
		text += pick(c, "a", "Zoë", "😀", " ", "! ", "!a", " #b", "&c", "*d", "null", "~", "true", "no", "007", "1.0", "1e3", "0x1F", "2001-01-01",
			"- ", ": ", "? ", "<<", "[", "{", ",", "'", `"`, `\`, "|", ">", "%", "@", "---", "\n", "\r", "\t", "\u00a0", "\u0085", "\u2028", "\ufeff",
			"\ufffd", "\uffff", "\x1b", "\x7f", "\x00")
	}
	return text
}
