package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dms/facade/client"
)

// contents returns the body, attributes, tags and key of each stored message. The attributes include the SQS types.
func (a apis) contents(queue string) (all []string) {
	for p, id := (client.Peek{Limit: 200}), a.queueID(queue); ; {
		page, err := a.Peek(a.Context(), id, p)
		a.must(err)
		for _, m := range page.Messages {
			all = append(all, jsonText([]any{m.Body, m.Attributes, m.MessageTags, m.GroupKey}))
		}
		if p.Cursor = page.Next; p.Cursor == "" {
			return all
		}
	}
}

func sameContents(t *testing.T, what string, want, got []string) {
	t.Helper()
	for i := range max(len(want), len(got)) {
		if i == len(want) || i == len(got) || want[i] != got[i] {
			t.Errorf("%s: message %d differs; got %d messages, want %d:\n got %.300q\nwant %.300q", what, i+1, len(got), len(want), got[i:min(i+1, len(got))], want[i:min(i+1, len(want))])
			return
		}
	}
}

// jsonValue returns JSON text in spellings that a decoder would not preserve.
func (c chooser) jsonValue(depth int) string {
	if depth == 0 || c.IntN(2) == 0 {
		return pick(c, jsonText(c.text()), jsonText(c.text()), `""`, "1.10", "-0", "1E+2", "123456789012345678901234567890", "true", "null", `"\u00e9\/"`, "[]", "{}")
	}
	return fmt.Sprintf(pick(c, "[%s,\r\n%s]", `{"b": %s, "a":%s}`, `{"a":%s,"a":%s}`), c.jsonValue(depth-1), c.jsonValue(depth-1))
}

func (c chooser) typedAttributes() object {
	return c.some(object{
		"text": object{"DataType": pick(c, "String", "String."+c.text()), "StringValue": pick(c, "11", c.text())},
		"n.1":  object{"DataType": pick(c, "Number", "Number.float"), "StringValue": pick(c, "007", "1.50", "-1e3")},
		"Bïn":  object{"DataType": pick(c, "Binary", "Binary.gz"), "BinaryValue": []byte("\x00\xff" + c.text())},
	})
}

func testRandomMessages(t *testing.T, seeds int) {
	for seed := range seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			a, c := emptyProjects(t), newChooser(seed)
			a.must(a.apply("queues: [{name: in.fifo, keep: retention, groups: [g]}, browsed.fifo, consumed.fifo]\ntopics: [{name: t.fifo, groups: [g]}]"))
			id, accepted := a.queueID("in.fifo"), make(map[string]int)
			sends := map[string]func(i int) error{
				"REST": func(int) error {
					m := c.some(object{
						"tags": []string{pick(c, "a", "B-1"), "c"}, "group_key": c.text(),
						"attributes": object{c.text(): json.RawMessage(c.jsonValue(2)), pick(c, "n", "AWS.Types"): json.RawMessage(c.jsonValue(1))},
					})
					m["body"] = "BODY"
					body := strings.Replace(jsonText(object{"messages": []object{m}}), `"BODY"`, c.jsonValue(3), 1)
					return a.rest(http.MethodPost, "/queues/"+id+"/bulk/import", json.RawMessage(body), nil) // which accepts any attributes
				},
				"SQS": func(i int) error {
					m := c.some(object{"MessageSystemAttributes": object{"AWSTraceHeader": object{"DataType": "String", "StringValue": c.text()}}})
					m["QueueUrl"], m["MessageBody"], m["MessageAttributes"] = "in.fifo", pick(c, c.text(), c.jsonValue(2)), c.typedAttributes()
					m["MessageGroupId"], m["MessageDeduplicationId"] = pick(c, "k", `"<\>`), fmt.Sprint(i)
					_, err := a.sqs("SendMessage", m)
					return err
				},
				"SNS": func(i int) error {
					const entry = "MessageAttributes.entry.1."
					return a.sns("Publish", "TopicArn", topicARN("t.fifo"), "Message", c.text(), "Subject", pick(c, "s", c.text()), "MessageGroupId", "k",
						"MessageDeduplicationId", fmt.Sprint(i), entry+"Name", "a", entry+"Value.DataType", pick(c, "String.Array", "Number"), entry+"Value.StringValue", "1")
				},
			}
			for i := range 120 {
				if api := pick(c, "REST", "SQS", "SNS"); sends[api](i) == nil {
					accepted[api]++
				}
			}
			if min(accepted["REST"], accepted["SQS"], accepted["SNS"]) < 10 {
				t.Fatalf("too few messages were accepted: %v", accepted)
			}
			// The largest messages: one that doubles when it is stored, one in base64, and one of mostly white space.
			for i, m := range []object{
				{"MessageBody": strings.Repeat(`"`, 1<<20)},
				{"MessageBody": "x", "MessageAttributes": object{"b": object{"DataType": "Binary", "BinaryValue": make([]byte, 1<<20-8)}}},
			} {
				m["QueueUrl"], m["MessageGroupId"], m["MessageDeduplicationId"] = "in.fifo", "k", fmt.Sprint("large", i)
				_, err := a.sqs("SendMessage", m)
				a.must(err)
			}
			spacious := `{"messages":[{"body":[` + strings.Repeat(" ", 250_000) + `"` + strings.Repeat("x", 512<<10-4) + `"]}]}`
			a.must(a.rest(http.MethodPost, "/queues/"+id+"/messages", json.RawMessage(spacious), nil))

			want := slices.Concat(a.contents("in.fifo"), a.contents("topic:t.fifo"))
			transfer := func(from, to string, flags ...string) {
				path := filepath.Join(t.TempDir(), "messages.jsonl")
				succeeds(t, "exported", "message export "+from, append(flags, path)...)
				succeeds(t, "sent", "message import "+to, path)
			}
			transfer("in.fifo", "browsed.fifo")
			transfer("topic:t.fifo", "browsed.fifo")
			sameContents(t, "browsed", want, a.contents("browsed.fifo"))
			want = a.contents("in.fifo")
			transfer("in.fifo", "consumed.fifo", "--group=g", "--consume")
			sameContents(t, "consumed", slices.Sorted(slices.Values(want)), slices.Sorted(slices.Values(a.contents("consumed.fifo")))) // keys take turns
		})
	}
}

// receiveAll returns the response of ReceiveMessage, with all attributes.
func (a apis) receiveAll(queue string) string {
	out, err := a.sqs("ReceiveMessage", object{
		"QueueUrl": queue, "MaxNumberOfMessages": 10, "WaitTimeSeconds": 10, "AttributeNames": []string{"All"}, "MessageAttributeNames": []string{"All"},
	})
	a.must(err)
	return out
}

func testImportOfSQSOutput(t *testing.T) {
	a, c := emptyProjects(t), newChooser(1)
	a.must(a.apply("queues: [in.fifo, out.fifo, keyless.fifo]"))
	var file string
	for i := range 3 {
		_, err := a.sqs("SendMessage", object{
			"QueueUrl": "in.fifo", "MessageBody": `{"n": 1.0}` + "\n", "MessageAttributes": c.typedAttributes(), "MessageGroupId": fmt.Sprint("k", i),
			"MessageDeduplicationId": fmt.Sprint(i), "MessageSystemAttributes": object{"AWSTraceHeader": object{"DataType": "String", "StringValue": "Root=1"}},
		})
		a.must(err)
		indented, err := json.MarshalIndent(json.RawMessage(a.receiveAll("in.fifo")), "", "  ")
		a.must(err)
		file += string(indented) + "\n"
	}
	expect(t, file, exitOK, "3 sent", "message import out.fifo -")
	sameContents(t, "imported", a.contents("in.fifo"), a.contents("out.fifo"))

	for _, key := range []string{"", "given"} {
		expect(t, `{"body":"x"}`, exitOK, "1 sent", "message import keyless.fifo - --group-key="+key)
		if got, want := a.receiveAll("keyless.fifo"), `"MessageGroupId":"`+cmp.Or(key, "default")+`"`; !strings.Contains(got, want) {
			t.Errorf("received %s, want %s", got, want)
		}
	}
}

func testExportBehindAnotherConsumer(t *testing.T) {
	a := emptyProjects(t)
	a.must(a.apply("queues: [held.fifo]"))
	succeeds(t, "5 sent", "message send held.fifo --group-key k 1 2 3 4 5")
	_, err := a.sqs("ReceiveMessage", object{"QueueUrl": "held.fifo", "WaitTimeSeconds": 10, "VisibilityTimeout": 3600})
	a.must(err)
	fails(t, "0 exported, but the group still has 5 messages", "message export held.fifo --group sqs --consume", filepath.Join(t.TempDir(), "out.jsonl"))
}
