import { expect, test } from 'vitest';
import { fromField, readSpan, toField, writeTime } from './span';

test('an address names a stretch of time, if it is one', () => {
  const at = Date.UTC(2026, 0, 31, 12);
  expect(readSpan('2026-01-31T11:00:00Z', writeTime(at))).toEqual({ seconds: 3600, to: at });
  for (const [from, to] of [[null, null], ['x', 'y'], [writeTime(at), '2026-01-31T11:00:00Z'], ['2026-01-31T11:59:59Z', writeTime(at)], ['2026-01-01T00:00:00Z', writeTime(at)]] as const) expect(readSpan(from, to)).toBe(null);
});

test('fields have times in the zone that was chosen', () => {
  const at = Date.UTC(2026, 6, 1, 12, 30, 15);
  expect(toField(at, 'utc')).toBe('2026-07-01T12:30:15');
  for (const zone of ['utc', 'local'] as const) expect(fromField(toField(at, zone), zone)).toBe(at);
  expect(fromField('', 'utc')).toBeNaN();
});
