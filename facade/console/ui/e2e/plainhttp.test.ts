// Over plain HTTP at a host other than localhost, as with Compose, browsers omit some functions.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { screen } from './screen';
import { binary, launch, run } from './world.mjs';

const config = `data_folder: data
keys_folder: keys
api: {listen: "127.0.0.1:0"}
admin: {listen: "127.0.0.1:0"}
stop: {drain: 0s}
disk: {keep_free: 64MiB, reserve: 1MiB}
access_keys:
  - {id: FIRSTKEY, secret_file: keys/firstkey, project: ${'c1'.repeat(16)}, project_name: first, roles: [manager]}
`;

/** serve runs one node until the test ends, and returns its port and the secret of its key. */
async function serve() {
  const folder = mkdtempSync(join(tmpdir(), 'dms-plain-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  execFileSync(binary, ['keys', 'init', '--dir', join(folder, 'keys'), '--secret', join(folder, 'keys/firstkey')]);
  writeFileSync(join(folder, 'dms.yaml'), config);
  const ready = /^.*"msg":"ready".*\n/m;
  const node = await run(['serve', '--config', join(folder, 'dms.yaml')], (log) => ready.test(log) || log);
  onTestFinished(() => node.stop());
  const { api } = JSON.parse(ready.exec(node.output())![0]) as { api: string };
  return { port: new URL(api).port, secret: readFileSync(join(folder, 'keys/firstkey'), 'utf8').trim() };
}

test('under another host name, a queue is created, and a message is sent, copied and acknowledged', async () => {
  const { port, secret } = await serve();
  const browser = await launch(['--host-resolver-rules=MAP dms.test 127.0.0.1', '--no-proxy-server']);
  onTestFinished(() => browser.close());
  const { page, click, fill, shows, role } = screen(await browser.newPage({ locale: 'en' }));
  page.setDefaultTimeout(60_000);
  const crashes: string[] = [];
  page.on('pageerror', (err) => crashes.push(err.message));
  await page.goto(`http://dms.test:${port}/console/queues/create`);
  expect(await page.evaluate(() => [isSecureContext, typeof crypto.randomUUID, typeof navigator.clipboard])).toEqual([false, 'undefined', 'undefined']);
  await page.getByLabel('Access key ID').fill('FIRSTKEY');
  await page.getByLabel('Secret access key').fill(secret);
  await click('Sign in');
  await fill('Name', 'plain');
  await click('Create queue');
  await click('Send');
  await shows('1 message stored');
  await click('Copy ID', page.locator('form'));
  await fill('Body', '');
  await page.keyboard.press('Control+V');
  expect(await role('textbox', 'Body').inputValue()).toMatch(/^[0-9a-f-]{36}$/);
  await fill('Message count', '1');
  await click('Receive 1');
  await click('Acknowledge');
  await shows('Acknowledged');
  expect(crashes).toEqual([]);
});
