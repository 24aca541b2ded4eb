import { expect, test } from 'vitest';
import { parseTopicARN, sharedKind } from './policy';

test('an ARN names a queue or a topic, with or without a region', () => {
  const arns = ['arn:aws:sqs:local-1:111122223333:jobs.fifo', 'arn:aws:sns::111122223333:events', 'arn:aws:sqs::111122223333:jobs*', 'jobs'];
  expect(arns.map(sharedKind)).toEqual(['queue', 'topic', undefined, undefined]);
});

test('only the ARN of a topic is accepted', () => {
  expect(parseTopicARN('arn:aws:sns:local-1:111122223333:orders.fifo')).toEqual({ account: '111122223333', name: 'orders.fifo' });
  for (const text of ['orders', 'arn:aws:sqs:local-1:111122223333:orders', 'arn:aws:sns:local-1:111122223333:orders:subscription']) expect(parseTopicARN(text)).toBeUndefined();
});
