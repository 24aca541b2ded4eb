// Sign-in with an access key for one queue, on a node without an identity provider.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { AccessKeyWithSecret, Queue } from '../src/api/types';
import { screen, usable } from './screen';
import { binary, launch, run, settled } from './world.mjs';

const project = 'a1'.repeat(16);
const folder = mkdtempSync(join(tmpdir(), 'dms-scopedkey-'));
let node: Awaited<ReturnType<typeof run>>;
let browser: Browser;
let endpoint: string;

beforeAll(async () => {
  execFileSync(binary, ['keys', 'init', '--dir', join(folder, 'keys'), '--secret', join(folder, 'secret')]);
  const config = {
    data_folder: 'data',
    keys_folder: 'keys',
    api: { listen: '127.0.0.1:0' },
    admin: { listen: '127.0.0.1:0' },
    stop: { drain: '0s' },
    disk: { keep_free: '64MiB', reserve: '1MiB' },
    access_keys: [{ id: 'MANAGER', secret_file: 'secret', project, project_name: 'shop', roles: ['manager'] }],
  };
  writeFileSync(join(folder, 'dms.yaml'), JSON.stringify(config));
  const ready = /^.*"msg":"ready".*\n/m;
  node = await run(['serve', '--config', join(folder, 'dms.yaml')], (log) => ready.test(log) || log);
  endpoint = (JSON.parse(ready.exec(node.output())![0]) as { api: string }).api;
  browser = await launch();
});

afterAll(async () => {
  await browser?.close();
  await node?.stop();
  rmSync(folder, { recursive: true, force: true });
});

async function signIn(key: { id: string; secret: string }) {
  const s = screen(await browser.newPage({ locale: 'en', viewport: { width: 1440, height: 900 } }));
  s.page.setDefaultTimeout(60_000);
  await s.page.goto(`${endpoint}/console/`);
  await s.page.getByLabel('Access key ID').fill(key.id);
  await s.page.getByLabel('Secret access key').fill(key.secret);
  await s.click('Sign in');
  await s.role('heading', 'Overview').waitFor();
  return s;
}

test('a key for one queue sees and uses that queue alone, and no page sends a request that the key may not make', async () => {
  const manager = await signIn({ id: 'MANAGER', secret: readFileSync(join(folder, 'secret'), 'utf8').trim() });
  const call = <T>(method: string, path: string, body?: object) =>
    manager.page.evaluate(async ([url, init]) => (await (await fetch(url, init)).json().catch(() => null)) as T, [`/v2/${project}${path}`, { method, headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(body) }] as const);
  const orders = await call<Queue>('POST', '/sqs-queues', { name: 'orders' });
  const payroll = await call<Queue>('POST', '/sqs-queues', { name: 'payroll' });
  const key = await call<AccessKeyWithSecret>('POST', '/access-keys', { queues: [{ queue_id: orders.id, permissions: ['observe', 'produce', 'consume', 'inspect'] }] });

  const s = await signIn(key);
  const refused = new Set<string>();
  s.page.on('response', (r) => r.status() === 403 && refused.add(new URL(r.url()).pathname));
  await s.page.reload();
  await s.shows('No issues');
  await usable(s.page, 'scoped-overview');
  for (const page of ['Topics', 'Dead letters', 'Alarms', 'Access keys', 'Usage', 'Audit trail', 'Queues']) {
    await s.role('link', page, s.page.locator('#side')).click();
    await s.role('heading', new RegExp(`^${page}`)).first().waitFor();
    await settled(s.page);
    expect(await s.page.locator('main').textContent(), page).not.toContain('payroll');
  }
  expect(await s.role('button', 'Create queue').first().isDisabled()).toBe(true);
  await s.role('link', 'orders').click();
  for (const tab of ['Monitoring', 'Dead letters', 'Alarms', 'Settings', /^Send/]) {
    await s.role('tab', tab).click();
    await settled(s.page);
  }
  await s.click('Send');
  await s.shows(/^Backlog1$/);
  await s.role('tab', 'Messages').click();
  await s.role('row', /order_id/).waitFor();
  expect([...refused]).toEqual([]);

  await s.page.goto(`${endpoint}/console/queues/${payroll.id}`);
  await s.role('heading', /^(Access denied|Not found)$/).first().waitFor();
  expect(await s.page.locator('main').textContent()).not.toContain('payroll');

  await call('DELETE', `/access-keys/${key.id}`);
  await expect.poll(() => s.page.evaluate(async () => (await fetch('/console/session')).status), { timeout: 120_000, interval: 500 }).toBe(401);
});
