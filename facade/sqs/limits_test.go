package sqs

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"

	"dms/facade/aws"
	"dms/facade/aws/awserr"
	"dms/facade/service/sqsqueue"

	"github.com/google/go-cmp/cmp"
)

func decodeBody(isJSON bool, body []byte, into any) error {
	in := httptest.NewRequest("POST", "/", nil)
	if isJSON {
		in.Header.Set("Content-Type", "application/x-amz-json-1.0")
		in.Header.Set("X-Amz-Target", "AmazonSQS.SendMessageBatch")
	}
	r, err := aws.Read(in, body)
	if err != nil {
		return err
	}
	return decode(r, into)
}

// validate runs the checks that follow decoding.
func validate(in any) (err error) {
	switch in := in.(type) {
	case *SendInput:
		_, _, err = accept(sqsqueue.Attributes{}, *in)
	case *QueueInput:
		if _, err = (sqsqueue.Attributes{}).Set(in.Attributes, true); err == nil {
			_, _, err = sqsqueue.QueueOf(in.QueueURL)
		}
	case *PermissionInput:
		_, err = sqsqueue.Attributes{}.AddPermission("arn", sqsqueue.Permission{Label: in.Label, Accounts: in.Accounts, Actions: in.Actions})
	case *MoveInput:
		sqsqueue.QueueOfARN("1", in.SourceArn)
	}
	return err
}

// fuzzDecoder repeats the middle part of a body, and bounds the bytes allocated to decode, validate and reject it.
func fuzzDecoder(f *testing.F, isJSON bool, seeds [][3]string) {
	for _, s := range seeds {
		f.Add(s[0], s[1], s[2], uint32(64))
		f.Add(s[0], s[1], s[2], uint32(1<<20))
	}
	f.Fuzz(func(t *testing.T, head, repeated, tail string, size uint32) {
		body := []byte(head + strings.Repeat(repeated, int(size%(3<<20))/max(len(repeated), 1)) + tail)
		for _, in := range []any{new(SendInput), new(BatchInput[SendInput]), new(BatchInput[HandleInput]), new(QueueInput), new(PermissionInput), new(MoveInput)} {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			err := decodeBody(isJSON, body, in)
			if err == nil {
				err = validate(in)
			}
			if err != nil {
				own, ok := errors.AsType[*awserr.Error](err)
				if !ok || !own.Sender() {
					t.Fatalf("%T: got %.200v, want a client error", in, err)
				}
				if err := (aws.Request{JSON: isJSON}).WriteError(httptest.NewRecorder(), own, "id"); err != nil {
					t.Fatal(err)
				}
			}
			runtime.ReadMemStats(&after)
			if got, limit := after.TotalAlloc-before.TotalAlloc, uint64(4*len(body)+2<<20); got > limit {
				t.Fatalf("%T: %d bytes allocated for a body of %d bytes, want at most %d", in, got, len(body), limit)
			}
		}
	})
}

func FuzzJSON(f *testing.F) {
	fuzzDecoder(f, true, [][3]string{
		{`{"Entries":[`, `{},`, `{}]}`},
		{`{`, `"entries":[{}],`, `"a":1}`},
		{`{"TagKeys":[`, `"",`, `""]}`},
		{`{"MessageAttributes":{`, `"a":{},`, `"b":{}}}`},
		{`{"a":`, `[`, ``},
		{`{"`, `a`, `":1}`},
		{`{"QueueUrl":"`, `/`, `"}`},
		{`{"QueueUrl":"`, "\xff", `"}`},
		{`{"SourceArn":"`, `:`, `"}`},
		{`{"DelaySeconds":`, `1`, `}`},
		{`{"MessageBody":"x","MessageGroupId":"\n`, `<`, `"}`},
		{`{"Attributes":{"RedriveAllowPolicy":"{\"sourceQueueArns\":[`, `1,`, `1]}"}}`},
		{`{"Actions":["*"],"AWSAccountIds":["1"],"Label":"`, `<`, `"}`},
	})
}

func FuzzForms(f *testing.F) {
	fuzzDecoder(f, false, [][3]string{
		{"Action=X&X", "RequestEntry.", "a=1"},
		{"Action=X", "&a", ""},
		{"Action=X&MessageBody=", "\x01", ""},
		{"Action=X&MessageBody=x&MessageAttribute.1.Value.DataType=String&MessageAttribute.1.Name=+", "\xff", ""},
		{"Action=X&Attribute.1.Name=", "<", ""},
		{"Action=X&DelaySeconds=+", "1", ""},
		{"Action=X&XRequestEntry.1.Id=a&Attribute.1=&Tag..=&MessageAttribute.1.Value.BinaryValue=", "AAAA", ""},
	})
}

func TestLargestBatchDecodesAlikeInBothProtocols(t *testing.T) {
	var want BatchInput[SendInput]
	form := "Action=SendMessageBatch"
	for i := 1; i <= aws.MaxEntries+1; i++ {
		delay, prefix := sqsqueue.Int(i), fmt.Sprintf("&SendMessageBatchRequestEntry.%d.", i)
		entry := SendInput{ID: "a", MessageBody: `[,"\`, DelaySeconds: &delay, MessageGroupID: text("g"), MessageAttributes: sqsqueue.MessageAttributes{}}
		form += fmt.Sprintf(`%[1]sId=a%[1]sMessageBody=[,"\%[1]sDelaySeconds=%[2]d%[1]sMessageGroupId=g`, prefix, i)
		for n := range 10 {
			entry.MessageAttributes[fmt.Sprint(n)] = sqsqueue.MessageAttribute{DataType: "Binary", BinaryValue: []byte("abc")}
			form += fmt.Sprintf("%[1]sName=%[2]d%[1]sValue.DataType=Binary%[1]sValue.BinaryValue=YWJj", fmt.Sprintf("%sMessageAttribute.%d.", prefix, n+1), n)
		}
		want.Entries = append(want.Entries, entry)
		asJSON, err := json.Marshal(want)
		if err != nil {
			t.Fatal(err)
		}
		for isJSON, body := range map[bool][]byte{true: asJSON, false: []byte(form)} {
			var got BatchInput[SendInput]
			err := decodeBody(isJSON, body, &got)
			if i > aws.MaxEntries {
				if err == nil || !strings.Contains(err.Error(), "You have sent 11.") {
					t.Errorf("JSON %v, 11 entries: got %v", isJSON, err)
				}
			} else if d := cmp.Diff(want, got); err != nil || d != "" {
				t.Fatalf("JSON %v: %v (-want +got):\n%s", isJSON, err, d)
			}
		}
	}
}

func TestOversizedTraceHeaderIsRejected(t *testing.T) {
	long := strings.Repeat("0", 8192)
	traced := SendInput{MessageBody: "x", MessageSystemAttributes: sqsqueue.MessageAttributes{sqsqueue.TraceHeader: {DataType: "String", StringValue: &long}}}
	if validate(&traced) == nil {
		t.Error("an oversized trace header is accepted")
	}
}
