import { expect, test } from 'vitest';
import { parseTopicARN, withStatement } from './policy';

test('a grant keeps the other statements of a policy', () => {
  const statements = (policy: string) => (JSON.parse(withStatement(policy, { Sid: 'new' })) as { Statement: { Sid: string }[] }).Statement.map((s) => s.Sid);
  expect(statements('')).toEqual(['new']);
  expect(statements('{"Statement": {"Sid": "a"}}')).toEqual(['a', 'new']);
  expect(statements('{"Statement": [{"Sid": "a"}, {"Sid": "b"}]}')).toEqual(['a', 'b', 'new']);
});

test('only the ARN of a topic is accepted', () => {
  expect(parseTopicARN('arn:aws:sns:local-1:111122223333:orders.fifo')).toEqual({ account: '111122223333', name: 'orders.fifo' });
  for (const text of ['orders', 'arn:aws:sqs:local-1:111122223333:orders', 'arn:aws:sns:local-1:111122223333:orders:subscription']) expect(parseTopicARN(text)).toBeUndefined();
});
