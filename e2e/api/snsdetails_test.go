package api

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"dms/tenancy/auth/accesskey"
)

// batchOf returns the parameters of PublishBatch. Each entry is a message and, after a space, its subject.
func batchOf(topic string, entries ...string) []string {
	parameters := []string{"TopicArn", topic}
	for i, entry := range entries {
		prefix := fmt.Sprintf("PublishBatchRequestEntries.member.%d.", i+1)
		message, subject, given := strings.Cut(entry, " ")
		if parameters = append(parameters, prefix+"Id", strconv.Itoa(i), prefix+"Message", message); given {
			parameters = append(parameters, prefix+"Subject", subject)
		}
	}
	return parameters
}

func (a twoAPIs) testSNSDetails() {
	a.create("details")
	tagged := []string{"Name", "details", "Tags.member.1.Key", "k", "Tags.member.1.Value", "1"}
	topic := a.sns("CreateTopic", tagged...).TopicArn
	a.sns("UntagResource", "ResourceArn", topic, "TagKeys.member.1", "k") // like a creation that was interrupted
	a.snsFails("InvalidParameter", "CreateTopic", append(tagged, "Tags.member.1.Value", "2")...)
	a.sns("CreateTopic", tagged...)
	a.equal("tags after a retry", fmt.Sprint(a.sns("ListTagsForResource", "ResourceArn", topic).Tags), "[k]")
	a.snsFails("InvalidParameter", "ConfirmSubscription", "TopicArn", topic+"-missing", "Token", "x")

	arn := a.sns("Subscribe", subscription(topic, "details")...).SubscriptionArn
	long := "bad " + strings.Repeat("s", 101)
	got := a.sns("PublishBatch", batchOf(topic, long)...)
	a.equal("only invalid entries", fmt.Sprint(got.Successful, got.Failed), "[] [{0 InvalidParameter true}]")
	got = a.sns("PublishBatch", batchOf(topic, long, "good\uffff subject", "bad ")...)
	a.equal("mixed entries", fmt.Sprint(got.Successful, got.Failed), "[1] [{0 InvalidParameter true} {2 InvalidParameter true}]")
	var envelope struct{ Message, UnsubscribeURL string }
	body := a.take("details").Body
	a.check(json.Unmarshal([]byte(body), &envelope))
	a.equal("published message", envelope.Message, "good\uffff")
	a.equal("XML can carry the envelope", strings.Contains(body, "\uffff"), false)

	a.equal("UnsubscribeURL", envelope.UnsubscribeURL, a.cluster.URL(a.T, 0)+"/?Action=Unsubscribe&SubscriptionArn="+arn)
	r, err := http.NewRequestWithContext(a.Context(), http.MethodGet, envelope.UnsubscribeURL, nil)
	a.check(err)
	a.check(accesskey.SignAmazon(r, nil, a.key.ID, a.key.Secret, "eu-west-1", "sns", time.Now()))
	a.equal("error of UnsubscribeURL", a.snsResponse(r).Code, "")
	a.snsFails("NotFound", "GetSubscriptionAttributes", "SubscriptionArn", arn)
}

func (a twoAPIs) testLargeTopicMessages() {
	const size = "MaximumMessageSize"
	a.create("large-raw", size, "1024")
	a.create("large-envelopes", "DelaySeconds", "1")
	topic := a.topic("large")
	a.equal("unset attribute", a.sns("GetTopicAttributes", "TopicArn", topic).attribute(size), "")
	a.topic("large", size, "262144")
	a.snsFails("InvalidParameter", "CreateTopic", withAttributes([]string{size, "1048576"}, "Name", "large")...)
	a.subscribeRaw(topic, "large-raw")
	a.sns("Subscribe", subscription(topic, "large-envelopes")...)

	a.apply(`{"format":1,"topics":[{"name":"large","attributes":{"MaximumMessageSize":1048576}}]}`)
	a.equal("attribute", a.sns("GetTopicAttributes", "TopicArn", topic).attribute(size), "1048576")
	var file json.RawMessage
	a.rest.Must(200, "GET", "/definitions", "", &file)
	a.equal("exported", strings.Contains(string(file), `"MaximumMessageSize":"1048576"`), true)

	quotes := strings.Repeat(`"`, 1<<20)
	a.snsFails("InvalidParameter", "Publish", "TopicArn", topic, "Message", quotes+"x")
	a.snsFails("BatchRequestTooLong", "PublishBatch", batchOf(topic, quotes, "x")...)
	a.sns("PublishBatch", batchOf(topic, quotes)...)
	a.equal("raw message is intact", a.take("large-raw").Body == quotes, true)
	var envelope struct{ Message string }
	a.check(json.Unmarshal([]byte(a.take("large-envelopes").Body), &envelope))
	a.equal("message in the envelope is intact", envelope.Message == quotes, true)
	a.snsFails("InvalidParameter", "Publish", "TopicArn", topic, "Message", strings.Repeat("\x01", 1<<20)) // six stored bytes each

	a.sns("SetTopicAttributes", "TopicArn", topic, "AttributeName", size, "AttributeValue", "1024")
	a.snsFails("InvalidParameter", "Publish", "TopicArn", topic, "Message", quotes[:1025])
}

func (a twoAPIs) testSentTimestamp() {
	a.create("sent-dead")
	a.create("sent", "RedrivePolicy", a.policy("sent-dead", 1))
	before := time.Now().UnixMilli()
	a.do("SendMessage", "QueueUrl", "sent", "MessageBody", "x", "DelaySeconds", 2)
	after := time.Now().UnixMilli()
	for _, queue := range []string{"sent", "sent-dead"} {
		m := a.receive(queue)
		if sent, _ := strconv.ParseInt(m.Attributes["SentTimestamp"], 10, 64); sent < before || sent > after {
			a.Errorf("%s: SentTimestamp is %d, want %d to %d", queue, sent, before, after)
		}
		a.release(queue, m)
	}
}
