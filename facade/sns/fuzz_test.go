package sns

import (
	"errors"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"

	"dms/facade/sqs"
)

func errorOf[T any](_ T, err error) error { return err }

// parsers cover every way in which an action reads its parameters.
var parsers = map[string]func(Form) error{
	"message":      func(f Form) error { return errorOf(Topic{Name: "t"}.ParseMessage(f)) },
	"batch":        func(f Form) error { return errorOf(Topic{Name: "t.fifo"}.ParseBatch(f)) },
	"tags":         func(f Form) error { return errorOf(f.Tags()) },
	"tag keys":     func(f Form) error { return errorOf(f.Strings("TagKeys")) },
	"endpoint":     func(f Form) error { return errorOf(f.Endpoint()) },
	"page":         func(f Form) error { return errorOf(f.PageStart()) },
	"subscription": func(f Form) error { return errorOf(Subscription{FilterPolicyScope: scopeBody}.With(f.Attribute())) },
	"ARN": func(f Form) error {
		_, _, err := f.ARN("SubscriptionArn")
		return err
	},
	"topic": func(f Form) error {
		attributes, err := f.Attributes()
		return errors.Join(err, errorOf(NewTopic(f.Get("Name"), "r", attributes)))
	},
}

func checkAllocation(t *testing.T, what string, limit int, run func()) {
	t.Helper()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	run()
	runtime.ReadMemStats(&after)
	if got := after.TotalAlloc - before.TotalAlloc; got > uint64(limit) {
		t.Fatalf("%s: %d bytes allocated, want at most %d", what, got, limit)
	}
}

// FuzzRequests repeats the middle part of a body, and bounds the bytes allocated to parse, validate and reject it.
func FuzzRequests(f *testing.F) {
	const policy = "AttributeName=FilterPolicy&AttributeValue="
	const attribute = "Message=x&MessageAttributes.entry.1.Name=a&MessageAttributes.entry.1.Value.DataType="
	for _, s := range [][3]string{
		{"", "&a", ""},
		{"PublishBatchRequestEntries.member.4000000000.", "MessageAttributes.entry.1.", "Id=a"},
		{`MessageStructure=json&Message={"default":"x"`, `,"a":[]`, "}"},
		{attribute + "Binary&MessageAttributes.entry.1.Value.BinaryValue=", "AAAA", ""},
		{attribute + "Number&MessageAttributes.entry.1.Value.StringValue=+", "1", ""},
		{"SubscriptionArn=", ":", ""},
		{"SubscriptionArn=arn:aws:sns:r:1:t:", "\x01", ""},
		{"Protocol=", "<", ""},
		{"NextToken=", "AAAA", ""},
		{"Tags.member.1.Key=", "\xff", ""},
		{"Name=t&Attributes.entry.1.key=Policy&Attributes.entry.1.value={", `"a":1,`, `"b":1}`},
		{policy + `{"a":[{"anything-but":[`, "1,", "1]}]}"},
		{policy + `{"a":`, "[", ""},
	} {
		for _, size := range []uint32{64, 16_000, 1 << 20} {
			f.Add(s[0], s[1], s[2], size)
		}
	}
	f.Fuzz(func(t *testing.T, head, repeated, tail string, size uint32) {
		body := []byte(head + strings.Repeat(repeated, int(size%(3<<20))/max(len(repeated), 1)) + tail)
		for name, parse := range parsers {
			checkAllocation(t, name, 4*len(body)+2<<20, func() {
				form, err := readForm(body)
				if err == nil {
					err = parse(form)
				}
				if err == nil {
					return
				}
				own, ok := errors.AsType[*sqs.Error](err)
				if !ok || !own.Sender() {
					t.Fatalf("%s: got %.200v, want a client error", name, err)
				}
				if err := (sqs.Request{Version: sqs.SNSVersion}).WriteError(httptest.NewRecorder(), Translate(own), "id"); err != nil {
					t.Fatal(err)
				}
			})
		}
	})
}
