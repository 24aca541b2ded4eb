import { gzipSync, deflateSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { asText, encoded, isBase64, unwrap } from './decode';

const decode = async (body: string) => {
  const found = await unwrap(body);
  const text = found && asText(found.bytes);
  return text === null || !found ? null : { how: found.how, text };
};
const text = '{"order": 17, "who": "é"}';

test('bodies in base64 are read, also when they are packed', async () => {
  for (const [how, bytes] of [['base64', Buffer.from(text)], ['base64, gzip', gzipSync(text)], ['base64, deflate', deflateSync(text)]] as const) {
    for (const written of [bytes.toString('base64'), bytes.toString('base64url')]) {
      const body = JSON.stringify(written);
      expect(encoded(body)).toBe(true);
      expect(await decode(body)).toEqual({ how, text });
    }
  }
});

test('other bodies stay as they are', async () => {
  for (const body of ['{"a":1}', '"hello"', '17', '"with spaces in it, so no base64"', '""']) expect(encoded(body)).toBe(false);
  expect(await decode(JSON.stringify(Buffer.from([0xff, 0xfe, 0xfd]).toString('base64')))).toBe(null);
  expect(await decode(JSON.stringify(gzipSync(Buffer.alloc(8 << 20)).toString('base64')))).toBe(null);
});

test('the shortest bytes can be base64, too', async () => {
  for (const [body, can] of [['"CJYB"', true], ['"CA=="', true], ['"CJY="', true], ['"CJYBC"', false], ['""', false], ['{}', false], ['"a\\/b+"', true]] as const) expect(isBase64(body), body).toBe(can);
  expect((await unwrap('"CJYB"'))?.bytes).toEqual(new Uint8Array([8, 150, 1]));
  expect((await unwrap('"eJwB"'))?.how).toBe('base64'); // begins as deflate does, and is none
});
