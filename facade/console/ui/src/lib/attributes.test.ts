import { expect, test } from 'vitest';
import { attributeRows, attributesJSON, editRow } from './attributes';

test('attributes that are sent again keep their JSON and types until they are edited', () => {
  const json = '{"big": 9007199254740993, "o": {"a": 1}, "n": "007", "AWS.Types": {"n":"Number.int"}}';
  const [big, o, n] = attributeRows(json);
  expect(attributesJSON([big!, o!, n!], true)).toBe(json);
  expect(attributesJSON([editRow(big!, { value: '1.50' }), editRow(o!, { value: 'x' }), editRow(n!, { name: 'm' })], false)).toBe('{"big": 1.50, "o": "x", "m": "007", "AWS.Types": {"m":"Number.int"}}');
  expect(attributesJSON([{ name: '', value: '', type: 'String' }], true)).toBeUndefined();
});
