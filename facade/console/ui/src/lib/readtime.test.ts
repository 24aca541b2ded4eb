import { expect, test } from 'vitest';
import { ago, moment } from './format';
import { readTime } from './readtime';

const now = Date.parse('2027-03-09T12:00:00Z');

test('every absolute time of the tables is read, in each month, language and zone', () => {
  for (let month = 0; month < 12; month++) {
    const at = Date.UTC(2026, month, 5, 7, 8, 9);
    for (const locale of ['en', 'fr'] as const) {
      expect(readTime(moment(at, locale, 'local'), 'local', now)).toBe(new Date(at).toISOString());
      expect(readTime(moment(at, locale, 'utc'), 'local', now)).toBe(new Date(at).toISOString());
    }
  }
});

test('a relative time is not later than the message that showed it a minute ago', () => {
  for (const seconds of [0, 1, 44, 80, 329, 5000, 100_000, 200_000, 900_000]) {
    for (const locale of ['en', 'fr'] as const) {
      const before = (now - Date.parse(readTime(ago(now - seconds * 1000, locale, now), 'utc', now)!)) / 1000;
      expect(before).toBeGreaterThanOrEqual(seconds + 60);
      expect(before).toBeLessThanOrEqual(2 * seconds + 61);
    }
  }
});

test.each([
  ['2027-01-31T12:00:00.123456789+01:00', '2027-01-31T12:00:00.123456789+01:00'],
  ['2027-01-31 12:00:00Z', '2027-01-31T12:00:00Z'],
  ['2027-01-31T12:30', '2027-01-31T12:30:00.000Z'],
  ['2027-01-31', '2027-01-31T00:00:00.000Z'],
  ['1 September 2026 at 9:05', '2026-09-01T09:05:00.000Z'],
  [' 9:05 ', '2027-03-09T09:05:00.000Z'],
  ['30 Feb 2027, 10:00:00', undefined],
  ['5 Foo 2027', undefined],
  ['25:00', undefined],
  ['12', undefined],
  ['9'.repeat(400), undefined],
  ['soon', undefined],
])('%s is %s', (typed, time) => expect(readTime(typed, 'utc', now)).toBe(time));
