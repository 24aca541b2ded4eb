import { SQS } from '@aws-sdk/client-sqs';

const sqs = new SQS({ endpoint: process.env.AWS_ENDPOINT_URL, maxAttempts: 8 });
const { QueueUrl } = await sqs.getQueueUrl({ QueueName: 'thumbnails.fifo' });

for (const image of process.argv.slice(2)) {
  // Every retry has the same deduplication ID, so DMS stores the message once.
  await sqs.sendMessage({ QueueUrl, MessageBody: image, MessageGroupId: image, MessageDeduplicationId: image });
  console.log('sent', image);
}
