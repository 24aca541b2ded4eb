package main

import (
	"strings"
	"testing"
)

func testQueueUpdateSetsSQSAttributes(t *testing.T, q string) {
	dead := q + "-dlq"
	succeeds(t, "", "queue create --sqs", dead)
	update := "queue update " + q
	shows(t, update+" -o yaml --visibility-timeout 2m --retention 90m --description both --sqs-attribute ReceiveMessageWaitTimeSeconds=20s --dead-letter-queue "+dead, "both")
	shows(t, "queue show "+q, "2m", "1h30m", "ReceiveMessageWaitTimeSeconds", "after 1 failed attempt, to "+dead)
	succeeds(t, "after 500 failed attempts", update+" --max-consume-count 500 --dead-letter-queue", dead)
	succeeds(t, "off", update+" --max-consume-count 0")
	fails(t, "DelaySeconds", update+" --delay 16m")
	fails(t, "Absent", update+" --sqs-attribute Absent=1")
	for flags, problem := range map[string]string{
		"--dead-letter-queue " + dead:                       "requires --max-consume-count",
		"--max-consume-count 0 --dead-letter-queue " + dead: "cannot be combined",
		"--delay 1s --sqs-attribute DelaySeconds=2":         "cannot be combined",
		"--delay 1500ms":                                    "whole seconds",
		"--retention 30s":                                   "from 1m",
	} {
		expect(t, "", exitUsage, problem, update+" "+flags)
	}

	succeeds(t, "900", update+" --delay 15m")
	succeeds(t, "1 sent", "message send", q, "later")
	succeeds(t, "1 sent", "message send --delay 0s", q, "now")
	succeeds(t, "1 message would", "queue purge --dry-run --delayed", q)
	if out := succeeds(t, "now", "message list", q); strings.Contains(out, "later") {
		t.Errorf("the queue's delay did not apply:\n%s", out)
	}
}

func testSendDeduplicates(t *testing.T, q string) {
	fifo := q + ".fifo"
	succeeds(t, "", "queue create --sqs", fifo)
	for _, queue := range []string{q, fifo} {
		send := "message send --ids --dedup-id once " + queue + " x"
		succeeds(t, succeeds(t, "1 sent", send), send)
		succeeds(t, "1 message would", "queue purge --dry-run", queue)
	}
	succeeds(t, "AWS.MessageDeduplicationId", "message list -o json", fifo)
	fails(t, "cannot be combined with a delay", "message send --dedup-id once --delay 1s", fifo, "x")
	for _, bodies := range []string{"", "-", "a b"} {
		expect(t, "a\nb\n", exitUsage, "one message", "message send --dedup-id many "+fifo+" "+bodies)
	}
}
