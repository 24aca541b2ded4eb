import os
import sys

import boto3
from botocore.config import Config

retries = Config(retries={"mode": "standard", "max_attempts": 8})
sqs = boto3.client("sqs", endpoint_url=os.environ["AWS_ENDPOINT_URL"], config=retries)
queue = sqs.get_queue_url(QueueName="thumbnails.fifo")["QueueUrl"]

for image in sys.argv[1:]:
    # Every retry has the same deduplication ID, so DMS stores the message once.
    sqs.send_message(QueueUrl=queue, MessageBody=image, MessageGroupId=image, MessageDeduplicationId=image)
    print("sent", image)
