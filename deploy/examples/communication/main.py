"""A shop sends commands to one billing service, which publishes events to all interested systems."""

import json
import os
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from queue import Queue

import boto3

ORDERS = [
    {"order": 1, "region": "eu", "total": 40},
    {"order": 2, "region": "us", "total": 900},
    {"order": 3, "region": "us", "total": 15},
    {"order": 4, "region": "eu", "total": 700},
]
sqs = boto3.resource("sqs", endpoint_url=os.environ["AWS_ENDPOINT_URL"])
sns = boto3.client("sns", endpoint_url=os.environ["AWS_ENDPOINT_URL"])
commands, europe = (sqs.get_queue_by_name(QueueName=name) for name in ["example-commands", "example-europe"])
topic = sns.create_topic(Name="example-events")["TopicArn"]  # returns the existing topic
confirmed, notifications = threading.Event(), Queue()


class FraudCheck(BaseHTTPRequestHandler):
    def do_POST(self):
        envelope = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if envelope["Type"] == "SubscriptionConfirmation":
            sns.confirm_subscription(TopicArn=topic, Token=envelope["Token"])
            confirmed.set()
        elif envelope["Type"] == "Notification":
            notifications.put(json.loads(envelope["Message"]))
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


def subscribe(url):
    policy = {"total": [{"numeric": [">", 500]}]}
    return sns.subscribe(TopicArn=topic, Protocol="http", Endpoint=url, ReturnSubscriptionArn=True, Attributes={
        "FilterPolicyScope": "MessageBody", "FilterPolicy": json.dumps(policy)})["SubscriptionArn"]


def process(queue, count, handle=lambda order: None):
    orders = []
    while len(orders) < count:  # a real service keeps polling
        for message in queue.receive_messages(WaitTimeSeconds=20):
            orders.append(json.loads(message.body))
            handle(orders[-1])
            message.delete()
    return orders


def bill(order):
    sns.publish(TopicArn=topic, Message=json.dumps(order))


def report(receiver, orders):
    print(receiver, "got orders", sorted(order["order"] for order in orders))


commands.purge()  # remove the messages of an earlier run
europe.purge()
server = HTTPServer(("127.0.0.1", 0), FraudCheck)
threading.Thread(target=server.serve_forever, daemon=True).start()
subscription = subscribe(f"http://127.0.0.1:{server.server_port}/")
try:
    if not confirmed.wait(60):
        raise TimeoutError("the subscription was not confirmed")
    for order in ORDERS:
        commands.send_message(MessageBody=json.dumps(order))
    report("billing (point-to-point)", process(commands, len(ORDERS), bill))
    report("europe (queue, region = eu)", process(europe, 2))
    report("fraud check (HTTP, total > 500)", [notifications.get(timeout=60) for _ in range(2)])
finally:
    sns.unsubscribe(SubscriptionArn=subscription)
