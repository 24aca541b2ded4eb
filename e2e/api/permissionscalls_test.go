package api

// gateCall is one request of the key in testNoOperationRevealsMessages. $names are the variables that newGate sets.
type gateCall struct {
	// operation is an operationId of openapi.yaml, or an AWS action such as "sqs:SendMessage".
	operation string
	status    int
	// parameters is a URL query. Those that the path has, such as queue_id, go there; the path's defaults are the queue "secret",
	// its group "workers" and its live message 2.
	parameters, body string
}

// forbiddenToScopedKeys are the operations that reject every queue-scoped key.
const forbiddenToScopedKeys = `createQueue createSQSQueue createTopic deleteQueues showQuotas showQuotasDMS projectTags findQueues listAudit verifyAudit
	listAccessKeys createAccessKey showAccessKey changeAccessKey deleteAccessKey rotateAccessKey showMetrics listJobs showJob cancelJob
	listAlarms createAlarm showAlarm replaceAlarm deleteAlarm muteAlarm testAlarm alarmHistory exportDefinitions applyDefinitions checkDefinitions
	listProjects createProject showProject changeProject deleteProject freezeProject unfreezeProject activateProject showServiceHealth showCluster removeMember retireMember
	listServiceAudit verifyServiceAudit`

// gateCalls needs a row for every other operation. An operation whose result can depend on message contents needs one for each way
// in which it can, with status 403.
var gateCalls = []gateCall{
	// Receiving and inspecting.
	{"consumeMessages", 403, "", ""},
	{"consumeDeadLetters", 403, "", ""},
	{"bulkConsumeMessages", 403, "", ""},
	{"bulkConsumeDeadLetters", 403, "", ""},
	{"ackMessages", 403, "", `{"message":[]}`},
	{"ackDeadLetters", 403, "", `{"message":[]}`},
	{"extendMessages", 403, "", `{"message":[]}`},
	{"extendDeadLetters", 403, "", `{"message":[]}`},
	{"peekMessages", 403, "", ""},
	{"peekMessages", 403, "source=dead_letters&text=private", ""},
	{"showMessage", 403, "", ""},
	{"locateMessage", 403, "", ""},
	{"locateMessage", 403, "explain=true", ""},
	{"listDeadLetterCauses", 403, "", ""},
	{"listBlockedKeys", 403, "", ""},
	{"sqs:ReceiveMessage", 403, "", `{"QueueUrl":"secret"}`},
	{"sqs:DeleteMessage", 403, "", `{"QueueUrl":"secret"}`},
	{"sqs:DeleteMessageBatch", 403, "", `{"QueueUrl":"secret"}`},
	{"sqs:ChangeMessageVisibility", 403, "", `{"QueueUrl":"secret"}`},
	{"sqs:ChangeMessageVisibilityBatch", 403, "", `{"QueueUrl":"secret"}`},

	// Results that depend on contents.
	{"testFilter", 403, "", `{"filter":"true","sequence":2}`},
	{"testFilter", 403, "", `{"filter_policy":{"a":["b"]},"sequence":2}`},
	{"testFilter", 403, "", `{"group_id":"$filtered","sequence":2}`},
	{"testFilter", 403, "", `{"filter":"true","message_id":"019a8c2e-5b1a-7c3e-9f00-1a2b3c4d5e6f"}`},
	{"testFilter", 200, "", `{"group_id":"$filtered","message":{"body":1}}`},
	{"redriveDeadLetters", 403, "", `{"group_id":"$workers","target":"group","dry_run":true,"text":"private"}`},
	{"redriveDeadLetters", 403, "", `{"group_id":"$workers","target":"group","dry_run":true,"filter":"true"}`},
	{"redriveDeadLetters", 403, "", `{"group_id":"$workers","target":"queue","labels":["a"]}`},
	{"redriveDeadLetters", 403, "", `{"group_id":"$workers","target":"group","attributes":[{"name":"a","value":"b"}]}`},
	{"redriveDeadLetters", 403, "", `{"group_id":"$workers","target":"group","group_key":"a"}`},
	{"redriveDeadLetters", 403, "", `{"group_id":"$workers","target":"other","queue_id":"$mine","cause":"a"}`},
	{"purgeQueue", 403, "", `{"source":"dead_letters","group_id":"$workers","cause":"a","dry_run":true}`},
	{"purgeQueue", 403, "", `{"source":"dead_letters","group_id":"$workers","cause":"a"}`},
	{"moveGroup", 403, "group_id=$filtered", `{"to":"sequence","sequence":2,"dry_run":true}`},
	{"createGroups", 403, "", `{"groups":[{"name":"probe","filter":"true"}]}`},
	{"testFilter", 200, "", `{"group_id":"$filtered","message":{"body":"x"}}`},
	{"updateGroup", 403, "", `{"filter":"true"}`},
	{"sns:SetSubscriptionAttributes", 403, `SubscriptionArn=$subscription&AttributeName=FilterPolicy&AttributeValue={"a":["b"]}`, ""},
	{"setSubscriptionAttributes", 403, "queue_id=$topicID&group_id=$subscriptionID", `{"attributes":{"FilterPolicy":"{\"a\":[\"b\"]}"}}`},

	// Moving live messages.
	{"subscribe", 403, "queue_id=$topicID", `{"queue":"mine"}`},
	{"subscribe", 403, "queue_id=$readableID", `{"queue":"mine","dead_letter_queue":"absent"}`},
	{"setSubscriptionAttributes", 403, "queue_id=$topicID&group_id=$subscriptionID", `{"dead_letter_queue":"mine"}`},
	{"createGroups", 403, "", `{"groups":[{"name":"copy","target":{"queue_id":"$mine"},"position":{"to":"begin"}}]}`},
	{"updateGroup", 403, "group_id=$forwarding", `{"target":{"queue_id":"$mine"}}`},
	{"updateGroup", 403, "group_id=$forwarding", `{"delivery":{"paused":false}}`},
	{"moveGroup", 403, "group_id=$forwarding", `{"to":"begin"}`},
	{"redriveDeadLetters", 403, "", `{"group_id":"$workers","target":"other","queue_id":"$mine"}`},
	{"redriveDeadLetters", 403, "", `{"target":"other","queue_id":"$mine"}`},
	{"redriveDeadLetters", 403, "", `{"group_id":"$forwarding","target":"group"}`},
	{"redriveDeadLetters", 403, "", `{"group_id":"$forwarding","target":"other","queue_id":"$mine"}`},
	{"deadLetterMessage", 403, "", `{}`},
	{"updateSQSAttributes", 403, "", `{"attributes":{"RedrivePolicy":"{\"deadLetterTargetArn\":\"$arn:mine\",\"maxReceiveCount\":1}"}}`},
	{"sqs:SetQueueAttributes", 403, "", `{"QueueUrl":"secret","Attributes":{"RedrivePolicy":"{\"deadLetterTargetArn\":\"$arn:mine\",\"maxReceiveCount\":1}"}}`},
	{"sqs:SetQueueAttributes", 200, "", `{"QueueUrl":"spare","Attributes":{"RedrivePolicy":"{\"deadLetterTargetArn\":\"$arn:secret\",\"maxReceiveCount\":1}"}}`},
	{"sqs:StartMessageMoveTask", 403, "", `{"SourceArn":"$arn:secret","DestinationArn":"$arn:mine"}`},
	{"redriveToSource", 403, "", `{"queue_id":"$mine"}`},
	{"sqs:StartMessageMoveTask", 200, "", `{"SourceArn":"$arn:secret"}`},
	{"sqs:CancelMessageMoveTask", 400, "", `{"TaskHandle":"x"}`},
	{"sns:Subscribe", 403, "TopicArn=$topic&Protocol=sqs&Endpoint=$arn:mine", ""},
	{"sns:ConfirmSubscription", 400, "TopicArn=$topic&Token=x", ""},

	// Settings that a subscription or a redrive policy inherits.
	{"sns:SetTopicAttributes", 403, `TopicArn=$topic&AttributeName=DeliveryPolicy&AttributeValue={"http":{"defaultRequestPolicy":{"headerContentType":"application/json"}}}`, ""},
	{"sns:SetTopicAttributes", 403, `TopicArn=$topic&AttributeName=DeliveryPolicy&AttributeValue={"http":{"defaultThrottlePolicy":{"maxReceivesPerSecond":1}}}`, ""},
	{"sns:SetTopicAttributes", 403, `TopicArn=$topic&AttributeName=DeliveryPolicy&AttributeValue={"http":{"disableSubscriptionOverrides":true}}`, ""},
	{"sns:SetTopicAttributes", 403, "TopicArn=$topic&AttributeName=SignatureVersion&AttributeValue=2", ""},
	{"sns:SetTopicAttributes", 200, "TopicArn=$topic&AttributeName=DeliveryPolicy&AttributeValue=", ""}, // unchanged
	{"setTopicAttributes", 403, "queue_id=$topicID", `{"attributes":{"SignatureVersion":"2"}}`},
	{"sns:CreateTopic", 400, "Name=news&Attributes.entry.1.key=SignatureVersion&Attributes.entry.1.value=2", ""},
	{"updateSQSAttributes", 400, "queue_id=$topicID", `{"attributes":{"sns.SignatureVersion":"2"}}`},
	{"sns:SetTopicAttributes", 403, "TopicArn=$readable&AttributeName=SignatureVersion&AttributeValue=2", ""},
	{"sns:SetTopicAttributes", 200, `TopicArn=$readable&AttributeName=DeliveryPolicy&AttributeValue={"http":{"disableSubscriptionOverrides":true}}`, ""},
	{"updateQueue", 403, "queue_id=$feeding", `{"redrive_policy":"enable","max_consume_count":1}`},
	{"updateQueue", 200, "queue_id=$feeding", `{"redrive_policy":"enable","max_consume_count":5}`}, // unchanged
	{"updateQueue", 200, "queue_id=$feeding", `{"redrive_policy":"disable"}`},
	{"updateQueue", 403, "", `{"redrive_policy":"enable","max_consume_count":2}`},

	// Reading settings and counters.
	{"listQueues", 200, "include_sqs=true&include_deadletter=true", ""},
	{"showQueue", 200, "include_sqs=true&include_deadletter=true", ""},
	{"listGroups", 200, "include_deadletter=true", ""},
	{"listGroupsAlias", 200, "queue_id=$topicID", ""},
	{"listTopics", 200, "", ""},
	{"showTopic", 200, "queue_id=$topicID", ""},
	{"showTopic", 404, "", ""},
	{"listSharedTopics", 200, "", ""},
	{"subscribeQueue", 403, "queue_id=$mine&" + noSharedTopic, `{}`},
	{"unsubscribeQueue", 403, "queue_id=$mine&" + noSharedTopic, ""},
	{"listSubscriptions", 200, "queue_id=$topicID", ""},
	{"testPolicy", 200, "", `{"action":"SendMessage"}`},
	{"listConsumers", 200, "", ""},
	{"queueTags", 200, "", ""},
	{"showHealth", 200, "", ""},
	{"showProjectState", 200, "", ""},
	{"streamEvents", 200, "seconds=2", ""},
	{"sqs:ListQueues", 200, "", `{}`},
	{"sqs:GetQueueUrl", 200, "", `{"QueueName":"secret"}`},
	{"sqs:GetQueueAttributes", 200, "", `{"QueueUrl":"secret","AttributeNames":["All"]}`},
	{"sqs:ListQueueTags", 200, "", `{"QueueUrl":"secret"}`},
	{"sqs:ListDeadLetterSourceQueues", 200, "", `{"QueueUrl":"mine"}`},
	{"sqs:ListMessageMoveTasks", 200, "", `{"SourceArn":"$arn:mine"}`},
	{"sqs:ReceiveMessage", 200, "", `{"QueueUrl":"mine","AttributeNames":["All"],"WaitTimeSeconds":20}`},
	{"sns:ListTopics", 200, "", ""},
	{"sns:CreateTopic", 200, "Name=news", ""},
	{"sns:GetTopicAttributes", 200, "TopicArn=$topic", ""},
	{"sns:ListSubscriptions", 200, "", ""},
	{"sns:ListSubscriptionsByTopic", 200, "TopicArn=$topic", ""},
	{"sns:GetSubscriptionAttributes", 200, "SubscriptionArn=$subscription", ""},
	{"sns:ListTagsForResource", 200, "ResourceArn=$topic", ""},

	// Sending, and changing settings.
	{"sendMessages", 201, "", `{"messages":[{"body":"x"}]}`},
	{"bulkSendMessages", 201, "", `{"messages":[{"body":"x"}]}`},
	{"cancelMessage", 409, "message_id=019a8c2e-5b1a-7c3e-9f00-1a2b3c4d5e6f", ""},
	{"sqs:DeleteMessage", 400, "", `{"QueueUrl":"secret","ReceiptHandle":"DMS.Cancel:019a8c2e-5b1a-7c3e-9f00-1a2b3c4d5e6f"}`},
	{"sqs:DeleteMessageBatch", 200, "", `{"QueueUrl":"secret","Entries":[{"Id":"a","ReceiptHandle":"DMS.Cancel:x"}]}`},
	{"sendLines", 201, "", "x"},
	{"importMessages", 201, "", `{"messages":[{"body":"x"}]}`},
	{"sqs:SendMessage", 200, "", `{"QueueUrl":"secret","MessageBody":"x"}`},
	{"sqs:SendMessageBatch", 200, "", `{"QueueUrl":"secret","Entries":[{"Id":"a","MessageBody":"x"}]}`},
	{"sns:Publish", 200, "TopicArn=$topic&Message=x", ""},
	{"sns:PublishBatch", 200, "TopicArn=$topic&PublishBatchRequestEntries.member.1.Id=a&PublishBatchRequestEntries.member.1.Message=x", ""},
	{"updateQueue", 200, "", `{"description":"x"}`},
	{"updateSQSAttributes", 200, "", `{"attributes":{"DelaySeconds":"0"}}`},
	{"createGroups", 201, "", `{"groups":[{"name":"plain"}]}`},
	{"setTopicAttributes", 200, "queue_id=$topicID", `{"attributes":{"DisplayName":"y"}}`},
	{"subscribe", 201, "queue_id=$readableID", `{"queue":"feeding"}`},
	{"addTag", 204, "", `{"tag":{"key":"a","value":"b"}}`},
	{"changeTags", 204, "", `{"action":"create","tags":[{"key":"c","value":"d"}]}`},
	{"deleteTag", 204, "key=a", ""},
	{"deleteTagWithoutKey", 400, "", ""},
	{"sqs:CreateQueue", 403, "", `{"QueueName":"new"}`},
	{"sqs:TagQueue", 200, "", `{"QueueUrl":"secret","Tags":{"a":"b"}}`},
	{"sqs:UntagQueue", 200, "", `{"QueueUrl":"secret","TagKeys":["a"]}`},
	{"sqs:AddPermission", 403, "", `{"QueueUrl":"secret","Label":"a","AWSAccountIds":["000000000000"],"Actions":["ReceiveMessage"]}`},
	{"sqs:AddPermission", 200, "", `{"QueueUrl":"secret","Label":"a","AWSAccountIds":["000000000000"],"Actions":["SendMessage"]}`},
	{"sqs:RemovePermission", 200, "", `{"QueueUrl":"secret","Label":"a"}`},
	{"sns:SetTopicAttributes", 200, "TopicArn=$topic&AttributeName=DisplayName&AttributeValue=x", ""},
	{"sns:AddPermission", 403, "TopicArn=$topic&Label=a&AWSAccountId.member.1=000000000000&ActionName.member.1=Subscribe", ""},
	{"sns:AddPermission", 200, "TopicArn=$topic&Label=a&AWSAccountId.member.1=000000000000&ActionName.member.1=Publish", ""},
	{"sns:RemovePermission", 200, "TopicArn=$topic&Label=a", ""},
	{"shareQueue", 403, "", `{"account":"$partner","uses":["receive"]}`},
	{"shareQueue", 403, "queue_id=$topicID", `{"account":"$partner","uses":["subscribe"]}`},
	{"shareQueue", 200, "", `{"account":"$partner","uses":["send"]}`},
	{"unshareQueue", 403, "", `{"account":"$partner","delete_subscriptions":["x"]}`},
	{"unshareQueue", 200, "", `{"account":"$partner"}`},
	{"sns:TagResource", 200, "ResourceArn=$topic&Tags.member.1.Key=a&Tags.member.1.Value=b", ""},
	{"sns:UntagResource", 200, "ResourceArn=$topic&TagKeys.member.1=a", ""},

	// Operations without a project.
	{"document", 200, "", ""},
	{"listVersions", 300, "", ""},
	{"showVersion", 200, "", ""},
	{"showVersionAlias", 200, "", ""},
	{"showCatalog", 200, "", ""},
	{"listAuthProjects", 200, "", ""},
	{"listOwnProjects", 200, "", ""},
	{"listDomains", 200, "", ""},
	{"listUsers", 200, "", ""},
	{"createToken", 201, "", `{"auth":{"identity":{"methods":["password"],"password":{"user":{"id":"$keyID","password":"$keySecret"}}}}}`},
	{"showToken", 400, "", ""},
	{"revokeToken", 400, "", ""},
	{"federate", 401, "", ""},
	{"federateByPost", 401, "", ""},
	{"exchangeToken", 400, "", `{}`},
	{"sts:GetCallerIdentity", 200, "", ""},
	{"sts:AssumeRoleWithWebIdentity", 400, "RoleArn=arn:aws:iam::000000000000:role/manager&RoleSessionName=key&WebIdentityToken=$keySecret", ""},

	// What "manage" allows with messages that it cannot read.
	{"redriveDeadLetters", 200, "", `{"group_id":"$workers","target":"group","dry_run":true}`},
	{"redriveDeadLetters", 202, "", `{"group_id":"$workers","target":"group"}`},
	{"purgeQueue", 200, "", `{"source":"queue","dry_run":true}`},
	{"moveGroup", 200, "", `{"to":"sequence","sequence":2,"dry_run":true}`},
	{"moveGroup", 200, "group_id=$filtered", `{"to":"begin"}`},
	{"skipMessage", 204, "", ""},
}

// destructiveGateCalls run last, after the test has looked for side effects of the others.
var destructiveGateCalls = []gateCall{
	{"purgeQueue", 200, "", `{"source":"backlog","group_id":"$workers"}`},
	{"sqs:PurgeQueue", 200, "", `{"QueueUrl":"secret"}`},
	{"deleteGroup", 204, "", ""},
	{"unsubscribe", 404, "", ""}, // not a topic
	{"unsubscribe", 204, "queue_id=$readableID&group_id=$readableSubscriptionID", ""},
	{"deleteTopic", 404, "", ""},
	{"deleteTopic", 204, "queue_id=$readableID", ""},
	{"sns:Unsubscribe", 200, "SubscriptionArn=$subscription", ""},
	{"sns:DeleteTopic", 200, "TopicArn=$topic", ""},
	{"deleteQueue", 204, "", ""},
	{"sqs:DeleteQueue", 200, "", `{"QueueUrl":"mine"}`},
}
