// Access policies and sharing between the two projects of "dms dev", on a phone.
import type { Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { AccessKey, ProjectState, Queue } from '../src/api/types';
import { barriers } from './axe.mjs';
import { screen, usable } from './screen';
import { until, world, type Visitor, type World } from './world.mjs';

let w: World;
let page: Page;
let go: Visitor['go'];

beforeAll(async () => {
  w = await world();
  ({ page, go } = await w.open({ width: 390 }));
});

afterAll(() => w?.stop());

const click = (name: string, within: Page | Locator = page) => within.getByRole('button', { name, exact: true }).click();
const dialog = () => page.getByRole('dialog');
const shows = (text: string | RegExp) => page.getByText(text).filter({ visible: true }).first().waitFor();

const other = <T>(path: string, body?: unknown, method?: string) => w.api<T>(path, body, method, w.env.DMS_PROJECT2_ID, w.env.DMS_TOKEN2);
const otherAccount = async () => (await other<ProjectState>('/state')).account!;

async function confirm(action: string) {
  await click(action, dialog());
  await dialog().waitFor({ state: 'detached' });
}

async function expectUsable() {
  expect(await barriers(page)).toEqual([]);
  expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(390);
}

test('a project without a queue sees its account number', async () => {
  await go(`/usage?project=${w.env.DMS_PROJECT2_ID}`);
  await shows(await otherAccount());
  await click('Copy Account number');
  await expect.poll(() => page.evaluate(() => navigator.clipboard.readText())).toMatch(/^\d{12}$/);
  await expectUsable();
});

test('a topic is shared, and the other project subscribes a queue', async () => {
  const topic = await w.api<Queue>('/topics', { name: 'orders' });
  const inbox = await other<Queue>('/sqs-queues', { name: 'inbox' });
  const arn = (await w.api<Queue>(`/topics/${topic.id}`)).sqs_arn!;
  const account = (await other<Queue>(`/queues/${inbox.id}?include_sqs=true`)).sqs_arn!.split(':')[4]!;
  const subscribe = async () => {
    await go(`/queues/${inbox.id}?tab=settings&project=${w.env.DMS_PROJECT2_ID}`);
    await click('Subscribe to a shared topic…');
    await page.getByRole('textbox', { name: 'Topic ARN' }).fill(arn);
    await click('Subscribe', dialog());
  };
  await subscribe();
  await shows('The topic does not exist, or is not shared with this project.');

  await go(`/queues/${topic.id}?tab=settings&project=${w.env.DMS_PROJECT_ID}`);
  await click('Share…');
  await dialog().getByRole('textbox', { name: 'Account' }).fill(account);
  await confirm('Share');
  await shows('In effect');
  await page.getByRole('textbox', { name: 'Caller’s account' }).fill(account);
  await click('Test policy');
  await shows('No statement grants this.'); // only subscribing is shared
  await expectUsable();

  await subscribe();
  await shows('Subscribed');
  await expectUsable();
  await w.api(`/queues/${topic.id}/messages`, { messages: [{ body: 'order 17' }] });
  await until('the copy', async () => JSON.stringify(await other(`/queues/${inbox.id}/messages`)).includes('order 17'));
  await w.api(`/topics/${topic.id}`, { attributes: { Policy: '' } }, 'PATCH');
  await shows('No longer allowed by the topic');
  await shows('The policy of the topic or of the queue lacks a grant, so messages wait');
  await w.api(`/queues/${topic.id}/messages`, { messages: [{ body: 'order 18' }] });
  await click(`Delete: ${arn}`);
  await shows('It has a backlog of 1 message.');
  await dialog().getByRole('textbox').fill('orders');
  await confirm('Delete');
  await shows('No subscriptions');
});

test('a denial names its statement', async () => {
  const { id } = await w.api<Queue>('/sqs-queues', { name: 'guarded' });
  await go(`/queues/${id}?tab=settings&project=${w.env.DMS_PROJECT_ID}`);
  await click('Edit policy…');
  await dialog().getByRole('textbox').fill('{"Statement": [\n  {"Sid": "Keep", "Effect": "Deny", "Principal": "*", "Action": "sqs:PurgeQueue"}\n]}');
  await confirm('Save changes');
  await click('Purge…');
  await shows('Statement “Keep” of the access policy denies sqs:PurgeQueue.');
});

test('Remove ends the sharing of a topic, and deletes the subscription that it has shown', async () => {
  const account = await otherAccount();
  const topic = await w.api<Queue>('/topics', { name: 'prices' });
  const arn = (await w.api<Queue>(`/topics/${topic.id}`)).sqs_arn!;
  await w.api(`/queues/${topic.id}/share`, { account, uses: ['subscribe', 'publish'] });
  // The queue does not allow the topic, so the message waits in the subscription.
  const queue = await other<Queue>('/sqs-queues', { name: 'catalogue' });
  await other(`/queues/${queue.id}/shared-topics/${encodeURIComponent(arn)}`, {}, 'PUT');
  await w.api(`/queues/${topic.id}/messages`, { messages: [{ body: 'price' }] });

  await go(`/queues/${topic.id}?tab=settings&project=${w.env.DMS_PROJECT_ID}`);
  await click(`Remove ${account}`);
  await shows(`Subscription ${account}:catalogue will be deleted, with 1 message.`);
  await usable(page, 'unshare');
  await dialog().getByRole('textbox').fill('prices');
  await confirm('Remove');
  await shows(`Sharing with account ${account} has ended.`);
  await shows('No policy. Only this project has access.');
  expect(await w.api(`/queues/${topic.id}/groups`)).toMatchObject({ groups: [] });
});

test('Remove names a statement that was written by hand, and does not claim that access has ended', async () => {
  const account = await otherAccount();
  const Policy = JSON.stringify({ Statement: [{ Sid: 'Partner', Effect: 'Allow', Principal: { AWS: account }, Action: 'sqs:SendMessage', Resource: '*' }] });
  const { id } = await w.api<Queue>('/sqs-queues', { name: 'handmade', attributes: { Policy } });
  await w.api(`/queues/${id}/share`, { account, uses: ['receive'] });
  await go(`/queues/${id}?tab=settings&project=${w.env.DMS_PROJECT_ID}`);
  await click(`Remove ${account}`);
  await shows(/still grants access: .*Partner/);
  await confirm('Remove');
  await shows(`Account ${account} still has access.`);
  await click(`Remove ${account}`);
  await shows('There is nothing to remove automatically.');
});

test('a key is scoped to a queue of another project', async () => {
  const s = screen(page);
  const { id } = await other<Queue>('/sqs-queues', { name: 'intake' });
  const arn = (await other<Queue>(`/queues/${id}?include_sqs=true`)).sqs_arn!;
  await go(`/access-keys?project=${w.env.DMS_PROJECT_ID}`);
  await s.click('Create access key');
  await s.role('radio', 'Selected queues').check();
  await s.fill('Shared by other projects', 'intake');
  await shows('intake is not the ARN of a queue or topic.');
  await s.fill('Shared by other projects', arn);
  await usable(page, 'shared-key');
  await click('Create', dialog());
  await shows('The secret is shown once');
  await page.reload();
  const stored = `arn:aws:sqs::${await otherAccount()}:intake`;
  await shows(`${stored}: produce`);
  await expectUsable();
  expect((await w.api<{ access_keys: AccessKey[] }>('/access-keys')).access_keys.flatMap((k) => k.queues)).toEqual([{ queue_id: stored, permissions: ['produce'] }]);
});
