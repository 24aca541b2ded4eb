package sqs

import (
	"encoding/json"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"dms/facade/aws"
	"dms/facade/service/sqsqueue"
)

// BenchmarkCycle measures the JSON protocol's work to send, receive and delete ten messages of 1 KiB.
func BenchmarkCycle(b *testing.B) {
	for name, body := range map[string]string{
		"text": strings.Repeat("x", 1024), "json": strings.Repeat(`{"customer":"Example Ltd","n":1}`, 32),
	} {
		var sends, deletes []map[string]string
		for i := range aws.MaxEntries {
			sends = append(sends, map[string]string{"Id": strconv.Itoa(i), "MessageBody": body})
			deletes = append(deletes, map[string]string{"Id": strconv.Itoa(i), "ReceiptHandle": strings.Repeat("h", 172)})
		}
		send, remove := batchRequest(b, "SendMessageBatch", sends), batchRequest(b, "DeleteMessageBatch", deletes)
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				cycle(b, send, remove)
			}
		})
	}
}

func batchRequest(b *testing.B, action string, entries any) aws.Request {
	text, err := json.Marshal(map[string]any{"QueueUrl": "http://localhost/000000000000/orders", "Entries": entries})
	if err != nil {
		b.Fatal(err)
	}
	return aws.Request{Action: action, JSON: true, Body: text}
}

func cycle(b *testing.B, send, remove aws.Request) {
	must := func(err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	var batch BatchInput[SendInput]
	must(decode(send, &batch))
	must(aws.CheckBatch(batch.Entries, func(e SendInput) string { return e.ID }))
	var response ReceivedMessages
	for _, e := range batch.Entries {
		content, _, err := accept(sqsqueue.Attributes{}, e)
		must(err)
		payload, err := content.Payload()
		must(err)
		sqsqueue.BodyMD5(e.MessageBody)
		content, err = sqsqueue.ReadContent(payload)
		must(err)
		response.Messages = append(response.Messages, received(send, content, nil))
	}
	w := httptest.NewRecorder()
	w.Body = nil
	must(send.Write(w, response, "id"))
	var handles BatchInput[HandleInput]
	must(decode(remove, &handles))
	must(aws.CheckBatch(handles.Entries, func(e HandleInput) string { return e.ID }))
}
