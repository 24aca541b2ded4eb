import { expect, test } from 'vitest';
import { count } from './format';
import { parseNumber } from './number';

test('a number is read as its language writes it', () => {
  for (const locale of ['en', 'fr'] as const) {
    for (const n of [0, 1.5, -3, 2000, 1_234_567.5]) expect(parseNumber(count(n, locale), locale)).toBe(String(n));
    for (const text of ['Infinity', '1e3', '0x10', '1 2', '1.2.3', '-', 'abc']) expect(parseNumber(text, locale), text).toBe('NaN');
    expect(['', ' ', ' 007 ', '.5'].map((text) => parseNumber(text, locale))).toEqual(['', '', '7', '0.5']);
  }
  expect(['1,5', '0,500'].map((text) => parseNumber(text, 'en'))).toEqual(['NaN', 'NaN']);
});
