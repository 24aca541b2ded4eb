import { expect, test } from 'vitest';
import { gather, rates } from './figures';
import type { Series } from './types';

const series = (metric: string, group: string | undefined, values: (number | null)[]): Series => ({
  metric, unit: 'count', queue_id: 'q', ...(group ? { group_id: group } : {}), points: values.map((value, i) => ({ timestamp: i * 10_000, value })),
});

test('samples are gathered by queue, and missing ones stay unknown', () => {
  const q = gather([
    series('time_to_drain', 'a', [9, null]), series('stored_bytes', undefined, [100]),
  ]).get('q');
  expect(q).toEqual({ stored: 100, sent: null, drain: new Map([['a', 9]]) });
});

test('rates are per second, and not known beside what is not known', () => {
  expect(rates(series('produced_messages', undefined, [0, 50, null, 70, 60]).points)).toEqual([null, 5, null, null, 0]);
});
