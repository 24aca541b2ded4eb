import { setTimeout as sleep } from 'node:timers/promises';
import { SQS } from '@aws-sdk/client-sqs';

const sqs = new SQS({ endpoint: process.env.AWS_ENDPOINT_URL });
const { QueueUrl } = await sqs.getQueueUrl({ QueueName: 'thumbnails.fifo' });

async function resize(image) {
  if (!process.argv.slice(2).includes(image.split('.').at(-1))) throw new Error('unsupported format');
  console.log('resizing', image);
  await sleep(3000);
}

async function handle({ Body: image, ReceiptHandle }) {
  const receipt = { QueueUrl, ReceiptHandle };
  const job = resize(image).then(() => ({}), (error) => ({ error }));
  let result;
  while (!(result = await Promise.race([job, sleep(2000)]))) {
    await sqs.changeMessageVisibility({ ...receipt, VisibilityTimeout: 10 }); // extend
  }
  if (result.error) {
    await sqs.changeMessageVisibility({ ...receipt, VisibilityTimeout: 0 }); // fail
    console.log(`failed ${image}: ${result.error.message}`);
  } else {
    await sqs.deleteMessage(receipt); // acknowledge
    console.log('done', image);
  }
}

const stopping = new AbortController();
process.on('SIGINT', () => stopping.abort());
process.on('SIGTERM', () => stopping.abort());

while (!stopping.signal.aborted) {
  try {
    const { Messages = [] } = await sqs.receiveMessage({ QueueUrl, WaitTimeSeconds: 5 });
    for (const message of Messages) await handle(message);
  } catch (error) { // DMS redelivers an unacknowledged message
    console.error(error);
    await sleep(1000);
  }
}
console.log('stopped');
