import { expect, test } from 'vitest';
import { groupLabel, subscriptionForm, subscriptionRequest, type SubscriptionForm } from './subscription';

test('only subscriptions are named after their endpoint', () => {
  const target = { queue_name: 'europe', paused: false };
  expect(groupLabel({ name: 'sns-1', target: { ...target, subscription: {} } })).toBe('europe');
  expect(groupLabel({ name: 'sns-1', target: { queue_name: '', host: 'https://example.com', paused: false, subscription: {} } })).toBe('https://example.com');
  expect(groupLabel({ name: 'sns-1', target: { queue_name: '', paused: false, subscription: {} } })).toBe('sns-1');
  expect(groupLabel({ name: 'sns-1', target: { queue_name: '', host: 'https://example.com', url: 'https://u:p@example.com/a/b?token=1', paused: false, subscription: {} } })).toBe('https://example.com/a/b');
  expect(groupLabel({ name: 'large', target })).toBe('large');
});

test('an edit sends only what changed, and keeps the digits of a policy', () => {
  const before = subscriptionForm({ queue_name: 'q', paused: false, dead_letter_queue_name: 'dlq', subscription: { FilterPolicy: '{"a":[1]}', RawMessageDelivery: 'true' } });
  const sent = (change: Partial<SubscriptionForm>): unknown => JSON.parse(subscriptionRequest('t', before, { ...before, ...change }).body ?? '');
  const file = (attributes: object) => ({ topics: [{ name: 't', subscriptions: [{ queue: 'q', attributes }] }] });
  expect(sent({ policy: '{"a":[9007199254740993]}' })).toEqual(file({ FilterPolicy: '{"a":[9007199254740993]}' }));
  expect(sent({ policy: ' ' })).toEqual(file({ FilterPolicy: '{}' }));
  expect(sent({ raw: false, scope: 'MessageBody' })).toEqual(file({ RawMessageDelivery: 'false', FilterPolicyScope: 'MessageBody' }));
});
