"""Fills the emulator at AWS_ENDPOINT_URL with an account to migrate."""
import json
import os

import boto3

sqs, sns = (boto3.client(name, endpoint_url=os.environ["AWS_ENDPOINT_URL"], region_name="eu-west-1") for name in ("sqs", "sns"))
ARN = "arn:aws:sqs:eu-west-1:123456789012:"


def statement(sid, effect, principal, **more):
    return {"Sid": sid, "Effect": effect, "Principal": principal, "Action": "sqs:SendMessage", "Resource": ARN + "orders", **more}


topic = sns.create_topic(Name="events", Tags=[{"Key": "team", "Value": "shop"}])["TopicArn"]
sqs.create_queue(QueueName="dead-123456789012")
orders = sqs.create_queue(QueueName="orders", tags={"team": "shop"}, Attributes={
    "VisibilityTimeout": "77",
    "KmsMasterKeyId": "alias/orders",
    "RedrivePolicy": json.dumps({"deadLetterTargetArn": ARN + "dead-123456789012", "maxReceiveCount": 5}),
    "Policy": json.dumps({"Version": "2012-10-17", "Statement": [
        statement("topic", "Allow", {"Service": "sns.amazonaws.com"}, Condition={"ArnEquals": {"aws:SourceArn": topic}}),
        statement("partner", "Allow", {"AWS": "arn:aws:iam::999999999999:root"}),
        statement("role", "Allow", {"AWS": "arn:aws:iam::123456789012:role/producer"}),
        statement("bucket", "Allow", {"Service": "s3.amazonaws.com"}),
        statement("banned", "Deny", {"AWS": "888888888888"}),
        statement("vpc", "Deny", "*", Condition={"StringNotEquals": {"aws:SourceVpce": "vpce-1"}}),
    ]}),
})["QueueUrl"]
payments = sqs.create_queue(QueueName="payments.fifo", Attributes={"FifoQueue": "true"})["QueueUrl"]

sns.subscribe(TopicArn=topic, Protocol="sqs", Endpoint=ARN + "orders", Attributes={"RawMessageDelivery": "true", "FilterPolicy": '{"kind":["order"]}'})
sns.subscribe(TopicArn=topic, Protocol="sqs", Endpoint="arn:aws:sqs:eu-west-1:999999999999:orders")
sns.subscribe(TopicArn=topic, Protocol="email", Endpoint="shop@example.org")
for i in range(120):  # more than one page
    sns.create_topic(Name=f"more-{i}")

for url in orders, payments:
    for first in range(0, 100, 10):
        sqs.send_message_batch(QueueUrl=url, Entries=[{
            "Id": str(i), "MessageBody": str(i), "MessageAttributes": {"bytes": {"DataType": "Binary", "BinaryValue": b"\0\xff"}},
            **({"MessageGroupId": f"k{i % 3}", "MessageDeduplicationId": f"id-{i}"} if url == payments else {}),
        } for i in range(first, first + 10)])
