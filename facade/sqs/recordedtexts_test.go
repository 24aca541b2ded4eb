//go:build recorded

package sqs

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// recordedErrors are the errors in any part of an answer, as Error writes them.
func recordedErrors(part any) (all []string) {
	switch part := part.(type) {
	case []any:
		for _, one := range part {
			all = append(all, recordedErrors(one)...)
		}
	case map[string]any:
		code, _ := part["Code"].(string)
		if text, ok := part["Message"].(string); ok {
			all = append(all, code+": "+text)
		}
		for _, one := range part {
			all = append(all, recordedErrors(one)...)
		}
	}
	return all
}

// Some programs go by what errors say. The answers of the real service may lie beside the project; here are the same faults.
func TestErrorsSayWhatWasRecorded(t *testing.T) {
	file, err := os.ReadFile(filepath.Join(recordings(t), "test_sqs.snapshot.json"))
	var recorded any
	if err == nil {
		err = json.Unmarshal(file, &recorded)
	}
	if err != nil {
		t.Fatal(err)
	}

	standard, fifo, small := Attributes{}, Attributes{FifoQueue: "true"}, Attributes{MaximumMessageSize: "1024"}
	set := func(a Attributes, name, value string) error {
		_, err := a.Set(Attributes{name: value}, false)
		return err
	}
	send := func(a Attributes, in SendInput) error {
		_, _, err := a.Accept(in)
		return err
	}
	wait := func(seconds Int) error {
		_, err := ReceiveInput{WaitTimeSeconds: &seconds}.Wait(standard)
		return err
	}
	batch := func(entries ...string) error { return CheckBatch(entries, func(id string) string { return id }) }
	first := PermissionInput{Label: "crossaccountpermission", Accounts: []string{"1"}, Actions: []string{"SendMessage"}}
	policy, err := standard.AddPermission("arn", first)
	if err != nil {
		t.Fatal(err)
	}
	_, again := Attributes{Policy: policy}.AddPermission("arn", first)
	_, unknown := standard.RemovePermission("crossaccountpermission2")
	two, eleven, large := Int(2), Int(11), strings.Repeat("a", largestBatch)
	_, tooMany := eleven.Within("MaxNumberOfMessages", 1, 10, 1)
	inGroup := SendInput{MessageBody: "x", MessageGroupID: text("g")}
	delayed := inGroup
	delayed.DelaySeconds = &two
	ours := []error{
		ErrNoQueue, again, unknown, tooMany, wait(21), wait(-1), batch(make([]string, 20)...), batch("a b"),
		set(standard, FifoQueue, "true"), set(fifo, FifoQueue, "false"), set(standard, ContentDedupe, "true"), set(standard, DeduplicationScope, "queue"), set(standard, throughputLimit, "perQueue"),
		standard.Differs(Attributes{DelaySeconds: "1"}), fifo.Differs(Attributes{ContentDedupe: "true"}),
		send(standard, SendInput{}), send(standard, SendInput{MessageBody: large + "a"}), send(small, SendInput{MessageBody: large}), InBatch(send(small, SendInput{MessageBody: large})),
		send(standard, SendInput{MessageBody: "x", MessageAttributes: MessageAttributes{"ErrorDetails": {DataType: "String", StringValue: text("")}}}),
		send(fifo, SendInput{MessageBody: "x"}), send(fifo, inGroup), send(fifo, delayed),
		standard.CheckEntries([]SendInput{{MessageBody: large + "a"}}), fifo.CheckEntries([]SendInput{{}}),
	}
	for _, id := range []string{"", strings.Repeat("a", longestGroup+1), "group 123"} {
		ours = append(ours, send(standard, SendInput{MessageBody: "x", MessageGroupID: &id}), send(fifo, SendInput{MessageBody: "x", MessageGroupID: text("g"), DeduplicationID: &id}))
	}
	for _, want := range recordedErrors(recorded) {
		elsewhere := strings.Contains(want, "PurgeQueueInProgress") || strings.Contains(want, "parameter ReceiptHandle") || strings.HasSuffix(want, "for this wsdl version.")
		if !elsewhere && !slices.ContainsFunc(ours, func(err error) bool { return err != nil && err.Error() == want }) {
			t.Errorf("no error says %.300s", want)
		}
	}
}
