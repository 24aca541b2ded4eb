import { expect, test } from 'vitest';
import { messageNames, readSchema } from './schema';
import { readFields, WireError } from './wire';
import { likeliest, writeMessage } from './write';

const bytes = (base64: string) => Uint8Array.from(atob(base64), (c) => c.charCodeAt(0));

// What protoc 3.21 has written of a shop's orders, with --include_imports, and of one order.
const shop = bytes(
  'ClkKC21vbmV5LnByb3RvEgdzaG9wLnYxIjkKBU1vbmV5EhoKCGN1cnJlbmN5GAEgASgJUghjdXJyZW5jeRIUCgV1bml0cxgCIAEoBFIFdW5pdHNiBnByb3RvMwqIBQoLb3JkZXIucHJvdG8SB3Nob3' +
  'AudjEaC21vbmV5LnByb3RvIqsECgVPcmRlchIOCgJpZBgBIAEoA1ICaWQSGgoIY3VzdG9tZXIYAiABKAlSCGN1c3RvbWVyEikKBWl0ZW1zGAMgAygLMhMuc2hvcC52MS5PcmRlci5JdGVtUgVpdGVt' +
  'cxIyCgZwb2ludHMYBCADKAsyGi5zaG9wLnYxLk9yZGVyLlBvaW50c0VudHJ5UgZwb2ludHMSFAoFc3RlcHMYBSADKAVSBXN0ZXBzEiQKBXN0YXRlGAYgASgOMg4uc2hvcC52MS5TdGF0ZVIFc3RhdG' +
  'USFgoGd2VpZ2h0GAcgASgBUgZ3ZWlnaHQSFAoFcmF0aW8YCCABKAJSBXJhdGlvEhIKBHNlYWwYCSABKAxSBHNlYWwSEAoDYmlnGAogASgGUgNiaWcSEgoEcGFpZBgLIAEoCFIEcGFpZBIkCgV0b3Rh' +
  'bBgMIAEoCzIOLnNob3AudjEuTW9uZXlSBXRvdGFsEhQKBGNhcmQYDSABKAlIAFIEY2FyZBIUCgRjYXNoGA4gASgNSABSBGNhc2gaOQoLUG9pbnRzRW50cnkSEAoDa2V5GAEgASgJUgNrZXkSFAoFdm' +
  'FsdWUYAiABKBJSBXZhbHVlOgI4ARpfCgRJdGVtEhAKA3NrdRgBIAEoCVIDc2t1EhYKBmNoYW5nZRgCIAEoD1IGY2hhbmdlEi0KB2luc3RlYWQYAyABKAsyEy5zaG9wLnYxLk9yZGVyLkl0ZW1SB2lu' +
  'c3RlYWRCBQoDaG93Ki0KBVN0YXRlEgcKA05FVxAAEggKBFBBSUQQARIRCgRMT1NUEP///////////wFiBnByb3RvMw==',
);
const order = bytes('CIGAgICAgIAQEgRab8OpGhAKBEEtMTcV/f///xoDCgFCGgMKAUMiDwoCZXUQ////////////ASoNAf7//////////wGsAjD///////////8BOZqZmZmZmbk/Rc3MzD1KAgD/Uf//////////WAFiEAoDRVVSEP///////////wFw/////w8=');

// A group and an extension, as older files have them.
const old = bytes('CosBCglvbGQucHJvdG8SA29sZCJZCgNPbGQSIQoEcGFydBgBIAEoCjINLm9sZC5PbGQuUGFydFIEcGFydBISCgRub3RlGAMgASgJUgRub3RlGhQKBFBhcnQSDAoBbhgCIAEoBVIBbioFCGQQyQE6HgoFZXh0cmESCC5vbGQuT2xkGGQgASgJUgVleHRyYQ==');

const numbers = '"id":9007199254740993,"customer":"Zoé","items":[{"sku":"A-17","change":-3,"instead":{"sku":"B"}},{"sku":"C"}],"points":{"eu":-9223372036854775808},"steps":[1,-2,300],"state":"LOST","weight":0.1,"ratio":0.1,"seal":"AP8=","big":18446744073709551615,"paid":true,"total":{"currency":"EUR","units":18446744073709551615},"cash":4294967295';

test('a message has the names of its type, and every digit of its numbers', () => {
  const schema = readSchema(shop);
  expect(messageNames(schema)).toEqual(['shop.v1.Money', 'shop.v1.Order', 'shop.v1.Order.Item']);
  expect(likeliest(order, schema)).toBe('shop.v1.Order');
  expect(writeMessage(order, schema, 'shop.v1.Order')).toBe(`{${numbers}}`);
});

test('fields that the type does not have are shown by their numbers', () => {
  const schema = readSchema(shop);
  expect(writeMessage(order, schema, 'shop.v1.Money')).toMatch(/^\{"1 \(varint\)":9007199254740993,"2 \(bytes\)":"Zoé","3 \(bytes\)":\[/);
  const more = new Uint8Array([...order, 0xa0, 0x06, 0x05, 0x08, 0x07]); // field 100, and the id once more: the last one holds
  expect(writeMessage(more, schema, 'shop.v1.Order')).toBe(`{${numbers.replace('9007199254740993', '7')},"100 (varint)":5}`);
});

test('groups and extensions of older files have their names', () => {
  const schema = readSchema(old);
  expect(writeMessage(bytes('CxAHDBoBeKIGBG1vcmU='), schema, 'old.Old')).toBe('{"part":{"n":7},"note":"x","[old.extra]":"more"}');
});

test('without a type there are numbers, and bytes are text, a message or neither', () => {
  expect(writeMessage(order)).toBe(
    '{"1 (varint)":9007199254740993,"2 (bytes)":"Zoé","3 (bytes)":[{"1 (bytes)":"A-17","2 (32-bit)":4294967293,"3 (bytes)":{"1 (bytes)":"B"}},{"1 (bytes)":"C"}],"4 (bytes)":{"1 (bytes)":"eu","2 (varint)":18446744073709551615},' +
      '"5 (bytes)":"01 fe ff ff ff ff ff ff ff ff 01 ac 02","6 (varint)":18446744073709551615,"7 (64-bit)":4591870180066957722,"8 (32-bit)":1036831949,"9 (bytes)":"00 ff","10 (64-bit)":18446744073709551615,"11 (varint)":1,' +
      '"12 (bytes)":{"1 (bytes)":"EUR","2 (varint)":18446744073709551615},"14 (varint)":4294967295}',
  );
  expect(writeMessage(new Uint8Array())).toBe('{}');
});

test('damaged bytes are refused with the place and the kind of damage', () => {
  const wrong = (...list: number[]) => {
    try {
      return writeMessage(new Uint8Array(list));
    } catch (err) {
      return err instanceof WireError ? `${err.wrong} ${err.at}` : err;
    }
  };
  expect(wrong(0x08)).toBe('cut 1');
  expect(wrong(0x08, 0x80)).toBe('cut 1');
  expect(wrong(0x0a, 0x05, 0x01)).toBe('cut 2');
  expect(wrong(0x0a, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01)).toBe('cut 11');
  expect(wrong(0x08, ...Array<number>(11).fill(0xff))).toBe('number 1');
  expect(wrong(0x00, 0x01)).toBe('tag 0');
  expect(wrong(0x08, 0x01, 0x0f)).toBe('tag 2');
  expect(wrong(0x0c)).toBe('group 0');
  expect(wrong(0x0b, 0x14)).toBe('group 1');
  expect(wrong(0x0b)).toBe('cut 1');
  expect(() => readSchema(order)).toThrow();
  expect(() => readSchema(new Uint8Array())).toThrow();
  expect(() => readSchema(shop.subarray(0, 500))).toThrow(WireError);
});

test('nothing takes long with a mebibyte, whatever it is', { timeout: 60_000 }, () => {
  const size = 1 << 20;
  const nested = (depth: number) => {
    let inner: number[] = [];
    for (let i = 0; i < depth; i++) inner = [0x0a, ...(inner.length < 128 ? [inner.length] : [(inner.length & 0x7f) | 0x80, inner.length >> 7]), ...inner];
    return new Uint8Array(inner);
  };
  const schema = readSchema(shop);
  const start = process.cpuUsage();
  expect(() => readFields(new Uint8Array(size).fill(0x0b))).toThrow('deep');
  expect(writeMessage(new Uint8Array(size).fill(0x08)).length).toBeGreaterThan(size / 2);
  const packed = new Uint8Array(size).fill(1);
  packed.set([0x2a, 0xfc, 0xff, 0x3f]);
  expect(writeMessage(packed, schema, 'shop.v1.Order').length).toBeGreaterThan(size);
  expect(writeMessage(nested(3000))).toMatch(/^(\{"1 \(bytes\)":){100}/);
  const itself = nested(3000).map((b) => (b === 0x0a ? 0x1a : b)); // an item instead of an item …
  expect(() => writeMessage(itself, schema, 'shop.v1.Order.Item')).toThrow('deep');
  expect(process.cpuUsage(start).user).toBeLessThan(10_000_000); // µs
});
