// Screens use the user's words, and show the facts of dead letters.
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { Queue } from '../src/api/types';
import { screen, type Screen } from './screen';
import { brokenWebhook, create, healthOf, limit, send, take, withDeadLetter } from './situations';
import { settled, until, visit, world, type Visitor, type World } from './world.mjs';

let w: World;
let s: Screen;
let go: Visitor['go'];

beforeAll(async () => {
  w = await world();
  const visitor = await w.open({ width: 1280 });
  [s, go] = [screen(visitor.page), visitor.go];
});

afterAll(() => w?.stop());

const remove = (path: string) => w.api(path, undefined, 'DELETE');
const row = (name: RegExp) => s.role('row', name).first().waitFor();
const pageWidth = (on: Screen) => on.page.evaluate(() => document.documentElement.scrollWidth);

async function open(options: Parameters<World['open']>[0], path: string) {
  const visitor = await w.open(options);
  onTestFinished(visitor.close);
  await visitor.go(path);
  return screen(visitor.page);
}

test('the audit trail is searched by the words that it shows', async () => {
  const { queue } = await w.queueWithGroup('scoped');
  const key = await create(w, '/access-keys', { roles: ['producer'] });
  await w.api(`/access-keys/${key}`, { queues: [{ queue_id: queue, permissions: ['produce'] }] }, 'PATCH');
  await remove(`/access-keys/${key}`);
  await go('/topics?create=1');
  await s.fill('Name', 'news');
  await s.confirm('Create');
  await go('/audit');
  await row(/Topic created news/);
  await row(/Access key updated .*queues: scoped \(produce\).*roles: producer/);
  expect((await s.role('columnheader', 'Resource').boundingBox())?.width).toBeGreaterThan(250);

  const rows = () => s.page.locator('tbody th').count();
  const all = await rows();
  await s.role('searchbox', 'Action').fill('Access key deleted');
  await s.click('Apply');
  await until('one record', async () => (await rows()) === 1);
  await row(/Access key deleted/);
  await s.click('Clear');
  await until('all records', async () => (await rows()) === all);
});

test('another project is named as such, as a caller and as the place of a queue', async () => {
  const other = <T>(path: string, body?: unknown, method?: string) => w.api<T>(path, body, method, w.env.DMS_PROJECT2_ID, w.env.DMS_TOKEN2);
  const inbox = await other<Queue>('/sqs-queues', { name: 'inbox' });
  const account = (await other<Queue>(`/queues/${inbox.id}?include_sqs=true`)).sqs_arn!.split(':')[4]!;
  const topic = await create(w, '/topics', { name: 'shared' });
  const arn = (await w.api<Queue>(`/topics/${topic}`)).sqs_arn!;
  await w.api(`/topics/${topic}`, { attributes: { Policy: JSON.stringify({ Statement: [{ Effect: 'Allow', Principal: { AWS: account }, Action: 'sns:Subscribe', Resource: arn }] }) } }, 'PATCH');
  await other(`/queues/${inbox.id}/shared-topics/${encodeURIComponent(arn)}`, {}, 'PUT');
  for (const path of ['/', '/audit']) {
    await go(path);
    await s.shows(`${account} (another project)`);
    expect(await s.page.locator('#content').textContent()).not.toContain('deleted queue');
  }
  await go(`/queues/${topic}`);
  await s.role('link', `${account}:inbox`).click();
  await s.shows(`${account}:inbox (another project)`);
});

test('no list shows the stored name of a topic, or the bare ID of a deleted queue', async () => {
  const topic = await create(w, '/topics', { name: 'orders' });
  await w.api(`/queues/${topic}/groups`, { groups: [{ name: 'hook', target: { url: await brokenWebhook(500), secret: 'sixteen characters' } }] });
  await send(w, topic, 1);
  const gone = await create(w, '/queues', { name: 'gone' });
  for (const id of [topic, gone]) await w.api('/alarms', { name: 'watch', metric: 'queued_messages', comparison: '>', threshold: 0, queue_id: id });
  await w.api('/access-keys', { queues: [topic, gone].map((id) => ({ queue_id: id, permissions: ['produce'] })) });
  await remove(`/queues/${gone}`);
  await go('/');
  for (const route of ['/', '/alarms', '/access-keys', '/usage', '/audit', `/queues/${topic}?tab=alarms`]) {
    await visit(s.page, route);
    await s.shows(/orders/, s.page.locator('#content'));
    await settled(s.page);
    expect(await s.page.locator('#content').textContent(), route).not.toMatch(new RegExp(`topic:|${gone}`));
  }
});

test('dead letters show their source, attempts, reason and times, also in a dead-letter queue and on a phone', async () => {
  const { queue, group } = await w.queueWithGroup('payments', { redrive_policy: 'enable', max_consume_count: 1 });
  await send(w, queue, 1);
  await take(w, queue, group, 1, { status: 'fail', reason: 'card declined' });
  const { dlq } = await withDeadLetter(w, 'mail');
  const [target, parked] = [await create(w, '/sqs-queues', { name: 'lost' }), await create(w, '/sqs-queues', { name: 'parked' })];
  const topic = await create(w, '/topics', { name: 'alerts' });
  await w.api(`/topics/${topic}/subscriptions`, { queue: 'lost', dead_letter_queue: 'parked' });
  await remove(`/queues/${target}`);
  await send(w, topic, 1);
  await until('the dead letter', async () => (await healthOf(w, parked))[0]?.dead_letters === 1);

  const phone = await open({ width: 390 }, '/');
  for (const [id, source, group, reason] of [[queue, 'payments', 'readers', 'card declined'], [dlq, 'mail', 'sqs', '\\w'], [parked, 'alerts', 'lost', '\\w']] as const) {
    await go(`/queues/${id}?tab=dead`);
    await row(new RegExp(`${reason}.* ${source} / ${group} \\d+ (now|.* ago) (now|.* ago)$`));
    for (const tab of id === queue ? ['dead'] : ['messages', 'dead']) {
      await visit(phone.page, `/queues/${id}?tab=${tab}`);
      await phone.shows(new RegExp(`${source} / ${group} · \\d+ failed attempts?First sent \\d.* · Dead-lettered `));
      expect(await pageWidth(phone)).toBeLessThanOrEqual(390);
    }
    await phone.click(/^Dead letter \d/);
    await phone.shows(new RegExp(reason), phone.role('region', 'Last failure'));
    const [from, by] = id === parked ? ['Source topic', 'Subscription'] : ['Source queue', 'Source consumer group'];
    for (const fact of [`${from}${source}$`, `${by}${group}$`, 'Failures\\d', 'First sent\\d', 'Dead-lettered\\d']) await phone.shows(new RegExp(`^${fact}`));
  }
});

test('all tabs of a queue are in sight at 1280 pixels, and a long description does not widen a phone', async () => {
  const { queue } = await w.queueWithGroup('described', { description: 'x'.repeat(160) });
  await go(`/queues/${queue}`);
  for (const [on, name] of [[s, 'Settings'], [await open({ width: 1280, locale: 'fr' }, `/queues/${queue}`), 'Paramètres']] as const) {
    const [tab, list] = [(await on.role('tab', name).boundingBox())!, (await on.page.getByRole('tablist').first().boundingBox())!];
    expect(tab.x + tab.width).toBeLessThanOrEqual(list.x + list.width);
  }
  const phone = await open({ width: 390 }, `/queues/${queue}`);
  await phone.shows('xxxx');
  expect(await pageWidth(phone)).toBeLessThanOrEqual(390);
});

test('chosen columns survive Back, and new messages are announced without Watch', async () => {
  const { queue } = await w.queueWithGroup('arrivals');
  const sqsQueue = await create(w, '/sqs-queues', { name: 'sqs-arrivals' });
  await go('/queues');
  await s.click('Columns and page size');
  await s.dialog.getByText('Description', { exact: true }).click();
  await s.confirm('Apply');
  await s.role('link', 'arrivals').click();
  await s.role('heading', 'arrivals').waitFor();
  await s.page.goBack();
  await s.role('columnheader', /^Description/).waitFor();

  for (const [id, announcement] of [[queue, '1 new message'], [sqsQueue, 'Show new messages']] as const) {
    await send(w, id, 1);
    await go(`/queues/${id}?tab=messages`);
    await s.role('heading', 'Messages (1)').waitFor();
    await s.role('button', /^Live\. Pause/).waitFor();
    await settled(s.page);
    await send(w, id, 1);
    await s.click(announcement);
    await s.role('heading', 'Messages (2)').waitFor();
  }
});

test('a rejection is translated, and keeps the detail of the service', async () => {
  await limit(w, { topics: 1 });
  const french = await open({ locale: 'fr' }, '/topics?create=1');
  await french.fill('Nom', 'one-too-many');
  await french.click('Créer', french.dialog);
  await french.shows(/^Un quota serait dépassé\s: rien n’a été enregistré\. Détail \(en anglais\)\s: .*topic/);
  expect(await french.dialog.textContent()).not.toContain('the file');
});
