import { expect, test } from 'vitest';
import type { Metrics } from '../api/types';
import { translate, type T } from '../i18n';
import type { Line } from './chart';
import { flowLines, outcomeLines } from './chartlines';

const t: T = (key, values) => translate('en', key, values);
const drawn = (lines: Line[]) => Object.fromEntries(lines.map((l) => [l.name, l.values]));

function metrics(...series: [metric: string, group: string, values: number[]][]): Metrics {
  return { from: 0, to: 0, step: 10, series: series.map(([metric, group_id, values]) => ({ metric, unit: 'count', queue_id: 'q', group_id, points: values.map((value, i) => ({ timestamp: i * 10_000, value })) })) };
}

test('each group has its own output, so a slow one is below the input', () => {
  const m = metrics(['in_per_minute', 'a', [96]], ['in_per_minute', 'b', [96]], ['out_per_minute', 'a', [48]], ['out_per_minute', 'b', [96]]);
  expect(drawn(flowLines(t, m, undefined, [{ id: 'a', name: 'slow' }, { id: 'b', name: 'fast' }]))).toEqual({ in: [1.6], 'out (slow)': [0.8], 'out (fast)': [1.6] });
});

test('a queue without groups shows what is sent', () => {
  expect(drawn(flowLines(t, metrics(), metrics(['produced_messages', '', [0, 20]]), []))).toEqual({ in: [null, 2] });
});

test('filtered messages are not drawn as delivered', () => {
  const m = metrics(['outcome_acknowledged', 'a', [0, 0]], ['outcome_filtered', 'a', [0, 5]]);
  expect(drawn(outcomeLines(t, m))).toEqual({ 'Filtered out': [null, 0.5] });
});
