import { expect, test } from 'vitest';
import { together } from './together';

test('what is asked within a moment is one question, in parts', async () => {
  const asked: string[][] = [];
  const ask = together(2, async (keys) => {
    asked.push(keys);
    return new Map(keys.filter((k) => k !== 'c').map((k) => [k, k.toUpperCase()]));
  });
  expect(await Promise.all(['a', 'b', 'c'].map(ask))).toEqual(['A', 'B', undefined]);
  expect(asked).toEqual([['a', 'b'], ['c']]);
  expect(await ask('d')).toBe('D');
  expect(asked.length).toBe(3);
});

test('a question that fails fails for all who asked it, and not for those after', async () => {
  let bad = true;
  const ask = together(10, async (keys) => {
    if (bad) throw new Error('away');
    return new Map(keys.map((k) => [k, 1]));
  });
  const first = await Promise.allSettled([ask('a'), ask('b')]);
  expect(first.map((r) => r.status)).toEqual(['rejected', 'rejected']);
  bad = false;
  expect(await ask('a')).toBe(1);
});
