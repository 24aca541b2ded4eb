// Publishes and receives with the AWS SDK for JavaScript. The environment has the endpoint and the credentials.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NotFoundException, SNS } from '@aws-sdk/client-sns';
import { SQS } from '@aws-sdk/client-sqs';

assert.ok(process.env.AWS_ENDPOINT_URL, 'AWS_ENDPOINT_URL is not set; run make test-compat');
const sns = new SNS({});
const sqs = new SQS({});

test('a FIFO topic delivers the matching messages in order', async () => {
  const name = 'sns-javascript.fifo';
  const { TopicArn } = await sns.createTopic({ Name: name, Attributes: { FifoTopic: 'true', ContentBasedDeduplication: 'true' }, Tags: [] });
  const { QueueUrl } = await sqs.createQueue({ QueueName: name, Attributes: { FifoQueue: 'true', VisibilityTimeout: '3600' } });
  const { Attributes } = await sqs.getQueueAttributes({ QueueUrl, AttributeNames: ['QueueArn'] });
  const filter = { FilterPolicyScope: 'MessageBody', FilterPolicy: '{"n":[{"anything-but":2}]}' };
  await sns.subscribe({ TopicArn, Protocol: 'sqs', Endpoint: Attributes?.QueueArn, Attributes: filter });

  const entries = [1, 2, 3].map((n) => ({ Id: String(n), Message: JSON.stringify({ n }), MessageGroupId: 'g', MessageAttributes: {} }));
  const { Successful, Failed } = await sns.publishBatch({ TopicArn, PublishBatchRequestEntries: entries });
  assert.deepEqual(Failed, []);
  for (const i of [0, 2]) {
    let message;
    while (!message) {
      message = (await sqs.receiveMessage({ QueueUrl, WaitTimeSeconds: 20 })).Messages?.[0];
    }
    const { Message, MessageId, SequenceNumber } = JSON.parse(message.Body ?? '');
    assert.deepEqual([Message, MessageId, SequenceNumber], [entries[i].Message, Successful?.[i].MessageId, Successful?.[i].SequenceNumber]);
    await sqs.deleteMessage({ QueueUrl, ReceiptHandle: message.ReceiptHandle });
  }

  await sns.deleteTopic({ TopicArn });
  await sqs.deleteQueue({ QueueUrl });
  await assert.rejects(sns.publish({ TopicArn, Message: 'x', MessageGroupId: 'g' }), NotFoundException);
});
