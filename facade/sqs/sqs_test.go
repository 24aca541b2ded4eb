package sqs

import (
	"encoding/json"
	"encoding/xml"
	"errors"
	"io"
	"maps"
	"math/rand/v2"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func text(s string) *string { return &s }

func TestChecksumsAreThoseOfOtherClients(t *testing.T) {
	all := MessageAttributes{
		"amount": {DataType: "Number.EUR", StringValue: text("12.50")}, "city": {DataType: "String", StringValue: text("Łódź")}, "raw": {DataType: "Binary", BinaryValue: []byte{0, 1, 255}},
	}
	trace := MessageAttributes{TraceHeader: {DataType: "String", StringValue: text("Root=1-5759e988-bd862e3fe1be46a994272793")}}
	for got, want := range map[string]string{
		BodyMD5("Zażółć\n"): "167f13097071d9055083703e2e288e43", all.MD5(): "f82c2a2444ae31b8783f25d10e8a45ef", trace.MD5(): "62a56dd927315f2b2e12832b84617ea5",
		MessageAttributes{"MyAttribute": {DataType: "String", StringValue: text("foobar")}}.MD5(): "adb59cd4678ea5a855436b949cd07ab6",
	} {
		if got != want {
			t.Errorf("the checksum is %s, want %s", got, want)
		}
	}
}

// members reads a form, and returns its members as the JSON protocol has them.
func members(t *testing.T, form string) (r Request, all map[string]any) {
	t.Helper()
	in := httptest.NewRequest("POST", "/123456789012/q", strings.NewReader(form))
	in.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	in.Header.Set("X-Amz-Target", "AmazonSQSv20121105.Whatever") // which some clients send with forms
	r, err := Read(in, []byte(form))
	if err == nil {
		err = r.Decode(&all)
	}
	if err != nil {
		t.Fatalf("%s: %v", form, err)
	}
	return r, all
}

func TestFormsSayWhatJSONSays(t *testing.T) {
	for form, want := range map[string]string{
		"Action=CreateQueue&QueueName=q&Attribute.Name=DelaySeconds&Attribute.Value=3":                                              `{"QueueName":"q","Attributes":{"DelaySeconds":"3"}}`,
		"Action=CreateQueue&Attribute.2.Name=b&Attribute.2.Value=2&Attribute.7.Name=a&Attribute.7.Value=1&Tag.1.Key=k&Tag.1.Value=": `{"Attributes":{"a":"1","b":"2"},"Tags":{"k":""}}`,
		"Action=ReceiveMessage&AttributeName=All&MessageAttributeName.1=x&MessageAttributeName.10=z&MessageAttributeName.2=y":       `{"AttributeNames":["All"],"MessageAttributeNames":["x","y","z"]}`,
		"Action=SendMessageBatch&SendMessageBatchRequestEntry.2.Id=b&SendMessageBatchRequestEntry.1.Id=a&SendMessageBatchRequestEntry.1.MessageAttribute.1.Name=n&SendMessageBatchRequestEntry.1.MessageAttribute.1.Value.DataType=String&SendMessageBatchRequestEntry.1.MessageAttribute.1.Value.StringValue=%26": `{"Entries":[{"Id":"a","MessageAttributes":{"n":{"DataType":"String","StringValue":"&"}}},{"Id":"b"}]}`,
		"Action=SendMessageBatch&Entries=": `{}`,
	} {
		r, got := members(t, form)
		delete(got, "Action")
		var wanted map[string]any
		if err := json.Unmarshal([]byte(want), &wanted); err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff(wanted, got); d != "" {
			t.Errorf("%s means something else (-want +got):\n%s", form, d)
		}
		if r.JSON || r.Path != "123456789012/q" {
			t.Errorf("%s is %+v", form, r)
		}
	}
}

func TestQueuesAreFoundByWhatClientsSend(t *testing.T) {
	const account = "123456789012"
	for url, want := range map[string]string{
		"http://anywhere:1/" + account + "/q.fifo": "q.fifo", account + "/q": "q", "q": "q", "https://a/b/" + account + "/q/": "q",
		"http://a/123456789013/q": QueueDoesNotExist.Shape, "http://a/": QueueDoesNotExist.Shape, "/": InvalidAddress.Shape,
	} {
		got, err := QueueOf(account, url)
		if own, ok := errors.AsType[*Error](err); ok {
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
		all[name] = MessageAttribute{DataType: "String", StringValue: text(name)}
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

func TestAnswersLeaveOutWhatIsEmpty(t *testing.T) {
	for _, c := range []struct {
		answer    any
		json, xml string
	}{
		{nil, "{}", ""},
		{ReceivedMessages{}, "{}", "<ReceiveMessageResult></ReceiveMessageResult>"},
		{QueueTags{Tags: Tags{}}, "{}", "<ReceiveMessageResult></ReceiveMessageResult>"},
		{QueueAttributes{}, "{}", "<ReceiveMessageResult></ReceiveMessageResult>"},
		{SourceList{QueueUrls: []string{}}, `{"queueUrls":[]}`, "<ReceiveMessageResult></ReceiveMessageResult>"},
	} {
		for _, r := range []Request{{Action: "ReceiveMessage", JSON: true}, {Action: "ReceiveMessage"}} {
			w := httptest.NewRecorder()
			if err := r.Write(w, c.answer, "id"); err != nil {
				t.Fatal(err)
			}
			got := w.Body.String()
			if r.JSON && got != c.json || !r.JSON && !strings.Contains(got, `2012-11-05/">`+c.xml+"<ResponseMetadata>") {
				t.Errorf("%+v is answered as %s", c.answer, got)
			}
		}
	}
}

func TestABatchForAFIFOQueueLacksNothing(t *testing.T) {
	fifo, one := Attributes{FifoQueue: "true"}, SendInput{MessageBody: "x", MessageGroupID: text("g"), DeduplicationID: text("d")}
	without := func(f func(*SendInput)) []SendInput {
		other := one
		f(&other)
		return []SendInput{one, other}
	}
	for what, all := range map[string][]SendInput{
		"group": without(func(in *SendInput) { in.MessageGroupID = nil }), "id": without(func(in *SendInput) { in.DeduplicationID = nil }),
	} {
		if own, ok := errors.AsType[*Error](fifo.CheckEntries(all)); !ok || own.Kind != InvalidParameterValue {
			t.Errorf("a batch without a %s is answered with %v", what, own)
		}
	}
	if err := fifo.CheckEntries([]SendInput{one}); err != nil {
		t.Error(err)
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
		{nil, Attributes{DelaySeconds: "901"}, true, InvalidAttributeValue.Shape},
		{nil, Attributes{DelaySeconds: "1x"}, true, InvalidAttributeValue.Shape},
		{nil, Attributes{"Foo": "1"}, true, InvalidAttributeName.Shape},
		{nil, Attributes{QueueArn: "1"}, false, InvalidAttributeName.Shape},
		{nil, Attributes{FifoQueue: "false"}, true, InvalidAttributeName.Shape},
		{nil, Attributes{FifoQueue: "True", ContentDedupe: "True"}, true, ""},
		{fifo, Attributes{FifoQueue: "true"}, false, ""},
		{fifo, Attributes{FifoQueue: "false"}, false, InvalidAttributeValue.Shape},
		{fifo, Attributes{throughputLimit: "perMessageGroupId"}, false, InvalidParameterValue.Shape},
		{fifo, Attributes{throughputLimit: "perMessageGroupId", DeduplicationScope: "messageGroup"}, false, ""},
		{nil, Attributes{DeduplicationScope: "queue"}, false, InvalidAttributeName.Shape},
		{nil, Attributes{kmsKey: "k", managedEncryption: "true"}, false, InvalidAttributeName.Shape},
		{nil, Attributes{RedrivePolicy: "x"}, false, InvalidParameterValue.Shape},
		{nil, Attributes{RedrivePolicy: `{"deadLetterTargetArn":"a","maxReceiveCount":"1001"}`}, false, InvalidParameterValue.Shape},
		{nil, Attributes{RedrivePolicy: `{"deadLetterTargetArn":"a","maxReceiveCount":3}`}, false, ""},
		{nil, Attributes{RedriveAllowPolicy: `{"redrivePermission":"byQueue"}`}, false, InvalidParameterValue.Shape},
	} {
		_, err := c.have.Set(c.change, c.created)
		got := ""
		if own, ok := errors.AsType[*Error](err); ok {
			got = own.Shape
		}
		if got != c.want {
			t.Errorf("%v for %v: %v, want %q", c.change, c.have, err, c.want)
		}
	}
}

func TestMessagesAreChecked(t *testing.T) {
	standard, fifo := Attributes{MaximumMessageSize: "1024"}, Attributes{FifoQueue: "true"}
	one, zero := Int(1), Int(0)
	for _, c := range []struct {
		queue Attributes
		in    SendInput
		want  string
	}{
		{standard, SendInput{MessageBody: strings.Repeat("x", 1024)}, ""},
		{standard, SendInput{MessageBody: strings.Repeat("x", 1025)}, InvalidParameterValue.Shape},
		{standard, SendInput{MessageBody: strings.Repeat("x", 1016), MessageAttributes: MessageAttributes{"n": {DataType: "String", StringValue: text("x")}}}, ""}, // both count
		{standard, SendInput{MessageBody: strings.Repeat("x", 1017), MessageAttributes: MessageAttributes{"n": {DataType: "String", StringValue: text("x")}}}, InvalidParameterValue.Shape},
		{standard, SendInput{}, MissingParameter.Shape},
		{standard, SendInput{MessageBody: "\x0b"}, InvalidMessageContents.Shape},
		{standard, SendInput{MessageBody: "x", MessageGroupID: text("g")}, ""},
		{standard, SendInput{MessageBody: "x", MessageGroupID: text("")}, InvalidParameterValue.Shape},
		{standard, SendInput{MessageBody: "x", MessageGroupID: text("a b")}, InvalidParameterValue.Shape},
		{standard, SendInput{MessageBody: "x", DeduplicationID: text("g")}, InvalidParameterValue.Shape},
		{standard, SendInput{MessageBody: "x", MessageAttributes: MessageAttributes{"aws.x": {DataType: "String", StringValue: text("x")}}}, InvalidParameterValue.Shape},
		{standard, SendInput{MessageBody: "x", MessageAttributes: MessageAttributes{"x": {DataType: "Text", StringValue: text("x")}}}, InvalidParameterValue.Shape},
		{standard, SendInput{MessageBody: "x", MessageAttributes: MessageAttributes{"é.x": {DataType: "String.y", StringValue: text("x")}}}, ""},
		{fifo, SendInput{MessageBody: "x", DeduplicationID: text("d")}, MissingParameter.Shape},
		{fifo, SendInput{MessageBody: "x", MessageGroupID: text("g")}, InvalidParameterValue.Shape},
		{fifo, SendInput{MessageBody: "x", MessageGroupID: text("g"), DeduplicationID: text("d"), DelaySeconds: &one}, InvalidParameterValue.Shape},
		{fifo, SendInput{MessageBody: "x", MessageGroupID: text("g"), DeduplicationID: text("d"), DelaySeconds: &zero}, ""},
	} {
		_, _, err := c.queue.Accept(c.in)
		got := ""
		if own, ok := errors.AsType[*Error](err); ok {
			got = own.Shape
		}
		if got != c.want {
			t.Errorf("%.100v: %v, want %q", c.in, err, c.want)
		}
	}
}

// randomText has all that a body may have, and likes what has to be escaped somewhere.
func randomText(r *rand.Rand) string {
	const special = "\t\n\r\"'\\<>&]]>%+ =;{}\u0085\u2028\u2029\ufffd😀ż"
	var b strings.Builder
	for range 1 + r.IntN(20) {
		if all := []rune(special); r.IntN(2) == 0 {
			b.WriteRune(all[r.IntN(len(all))])
		} else {
			b.WriteRune(' ' + rune(r.IntN(0xD7FF-' ')))
		}
	}
	return b.String()
}

func TestAnyTextIsStoredAndAnsweredAsItCame(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		c := Content{Body: randomText(r), GroupID: "g", DeduplicationID: "d", Trace: randomText(r), Attributes: MessageAttributes{
			"a": {DataType: "String", StringValue: text(randomText(r))}, "b": {DataType: "Binary.x", BinaryValue: []byte(randomText(r))}, "c": {DataType: "Number", StringValue: text("1.0")},
		}}
		payload, err := c.Payload()
		if err != nil {
			t.Fatal(err)
		}
		back, err := ReadContent(payload)
		if d := cmp.Diff(c, back); err != nil || d != "" {
			t.Fatalf("%s is read otherwise (%v, -want +got):\n%s", payload, err, d)
		}
		response := ReceivedMessages{Messages: []ReceivedMessage{{Body: c.Body, MessageAttributes: c.Attributes}}}
		w := httptest.NewRecorder()
		if err := (Request{Action: "ReceiveMessage"}).Write(w, response, "id"); err != nil {
			t.Fatal(err)
		}
		var got struct {
			Body  string   `xml:"ReceiveMessageResult>Message>Body"`
			Names []string `xml:"ReceiveMessageResult>Message>MessageAttribute>Name"`
			ID    string   `xml:"ResponseMetadata>RequestId"`
		}
		if err := xml.Unmarshal(w.Body.Bytes(), &got); err != nil || got.Body != c.Body || got.ID != "id" || !slices.Equal(got.Names, slices.Sorted(maps.Keys(c.Attributes))) {
			t.Fatalf("%q is answered as %q: %v in %s", c.Body, got.Body, err, w.Body)
		}
	}
}

func TestErrorsHaveTheShapeOfTheProtocol(t *testing.T) {
	e := Errorf(QueueDoesNotExist, "The specified queue does not exist.")
	w := httptest.NewRecorder()
	if err := (Request{JSON: true}).WriteError(w, e, "id"); err != nil {
		t.Fatal(err)
	}
	if got, want := w.Header().Get("x-amzn-query-error")+w.Body.String(), `AWS.SimpleQueueService.NonExistentQueue;Sender{"__type":"com.amazonaws.sqs#QueueDoesNotExist","message":"The specified queue does not exist."}`; got != want {
		t.Errorf("the error is %s, want %s", got, want)
	}
	w = httptest.NewRecorder()
	if err := (Request{}).WriteError(w, e, "id"); err != nil {
		t.Fatal(err)
	}
	body, _ := io.ReadAll(w.Body)
	for _, part := range []string{"<Type>Sender</Type>", "<Code>AWS.SimpleQueueService.NonExistentQueue</Code>", "for this wsdl version", "<RequestId>id</RequestId>"} {
		if !strings.Contains(string(body), part) {
			t.Errorf("the error lacks %s: %s", part, body)
		}
	}
}

func TestErrorsHaveDetailsAsClientsCompareThem(t *testing.T) {
	for action, want := range map[string]bool{"SendMessageBatch": true, "DeleteMessageBatch": false, "ChangeMessageVisibilityBatch": false} {
		w := httptest.NewRecorder()
		if err := (Request{Action: action}).WriteError(w, Errorf(EmptyBatchRequest, "x"), "id"); err != nil {
			t.Fatal(err)
		}
		if got := strings.Contains(w.Body.String(), "<Detail></Detail>"); got != want {
			t.Errorf("an error of %s has details: %v, want %v", action, got, want)
		}
	}
}
