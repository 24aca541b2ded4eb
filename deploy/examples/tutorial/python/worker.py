import os
import signal
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor, wait

import boto3

sqs = boto3.client("sqs", endpoint_url=os.environ["AWS_ENDPOINT_URL"])
queue = sqs.get_queue_url(QueueName="thumbnails.fifo")["QueueUrl"]


def resize(image):
    if image.split(".")[-1] not in sys.argv[1:]:
        raise ValueError("unsupported format")
    print("resizing", image, flush=True)
    time.sleep(3)


def handle(message):
    image = message["Body"]
    receipt = {"QueueUrl": queue, "ReceiptHandle": message["ReceiptHandle"]}
    job = pool.submit(resize, image)
    while wait([job], timeout=2).not_done:
        sqs.change_message_visibility(**receipt, VisibilityTimeout=10)  # extend
    if error := job.exception():
        sqs.change_message_visibility(**receipt, VisibilityTimeout=0)  # fail
        print(f"failed {image}: {error}", flush=True)
    else:
        sqs.delete_message(**receipt)  # acknowledge
        print("done", image, flush=True)


stopping = threading.Event()
signal.signal(signal.SIGINT, lambda *_: stopping.set())
signal.signal(signal.SIGTERM, lambda *_: stopping.set())

with ThreadPoolExecutor() as pool:
    while not stopping.is_set():
        try:
            for message in sqs.receive_message(QueueUrl=queue, WaitTimeSeconds=5).get("Messages", []):
                handle(message)
        except Exception as error:  # DMS redelivers an unacknowledged message
            print(error, file=sys.stderr)
            time.sleep(1)
print("stopped")
