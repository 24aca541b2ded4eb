package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// sqsQueueSettings are the effects of a queue's SQS attributes.
type sqsQueueSettings struct {
	Mode             string `json:"queue_mode"`
	RetentionMinutes int    `json:"reservation"`
	Keep             string `json:"keep"`
	MaxConsumeCount  int    `json:"max_consume_count"`
	DeadLetterQueue  struct {
		Name string
	} `json:"dead_letter_queue"`
	DeduplicatesPerGroup bool
}

func (a apis) sqsQueueSettings(queue string) (s sqsQueueSettings) {
	a.must(a.rest(http.MethodGet, "/queues/"+a.queueID(queue)+"?include_deadletter=true&include_sqs=true", nil, &s))
	if s.Mode != "FIFO" {
		return s
	}
	var sent [2]struct{ MessageId string }
	for i := range sent {
		body, err := a.sqs("SendMessage", object{"QueueUrl": queue, "MessageBody": "m", "MessageGroupId": fmt.Sprint(i), "MessageDeduplicationId": "same"})
		a.must(err)
		a.must(json.Unmarshal([]byte(body), &sent[i]))
	}
	s.DeduplicatesPerGroup = sent[0] != sent[1]
	return s
}

// testSQSQueueCreation is testSQSQueueRules for new queues: SQS, REST and definitions accept the same attributes, with the same effects.
func testSQSQueueCreation(t *testing.T) {
	a := emptyProjects(t)
	a.must(a.apply(`queues: [open, {name: closed, sqs_attributes: {RedriveAllowPolicy: {redrivePermission: denyAll}}}]`))
	standard := sqsQueueSettings{Mode: "NORMAL", RetentionMinutes: 4 * 24 * 60, Keep: "until_consumed"}
	configured, fifo := standard, standard
	configured.RetentionMinutes, configured.MaxConsumeCount, configured.DeadLetterQueue.Name = 60, 1000, "open"
	fifo.Mode = "FIFO"
	perGroup := fifo
	perGroup.DeduplicatesPerGroup = true
	for i, c := range []struct {
		suffix     string
		attributes object
		want       *sqsQueueSettings // nil if the queue is rejected
	}{
		{"", object{}, &standard},
		{"", object{"MessageRetentionPeriod": "3600", "RedrivePolicy": redrivePolicy("open", 1000)}, &configured},
		{".fifo", object{"FifoQueue": "true"}, &fifo},
		{".fifo", object{"FifoQueue": "true", "DeduplicationScope": "messageGroup"}, &perGroup},
		{strings.Repeat("x", 80), object{}, nil},
		{"", object{"MessageRetentionPeriod": "59"}, nil},
		{"", object{"DeduplicationScope": "messageGroup"}, nil},
		{"", object{"RedrivePolicy": redrivePolicy("closed", 1)}, nil},
		{"", object{"RedrivePolicy": redrivePolicy("missing", 1)}, nil},
		{".fifo", object{"FifoQueue": "true", "RedrivePolicy": redrivePolicy("open", 1)}, nil},
	} {
		for api, create := range map[string]func(string, object) error{
			"sqs": a.createSQS,
			"rest": func(q string, attributes object) error {
				return a.rest(http.MethodPost, "/sqs-queues", object{"name": q, "attributes": attributes}, nil)
			},
			"file": func(q string, attributes object) error {
				return a.apply(jsonText(object{"queues": []object{{"name": q, "sqs_attributes": attributes}}}))
			},
		} {
			q := fmt.Sprint(api, i, c.suffix)
			switch err := create(q, maps.Clone(c.attributes)); {
			case (err == nil) != (c.want != nil):
				t.Errorf("%s with %v: got error %v", q, c.attributes, err)
			case err != nil && a.queueID(q) != "missing":
				t.Errorf("%s with %v was rejected, but exists", q, c.attributes)
			case err == nil:
				if diff := cmp.Diff(*c.want, a.sqsQueueSettings(q)); diff != "" {
					t.Errorf("%s with %v (-want +got):\n%s", q, c.attributes, diff)
				}
			}
		}
	}
}
