package api

import (
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"

	"dms/deploy/node/nodetest"
	"dms/tenancy"
)

func TestSNS(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t)
	subtests := concurrently(t)
	defer subtests.wait()
	for name, test := range map[string]func(twoAPIs){
		"topics":                   twoAPIs.testTopics,
		"REST routes":              twoAPIs.testTopicRoutes,
		"subscriptions":            twoAPIs.testSubscriptions,
		"FIFO topics":              twoAPIs.testFIFOTopics,
		"redrive policy":           twoAPIs.testSubscriptionRedrive,
		"isolation":                twoAPIs.testTopicIsolation,
		"restricted subscriptions": twoAPIs.testRestrictedSubscriptions,
		"topic pages":              twoAPIs.testTopicPages,
		"restored subscriptions":   twoAPIs.testRestoredSubscriptions,
		"details":                  twoAPIs.testSNSDetails,
		"large messages":           twoAPIs.testLargeTopicMessages,
		"sent timestamp":           twoAPIs.testSentTimestamp,
		"pages":                    twoAPIs.testSNSPages,
	} {
		subtests.run(name, func(t *testing.T) {
			key := c.AccessKey(0)
			test(newTwoAPIs(t, c, key))
		})
	}
}

func (a twoAPIs) testTopics() {
	name := strings.Repeat("n", 256)
	topic := a.topic(name, "DisplayName", "x")
	a.equal("repeated creation", a.topic(name, "FifoTopic", "false", "SignatureVersion", "1"), topic)
	a.snsFails("InvalidParameter", "CreateTopic", withAttributes([]string{"DisplayName", "y"}, "Name", name)...)
	a.snsFails("InvalidParameter", "CreateTopic", "Name", name, "Tags.member.1.Key", "k", "Tags.member.1.Value", "1")
	a.sns("TagResource", "ResourceArn", topic, "Tags.member.1.Key", "k", "Tags.member.1.Value", "1")
	a.sns("CreateTopic", "Name", name, "Tags.member.1.Key", "k", "Tags.member.1.Value", "1")
	a.snsFails("InvalidParameter", "CreateTopic", "Name", name, "Tags.member.1.Key", "k", "Tags.member.1.Value", "2")
	for _, invalid := range []string{"", name + "n", "a:b", "no-attribute.fifo"} {
		a.snsFails("InvalidParameter", "CreateTopic", "Name", invalid)
	}
	for _, attribute := range []string{"FifoTopic", "ContentBasedDeduplication", "Region", "Policy"} {
		a.snsFails("InvalidParameter", "SetTopicAttributes", "TopicArn", topic, "AttributeName", attribute, "AttributeValue", "true")
	}
	a.sns("SetTopicAttributes", "TopicArn", topic, "AttributeName", "DisplayName")
	a.equal("removed attribute", a.sns("GetTopicAttributes", "TopicArn", topic).attribute("DisplayName"), "")
	a.snsFails("InvalidAction", "CreatePlatformApplication")

	a.equal("topics among SQS queues", len(a.do("ListQueues", "QueueNamePrefix", "topic").QueueURLs), 0)
	a.equal("SQS receive", a.try("ReceiveMessage", "QueueUrl", "topic:"+name).Error, "QueueDoesNotExist")
	a.equal("SQS creation", a.try("CreateQueue", "QueueName", "topic:x").Error, "InvalidParameterValueException")

	var item struct {
		ARN string `json:"sqs_arn"`
		URL string `json:"sqs_url"`
	}
	a.rest.Must(200, "GET", a.pathOf("topic:"+name)+"?include_sqs=true", "", &item)
	a.equal("ARN in REST", item.ARN, strings.Replace(topic, "eu-west-1", "local-1", 1))
	a.equal("queue URL", item.URL, "")
	a.rest.Must(400, "PATCH", a.pathOf("topic:"+name)+"/sqs-attributes", `{"attributes":{"DelaySeconds":"1"}}`, nil)

	a.sns("Publish", "TopicArn", topic, "Message", "x")
	a.rest.Must(204, "DELETE", a.pathOf("topic:"+name), "", nil)
	a.snsFails("NotFound", "Publish", "TopicArn", topic, "Message", "x")
	a.sns("DeleteTopic", "TopicArn", topic)
}

func (a twoAPIs) testSubscriptions() {
	a.create("shared")
	topic := a.topic("shared")
	a.sns("Publish", "TopicArn", topic, "Message", `{"n":1,"before":"the subscription"}`)
	arn := a.sns("Subscribe", subscription(topic, "shared", "FilterPolicy", `{"n":[1]}`, "FilterPolicyScope", "MessageBody")...).SubscriptionArn
	a.equal("repeated subscription", a.sns("Subscribe", subscription(topic, "shared", "FilterPolicy", `{ "n": [1] }`)...).SubscriptionArn, arn)
	for reason, parameters := range map[string][]string{
		"already exists":   subscription(topic, "shared", "RawMessageDelivery", "true"),
		"standard topic":   subscription(topic, "q.fifo"),
		"not the ARN":      subscription(topic, "topic:shared"),
		`protocol "https"`: append(subscription(topic, "shared"), "Protocol", "https"),
		`protocol "email"`: append(subscription(topic, "shared"), "Protocol", "email"),
	} {
		got := a.snsFails("InvalidParameter", "Subscribe", parameters...).Message
		a.equal(got+" contains "+reason, strings.Contains(got, reason), true)
	}
	a.sns("Publish", "TopicArn", topic, "Message", `{"n":2}`)
	id := a.sns("Publish", "TopicArn", strings.Replace(topic, "eu-west-1", "us-east-1", 1), "Message", `{"n":1}`).MessageID
	type envelope struct{ MessageID, TopicArn, Message string }
	var got envelope
	a.check(json.Unmarshal([]byte(a.take("shared").Body), &got))
	a.equal("envelope", got, envelope{id, topic, `{"n":1}`})

	a.sns("SetSubscriptionAttributes", "SubscriptionArn", arn, "AttributeName", "FilterPolicy", "AttributeValue", "{}")
	a.equal("scope without a policy", a.sns("GetSubscriptionAttributes", "SubscriptionArn", arn).attribute("FilterPolicyScope"), "")
	mostEscapes := strings.Repeat("\x01", 256<<10)
	a.sns("Publish", "TopicArn", topic, "Message", mostEscapes)
	a.check(json.Unmarshal([]byte(a.take("shared").Body), &got))
	a.equal("largest message is intact", got.Message == mostEscapes, true)

	for range 2 {
		a.sns("Unsubscribe", "SubscriptionArn", arn)
	}
	a.snsFails("NotFound", "GetSubscriptionAttributes", "SubscriptionArn", arn)
	for _, action := range []string{"CreateTopic", "Subscribe", "SetSubscriptionAttributes", "Unsubscribe"} {
		var records json.RawMessage
		a.rest.Must(200, "GET", "/audit?limit=200&action="+action, "", &records)
		a.equal(action+" is audited", strings.Contains(string(records), path.Base(a.pathOf("topic:shared"))), true)
	}
}

func (a twoAPIs) testFIFOTopics() {
	a.create("ordered.fifo")
	for scope, want := range map[string]string{"Topic": "1a 2a", "MessageGroup": "1a 1b 2a"} {
		topic := a.topic(scope+".fifo", "FifoTopic", "true", "ContentBasedDeduplication", "true", "FifoThroughputScope", scope)
		a.subscribeRaw(topic, "ordered.fifo")
		for _, m := range []string{"1a", "1a", "1b", "2a"} {
			a.sns("Publish", "TopicArn", topic, "Message", m[:1], "MessageGroupId", m[1:])
		}
		var got []string
		for range strings.FieldsSeq(want) {
			m := a.take("ordered.fifo")
			got = append(got, m.Body+m.Attributes["MessageGroupId"])
		}
		a.equal("order within a group", slices.Index(got, "1a") < slices.Index(got, "2a"), true)
		slices.Sort(got)
		a.equal("messages with scope "+scope, strings.Join(got, " "), want)
	}
}

func (a twoAPIs) testSubscriptionRedrive() {
	a.create("undeliverable")
	topic := a.topic("redriven")
	a.subscribeRaw(topic, "late", "RedrivePolicy", redriveTo(topic, "undeliverable"))
	a.sns("Publish", "TopicArn", topic, "Message", "1")
	a.equal("dead letter", a.take("undeliverable").Body, "1")
	a.create("late")
	a.sns("Publish", "TopicArn", topic, "Message", "2")
	a.equal("message", a.take("late").Body, "2")
}

func (a twoAPIs) testTopicIsolation() {
	a.create("private")
	topic := a.topic("private")
	arn := a.subscribeRaw(topic, "private")
	other := a
	other.key = a.cluster.AccessKey(1)
	namesake := other.topic("private")
	unrelated, viewer := a.granted("private manage"), a.withKey(`{"roles":["viewer"]}`)
	parameters := append(subscription(topic, "private"), "ResourceArn", topic, "SubscriptionArn", arn, "Message", "forbidden")
	for action := range strings.FieldsSeq(`DeleteTopic GetTopicAttributes SetTopicAttributes AddPermission RemovePermission
		TagResource UntagResource ListTagsForResource Subscribe ConfirmSubscription Unsubscribe GetSubscriptionAttributes
		SetSubscriptionAttributes ListSubscriptionsByTopic Publish PublishBatch`) {
		missing := "NotFound"
		if strings.HasSuffix(action, "Resource") {
			missing = "ResourceNotFound"
		}
		other.snsFails(missing, action, parameters...)
		if action == "ConfirmSubscription" {
			missing = "InvalidParameter"
		}
		unrelated.snsFails(missing, action, parameters...)
		if strings.HasPrefix(action, "Get") || strings.HasPrefix(action, "List") {
			viewer.sns(action, parameters...)
		} else {
			viewer.snsFails("AuthorizationError", action, parameters...)
		}
	}
	a.equal("topics of the other project", strings.Join(other.sns("ListTopics").Topics, " "), namesake)
	a.equal("topics of an unrelated key", len(unrelated.sns("ListTopics").Topics), 0)
	for _, outsider := range []twoAPIs{other, unrelated} {
		a.equal("visible subscriptions", len(outsider.sns("ListSubscriptions").Subscriptions), 0)
	}
	other.snsFails("NotFound", "GetSubscriptionAttributes", "SubscriptionArn", namesake+strings.TrimPrefix(arn, topic))
	other.sns("Subscribe", append(subscription(topic, "private"), "TopicArn", namesake)...) // which delivers nothing without a grant
	other.snsFails("InvalidParameter", "Subscribe", subscription(namesake, "private", "RedrivePolicy", redriveTo(topic, "private"))...)
	other.subscribeRaw(namesake, "private")
	other.sns("Publish", "TopicArn", namesake, "Message", "foreign")

	viewer.snsFails("AuthorizationError", "CreateTopic", "Name", "absent")
	viewer.snsFails("InvalidParameter", "CreateTopic", "Name", "private", "Tags.member.1.Key", "k")
	unrelated.snsFails("AuthorizationError", "CreateTopic", "Name", "absent")
	unrelated.snsFails("AuthorizationError", "CreateTopic", "Name", "private")

	altered := a.snsRequest("Publish", "TopicArn", topic, "Message", "altered")
	altered.Header = a.snsRequest("Publish", "TopicArn", topic, "Message", "genuine").Header
	a.equal("altered body", a.snsResponse(altered).Code, "SignatureDoesNotMatch")

	publisher := a.granted("topic:private produce")
	publisher.sns("Publish", "TopicArn", publisher.topic("private"), "Message", "own")
	a.equal("first message", a.take("private").Body, "own")
}

func (a twoAPIs) testRestrictedSubscriptions() {
	a.create("bound")
	a.create("hidden")
	topic := a.topic("bound")
	cannotRead := a.granted("topic:bound manage", "bound manage consume")
	for _, weak := range []twoAPIs{cannotRead, a.granted("topic:bound manage consume", "bound consume")} {
		weak.snsFails("AuthorizationError", "Subscribe", subscription(topic, "bound")...)
	}
	owner := a.granted("topic:bound manage consume", "bound manage")
	for _, queue := range []string{"hidden", "absent"} {
		owner.snsFails("AuthorizationError", "Subscribe", subscription(topic, queue)...)
		owner.snsFails("AuthorizationError", "Subscribe", subscription(topic, "bound", "RedrivePolicy", redriveTo(topic, queue))...)
	}
	arn := owner.subscribeRaw(topic, "bound")
	cannotRead.snsFails("AuthorizationError", "SetSubscriptionAttributes", "SubscriptionArn", arn, "AttributeName", "FilterPolicy")
	a.sns("SetSubscriptionAttributes", "SubscriptionArn", arn, "AttributeName", "RedrivePolicy", "AttributeValue", redriveTo(topic, "hidden"))

	a.do("DeleteQueue", "QueueUrl", "bound")
	a.create("bound")
	a.sns("Publish", "TopicArn", topic, "Message", "1")
	a.equal("dead letter for the deleted queue", a.take("hidden").Body, "1")
	a.equal("renewed subscription", a.subscribeRaw(topic, "bound"), arn)
	a.sns("Publish", "TopicArn", topic, "Message", "2")
	a.equal("message", a.take("bound").Body, "2")
}

func (a twoAPIs) testTopicPages() {
	var want, got []string
	for i := range 101 {
		want = append(want, a.topic(fmt.Sprintf("listed-%03d", i)))
	}
	first := a.sns("ListTopics")
	second := a.sns("ListTopics", "NextToken", first.NextToken)
	a.equal("size of the first page", len(first.Topics), 100)
	a.equal("token of the last page", second.NextToken, "")
	for _, topic := range slices.Concat(first.Topics, second.Topics) {
		if strings.Contains(topic, ":listed-") {
			got = append(got, topic)
		}
	}
	a.equal("topics", fmt.Sprint(got), fmt.Sprint(want))
}

func (a twoAPIs) testSNSPages() {
	want := []string{a.subscribeRaw(a.topic("page-1"), "absent")}
	topic := a.topic("page-2")
	var many []string
	for i := range tenancy.DefaultSubscriptionsPerTopic {
		many = append(many, fmt.Sprintf(`{"queue":"absent-%d"}`, i))
	}
	// A slow machine cannot create them all in one request. The next continues.
	file := `{"topics":[{"name":"page-2","subscriptions":[` + strings.Join(many, ",") + `]}]}`
	a.await("the definitions", func() any {
		var applied struct{ Remaining int }
		return [2]int{a.rest.Do("POST", "/definitions", file, &applied), applied.Remaining}
	}, [2]int{200, 0})
	want = append(want, a.sns("ListSubscriptionsByTopic", "TopicArn", topic).Subscriptions...)
	a.equal("number of subscriptions", len(want), 101)
	a.snsFails("SubscriptionLimitExceeded", "Subscribe", subscription(topic, "absent")...)
	reader := a.granted("topic:page-1 produce", "topic:page-2 produce")
	first := reader.sns("ListSubscriptions")
	second := reader.sns("ListSubscriptions", "NextToken", first.NextToken)
	a.equal("size of the first page", len(first.Subscriptions), 100)
	a.equal("token of the last page", second.NextToken, "")
	got := append(first.Subscriptions, second.Subscriptions...)
	slices.Sort(got)
	slices.Sort(want)
	a.equal("subscriptions", fmt.Sprint(got), fmt.Sprint(want))
}

// The REST routes and the SNS API manage the same topics and subscriptions.
func (a twoAPIs) testTopicRoutes() {
	var topic, subscription nodetest.Created
	queue := path.Base(a.create("mail"))
	a.create("dead")
	a.create("ordered.fifo", "FifoQueue", "true")
	a.rest.Must(201, "POST", "/topics", `{"name":"news","attributes":{"DisplayName":"x"}}`, &topic)
	a.rest.Must(201, "POST", "/topics", `{"name":"news.fifo"}`, nil)
	for _, invalid := range []string{`{"name":"news"}`, `{"name":"news","attributes":{"DisplayName":"y"}}`, `{"name":"a.b"}`, `{"name":"a","attributes":{"A":"b"}}`} {
		a.rest.Must(400, "POST", "/topics", invalid, nil)
	}
	type listed struct {
		Name string
		Mode string `json:"queue_mode"`
	}
	var list struct{ Topics []listed }
	a.rest.Must(200, "GET", "/topics", "", &list)
	own := slices.DeleteFunc(list.Topics, func(t listed) bool { return !strings.HasPrefix(t.Name, "news") && t.Name != "mail" }) // other tests share the project
	a.equal("the topics", fmt.Sprint(own), "[{news.fifo FIFO} {news NORMAL}]")
	arn, url := a.topic("news"), "/topics/"+topic.ID
	a.rest.Must(200, "PATCH", url, `{"attributes":{"DisplayName":"y"}}`, nil)
	a.equal("the attribute", a.sns("GetTopicAttributes", "TopicArn", arn).attribute("DisplayName"), "y")
	a.equal("the ARN is shown", strings.Contains(a.body(url), strings.Replace(arn, "eu-west-1", "local-1", 1)), true)

	a.rest.Must(201, "POST", url+"/subscriptions", `{"queue":"mail","dead_letter_queue":"dead","attributes":{"FilterPolicy":"{\"a\":[1]}"}}`, &subscription)
	for _, invalid := range []string{
		`{}`, `{"queue":"mail"}`, `{"queue":"ordered.fifo"}`, `{"queue":"topic:news"}`, `{"queue":"dead","url":"https://a.test"}`, `{"url":"ftp://a.test"}`,
		`{"queue":"dead","attributes":{"FilterPolicy":"x"}}`, `{"queue":"a","dead_letter_queue":"dead","attributes":{"RedrivePolicy":""}}`,
	} {
		a.rest.Must(400, "POST", url+"/subscriptions", invalid, nil)
	}
	a.equal("the dead-letter queue is shown", strings.Contains(a.body(url+"/subscriptions"), `"dead_letter_queue_name":"dead"`), true)
	group := url + "/subscriptions/" + subscription.ID
	a.rest.Must(200, "PATCH", group, `{"dead_letter_queue":"","attributes":{"FilterPolicy":"","RawMessageDelivery":"true"}}`, nil)
	a.equal("the dead-letter queue is removed", strings.Contains(a.body(url+"/subscriptions"), "dead"), false)
	a.rest.Must(201, "POST", "/queues/"+topic.ID+"/messages", `{"messages":[{"body":"hello"}]}`, nil)
	a.equal("the message", a.take("mail").Body, "hello")

	for method, body := range map[string]string{"GET": "", "DELETE": "", "PATCH": `{"attributes":{"DisplayName":"z"}}`} {
		a.rest.Must(404, method, "/topics/"+queue, body, nil)
	}
	a.rest.Must(404, "POST", "/topics/"+queue+"/subscriptions", `{"queue":"dead"}`, nil)
	a.rest.Must(204, "DELETE", group, "", nil)
	a.rest.Must(404, "DELETE", group, "", nil)
	a.equal("the subscriptions", len(a.sns("ListSubscriptionsByTopic", "TopicArn", arn).Subscriptions), 0)
	a.rest.Must(204, "DELETE", url, "", nil)
	a.snsFails("NotFound", "GetTopicAttributes", "TopicArn", arn)
}
