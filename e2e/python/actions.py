"""All actions of SQS that an SDK of 2022 knows, in either protocol. The environment says where the service is."""
import os

import boto3
from botocore.exceptions import ClientError

sqs = boto3.client('sqs', endpoint_url=os.environ['AWS_ENDPOINT_URL'])


def refused(code, text, action, **members):
    try:
        action(**members)
    except ClientError as e:
        assert e.response['Error']['Code'] == code and text in e.response['Error']['Message'], e
    else:
        raise AssertionError('%s is not refused' % members)


def receive(url, **members):
    return sqs.receive_message(QueueUrl=url, WaitTimeSeconds=10, MaxNumberOfMessages=10, **members).get('Messages', [])


# Queues
dead = sqs.create_queue(QueueName='python-dead')['QueueUrl']
arn = sqs.get_queue_attributes(QueueUrl='python-dead', AttributeNames=['QueueArn'])['Attributes']['QueueArn']  # a name will do
url = sqs.create_queue(QueueName='python', Attributes={'VisibilityTimeout': '60', 'DelaySeconds': '0'}, tags={'team': 'a', 'empty': ''})['QueueUrl']
account, name = url.split('/')[3:]
assert name == 'python' and len(account) == 12 and account.isdigit(), url
assert sqs.get_queue_url(QueueName='python', QueueOwnerAWSAccountId=account)['QueueUrl'] == url
assert sqs.list_queues(QueueNamePrefix='python')['QueueUrls'] == [url, dead]
assert 'QueueUrls' not in sqs.list_queues(QueueNamePrefix='python-none')
assert sqs.list_queue_tags(QueueUrl=url)['Tags'] == {'team': 'a', 'empty': ''}
sqs.untag_queue(QueueUrl=url, TagKeys=['team', 'empty'])
assert 'Tags' not in sqs.list_queue_tags(QueueUrl=url)
sqs.tag_queue(QueueUrl=url, Tags={'team': 'b'})
policy = '{"deadLetterTargetArn": "%s", "maxReceiveCount": "5"}' % arn
sqs.set_queue_attributes(QueueUrl=url, Attributes={'RedrivePolicy': policy})
assert sqs.get_queue_attributes(QueueUrl=url, AttributeNames=['RedrivePolicy', 'Policy'])['Attributes'] == {'RedrivePolicy': policy}
assert sqs.list_dead_letter_source_queues(QueueUrl=dead)['queueUrls'] == [url]
sqs.add_permission(QueueUrl=url, Label='l', AWSAccountIds=[account], Actions=['SendMessage'])
sqs.remove_permission(QueueUrl=url, Label='l')
assert 'Attributes' not in sqs.get_queue_attributes(QueueUrl=url, AttributeNames=['Policy'])

# Messages. The client compares nothing, so that the checksums are compared here.
body = 'Zażółć\r\n <&> "x"'
attributes = {'raw': {'DataType': 'Binary', 'BinaryValue': b'\x00\x01\xff'}, 'n': {'DataType': 'Number.EUR', 'StringValue': '12.50'}}
sent = sqs.send_message(QueueUrl=url, MessageBody=body, MessageAttributes=attributes)
[m] = receive(url, AttributeNames=['All'], MessageAttributeNames=['All'])
assert m['Body'] == body and m['MessageAttributes'] == attributes and m['MD5OfMessageAttributes'] == sent['MD5OfMessageAttributes'], m
assert sorted(m['Attributes']) == ['ApproximateFirstReceiveTimestamp', 'ApproximateReceiveCount', 'SenderId', 'SentTimestamp'], m
sqs.change_message_visibility(QueueUrl=url, ReceiptHandle=m['ReceiptHandle'], VisibilityTimeout=0)
[m] = receive(url)
assert not {'Attributes', 'MessageAttributes', 'MD5OfMessageAttributes'} & set(m), m
sqs.delete_message(QueueUrl=url, ReceiptHandle=m['ReceiptHandle'])

sent = sqs.send_message_batch(QueueUrl=url, Entries=[{'Id': 'a', 'MessageBody': '1'}, {'Id': 'b', 'MessageBody': '\x01'}, {'Id': 'c', 'MessageBody': '3'}])
assert [e['Id'] for e in sent['Successful']] == ['a', 'c'], sent
assert [(e['Id'], e['Code'], e['SenderFault']) for e in sent['Failed']] == [('b', 'InvalidMessageContents', True)], sent
handles = [m['ReceiptHandle'] for m in receive(url)]
hidden = sqs.change_message_visibility_batch(QueueUrl=url, Entries=[{'Id': str(i), 'ReceiptHandle': h, 'VisibilityTimeout': 30} for i, h in enumerate(handles)])
assert [e['Id'] for e in hidden['Successful']] == ['0', '1'] and not hidden.get('Failed'), hidden
gone = sqs.delete_message_batch(QueueUrl=url, Entries=[{'Id': 'a', 'ReceiptHandle': handles[0]}, {'Id': 'b', 'ReceiptHandle': 'x'}])
assert [e['Id'] for e in gone['Successful']] == ['a'] and gone['Failed'][0]['Code'] == 'ReceiptHandleIsInvalid', gone
sqs.purge_queue(QueueUrl=url)

refused('InvalidParameterValue', 'Value 11 for parameter MaxNumberOfMessages is invalid. Reason: ', sqs.receive_message, QueueUrl=url, MaxNumberOfMessages=11)
refused('QueueAlreadyExists', 'a different value for attribute DelaySeconds', sqs.create_queue, QueueName='python', Attributes={'DelaySeconds': '1'})
for one in url, dead:
    sqs.delete_queue(QueueUrl=one)
    refused('AWS.SimpleQueueService.NonExistentQueue', 'The specified queue does not exist', sqs.receive_message, QueueUrl=one)
