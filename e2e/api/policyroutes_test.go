package api

import (
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"dms/tenancy/auth/accesskey"
)

// A policyCall is a request on the queue "secret" or the topic "news" of newGate, and the action that their policy must govern it by.
type policyCall struct{ action, operation, parameters, body string }

const (
	onSecret      = `{"QueueUrl":"secret"}`
	oneToSend     = `{"messages":[{"body":"x"}]}`
	onTopicID     = "queue_id=$topicID"
	noSharedTopic = "topic_arn=arn:aws:sns:local-1:111122223333:absent"
	onSub         = "queue_id=$topicID&group_id=$subscriptionID"
)

var policyCalls = []policyCall{
	{"sqs:SendMessage", "sendMessages", "", oneToSend},
	{"sqs:SendMessage", "bulkSendMessages", "", oneToSend},
	{"sqs:SendMessage", "importMessages", "", oneToSend},
	{"sqs:SendMessage", "cancelMessage", "", ""},
	{"sqs:SendMessage", "sqs:DeleteMessage", "", `{"QueueUrl":"secret","ReceiptHandle":"DMS.Cancel:019a8c2e-5b1a-7c3e-9f00-1a2b3c4d5e6f"}`},
	{"sqs:SendMessage", "sendLines", "", "x"},
	{"sqs:SendMessage", "sqs:SendMessage", "", `{"QueueUrl":"secret","MessageBody":"x"}`},
	{"sqs:SendMessage", "sqs:SendMessageBatch", "", `{"QueueUrl":"secret","Entries":[{"Id":"a","MessageBody":"x"}]}`},
	{"sqs:SendMessage", "redriveDeadLetters", "", `{"group_id":"$workers","target":"queue","dry_run":true}`},
	{"sqs:SendMessage", "redriveDeadLetters", "queue_id=$mine", `{"group_id":"$workers","target":"other","queue_id":"$secret","dry_run":true}`},
	{"sqs:SendMessage", "redriveToSource", "queue_id=$mine", `{"queue_id":"$secret"}`},
	{"sqs:SendMessage", "sqs:StartMessageMoveTask", "", `{"SourceArn":"$arn:elsewhere"}`},

	{"sqs:ReceiveMessage", "consumeMessages", "time_wait=1", ""},
	{"sqs:ReceiveMessage", "consumeDeadLetters", "time_wait=1", ""},
	{"sqs:ReceiveMessage", "bulkConsumeMessages", "time_wait=1", ""},
	{"sqs:ReceiveMessage", "bulkConsumeDeadLetters", "time_wait=1", ""},
	{"sqs:ReceiveMessage", "peekMessages", "", ""},
	{"sqs:ReceiveMessage", "showMessage", "", ""},
	{"sqs:ReceiveMessage", "locateMessage", "", ""},
	{"sqs:ReceiveMessage", "listDeadLetterCauses", "", ""},
	{"sqs:ReceiveMessage", "listBlockedKeys", "", ""},
	{"sqs:ReceiveMessage", "testFilter", "", `{"filter":"true","sequence":2}`},
	{"sqs:ReceiveMessage", "createGroups", "", `{"groups":[{"name":"copy","target":{"queue_id":"$mine"}}]}`},
	{"sqs:ReceiveMessage", "updateGroup", "group_id=$filtered", `{"filter":"true"}`},
	{"sqs:ReceiveMessage", "moveGroup", "group_id=$forwarding", `{"to":"begin","dry_run":true}`},
	{"sqs:ReceiveMessage", "deadLetterMessage", "", `{}`},
	{"sqs:ReceiveMessage", "redriveDeadLetters", "", `{"group_id":"$workers","target":"other","queue_id":"$mine","dry_run":true}`},
	{"sqs:ReceiveMessage", "applyDefinitions", "dry_run=true", `{"queues":[{"name":"secret","groups":[{"name":"more","target":{"queue":"elsewhere"}}]}]}`},
	{"sqs:ReceiveMessage", "sqs:ReceiveMessage", "", onSecret},
	{"sqs:ReceiveMessage", "sqs:StartMessageMoveTask", "", `{"SourceArn":"$arn:secret","DestinationArn":"$arn:mine"}`},

	{"sqs:DeleteMessage", "ackMessages", "", `{"message":[]}`},
	{"sqs:DeleteMessage", "ackDeadLetters", "", `{"message":[]}`},
	{"sqs:DeleteMessage", "skipMessage", "", ""},
	{"sqs:DeleteMessage", "sqs:DeleteMessage", "", onSecret},
	{"sqs:DeleteMessage", "sqs:DeleteMessageBatch", "", onSecret},
	{"sqs:ChangeMessageVisibility", "extendMessages", "", `{"message":[]}`},
	{"sqs:ChangeMessageVisibility", "extendDeadLetters", "", `{"message":[]}`},
	{"sqs:ChangeMessageVisibility", "sqs:ChangeMessageVisibility", "", onSecret},
	{"sqs:ChangeMessageVisibility", "sqs:ChangeMessageVisibilityBatch", "", onSecret},

	{"sqs:GetQueueAttributes", "listGroups", "", ""},
	{"sqs:GetQueueAttributes", "listGroupsAlias", "", ""},
	{"sqs:GetQueueAttributes", "listSharedTopics", "", ""},
	{"sqs:GetQueueAttributes", "listConsumers", "", ""},
	{"sqs:ListQueueTags", "queueTags", "", ""},
	{"sqs:ListQueueTags", "sqs:ListQueueTags", "", onSecret},
	{"sqs:ListDeadLetterSourceQueues", "sqs:ListDeadLetterSourceQueues", "", onSecret},
	{"sqs:ListMessageMoveTasks", "sqs:ListMessageMoveTasks", "", `{"SourceArn":"$arn:secret"}`},
	{"sqs:StartMessageMoveTask", "redriveDeadLetters", "", `{"group_id":"$workers","target":"group","dry_run":true}`},
	{"sqs:StartMessageMoveTask", "redriveToSource", "", `{}`},
	{"sqs:StartMessageMoveTask", "sqs:StartMessageMoveTask", "", `{"SourceArn":"$arn:secret"}`},
	{"sqs:CancelMessageMoveTask", "cancelJob", "job_id=$job", ""},
	{"sqs:CancelMessageMoveTask", "sqs:CancelMessageMoveTask", "", `{"TaskHandle":"$task"}`},

	{"sqs:SetQueueAttributes", "updateQueue", "", `{"description":"x"}`},
	{"sqs:SetQueueAttributes", "updateSQSAttributes", "", `{"attributes":{"DelaySeconds":"0","Policy":""}}`},
	{"sqs:SetQueueAttributes", "subscribeQueue", noSharedTopic, `{}`},
	{"sqs:SetQueueAttributes", "unsubscribeQueue", noSharedTopic, ""},
	{"sqs:SetQueueAttributes", "createGroups", "", `{"groups":[{"name":"plain"}]}`},
	{"sqs:SetQueueAttributes", "applyDefinitions", "", `{"queues":[{"name":"secret","description":"y"}]}`},
	{"sqs:SetQueueAttributes", "sqs:SetQueueAttributes", "", `{"QueueUrl":"secret","Attributes":{"DelaySeconds":"0"}}`},
	{"sqs:AddPermission", "sqs:AddPermission", "", `{"QueueUrl":"secret","Label":"a","AWSAccountIds":["000000000000"],"Actions":["SendMessage"]}`},
	{"sqs:RemovePermission", "sqs:RemovePermission", "", `{"QueueUrl":"secret","Label":"a"}`},
	{"sqs:AddPermission", "shareQueue", "", `{"account":"000000000000","uses":["send"]}`},
	{"sqs:RemovePermission", "unshareQueue", "", `{"account":"000000000000"}`},
	{"sns:AddPermission", "shareQueue", onTopicID, `{"account":"000000000000","uses":["publish"]}`},
	{"sns:Unsubscribe", "unshareQueue", onTopicID, `{"account":"000000000000","delete_subscriptions":["x"]}`},
	{"sqs:TagQueue", "addTag", "", `{"tag":{"key":"a","value":"b"}}`},
	{"sqs:TagQueue", "changeTags", "", `{"action":"create","tags":[{"key":"c","value":"d"}]}`},
	{"sqs:TagQueue", "applyDefinitions", "", `{"queues":[{"name":"secret","tags":{"e":"f"}}]}`},
	{"sqs:TagQueue", "sqs:TagQueue", "", `{"QueueUrl":"secret","Tags":{"a":"b"}}`},
	{"sqs:UntagQueue", "deleteTag", "key=a", ""},
	{"sqs:UntagQueue", "deleteTagWithoutKey", "", ""},
	{"sqs:UntagQueue", "changeTags", "", `{"action":"delete","tags":[{"key":"c"}]}`},
	{"sqs:UntagQueue", "sqs:UntagQueue", "", `{"QueueUrl":"secret","TagKeys":["a"]}`},
	{"sqs:PurgeQueue", "moveGroup", "", `{"to":"end"}`},
	{"sqs:PurgeQueue", "purgeQueue", "", `{"source":"queue"}`},
	{"sqs:PurgeQueue", "sqs:PurgeQueue", "", onSecret},
	{"sqs:SetQueueAttributes", "deleteGroup", "", ""},

	{"sns:Publish", "sendMessages", onTopicID, oneToSend},
	{"sns:Publish", "sns:Publish", "TopicArn=$topic&Message=x", ""},
	{"sns:Publish", "sns:PublishBatch", "TopicArn=$topic&PublishBatchRequestEntries.member.1.Id=a&PublishBatchRequestEntries.member.1.Message=x", ""},
	{"sns:Subscribe", "peekMessages", onTopicID, ""},
	{"sns:Subscribe", "subscribe", onTopicID, `{"queue":"spare"}`},
	{"sns:Subscribe", "applyDefinitions", "dry_run=true", `{"topics":[{"name":"news","subscriptions":[{"queue":"feeding"}]}]}`},
	{"sns:Subscribe", "sns:Subscribe", "TopicArn=$topic&Protocol=sqs&Endpoint=$arn:absent", ""},
	{"sns:ListSubscriptionsByTopic", "listSubscriptions", onTopicID, ""},
	{"sns:ListSubscriptionsByTopic", "sns:ListSubscriptionsByTopic", "TopicArn=$topic", ""},
	{"sns:GetSubscriptionAttributes", "sns:GetSubscriptionAttributes", "SubscriptionArn=$subscription", ""},
	{"sns:SetSubscriptionAttributes", "setSubscriptionAttributes", onSub, `{"attributes":{"RawMessageDelivery":"true"}}`},
	{"sns:SetSubscriptionAttributes", "sns:SetSubscriptionAttributes", "SubscriptionArn=$subscription&AttributeName=RawMessageDelivery&AttributeValue=true", ""},
	{"sns:SetTopicAttributes", "setTopicAttributes", onTopicID, `{"attributes":{"DisplayName":"y"}}`},
	{"sns:SetTopicAttributes", "sns:SetTopicAttributes", "TopicArn=$topic&AttributeName=DisplayName&AttributeValue=x", ""},
	{"sns:AddPermission", "sns:AddPermission", "TopicArn=$topic&Label=a&AWSAccountId.member.1=000000000000&ActionName.member.1=Subscribe", ""},
	{"sns:RemovePermission", "sns:RemovePermission", "TopicArn=$topic&Label=a", ""},
	{"sns:TagResource", "sns:TagResource", "ResourceArn=$topic&Tags.member.1.Key=a&Tags.member.1.Value=b", ""},
	{"sns:UntagResource", "sns:UntagResource", "ResourceArn=$topic&TagKeys.member.1=a", ""},
	{"sns:ListTagsForResource", "sns:ListTagsForResource", "ResourceArn=$topic", ""},
	{"sns:Unsubscribe", "unsubscribe", onSub, ""},
	{"sns:Unsubscribe", "sns:Unsubscribe", "SubscriptionArn=$subscription", ""},
}

// readingPolicyCalls are open to a manager under any policy, and to other callers only if it allows them.
var readingPolicyCalls = []policyCall{
	{"sqs:GetQueueAttributes", "showQueue", "", ""},
	{"sqs:GetQueueAttributes", "testPolicy", "", `{"action":"SendMessage"}`},
	{"sqs:GetQueueAttributes", "exportDefinitions", "", ""},
	{"sqs:GetQueueAttributes", "checkDefinitions", "", `{"queues":[{"name":"secret"}]}`},
	{"sqs:GetQueueAttributes", "sqs:GetQueueAttributes", "", `{"QueueUrl":"secret","AttributeNames":["All"]}`},
	{"sqs:GetQueueUrl", "sqs:GetQueueUrl", "", `{"QueueName":"secret"}`},
	{"sns:GetTopicAttributes", "showTopic", onTopicID, ""},
	{"sns:GetTopicAttributes", "sns:GetTopicAttributes", "TopicArn=$topic", ""},
}

// deletingPolicyCalls each get a new queue or topic "doomed".
var deletingPolicyCalls = []policyCall{
	{"sqs:DeleteQueue", "deleteQueue", "queue_id=$doomed", ""},
	{"sqs:DeleteQueue", "deleteQueues", "", `{"queues":["$doomed"]}`},
	{"sqs:DeleteQueue", "sqs:DeleteQueue", "", `{"QueueUrl":"doomed"}`},
	{"sns:DeleteTopic", "deleteQueue", "queue_id=$doomed", ""},
	{"sns:DeleteTopic", "deleteTopic", "queue_id=$doomed", ""},
	{"sns:DeleteTopic", "sns:DeleteTopic", "TopicArn=$doomedTopic", ""},
}

// withoutPolicy are the operations that no policy governs: they act on no existing queue or topic, show only names, tags and
// statistics, or rest on a confirmation token.
const withoutPolicy = `createQueue createSQSQueue createTopic listQueues listTopics showQuotas showQuotasDMS projectTags findQueues listAudit verifyAudit
	listAccessKeys createAccessKey showAccessKey changeAccessKey deleteAccessKey rotateAccessKey showMetrics listJobs showJob
	listAlarms createAlarm showAlarm replaceAlarm deleteAlarm muteAlarm testAlarm alarmHistory showHealth showProjectState streamEvents
	listProjects createProject showProject changeProject deleteProject freezeProject unfreezeProject activateProject showServiceHealth showCluster removeMember retireMember
	listServiceAudit verifyServiceAudit document listVersions showVersion showVersionAlias showCatalog listAuthProjects listOwnProjects listDomains listUsers
	createToken showToken revokeToken federate federateByPost exchangeToken sts:GetCallerIdentity sts:AssumeRoleWithWebIdentity
	sqs:CreateQueue sqs:ListQueues sns:CreateTopic sns:ListTopics sns:ListSubscriptions sns:ConfirmSubscription`

// denyPolicy returns a policy with the one statement "Guard".
func denyPolicy(action, condition string) string {
	return fmt.Sprintf(`{"Statement":{"Sid":"Guard","Effect":"Deny","Principal":"*","Action":%q,"Condition":{%s}}}`, action, condition)
}

// expectPolicy sends a request, and checks whether the statement of denyPolicy has denied it.
func (g *gate) expectPolicy(key accesskey.Key, c policyCall, denied bool) {
	g.Helper()
	g.scoped = key
	r, client := g.request(gateCall{operation: c.operation, parameters: c.parameters, body: c.body})
	response, err := client.Do(r)
	g.check(err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	g.check(err)
	status, explained := response.StatusCode, strings.Contains(string(body), "Guard") && strings.Contains(string(body), "denies "+c.action+" to")
	if explained != denied || status >= 500 || (status == 403) != (denied && c.operation != "deleteQueues") {
		g.Errorf("%+v: want denied %t, got status %d: %.300s", c, denied, status, body)
	}
}

func (a twoAPIs) testEveryRouteObeysThePolicy() {
	g, viewer := newGate(a), a.withKey(`{"roles":["viewer"]}`).key
	var covered []gateCall
	for _, c := range slices.Concat(policyCalls, readingPolicyCalls, deletingPolicyCalls) {
		covered = append(covered, gateCall{operation: c.operation})
	}
	for operation := range strings.FieldsSeq(withoutPolicy) {
		covered = append(covered, gateCall{operation: operation})
	}
	g.checkCovered("policyCalls or withoutPolicy", covered)

	var job struct{ ID string }
	a.rest.Must(202, "POST", g.expand("/queues/$secret/redrive"), g.expand(`{"group_id":"$workers","target":"group"}`), &job)
	g.variables["job"], g.variables["task"] = job.ID, taskHandle(job.ID, g.expand("$arn:secret"))
	setPolicy := func(c policyCall, queue, topic, text string) {
		if strings.HasPrefix(c.action, "sqs:") {
			a.set(queue, "Policy", text)
		} else {
			a.sns("SetTopicAttributes", "TopicArn", g.variables[topic], "AttributeName", "Policy", "AttributeValue", text)
		}
	}
	both := func(key accesskey.Key, c policyCall, queue, topic string) {
		setPolicy(c, queue, topic, denyPolicy(c.action, ""))
		g.expectPolicy(key, c, true)
		setPolicy(c, queue, topic, "")
		g.expectPolicy(key, c, false)
	}
	for _, c := range readingPolicyCalls {
		both(viewer, c, "secret", "topic")
		setPolicy(c, "secret", "topic", denyPolicy("*", ""))
		g.expectPolicy(a.key, c, false)
		setPolicy(c, "secret", "topic", "")
	}
	for _, c := range policyCalls {
		both(a.key, c, "secret", "topic")
	}
	for _, c := range deletingPolicyCalls {
		if strings.HasPrefix(c.action, "sqs:") {
			g.variables["doomed"] = path.Base(a.create("doomed"))
		} else {
			g.variables["doomedTopic"] = a.topic("doomed")
			g.variables["doomed"] = path.Base(a.pathOf("topic:doomed"))
		}
		both(a.key, c, "doomed", "doomedTopic")
	}
}
