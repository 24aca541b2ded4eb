// Sends, receives and publishes with only a token file, before and after the credentials expire.
import assert from 'node:assert/strict';
import http from 'node:http';
import https from 'node:https';
import { setTimeout } from 'node:timers/promises';
import { SNS } from '@aws-sdk/client-sns';
import { SQS } from '@aws-sdk/client-sqs';

// Node ignores the proxy variables with which the test confines other clients to loopback.
for (const agent of [http.Agent, https.Agent]) {
  const connect = agent.prototype.createConnection;
  agent.prototype.createConnection = function (options, callback) {
    assert.equal(options.host, '127.0.0.1');
    return connect.call(this, options, callback);
  };
}

const sqs = new SQS({});
const sns = new SNS({});

async function roundTrip(QueueUrl?: string, TopicArn?: string) {
  await sqs.sendMessage({ QueueUrl, MessageBody: 'sent' });
  await sns.publish({ TopicArn, Message: 'published' });
  const missing = new Set<string | undefined>(['sent', 'published']);
  while (missing.size > 0) {
    const { Messages = [] } = await sqs.receiveMessage({ QueueUrl, WaitTimeSeconds: 1 });
    for (const { Body, ReceiptHandle } of Messages) {
      assert.ok(missing.delete(Body), Body);
      await sqs.deleteMessage({ QueueUrl, ReceiptHandle });
    }
  }
}

async function awaitExpiry() {
  const { accessKeyId, secretAccessKey, sessionToken } = await sqs.config.credentials();
  const stale = new SQS({ credentials: { accessKeyId, secretAccessKey, sessionToken } });
  for (;;) {
    await stale.listQueues({}).catch((error: unknown) => {
      // A request that was signed just before the expiry gets this code.
      if (!(error instanceof Error && error.name === 'RequestTimeout')) throw error;
    });
    await setTimeout(200);
  }
}

if (process.env.EXPECTED_ERROR) {
  await assert.rejects(sqs.listQueues({}), { name: new RegExp(`^${process.env.EXPECTED_ERROR}`) });
} else {
  const { QueueUrl } = await sqs.createQueue({ QueueName: 'javascript', Attributes: { VisibilityTimeout: '3600' } });
  const { TopicArn } = await sns.createTopic({ Name: 'javascript' });
  const { Attributes } = await sqs.getQueueAttributes({ QueueUrl, AttributeNames: ['QueueArn'] });
  await sns.subscribe({ TopicArn, Protocol: 'sqs', Endpoint: Attributes?.QueueArn, Attributes: { RawMessageDelivery: 'true' } });
  await roundTrip(QueueUrl, TopicArn);
  await assert.rejects(awaitExpiry(), { name: /^ExpiredToken/ });
  await roundTrip(QueueUrl, TopicArn);
}
