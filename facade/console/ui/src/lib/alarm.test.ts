import { expect, test } from 'vitest';
import { firings, round, worst } from './alarm';

const minutes = (...values: (number | null)[]) => values.map((value, i) => ({ timestamp: i * 60_000, value }));

test('it is counted how often an alarm would have fired', () => {
  const rule = { comparison: '>', threshold: 10, hold: 60 };
  expect(firings(minutes(1, 11, 12, 1, 11, 1, 20, 20, 20), rule)).toEqual({ times: 2, now: true });
  expect(firings(minutes(1, 11, null, null, 11, 1), rule)).toEqual({ times: 1, now: false });
  expect(firings(minutes(10, 10), rule)).toEqual({ times: 0, now: false });
  expect(firings(minutes(10, 9, 10), { comparison: '>=', threshold: 10, hold: 0 })).toEqual({ times: 2, now: true });
  expect(firings([], rule)).toEqual({ times: 0, now: false });
});

test('samples that are further apart than the points count with their own interval', () => {
  const sparse = [11, null, null, 11, null, null, 1].map((value, i) => ({ timestamp: i * 2000, value }));
  expect([6, 7].map((hold) => firings(minutes(1, 1), { comparison: '>', threshold: 10, hold }, sparse).times)).toEqual([1, 0]);
});

test('it goes on firing until it is good again for long enough', () => {
  const rule = { comparison: '<', threshold: 5, hold: 0, resolve: 8, calm: 60 };
  expect(firings(minutes(4, 6, 6, 4), rule)).toEqual({ times: 1, now: true });
  expect(firings(minutes(4, 9, 4, 9, 9, 4), rule)).toEqual({ times: 2, now: true });
});

test('of several queues the worst is drawn', () => {
  const series = [{ points: minutes(1, null, 3) }, { points: minutes(2, null, 1) }];
  const range = { from: 0, to: 180_000, step: 60 };
  expect(worst(series, '>', range)).toEqual([2, null, 3]);
  expect(worst(series, '<=', range)).toEqual([1, null, 1]);
  expect(worst(series, '>', { ...range, to: 60_000 })).toEqual([3]);
  expect([0.4, 7, 1234, 98_765].map(round)).toEqual([0, 7, 1200, 99_000]);
});
