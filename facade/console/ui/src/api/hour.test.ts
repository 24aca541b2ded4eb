import { expect, test } from 'vitest';
import { waiting } from './hour';

test('a queue shows its largest backlog, and unknown is not zero', () => {
  const series = (queue_id: string, values: (number | null)[]) => ({ metric: 'available_messages', unit: 'count', queue_id, points: values.map((value, i) => ({ timestamp: i, value })) });
  const found = waiting({ from: 0, to: 3, step: 1, series: [series('a', [null, 1, 2]), series('b', [5, 5, 5]), series('a', [null, null, 3])] });
  expect(found.get('a')).toEqual([null, 1, 3]);
  expect(found.get('b')).toEqual([5, 5, 5]);
});
