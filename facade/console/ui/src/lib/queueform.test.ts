import { expect, test } from 'vitest';
import type { Queue } from '../api/types';
import { changes, defaults, formOf } from './queueform';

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
