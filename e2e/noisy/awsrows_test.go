package noisy

import (
	"fmt"
	"slices"
	"strconv"

	"dms/facade/service/sqsqueue"
)

// entries returns the parameters of a list. The format has the place of the entry's number, and fields returns its pairs of suffix and value.
func entries(count int, format string, fields func(int) []string) (parameters []string) {
	for i := range count {
		for pair := range slices.Chunk(fields(i), 2) {
			parameters = append(parameters, fmt.Sprintf(format, i+1)+pair[0], pair[1])
		}
	}
	return parameters
}

// createSQSQueue returns the parameters that select the new queue.
func (n *tenant) createSQSQueue(name string) []string {
	n.accepted(n.sqs("CreateQueue", "QueueName", name))
	return []string{"QueueUrl", name}
}

func (n *tenant) createTopic(name string) (arn string) {
	n.accepted(n.sns("CreateTopic", "Name", name))
	return "arn:aws:sns:local-1:" + sqsqueue.Account(n.id) + ":" + name
}

// subscribe returns the request that subscribes a queue by its name. Attributes are pairs of name and value.
func (n *tenant) subscribe(topic, queue string, attributes ...string) request {
	return n.sns("Subscribe", append(entries(len(attributes)/2, "Attributes.entry.%d.", func(i int) []string {
		return []string{"key", attributes[2*i], "value", attributes[2*i+1]}
	}), "TopicArn", topic, "Protocol", "sqs", "Endpoint", sqsqueue.ARN("local-1", sqsqueue.Account(n.id), queue))...)
}

// jsonOfLength returns a policy document of exactly that many bytes.
func jsonOfLength(n int) string { return `{"Statement":[],"Id":"` + letters(n-24) + `"}` }

func awsRows() []row { return append(sqsRows(), snsRows()...) }

func sqsRows() []row {
	const section = "SQS: "
	attribute := func(name string, size int, value func(int) string) func(*tenant) {
		return func(n *tenant) {
			queue := n.createSQSQueue("q")
			n.limit(size, func(k int) request {
				return n.sqs("SetQueueAttributes", append([]string{"Attribute.1.Name", name, "Attribute.1.Value", value(k)}, queue...)...)
			})
		}
	}
	return []row{
		limitRow("SQS queue name", section+"Queue name", func(n *tenant) {
			n.limit(80, func(k int) request { return n.sqs("CreateQueue", "QueueName", letters(k)) })
		}),
		limitRow("SQS queue tags", section+"Queue tags", func(n *tenant) {
			queue := n.createSQSQueue("q")
			n.limit(50, func(k int) request {
				return n.sqs("TagQueue", append(entries(k, "Tag.%d.", func(i int) []string { return []string{"Key", fmt.Sprint("k", i), "Value", letters(256)} }), queue...)...)
			})
		}),
		limitRow("SQS message size", section+"Message size (`MaximumMessageSize`)", func(n *tenant) {
			queue := n.createSQSQueue("q")
			n.limit(1<<20, func(k int) request {
				return n.sqs("SendMessage", append([]string{"MessageBody", letters(k)}, queue...)...)
			})
		}),
		limitRow("SQS entries and attributes", section+"Entries per batch; attributes per message", func(n *tenant) {
			queue := n.createSQSQueue("q")
			n.limit(10, func(k int) request {
				return n.sqs("SendMessageBatch", append(entries(k, "SendMessageBatchRequestEntry.%d.", func(i int) []string {
					return []string{"Id", strconv.Itoa(i), "MessageBody", "x"}
				}), queue...)...)
			})
			n.limit(10, func(k int) request {
				return n.sqs("SendMessage", slices.Concat(queue, []string{"MessageBody", "x"}, entries(k, "MessageAttribute.%d.", func(i int) []string {
					return []string{"Name", fmt.Sprint("a", i), "Value.DataType", "String", "Value.StringValue", "x"}
				}))...)
			})
		}),
		limitRow("SQS policy", section+"`Policy`, `RedriveAllowPolicy`", attribute("Policy", 8192, jsonOfLength)),
		limitRow("SQS attributes", section+"Other queue attributes", attribute("KmsMasterKeyId", 2048, letters)),
		limitRow("SQS trace header", section+"`AWSTraceHeader`", func(n *tenant) {
			const root, attribute = "Root=1-5759e988-bd862e3fe1be46a994272793;Parent=", "MessageSystemAttribute.1."
			queue := n.createSQSQueue("q")
			n.limit(4096, func(k int) request {
				return n.sqs("SendMessage", append([]string{"MessageBody", "x", attribute + "Name", "AWSTraceHeader",
					attribute + "Value.DataType", "String", attribute + "Value.StringValue", root + letters(k-len(root))}, queue...)...)
			})
		}),
		limitRow("SQS request structure", section+"Request structure", func(n *tenant) {
			queue := n.createSQSQueue("q")
			names := func(k int) request {
				return n.sqs("GetQueueAttributes", append(entries(k, "AttributeName.%d", func(int) []string { return []string{"", "All"} }), queue...)...)
			}
			n.limit(997, names) // with Action, Version and QueueUrl
			n.rejected(names(50_000))
		}),
	}
}

// policyOfValues returns a filter policy with one key.
func policyOfValues(count, length int) string {
	return encode(object{"kind": times(count, func(i int) string { return fmt.Sprint(letters(length), i) })})
}

func snsRows() []row {
	const section = "SNS: "
	return []row{
		limitRow("topic name and tags", section+"Topic name; tags", func(n *tenant) {
			n.limit(256, func(k int) request { return n.sns("CreateTopic", "Name", letters(k)) })
			topic := n.createTopic("t")
			n.limit(50, func(k int) request {
				return n.sns("TagResource", append(entries(k, "Tags.member.%d.", func(i int) []string { return []string{"Key", fmt.Sprint("k", i), "Value", "v"} }), "ResourceArn", topic)...)
			})
		}),
		limitRow("SNS message size", section+"Message with its attributes, or batch of up to 10", func(n *tenant) {
			topic := n.createTopic("t")
			n.createSQSQueue("q")
			n.accepted(n.subscribe(topic, "q"))
			n.limit(256<<10, func(k int) request { return n.sns("Publish", "TopicArn", topic, "Message", letters(k)) })
		}),
		limitRow("SNS subject", section+"`Subject`", func(n *tenant) {
			topic := n.createTopic("t")
			n.limit(100, func(k int) request { return n.sns("Publish", "TopicArn", topic, "Message", "x", "Subject", letters(k)) })
		}),
		{name: "filter policy size", limits: []string{section + "`FilterPolicy`", "Filters: `FilterPolicy`"}, noise: func(n *tenant) {
			topic := n.createTopic("t")
			n.limit(150, func(k int) request {
				return n.subscribe(topic, fmt.Sprint("q", k), "FilterPolicy", policyOfValues(k, 90))
			})
			n.rejected(n.subscribe(topic, "long", "FilterPolicy", policyOfValues(100, 200)))
		}},
		{
			name:   "total size of subscriptions",
			limits: []string{section + "All subscriptions of a topic, with their attributes", "Queues and groups: All filters and targets of a queue"},
			noise: func(n *tenant) {
				topic := n.createTopic("t")
				n.count(16, func(i int) request {
					return n.subscribe(topic, fmt.Sprint("q", i), "FilterPolicy", policyOfValues(150, 98))
				})
				n.accepted(n.sns("Publish", "TopicArn", topic, "Message", "x"))
			},
		},
		limitRow("topic attributes", section+"`Policy`; other attributes", func(n *tenant) {
			topic := n.createTopic("t")
			set := func(name, value string) request {
				return n.sns("SetTopicAttributes", "TopicArn", topic, "AttributeName", name, "AttributeValue", value)
			}
			n.limit(30<<10, func(k int) request { return set("Policy", jsonOfLength(k)) })
			n.limit(2048, func(k int) request { return set("KmsMasterKeyId", letters(k)) })
		}),
		limitRow("SNS request structure", section+"Request structure", func(n *tenant) {
			topic := n.createTopic("t")
			n.rejected(n.sns("Publish", append(entries(50_000, "Unknown.%d", func(int) []string { return []string{"", "x"} }), "TopicArn", topic, "Message", "x")...))
			n.rejected(n.subscribe(topic, "q", "FilterPolicyScope", "MessageBody", "FilterPolicy", nested(1001, `["x"]`)))
		}),
	}
}
