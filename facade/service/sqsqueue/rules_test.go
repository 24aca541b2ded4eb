package sqsqueue

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"dms/facade/aws/awserr"

	"github.com/google/go-cmp/cmp"
)

func TestChecksumsAreThoseOfOtherClients(t *testing.T) {
	all := MessageAttributes{
		"amount": {DataType: "Number.EUR", StringValue: new("12.50")}, "city": {DataType: "String", StringValue: new("Łódź")}, "raw": {DataType: "Binary", BinaryValue: []byte{0, 1, 255}},
	}
	trace := MessageAttributes{TraceHeader: {DataType: "String", StringValue: new("Root=1-5759e988-bd862e3fe1be46a994272793")}}
	for got, want := range map[string]string{
		BodyMD5("Zażółć\n"): "167f13097071d9055083703e2e288e43", all.MD5(): "f82c2a2444ae31b8783f25d10e8a45ef", trace.MD5(): "62a56dd927315f2b2e12832b84617ea5",
		MessageAttributes{"MyAttribute": {DataType: "String", StringValue: new("foobar")}}.MD5(): "adb59cd4678ea5a855436b949cd07ab6",
	} {
		if got != want {
			t.Errorf("the checksum is %s, want %s", got, want)
		}
	}
}

func TestQueuesAreFoundByWhatClientsSend(t *testing.T) {
	const account = "123456789012"
	for url, want := range map[string]string{
		"http://anywhere:1/" + account + "/q.fifo": account + " q.fifo", account + "/q": account + " q", "q": " q", "https://a/b/" + account + "/q/": account + " q",
		"http://a/": "http: a", "/": awserr.InvalidAddress.Shape,
	} {
		owner, name, err := QueueOf(url)
		got := owner + " " + name
		if own, ok := errors.AsType[*awserr.Error](err); ok {
			got = own.Shape
		}
		if got != want {
			t.Errorf("%s is %s, want %s", url, got, want)
		}
	}
	if got := Account("d3500000000000000000000000000001"); len(got) != 12 || strings.Trim(got, "0123456789") != "" {
		t.Errorf("the account is %s", got)
	}
}

func TestNamesSayWhetherAQueueKeepsAnOrder(t *testing.T) {
	long := strings.Repeat("x", 75)
	for name, want := range map[string][2]bool{ // as a standard queue, and as a FIFO queue
		"a_B-1": {true, false}, "a.fifo": {false, true}, "": {}, ".fifo": {}, "a.b": {}, "a b": {}, "é": {}, long + "xxxxx": {true, false}, long + "xxxxxx": {}, long + ".fifo": {false, true}, long + "x.fifo": {},
	} {
		if got := [2]bool{CheckName(name, false) == nil, CheckName(name, true) == nil}; got != want {
			t.Errorf("%q is a name of %v, want %v", name, got, want)
		}
	}
}

func TestAttributesAreAnsweredAsTheyWereSet(t *testing.T) {
	a, err := Attributes(nil).Set(Attributes{FifoQueue: "True", ContentDedupe: "TRUE", RedrivePolicy: `{ "deadLetterTargetArn":"a", "maxReceiveCount":"3" }`, kmsKey: "k", kmsReuse: "300"}, true)
	if err != nil {
		t.Fatal(err)
	}
	got, err := a.All(Attributes{QueueArn: "arn"}).Select([]string{"All"})
	want := Attributes{
		FifoQueue: "true", ContentDedupe: "true", DeduplicationScope: "queue", throughputLimit: "perQueue", RedrivePolicy: `{ "deadLetterTargetArn":"a", "maxReceiveCount":"3" }`,
		kmsKey: "k", kmsReuse: "300", managedEncryption: "false", QueueArn: "arn", DelaySeconds: "0", MaximumMessageSize: "1048576", RetentionPeriod: "345600", WaitTimeSeconds: "0", VisibilityTimeout: "30",
	}
	if d := cmp.Diff(want, got); err != nil || d != "" {
		t.Errorf("the attributes are others (%v, -want +got):\n%s", err, d)
	}
	if a, err = a.Set(Attributes{RedrivePolicy: "", kmsKey: ""}, false); err != nil || a[RedrivePolicy] != "" || a[kmsKey] != "" || a[managedEncryption] != "false" {
		t.Errorf("after they are taken back they are %v, %v", a, err)
	}
	a = Attributes{kmsKey: "k", kmsReuse: "60", managedEncryption: "false"}
	if a, err = a.Set(Attributes{managedEncryption: "true"}, false); err != nil || len(a) != 1 {
		t.Errorf("a queue with another kind of encryption has %v, %v", a, err)
	}
}

func TestReceiversGetTheAttributesTheyName(t *testing.T) {
	all := make(MessageAttributes)
	for _, name := range []string{"General", "Hello", "Help.Me"} {
		all[name] = MessageAttribute{DataType: "String", StringValue: new(name)}
	}
	for names, want := range map[string]string{
		"": "", "All": "General Hello Help.Me", "*": "General Hello Help.Me", ".*": "General Hello Help.Me", "Hel.*": "Hello Help.Me", "Hello Foo": "Hello", "Hel": "", "Foo": "",
	} {
		some := all.Select(strings.Fields(names))
		if got := strings.Join(slices.Sorted(maps.Keys(some)), " "); got != want || (some.MD5() == "") != (want == "") {
			t.Errorf("who asks for %q gets %q, want %q", names, got, want)
		}
	}
}

func TestAttributesOfQueuesAreChecked(t *testing.T) {
	fifo := Attributes{FifoQueue: "true"}
	for _, c := range []struct {
		have, change Attributes
		created      bool
		want         string
	}{
		{nil, Attributes{DelaySeconds: "900", "Policy": "{}"}, true, ""},
		{nil, Attributes{DelaySeconds: "901"}, true, awserr.InvalidAttributeValue.Shape},
		{nil, Attributes{DelaySeconds: "1x"}, true, awserr.InvalidAttributeValue.Shape},
		{nil, Attributes{"Foo": "1"}, true, awserr.InvalidAttributeName.Shape},
		{nil, Attributes{QueueArn: "1"}, false, awserr.InvalidAttributeName.Shape},
		{nil, Attributes{FifoQueue: "false"}, true, awserr.InvalidAttributeName.Shape},
		{nil, Attributes{FifoQueue: "True", ContentDedupe: "True"}, true, ""},
		{fifo, Attributes{FifoQueue: "true"}, false, ""},
		{fifo, Attributes{FifoQueue: "false"}, false, awserr.InvalidAttributeValue.Shape},
		{fifo, Attributes{throughputLimit: "perMessageGroupId"}, false, awserr.InvalidParameterValue.Shape},
		{fifo, Attributes{throughputLimit: "perMessageGroupId", DeduplicationScope: "messageGroup"}, false, ""},
		{nil, Attributes{DeduplicationScope: "queue"}, false, awserr.InvalidAttributeName.Shape},
		{nil, Attributes{kmsKey: "k", managedEncryption: "true"}, false, awserr.InvalidAttributeName.Shape},
		{nil, Attributes{RedrivePolicy: "x"}, false, awserr.InvalidParameterValue.Shape},
		{nil, Attributes{RedrivePolicy: `{"deadLetterTargetArn":"a","maxReceiveCount":"1001"}`}, false, awserr.InvalidParameterValue.Shape},
		{nil, Attributes{RedrivePolicy: `{"deadLetterTargetArn":"a","maxReceiveCount":3}`}, false, ""},
		{nil, Attributes{RedriveAllowPolicy: `{"redrivePermission":"byQueue"}`}, false, awserr.InvalidParameterValue.Shape},
	} {
		_, err := c.have.Set(c.change, c.created)
		got := ""
		if own, ok := errors.AsType[*awserr.Error](err); ok {
			got = own.Shape
		}
		if got != c.want {
			t.Errorf("%v for %v: %v, want %q", c.change, c.have, err, c.want)
		}
	}
}

func TestAttributeLimitsSpareStoredValues(t *testing.T) {
	long := strings.Repeat("0", 8192)
	for _, a := range []Attributes{{Policy: "not json"}, {Policy: `{"Id":"` + long + `"}`}, {kmsKey: long}, {DelaySeconds: long}} {
		if _, err := (Attributes{}).Set(a, true); err == nil {
			t.Errorf("%.20v is accepted", a)
		}
		if _, err := a.Set(Attributes{VisibilityTimeout: "1"}, false); err != nil || a.Differs(a) != nil {
			t.Errorf("stored %.20v: change: %v; repeated CreateQueue: %v", a, err, a.Differs(a))
		}
	}
}

func TestDeeplyNestedRESTMessageCanBeReceived(t *testing.T) {
	body := strings.Repeat("[", 1000) + strings.Repeat("]", 1000)
	if c, err := ReadContent([]byte(`{"body":` + body + `}`)); err != nil || c.Body != body {
		t.Errorf("got %.20s, %v", c.Body, err)
	}
}

func TestRepeatedNamesAndHalfSurrogatesCanBeReceived(t *testing.T) {
	c, err := ReadContent([]byte(`{"body":{"a":1, "a":"\ud800"},"attributes":{"s":"a\ud800","s":"b\ud800","n":null},"group_key":null}`))
	if err != nil || c.Body != `{"a":1, "a":"\ud800"}` || c.Attributes["s"].Text() != "b\ufffd" || c.Attributes["n"].Text() != "null" || c.GroupID != "" {
		t.Errorf("got %+v, %v", c, err)
	}
}

func TestAttributesOfRESTMessages(t *testing.T) {
	for attributes, want := range map[string]string{
		`{}`: "", `[ ]`: "", `{"a":1.5,"b":{"x":1,"x":2},"c":null,"AWS.Subject":"s"}`: "",
		`{"n":"007","b":"AP8=","AWS.Types":{"n":"Number.int","b":"Binary"}}`: "",
		`{"a":1,"\u0061":2}`: "never", `{"":1}`: "never", `{"DMS.Delay":"5"}`: "never", `{"dms.x":1}`: "never", `{"DMSx":1,"a.DMS.b":1}`: "",
		`{"a b":1}`: "not SQS", `{"a":""}`: "not SQS",
		`{"n":"abc","AWS.Types":{"n":"Number"}}`: "not SQS", `{"b":"!","AWS.Types":{"b":"Binary"}}`: "not SQS",
	} {
		notSQS, err := CheckAttributes([]byte(attributes))
		if (err != nil) != (want == "never") || (notSQS != nil) != (want == "not SQS") {
			t.Errorf("%s: %v and %v, want %q", attributes, notSQS, err, want)
		}
	}
}
