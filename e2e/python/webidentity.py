"""Sends, receives and publishes with only a token file, before and after the credentials expire."""
import os
import sys
import time

import boto3
import botocore.exceptions

if tuple(map(int, boto3.__version__.split(".")[:2])) < (1, 28):
    exec(os.environ["OLD_BOTO3_SETUP"], {})
else:
    boto3.setup_default_session()

sqs, sns = boto3.client("sqs"), boto3.client("sns")
if expected := os.environ.get("EXPECTED_ERROR"):
    try:
        sqs.list_queues()
    except botocore.exceptions.ClientError as e:
        assert (e.operation_name, e.response["Error"]["Code"]) == ("AssumeRoleWithWebIdentity", expected), e
        sys.exit(0)
    sys.exit("the token was accepted")


def round_trip(queue, topic):
    sqs.send_message(QueueUrl=queue, MessageBody="sent")
    sns.publish(TopicArn=topic, Message="published")
    missing = {"sent", "published"}
    while missing:
        for message in sqs.receive_message(QueueUrl=queue, WaitTimeSeconds=1).get("Messages", []):
            missing.remove(message["Body"])
            sqs.delete_message(QueueUrl=queue, ReceiptHandle=message["ReceiptHandle"])


queue = sqs.create_queue(QueueName="python", Attributes={"VisibilityTimeout": "3600"})["QueueUrl"]
topic = sns.create_topic(Name="python")["TopicArn"]
arn = sqs.get_queue_attributes(QueueUrl=queue, AttributeNames=["QueueArn"])["Attributes"]["QueueArn"]
sns.subscribe(TopicArn=topic, Protocol="sqs", Endpoint=arn, Attributes={"RawMessageDelivery": "true"})
round_trip(queue, topic)

first = boto3.DEFAULT_SESSION.get_credentials().get_frozen_credentials()
stale = boto3.client("sqs", aws_access_key_id=first.access_key, aws_secret_access_key=first.secret_key, aws_session_token=first.token)
while True:
    try:
        stale.list_queues()
    except botocore.exceptions.ClientError as e:
        if e.response["Error"]["Code"] == "ExpiredToken":
            break
        # A request that was signed just before the expiry gets this code.
        assert e.response["Error"]["Code"] == "RequestTimeout", e
    time.sleep(0.2)
round_trip(queue, topic)
