import { expect, test } from 'vitest';
import { countOf } from './outcomes';

const none = { messages: 0, backlog: 0, acknowledged: 0, dead_lettered: 0, filtered: 0, discarded: 0, skipped: 0, expired: 0, unknown: 0, complete: true };
const group = (live: object, redriven: object = {}) => ({ outcomes: { ...none, ...live, filter_errors: 0, redriven: { ...none, ...redriven } } });

test('counts include redriven messages, and are lower bounds unless both passes are complete', () => {
  expect(countOf(group({}), 'acknowledged')).toEqual({ n: 0, lowerBound: false });
  expect(countOf(group({ acknowledged: 5 }, { acknowledged: 2 }), 'acknowledged')).toEqual({ n: 7, lowerBound: false });
  expect(countOf(group({ acknowledged: null, complete: false }, { acknowledged: 2 }), 'acknowledged')).toEqual({ n: 2, lowerBound: true });
  expect(countOf(group({ filtered: 1 }, { filtered: null, complete: false }), 'filtered')).toEqual({ n: 1, lowerBound: true });
  expect(countOf(group({ filtered: null, complete: false }), 'filtered')).toEqual({ n: null, lowerBound: false });
  expect(countOf(group({ unknown: 4, complete: false }), 'unknown')).toEqual({ n: 4, lowerBound: false });
  expect(countOf({}, 'acknowledged')).toEqual({ n: null, lowerBound: false });
});
