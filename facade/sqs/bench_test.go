package sqs

import (
	"encoding/json"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
)

// BenchmarkCycle measures the JSON protocol's work to send, receive and delete ten messages of 1 KiB.
func BenchmarkCycle(b *testing.B) {
	for name, body := range map[string]string{
		"text": strings.Repeat("x", 1024), "json": strings.Repeat(`{"customer":"Example Ltd","n":1}`, 32),
	} {
		var sends, deletes []map[string]string
		for i := range maxEntries {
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

func batchRequest(b *testing.B, action string, entries any) Request {
	text, err := json.Marshal(map[string]any{"QueueUrl": "http://localhost/000000000000/orders", "Entries": entries})
	if err != nil {
		b.Fatal(err)
	}
	return Request{Action: action, JSON: true, members: text}
}

func cycle(b *testing.B, send, remove Request) {
	must := func(err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	var batch SendBatch
	must(send.Decode(&batch))
	must(CheckBatch(batch.Entries, func(e SendInput) string { return e.ID }))
	var received ReceivedMessages
	for _, e := range batch.Entries {
		content, _, err := Attributes{}.Accept(e)
		must(err)
		payload, err := content.Payload()
		must(err)
		BodyMD5(e.MessageBody)
		content, err = ReadContent(payload)
		must(err)
		received.Messages = append(received.Messages, send.Received(content, nil))
	}
	w := httptest.NewRecorder()
	w.Body = nil
	must(send.Write(w, received, "id"))
	var handles BatchInput[HandleInput]
	must(remove.Decode(&handles))
	must(CheckBatch(handles.Entries, func(e HandleInput) string { return e.ID }))
}
