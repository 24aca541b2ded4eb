"""Every SNS action, with boto3. The environment has the endpoint and the credentials."""
import json
import os

import boto3

sns, sqs = (boto3.client(name, endpoint_url=os.environ['AWS_ENDPOINT_URL']) for name in ('sns', 'sqs'))


def rejected(exception, action, **parameters):
    try:
        action(**parameters)
    except exception:
        return
    raise AssertionError('%s was accepted' % parameters)


def receive():
    while True:
        for message in sqs.receive_message(QueueUrl=url, WaitTimeSeconds=20, MessageAttributeNames=['All']).get('Messages', []):
            sqs.delete_message(QueueUrl=url, ReceiptHandle=message['ReceiptHandle'])
            return message


def statements():
    return json.loads(sns.get_topic_attributes(TopicArn=topic)['Attributes']['Policy'])['Statement']


# Topics
topic = sns.create_topic(Name='sns-python', Tags=[{'Key': 'team', 'Value': 'a'}])['TopicArn']
assert {'TopicArn': topic} in sns.list_topics()['Topics']
sns.set_topic_attributes(TopicArn=topic, AttributeName='DisplayName', AttributeValue='<Orders>')
assert sns.get_topic_attributes(TopicArn=topic)['Attributes']['DisplayName'] == '<Orders>'
sns.add_permission(TopicArn=topic, Label='l', AWSAccountId=['111122223333'], ActionName=['Publish'])
assert statements()[1]['Action'] == 'SNS:Publish'
sns.remove_permission(TopicArn=topic, Label='l')
assert len(statements()) == 1
sns.untag_resource(ResourceArn=topic, TagKeys=['team'])
assert sns.list_tags_for_resource(ResourceArn=topic)['Tags'] == []
sns.tag_resource(ResourceArn=topic, Tags=[{'Key': 'empty', 'Value': ''}])
assert sns.list_tags_for_resource(ResourceArn=topic)['Tags'] == [{'Key': 'empty', 'Value': ''}]

# Subscriptions
url = sqs.create_queue(QueueName='sns-python')['QueueUrl']
queue = sqs.get_queue_attributes(QueueUrl=url, AttributeNames=['QueueArn'])['Attributes']['QueueArn']
policy = '{"price": [{"numeric": [">", 10]}]}'
subscription = sns.subscribe(TopicArn=topic, Protocol='sqs', Endpoint=queue, Attributes={'FilterPolicy': policy})['SubscriptionArn']
assert sns.get_subscription_attributes(SubscriptionArn=subscription)['Attributes']['FilterPolicy'] == policy
assert subscription in [s['SubscriptionArn'] for s in sns.list_subscriptions()['Subscriptions']]
rejected(sns.exceptions.InvalidParameterException, sns.subscribe, TopicArn=topic, Protocol='email', Endpoint='a@example.test')
rejected(sns.exceptions.InvalidParameterException, sns.confirm_subscription, TopicArn=topic, Token='x')

# Messages
price = {'price': {'DataType': 'Number', 'StringValue': '11'}}
sns.publish(TopicArn=topic, Message='filtered out')
published = sns.publish(TargetArn=topic, Message='é\n"', Subject='order', MessageAttributes=price)
envelope = json.loads(receive()['Body'])
assert [envelope[k] for k in ('MessageId', 'TopicArn', 'Subject', 'Message')] == [published['MessageId'], topic, 'order', 'é\n"'], envelope
sns.set_subscription_attributes(SubscriptionArn=subscription, AttributeName='RawMessageDelivery', AttributeValue='true')
batch = sns.publish_batch(TopicArn=topic, PublishBatchRequestEntries=[{'Id': 'a', 'Message': 'raw', 'MessageAttributes': price}])
assert batch['Failed'] == [] and batch['Successful'][0]['Id'] == 'a', batch
raw = receive()
assert raw['Body'] == 'raw' and raw['MessageAttributes'] == price, raw

sns.unsubscribe(SubscriptionArn=subscription)
assert sns.list_subscriptions_by_topic(TopicArn=topic)['Subscriptions'] == []
sns.delete_topic(TopicArn=topic)
rejected(sns.exceptions.NotFoundException, sns.publish, TopicArn=topic, Message='x')
sqs.delete_queue(QueueUrl=url)
