import { expect, test } from 'vitest';
import type { Queue } from '../api/types';
import { changes, defaults, deletionsOf, formOf, mostConsumed, mostOlder } from './queueform';

const policy = (maxReceiveCount: number) => JSON.stringify({ deadLetterTargetArn: 'arn', maxReceiveCount });
const form = formOf({ reservation: 5, redrive_policy: 'enable', max_consume_count: 2, sqs_attributes: { MessageRetentionPeriod: '300', RedrivePolicy: policy(2) } } as unknown as Queue);

test('retention uses the largest whole unit', () => {
  expect(form).toMatchObject({ retention: '5', unit: 'minutes' });
  expect(changes(form, { ...form, retention: '300', unit: 'seconds' }, true)).toEqual({ attributes: {}, rest: {} });
  expect(changes(defaults(false), { ...defaults(false), retention: '2' }, false).rest).toEqual({ retention_hours: 48 });
});

test.each([
  [{ maxReceives: '9' }, { RedrivePolicy: policy(9) }, {}],
  [{ deadLettering: false }, {}, { redrive_policy: 'disable' }],
  [{ deadLetterARN: '' }, { RedrivePolicy: '' }, { redrive_policy: 'enable', max_consume_count: 2 }],
])('dead-letter change %j', (edit, attributes, rest) => {
  expect(changes(form, { ...form, ...edit }, true)).toEqual({ attributes, rest });
});

test('a shorter retention and deleting consumed messages are deletions, with a bound on their number', () => {
  const rest = defaults(false);
  expect(deletionsOf(rest, { ...rest, retention: '4' })).toBeUndefined();
  expect(deletionsOf({ ...rest, untilConsumed: true }, rest)).toBeUndefined();
  expect(deletionsOf(rest, { ...rest, unit: 'hours' })).toEqual({ olderThan: 3 * 3600, consumed: false });
  expect(deletionsOf(rest, { ...rest, untilConsumed: true })).toEqual({ olderThan: 0, consumed: true });
  expect([mostOlder(8, 3, 0), mostOlder(8, 3, 4), mostOlder(8, 1, 101), mostOlder(8, 3, 2)]).toEqual([0, 2, 8, 8]);
  expect([mostConsumed(8, [2, 5]), mostConsumed(8, [9]), mostConsumed(8, [])]).toEqual([3, 0, 8]);
});
