package api

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dms/deploy/node/nodetest"
	"dms/facade/openapitest"
	"dms/tenancy"
	"dms/tenancy/audit"
)

// auditedCall is a changing operation with the record that it must write.
type auditedCall struct {
	// operation is an operationId, or an AWS action such as "sqs:TagQueue".
	operation string
	// request is "METHOD path body" for REST, a JSON body for SQS, and "name=value&..." for SNS. $names are earlier results.
	request string
	saveAs  string // the name for the ID, ARN or handle in the response
	want    string // see describeRecord; * matches any text
}

const (
	auditedHook  = `"url":"$endpoint/SECRET-PATH?token=SECRET","secret":"SECRET-0123456789abcdef"`
	auditedGroup = "/queues/$orders/groups/$hook"
	auditedAlarm = `"metric":"available_messages","comparison":">","webhooks":[{"url":"$endpoint/SECRET","secret":"SECRET-0123456789abcdef`
)

var auditedCalls = []auditedCall{
	{"createQueue", `POST /queues {"name":"orders","redrive_policy":"enable","max_consume_count":3}`, "orders",
		"orders: keep >retention; max_consume_count >3; queue_mode >NORMAL; retention_seconds >259200"},
	{"updateQueue", `PATCH /queues/$orders {"description":"d","max_consume_count":3,"retention_hours":1}`, "", "orders: description >d; retention_seconds 259200>3600"},
	{"addTag", `POST /queue/$orders/tags {"tag":{"key":"env","value":"test"}}`, "", "orders: tags.env >test"},
	{"changeTags", `POST /queue/$orders/tags/action {"action":"create","tags":[{"key":"env","value":"live"}]}`, "", "orders: tags.env test>live"},
	{"deleteTag", `DELETE /queue/$orders/tags/env`, "", "orders: tags.env live>"},
	{"createGroups", `POST /queues/$orders/groups {"groups":[{"name":"hook","delivery":{"paused":true},"target":{` + auditedHook + `}}]}`, "hook",
		"orders hook: delivery.paused >true; target.secret >; target.url >$endpoint"},
	{"createGroups", `POST /queues/$orders/groups {"groups":[{"name":"a"},{"name":"b","filter":"true"}]}`, "a", "orders a b: group a created >; group b created >; group b filter >true"},
	{"updateGroup", `PATCH ` + auditedGroup + ` {"delivery":{"paused":false}}`, "", "orders hook: delivery.paused true>false"},
	{"updateGroup", `PATCH ` + auditedGroup + ` {"delivery":{"paused":true,"rate":0.5}}`, "", "orders hook: delivery.paused false>true; delivery.rate 0>0.5"},
	{"updateGroup", `PATCH ` + auditedGroup + ` {"filter":"false"}`, "", "orders hook: filter >false"},
	{"updateGroup", `PATCH ` + auditedGroup + ` {"target":{"url":"$endpoint/SECRET-2"}}`, "", "orders hook: target.url >"},
	{"updateGroup", `PATCH ` + auditedGroup + ` {"target":{"secret":"SECRET-fedcba9876543210","authorization":"Bearer SECRET"}}`, "", "orders hook: target.authorization >set; target.secret >"},
	{"updateGroup", `PATCH ` + auditedGroup + ` {"filter":"false"}`, "", "orders hook: "},
	{"", `POST /queues/$orders/messages {"messages":[{"body":"SECRET"},{"body":"SECRET"},{"body":"SECRET"}]}`, "", ""},
	{"skipMessage", `POST /queues/$orders/groups/$a/messages/1/skip`, "", "orders a: "},
	{"deadLetterMessage", `POST /queues/$orders/groups/$a/messages/2/dead-letter {}`, "", "orders a: "},
	{"redriveDeadLetters", `POST /queues/$orders/redrive {"group_id":"$a","target":"group"}`, "job", "orders a: "},
	{"cancelJob", `POST /jobs/$job/cancel`, "", "orders a: jobs.$job >*"},
	{"moveGroup", `POST /queues/$orders/groups/$a/position {"to":"end"}`, "", "orders a: position 3>4"},
	{"purgeQueue", `POST /queues/$orders/purge {"source":"dead_letters","group_id":"$a"}`, "", "orders a: "},

	{"createAlarm", `POST /alarms {"name":"full","threshold":5,"queue_id":"$orders",` + auditedAlarm + `"}]}`, "alarm",
		"full: comparison >>; enabled >true; metric >available_messages; name >full; queue >orders; severity >major; threshold >5; webhooks.1.secret >; webhooks.1.url >$endpoint"},
	{"replaceAlarm", `PUT /alarms/$alarm {"name":"full","threshold":6,"queue_id":"$orders",` + auditedAlarm + `"}]}`, "", "full: threshold 5>6"},
	{"replaceAlarm", `PUT /alarms/$alarm {"name":"full","threshold":6,"queue_id":"$orders",` + auditedAlarm + `-2"}]}`, "", "full: webhooks.1.secret >"},
	{"muteAlarm", `POST /alarms/$alarm/mute {"seconds":600}`, "", "full: muted_until >2*"},
	{"testAlarm", `POST /alarms/$alarm/test`, "", "full: "},
	{"deleteAlarm", `DELETE /alarms/$alarm`, "", "full: "},

	{"createAccessKey", `POST /access-keys {"description":"ci","roles":["viewer"]}`, "key", `$key: description >; roles >["viewer"]`},
	{"changeAccessKey", `PATCH /access-keys/$key {"description":"ci","roles":["manager"]}`, "", `$key: roles ["viewer"]>["manager"]`},
	{"rotateAccessKey", `POST /access-keys/$key/rotate`, "", "$key: overlap_seconds >86400"},
	{"deleteAccessKey", `DELETE /access-keys/$key`, "", "$key: "},

	{"sqs:CreateQueue", `{"QueueName":"dead","tags":{"a":"b"}}`, "", "dead: keep >until_consumed; *group sqs created >; tags.a >b"},
	{"sqs:CreateQueue", `{"QueueName":"dead"}`, "", "dead: unchanged"},
	{"createSQSQueue", `POST /sqs-queues {"name":"jobs","attributes":{"VisibilityTimeout":"5"}}`, "jobs", "jobs: VisibilityTimeout >5; *"},
	{"updateSQSAttributes", `PATCH /queues/$jobs/sqs-attributes {"attributes":{"VisibilityTimeout":"6"}}`, "", "jobs: VisibilityTimeout 5>6"},
	{"sqs:SetQueueAttributes", `{"QueueUrl":"jobs","Attributes":{"VisibilityTimeout":"6","RedrivePolicy":"{\"deadLetterTargetArn\":\"$arn:dead\",\"maxReceiveCount\":1}"}}`, "",
		"jobs: RedrivePolicy >*$arn:dead*; max_consume_count 0>1"},
	{"sqs:TagQueue", `{"QueueUrl":"jobs","Tags":{"a":"b"}}`, "", "jobs: tags.a >b"},
	{"sqs:UntagQueue", `{"QueueUrl":"jobs","TagKeys":["a","absent"]}`, "", "jobs: tags.a b>"},
	{"sqs:AddPermission", `{"QueueUrl":"jobs","Label":"l","AWSAccountIds":["000000000000"],"Actions":["ReceiveMessage"]}`, "", "jobs: Policy >{*"},
	{"sqs:RemovePermission", `{"QueueUrl":"jobs","Label":"l"}`, "", "jobs: Policy {*"},
	{"sqs:PurgeQueue", `{"QueueUrl":"jobs"}`, "", "jobs: "},
	{"", `POST /queues/$dead/messages {"messages":[` + strings.Repeat(`{"body":1},`, 9) + `{"body":1}]}`, "", ""},
	{"", `POST /queues/$dead/messages {"messages":[` + strings.Repeat(`{"body":1},`, 9) + `{"body":1}]}`, "", ""},
	{"sqs:StartMessageMoveTask", `{"SourceArn":"$arn:dead","DestinationArn":"$arn:jobs","MaxNumberOfMessagesPerSecond":1}`, "task", "dead jobs: "},
	{"sqs:CancelMessageMoveTask", `{"TaskHandle":"$task"}`, "", "dead*: jobs.* >*"},
	{"", `POST /sqs-queues {"name":"dead2"}`, "dead2", ""},
	{"", `PATCH /queues/$jobs/sqs-attributes {"attributes":{"RedrivePolicy":"{\"deadLetterTargetArn\":\"$arn:dead2\",\"maxReceiveCount\":1}"}}`, "", ""},
	{"redriveToSource", `POST /queues/$dead2/redrive-to-source {"queue_id":"$jobs"}`, "", "dead2 jobs: "},

	{"sns:CreateTopic", "Name=news", "news", "topic:news: *"},
	{"sns:CreateTopic", "Name=news", "", "topic:news: unchanged"},
	{"sns:SetTopicAttributes", "TopicArn=$news&AttributeName=DisplayName&AttributeValue=x", "", "topic:news: DisplayName >x"},
	{"sns:AddPermission", "TopicArn=$news&Label=l&AWSAccountId.member.1=000000000000&ActionName.member.1=Subscribe", "", "topic:news: Policy >{*"},
	{"sns:RemovePermission", "TopicArn=$news&Label=l", "", "topic:news: Policy *"},
	{"sns:TagResource", "ResourceArn=$news&Tags.member.1.Key=a&Tags.member.1.Value=b", "", "topic:news: tags.a >b"},
	{"sns:UntagResource", "ResourceArn=$news&TagKeys.member.1=a", "", "topic:news: tags.a b>"},
	{"sns:Subscribe", "TopicArn=$news&Protocol=sqs&Endpoint=$arn:jobs", "toJobs", "topic:news jobs: target.queue >jobs"},
	{"sns:SetSubscriptionAttributes", `SubscriptionArn=$toJobs&AttributeName=FilterPolicy&AttributeValue={"a":["b"]}`, "", `topic:news jobs: FilterPolicy >{"a":["b"]}`},
	{"sns:Subscribe", "TopicArn=$news&Protocol=http&Endpoint=$endpoint/SECRET", "", "topic:news $endpoint: PendingConfirmation >true; target.url >$endpoint"},
	{"sns:ConfirmSubscription", "TopicArn=$news&Token=$token", "", "topic:news $endpoint: PendingConfirmation true>false"},

	{"applyDefinitions", `POST /definitions {"topics":[{"name":"news","subscriptions":[{"queue":"jobs","attributes":{"FilterPolicy":"{\"a\":[\"c\"]}"}}]}]}`, "",
		`topic:news: topic news, subscription jobs FilterPolicy {"a":["b"]}>{"a":["c"]}`},
	{"applyDefinitions", `POST /definitions {"topics":[{"name":"news"}]}`, "", ": unchanged"},
	{"applyDefinitions", `POST /definitions {"queues":[{"name":"orders","groups":[{"name":"hook","delivery":{"paused":true},"target":{` + auditedHook + `}}]}]}`, "",
		"orders: queue orders, group hook delivery.rate 0.5>0; queue orders, group hook target.secret >; queue orders, group hook target.url >"},
	{"applyDefinitions", `POST /definitions {"queues":[{"name":"defined"}],"alarms":[{"name":"x","metric":"available_messages","comparison":">","threshold":1}]}`, "",
		"defined: queue defined created >; *; alarm x created >; *"},

	{"createTopic", `POST /topics {"name":"alerts","attributes":{"DisplayName":"x"}}`, "alerts", "topic:alerts: DisplayName >x; *"},
	{"setTopicAttributes", `PATCH /topics/$alerts {"attributes":{"DisplayName":"y"}}`, "", "topic:alerts: DisplayName x>y"},
	{"subscribe", `POST /topics/$alerts/subscriptions {"queue":"jobs"}`, "alerted", "topic:alerts jobs: target.queue >jobs"},
	{"subscribe", `POST /topics/$alerts/subscriptions {"url":"$endpoint/SECRET-3"}`, "", "topic:alerts $endpoint: PendingConfirmation >true; target.url >$endpoint"},
	{"setSubscriptionAttributes", `PATCH /topics/$alerts/subscriptions/$alerted {"attributes":{"RawMessageDelivery":"true"}}`, "", "topic:alerts jobs: RawMessageDelivery *>true"},
	{"unsubscribe", `DELETE /topics/$alerts/subscriptions/$alerted`, "", "topic:alerts jobs: "},
	{"deleteTopic", `DELETE /topics/$alerts`, "", "topic:alerts: "},

	{"sns:Unsubscribe", "SubscriptionArn=$toJobs", "", "topic:news jobs: "},
	{"sns:DeleteTopic", "TopicArn=$news", "", "topic:news: "},
	{"deleteGroup", `DELETE ` + auditedGroup, "", "orders hook: "},
	{"deleteQueue", `DELETE /queues/$orders`, "", "orders: "},
	{"deleteQueues", `POST /queues/delete {"queues":["$jobs","$dead2"]}`, "", "jobs dead2: "},
	{"sqs:DeleteQueue", `{"QueueUrl":"dead"}`, "", "dead: "},

	{"createProject", `POST /admin/v1/projects {"name":"shop","limits":{"queues":2}}`, "shop", "shop: *limits.queues >2; *name >shop"},
	{"changeProject", `PATCH /admin/v1/projects/$shop {"name":"shop","limits":{"queues":3}}`, "", "shop: limits.queues 2>3"},
	{"freezeProject", `POST /admin/v1/projects/$shop/freeze`, "", "shop: frozen false>true"},
	{"unfreezeProject", `POST /admin/v1/projects/$shop/unfreeze`, "", "shop: frozen true>false"},
	{"activateProject", `POST /admin/v1/projects/$shop/activate`, "", "shop: "},
	{"deleteProject", `DELETE /admin/v1/projects/$shop`, "", "shop: "},
}

// Every other operation that is not a GET is listed here. It changes nothing, is only counted, has an object without fields,
// or needs the two projects of TestSharingBetweenProjects.
var withoutAuditedFields = regexp.MustCompile(`^(sqs:(Get|List|Send|Receive|DeleteMessage|ChangeMessage)|sns:(Get|List|Publish)|sts:|` +
	`(send|bulkSend|import|ack|extend)[A-Z]|(cancelMessage|findQueues|(un)?subscribeQueue|(un)?shareQueue|checkDefinitions|testFilter|testPolicy|deleteTagWithoutKey|createToken|exchangeToken|federateByPost|revokeToken|removeMember|retireMember)$)`)

func TestEveryChangingOperationHasAnAuditCase(t *testing.T) {
	var operations []string
	for _, call := range slices.Concat(gateCalls, destructiveGateCalls) {
		if strings.Contains(call.operation, ":") {
			operations = append(operations, call.operation)
		}
	}
	doc, err := openapitest.Document()
	if err != nil {
		t.Fatal(err)
	}
	for _, item := range doc.Paths.Map() {
		for method, op := range item.Operations() {
			if method != http.MethodGet && method != http.MethodHead {
				operations = append(operations, op.OperationID)
			}
		}
	}
	for _, operation := range operations {
		if !withoutAuditedFields.MatchString(operation) && !slices.ContainsFunc(auditedCalls, func(c auditedCall) bool { return c.operation == operation }) {
			t.Errorf("%s needs a row in auditedCalls", operation)
		}
	}
}

// describeRecord returns "names: of field from>to; ...". An ID without a name stands for itself.
func describeRecord(o audit.Object) string {
	var names, changes []string
	for _, id := range slices.Concat([]string{string(o.Project), o.Queue}, o.Queues, o.Groups, []string{o.Destination, o.Alarm, o.AccessKey}) {
		if id != "" {
			names = append(names, cmp.Or(o.Names[id], id))
		}
	}
	for _, c := range o.Changes {
		changes = append(changes, strings.TrimSpace(fmt.Sprintf("%s %s %s>%s", c.Of, c.Field, c.From, c.To)))
	}
	if o.Unchanged {
		changes = append(changes, "unchanged")
	}
	return strings.Join(names, " ") + ": " + strings.Join(changes, "; ")
}

func TestAuditRecordsNameTheirObjectsAndChanges(t *testing.T) {
	t.Parallel()
	tokens := make(chan string, 1)
	endpoint := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var got snsRequest
		if json.NewDecoder(r.Body).Decode(&got) == nil && got.Token != "" {
			tokens <- got.Token
		}
	}))
	defer endpoint.Close()
	c := nodetest.Start(t, watched, allowLoopbackTargets)
	key := c.AccessKey(0)
	a := newTwoAPIs(t, c, key)
	operator := patient(nodetest.NewCaller(t, c.URL(t, 0), key.Project, c.Token(t, key.Project, tenancy.Operator)))
	operator.Base = c.URL(t, 0)

	values := map[string]string{"endpoint": endpoint.URL}
	expand := func(text string) string {
		return os.Expand(text, func(name string) string {
			switch name {
			case "arn":
				return strings.TrimSuffix(a.attribute("dead", "QueueArn"), ":dead")
			case "dead":
				return path.Base(a.pathOf("dead"))
			case "token":
				return <-tokens
			}
			return values[name]
		})
	}
	for _, call := range auditedCalls {
		caller, trail := a.rest, "/audit"
		if strings.Contains(call.request, " /admin/") {
			caller, trail = operator, "/admin/v1/audit"
		}
		api, action, isAWS := strings.Cut(call.operation, ":")
		if !isAWS {
			action = call.operation
		}
		values[call.saveAs] = a.perform(caller, api, action, expand(call.request))
		if action == "" {
			continue
		}
		var raw json.RawMessage
		var page struct{ Records []audit.Record }
		caller.Must(200, "GET", trail+"?kind=change&limit=1", "", &raw)
		a.check(json.Unmarshal(raw, &page))
		got, want := page.Records[0].Action+" "+describeRecord(page.Records[0].Object), action+" "+expand(call.want)
		if !regexp.MustCompile("^"+strings.ReplaceAll(regexp.QuoteMeta(want), `\*`, ".*")+"$").MatchString(got) || strings.Contains(string(raw), "SECRET") {
			t.Errorf("%s\n got %s\nwant %s, without a secret in %s", call.request, got, want, raw)
		}
	}
	a.equal("the trail is intact", strings.Contains(a.body("/audit/verify"), `"intact":true`), true)
}

// perform sends the request of an auditedCall, and returns the ID, ARN or handle in its response.
func (a twoAPIs) perform(caller *nodetest.Caller, api, action, request string) string {
	a.Helper()
	switch api {
	case "sqs":
		var body map[string]any
		a.check(json.Unmarshal([]byte(request), &body))
		var fields []any
		for name, value := range body {
			fields = append(fields, name, value)
		}
		return a.do(action, fields...).TaskHandle
	case "sns":
		var parameters []string
		for pair := range strings.SplitSeq(request, "&") {
			parameters = append(parameters, strings.SplitN(pair, "=", 2)...)
		}
		result := a.sns(action, parameters...)
		return cmp.Or(result.SubscriptionArn, result.TopicArn)
	}
	parts := append(strings.SplitN(request, " ", 3), "")
	var created struct {
		ID     string
		Groups []nodetest.Created
	}
	var out any
	if parts[0] == http.MethodPost && regexp.MustCompile(`(queues|groups|redrive|alarms|keys|projects|topics|subscriptions)$`).MatchString(parts[1]) {
		out = &created
	}
	if status := caller.Do(parts[0], parts[1], parts[2], out); status >= 300 {
		a.Fatalf("%s: status %d", request, status)
	}
	if len(created.Groups) > 0 {
		return created.Groups[0].ID
	}
	return created.ID
}
