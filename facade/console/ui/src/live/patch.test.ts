import { QueryClient } from '@tanstack/react-query';
import { expect, test } from 'vitest';
import type { GroupStatus, HealthReport } from '../api/types';
import { forget, merge, overlay, patch } from './patch';

const group = (id: string, queue_id: string, ready_messages: number) => ({ id, queue_id, ready_messages }) as GroupStatus;
const before = { groups: [group('g', 'q', 5)] } as HealthReport;
const counts = (report: HealthReport | undefined) => report?.groups.map((g) => g.ready_messages);
const queryKey = ['health', 'p', ''];
const event = JSON.stringify({ full: true, changed: [group('g', 'q', 7)], removed: [] });

test('an event updates and adds groups', () => {
  expect(counts(merge(before, { changed: [group('g', 'q', 7), group('x', 'new', 1)], removed: [] }))).toEqual([7, 1]);
  expect(counts(before)).toEqual([5]);
});

test('removed groups and those of other queues are left out', () => {
  expect(counts(merge(before, { changed: [group('x', 'new', 1)], removed: ['g'] }, 'q'))).toEqual([]);
});

test('events override responses until the stream ends', () => {
  const client = new QueryClient();
  client.setQueryData(queryKey, before);
  expect(patch(client, 'p', event)).toBe(true);
  expect(counts(client.getQueryData(queryKey))).toEqual([7]);
  expect(counts(overlay(client, 'p', before))).toEqual([7]);
  expect(counts(overlay(client, 'other', before))).toEqual([5]);
  expect(patch(client, 'p', '{}')).toBe(false);
  forget(client, 'p');
  expect(counts(overlay(client, 'p', before))).toEqual([5]);
});

test('an event does not hide a failed request', async () => {
  const client = new QueryClient();
  client.setQueryData(queryKey, before);
  await client.prefetchQuery({ queryKey, queryFn: () => Promise.reject(new Error('unavailable')) });
  patch(client, 'p', event);
  expect(client.getQueryState(queryKey)?.status).toBe('error');
});
