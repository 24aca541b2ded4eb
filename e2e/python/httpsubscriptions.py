"""An SNS subscription over HTTP, with boto3. The environment has the endpoint and the credentials."""
import json
import os
import queue
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import boto3
from botocore import UNSIGNED
from botocore.config import Config

sns = boto3.client('sns', endpoint_url=os.environ['AWS_ENDPOINT_URL'])
anonymous = boto3.client('sns', endpoint_url=os.environ['AWS_ENDPOINT_URL'], config=Config(signature_version=UNSIGNED))
requests = queue.Queue()


class Endpoint(BaseHTTPRequestHandler):
    def do_POST(self):
        requests.put((self.headers, self.rfile.read(int(self.headers['Content-Length'])).decode()))
        self.send_response(200)
        self.end_headers()


server = ThreadingHTTPServer(('127.0.0.1', 0), Endpoint)
threading.Thread(target=server.serve_forever, daemon=True).start()
url = 'http://127.0.0.1:%d/in?token=t' % server.server_port
topic = sns.create_topic(Name='sns-http-python')['TopicArn']

for confirmer, raw in (sns, 'false'), (anonymous, 'true'):
    result = sns.subscribe(TopicArn=topic, Protocol='http', Endpoint=url, Attributes={'RawMessageDelivery': raw})
    assert result['SubscriptionArn'] == 'pending confirmation'
    listed, = sns.list_subscriptions_by_topic(TopicArn=topic)['Subscriptions']
    assert (listed['SubscriptionArn'], listed['Protocol'], listed['Endpoint']) == ('PendingConfirmation', 'http', url)

    headers, body = requests.get(timeout=120)
    assert headers['x-amz-sns-message-type'] == 'SubscriptionConfirmation'
    arn = confirmer.confirm_subscription(TopicArn=topic, Token=json.loads(body)['Token'])['SubscriptionArn']
    attributes = sns.get_subscription_attributes(SubscriptionArn=arn)['Attributes']
    assert attributes['PendingConfirmation'] == 'false'
    assert json.loads(attributes['EffectiveDeliveryPolicy'])['healthyRetryPolicy']['numRetries'] == 3

    published = sns.publish(TopicArn=topic, Message='café')['MessageId']
    headers, body = requests.get(timeout=120)
    assert (headers['x-amz-sns-message-id'], headers['x-amz-sns-subscription-arn']) == (published, arn)
    assert (body if raw == 'true' else json.loads(body)['Message']) == 'café'
    sns.unsubscribe(SubscriptionArn=arn)

sns.delete_topic(TopicArn=topic)
