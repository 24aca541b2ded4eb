import { expect, test } from 'vitest';
import { attributesOf, readable } from './content';

test.each([
  [JSON.stringify('{"n":9007199254740993,"s":"\\u4f60"}'), '{\n  "n": 9007199254740993,\n  "s": "你"\n}'],
  [JSON.stringify('{not JSON} \\u4f60\nline 2'), '{not JSON} \\u4f60\nline 2'],
  ['["\\\\u4f60\\u0022\\ud83d\\ude00"]', '[\n  "\\\\u4f60\\u0022😀"\n]'],
  ['1.00', '1.00'],
])('readable(%s)', (body, expected) => {
  expect(readable(body)).toBe(expected);
});

test('attributes have their SQS type, or else their JSON type', () => {
  expect(attributesOf('{"AWS.Types":{"a":"Number.int"},"a":"3","b":"x","c":1.0}')).toEqual([
    { name: 'a', type: 'Number.int', value: '3' },
    { name: 'b', type: 'String', value: 'x' },
    { name: 'c', type: 'Number', value: '1.0' },
  ]);
  expect(attributesOf('{"AWS.Types":7}')).toEqual([]);
});
