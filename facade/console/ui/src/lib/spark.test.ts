import { expect, test } from 'vitest';
import { sinceFirst, sparkLines } from './spark';

test('a small line has the largest value at the top, and gaps where nothing is known', () => {
  expect(sparkLines([0, 5, 10], 10, 20)).toEqual(['0,20 5,10 10,0']);
  expect(sparkLines([4, null, 4, 2], 30, 4)).toEqual(['0,0 1.5,0', '20,0 30,2']);
  expect(sparkLines([0, 0], 10, 10)).toEqual(['0,10 10,10']);
  expect(sparkLines([], 10, 10)).toEqual([]);
  expect(sparkLines([null], 10, 10)).toEqual([]);
});

test('the line of a young queue has the full width, and keeps later gaps', () => {
  expect(sparkLines(sinceFirst([null, null, null, 0, 4]), 40, 4)).toEqual(['0,4 40,0']);
  expect(sparkLines(sinceFirst([null, null, 0]), 40, 4)).toEqual(['0,4 40,4']);
  expect(sinceFirst([null, 1, null, 2])).toEqual([1, null, 2]);
  expect(sinceFirst([])).toEqual([]);
});
