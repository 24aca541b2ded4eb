"""A burst of orders arrives at once. DMS delivers it at the rate that the system behind the workers can take."""

import os
import time
from concurrent.futures import ThreadPoolExecutor

import boto3

import dms

ORDERS = 200
WORKERS = 4
sqs = boto3.client("sqs", endpoint_url=os.environ["AWS_ENDPOINT_URL"])
queue = sqs.get_queue_url(QueueName="example-flash-sale")["QueueUrl"]
processed = set()


def send_burst():
    for first in range(0, ORDERS, 10):
        entries = [{"Id": str(n), "MessageBody": f"order {n}"} for n in range(first, first + 10)]
        if failed := sqs.send_message_batch(QueueUrl=queue, Entries=entries).get("Failed"):
            raise RuntimeError(failed)


def work():
    while len(processed) < ORDERS:  # a real worker keeps polling
        for message in sqs.receive_message(QueueUrl=queue, MaxNumberOfMessages=10, WaitTimeSeconds=1).get("Messages", []):
            processed.add(message["Body"])
            sqs.delete_message(QueueUrl=queue, ReceiptHandle=message["ReceiptHandle"])


def wait_for_alarm(status):
    alarm = dms.find("/alarms", "Flash sale backlog")
    while dms.call("GET", alarm)["status"] != status:
        time.sleep(0.5)
    print("backlog alarm:", status)


sqs.purge_queue(QueueUrl=queue)  # remove the messages of an earlier run

start = time.monotonic()
send_burst()
print(f"accepted {ORDERS} orders in {time.monotonic() - start:.1f} s")
wait_for_alarm("firing")

start = time.monotonic()
with ThreadPoolExecutor(WORKERS) as pool:
    for worker in [pool.submit(work) for _ in range(WORKERS)]:
        worker.result()
print(f"{WORKERS} workers processed {len(processed)} orders in {time.monotonic() - start:.1f} s")
wait_for_alarm("ok")
