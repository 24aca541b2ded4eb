// A tenant sees every problem of its project, with the cause and a way to end it.
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { AccessKey, Alarm, Queue, QueueList, QuotaList } from '../src/api/types';
import { sqs } from './aws.mjs';
import { barriers } from './axe.mjs';
import { screen, usable, type Screen } from './screen';
import { brokenWebhook, create, healthOf, limit, send, take } from './situations';
import { until, world, type Visitor, type World } from './world.mjs';

let w: World;
let s: Screen;
let go: Visitor['go'];

beforeAll(async () => {
  w = await world(['--sample-every', '1s']);
  const visitor = await w.open({ width: 1440 });
  [s, go] = [screen(visitor.page), visitor.go];
});

afterAll(() => w?.stop());

const remove = (path: string) => w.api(path, undefined, 'DELETE');
const heading = (n: number) => s.role('heading', `Needs attention (${n})`).waitFor();
const issues = () => s.role('list', 'Issues of the project');

// The overview covers the whole project, so each test leaves it empty.
afterEach(async () => {
  for (const { id } of (await w.api<{ alarms: Alarm[] }>('/alarms')).alarms) await remove(`/alarms/${id}`);
  for (const { id } of (await w.api<QueueList>('/queues')).queues) await remove(`/queues/${id}`);
});

test('the overview and the bell list a muted alarm, a failed notification and an expired key', async () => {
  const queue = await create(w, '/queues', { name: 'orders' });
  const rule = { metric: 'queued_messages', comparison: '>', threshold: 0, queue_id: queue };
  const muted = await create(w, '/alarms', { ...rule, name: 'silenced', severity: 'critical' });
  await w.api(`/alarms/${muted}/mute`, { seconds: 3600 });
  await create(w, '/alarms', { ...rule, name: 'unheard', webhooks: [{ url: await brokenWebhook(502), secret: 'sixteen characters' }] });
  await go('/');
  await s.shows('No issues');
  await s.role('button', 'No alarm is firing').waitFor();

  const key = await w.api<AccessKey>('/access-keys', { description: 'shipper', roles: ['producer'], expires_at: new Date(Date.now() + 3000).toISOString() });
  onTestFinished(() => remove(`/access-keys/${key.id}`).then(() => undefined));
  await send(w, queue, 1);
  const texts = [/^Alarm silenced \(critical\) is firing on orders, and is muted until \d/i, /^A notification of alarm unheard failed: .*502/, new RegExp(`^Access key ${key.id} \\(shipper\\) expired on \\d`)];
  for (const text of texts) await s.shows(text, issues());
  await s.role('row', /^.*Alarm orders unheard /).waitFor();
  await heading(4);
  await usable(s.page, 'overview-issues');

  await go('/queues');
  await s.click('2 alarms are firing, 2 other issues');
  for (const text of [...texts, /^Alarm unheard \(major\) is firing on orders$/i]) await s.role('menuitem', text).waitFor();
  await s.role('menuitem', /^Access key/).click();
  await s.role('row', new RegExp(`^${key.id}.*Expired`)).waitFor();

  await s.page.setViewportSize({ width: 390, height: 900 });
  await go('/queues');
  await s.click(/^2 alarms are firing/);
  await expect.poll(() => barriers(s.page)).toEqual([]);
  expect((await s.page.getByRole('menu').boundingBox())!.x).toBeGreaterThanOrEqual(0);
  await s.page.setViewportSize({ width: 1440, height: 900 });

  const viewer = await w.open({ user: 'viewer' });
  onTestFinished(viewer.close);
  await viewer.go('/');
  await screen(viewer.page).role('heading', 'Needs attention (3)').waitFor(); // only managers see keys
  expect(viewer.complaints).toEqual([]);
});

test('every full quota is listed and counted, also that of alarms and a quota of 0', async () => {
  const { quotas } = await w.api<QuotaList>('/quotas?include_topics=true');
  onTestFinished(() => limit(w, { queues: quotas.resources[0]!.quota, topics: quotas.topics!.quota, alarms: 0 }));
  await limit(w, { queues: 1, topics: 0, alarms: 1 });
  await create(w, '/queues', { name: 'only' });
  await create(w, '/alarms', { name: 'only', metric: 'available_messages', comparison: '>', threshold: 5 });
  await go('/');
  for (const text of ['Queue quota: 1 of 1 used', 'Topic quota: 0 of 0 used', 'Alarm quota: 1 of 1 used']) await s.shows(text, issues());
  await heading(3);
  await s.click('No alarm is firing, 3 other issues');
  await s.role('menuitem', 'Topic quota: 0 of 0 used').click();
  await s.shows(/^Topics.*Full0 of 0$/);
  await s.shows(/^Alarms.*Full1 of 1$/);
});

test('a queue at its size limit is listed', async () => {
  const queue = await create(w, '/queues', { name: 'bounded', max_bytes: 2 << 20 });
  for (const size of [200_000, 10_000]) await until('a rejection', () => send(w, queue, 1, { body: 'x'.repeat(size) }).then(() => false, (err: Error) => err.message.includes('10240020') || err.message));
  await go('/');
  await s.role('link', /^Settings: bounded is at its size limit/).waitFor();
  await heading(1);
});

test("Usage has the service's limits", async () => {
  const { limits } = (await w.api<QuotaList>('/quotas?include_limits=true')).quotas;
  await go('/usage');
  await s.shows(new RegExp(`^Maximum delay${limits!.delay_seconds / 86_400}\\sd$`));
  await s.shows(new RegExp(`^Request size.*${limits!.send_bytes / 1024}\\sKiB$`));
  await s.shows(new RegExp(`^Messages per request${limits!.messages_per_send}$`));
  await s.shows(new RegExp(`^Consumer groups per queue${limits!.groups_per_queue}$`));
});

test('a message that keeps failing is named with its attempts, and is skipped', async () => {
  const queue = await create(w, '/sqs-queues', { name: 'mail' });
  const QueueUrl = (await w.api<Queue>(`/queues/${queue}?include_sqs=true`)).sqs_url;
  await sqs(w.env, 'SendMessage', { QueueUrl, MessageBody: 'poison' });
  // The other messages succeed, or the group would be stuck instead.
  const work = async () => {
    await sqs(w.env, 'SendMessage', { QueueUrl, MessageBody: 'good' });
    const { Messages = [] } = await sqs<{ Messages?: { Body: string; ReceiptHandle: string }[] }>(w.env, 'ReceiveMessage', { QueueUrl, VisibilityTimeout: 1, MaxNumberOfMessages: 10 });
    for (const { Body, ReceiptHandle } of Messages) if (Body === 'good') await sqs(w.env, 'DeleteMessage', { QueueUrl, ReceiptHandle });
  };
  let working = true;
  const worker = until('the end of the test', async () => !working || work(), 300_000);
  const stop = () => ((working = false), worker);
  onTestFinished(() => stop().catch(() => undefined));
  await go('/');
  await s.role('row', /mail \/ sqs Message 1 has failed \d+ times/).waitFor();
  await s.role('link', 'View failing message: mail sqs').click();
  await s.role('row', /^Message 1 \d+ Skip…$/).waitFor();
  await usable(s.page, 'failing-message');

  await s.click('View backlog');
  await s.role('columnheader', 'Failed attempts').waitFor();
  await s.role('row', /poison .* ([5-9]|\d\d+)$/).waitFor();
  await s.page.goBack();
  await s.click('Skip…');
  await s.confirm('Skip');
  await s.role('heading', /^Failing messages/).waitFor({ state: 'detached' });
  await stop();
  await expect.poll(() => healthOf(w, queue), { timeout: 60_000 }).toMatchObject([{ needs_attention: false }]);
});

test('a stuck group names the consumer that holds its messages', async () => {
  const { queue, group } = await w.queueWithGroup('reports');
  await send(w, queue, 5);
  await take(w, queue, group, 2);
  await until('the verdict', async () => (await healthOf(w, queue))[0]?.holder !== undefined);
  for (const path of [`/queues/${queue}/groups/${group}`, `/queues/${queue}`, '/']) {
    await go(path);
    await s.shows(/ \(127\.0\.0\.1\) has held 2 messages since \d.* The last visibility timeout ends on \d/);
  }
  await usable(s.page, 'holder');
});
