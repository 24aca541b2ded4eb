// The test consumer changes only what the user acknowledges.
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { GroupList, HealthReport } from '../src/api/types';
import { barriers } from './axe.mjs';
import { screen, type Screen } from './screen';
import { until, world, type Visitor, type World } from './world.mjs';

let w: World;
let s: Screen;
let visitor: Visitor;

beforeAll(async () => {
  w = await world();
  visitor = await w.open();
  s = screen(visitor.page);
});

afterAll(() => w?.stop());

type Made = Awaited<ReturnType<World['queueWithGroup']>>;
type Received = { handler: string; message: { body: unknown }; meta: { delivery_count: number } }[];

const send = ({ queue }: Made, ...messages: object[]) => w.api<{ messages: { id: string }[] }>(`/queues/${queue}/bulk/messages`, { messages, return_id: true });
const numbered = (count: number) => Array.from({ length: count }, (_, i) => ({ body: `m${i + 1}` }));
const receive = ({ queue, group }: Made, query = '') => w.api<Received>(`/queues/${queue}/groups/${group}/messages?time_wait=20&include=meta&${query}`);
const settle = ({ queue, group }: Made, all: Received, status: string) => w.api(`/queues/${queue}/groups/${group}/ack`, { message: all.map(({ handler }) => ({ handler, status })) });
const groupOf = async ({ queue }: Made) => (await w.api<GroupList>(`/queues/${queue}/groups`)).groups[0]!;
const rows = (fate: string) => s.page.locator(`.taken > li[data-fate=${fate}]`);
const has = (fate: string, count: number) => until(`${count} ${fate}`, async () => (await rows(fate).count()) === count || rows(fate).count());
const bodies = async () => (await s.page.locator('.taken > li .cell').allTextContents()).filter((text) => /^m\d+$/.test(text)).toSorted();

async function open({ queue }: Made, count: number) {
  await visitor.go(`/queues/${queue}?tab=test`);
  await s.fill('Message count', String(count));
  await s.click('Polling options');
}

test('a new group keeps its tag filter open, and its real consumer gets only what matches', async () => {
  const made = await w.queueWithGroup('open');
  await send(made, { body: 'm1' }, { body: 'm2', tags: ['eu'] }, { body: 'm3', tags: ['us'] });
  await open(made, 2);
  await s.click('Receive 2');
  await has('held', 2);
  await s.click('Stop and release');
  await has('released', 2);
  expect((await receive(made, 'tag=eu')).map((m) => [m.message.body, m.meta.delivery_count])).toEqual([['m2', 1]]);
});

test('a group that filters by a tag gives its messages, which show their ID, attributes and tags', async () => {
  const made = await w.queueWithGroup('filtered');
  await send(made, { body: 'first', tags: ['eu'] });
  await settle(made, await receive(made, 'tag=eu'), 'success');
  const { messages } = await send(made, { body: 'm1', tags: ['us'] }, { body: 'm2', tags: ['eu', 'vip'], attributes: { priority: 'high' } });
  await open(made, 1);
  await s.click('Receive 1');
  await has('held', 1);
  expect(await bodies()).toEqual(['m2']);
  await s.click('m2', rows('held'));
  for (const text of [messages[1]!.id, 'eu, vip', 'priority', 'high']) await s.shows(text, rows('held'));
  expect(await barriers(s.page)).toEqual([]);
});

test('five messages are held together, and none is received twice when their time is up', async () => {
  const made = await w.queueWithGroup('five');
  await send(made, ...numbered(5));
  await open(made, 5);
  await s.choose(/^Polling interval/, '10 s');
  await s.click('Receive 5');
  await has('held', 5);
  expect(await bodies()).toEqual(['m1', 'm2', 'm3', 'm4', 'm5']);
  await s.click('Stop and release');
  await has('released', 5);

  await open(made, 8);
  await s.fill('Visibility timeout (s)', '15');
  await s.click('Receive 8');
  await s.shows('5 of 8');
  await has('released', 5);
  await s.role('button', 'Receive 8').waitFor();
  expect(await bodies()).toEqual(['m1', 'm2', 'm3', 'm4', 'm5']);
});

test('300 held messages cost no attempt, even if their release never arrives', async () => {
  const made = await w.queueWithGroup('looked', { redrive_policy: 'enable', max_consume_count: 1 });
  for (let i = 0; i < 3; i++) await send(made, ...numbered(100));
  await open(made, 300);
  await s.fill('Visibility timeout (s)', '15');
  await s.page.route('**/ack', (route) => route.abort());
  await s.click('Receive 300');
  await until('held messages', async () => (await rows('held').count()) > 0);
  await s.role('button', 'Receive 300').waitFor();
  await s.page.unroute('**/ack');
  for (let received = 0; received < 300; ) {
    const all = await receive(made, 'max_msgs=10');
    expect(all.map((m) => m.meta.delivery_count)).toEqual(Array(Math.max(all.length, 1)).fill(1));
    await settle(made, all, 'success');
    received += all.length;
  }
});

test('held messages outlast a lost network, and an acknowledgement can be retried', async () => {
  const made = await w.queueWithGroup('cut');
  await send(made, ...numbered(2));
  await open(made, 2);
  await s.fill('Visibility timeout (s)', '300');
  await s.click('Receive 2');
  await has('held', 2);
  // The list of groups is read again after an acknowledgement, and that fails too.
  let failures = 0;
  s.page.on('requestfailed', (request) => (failures += Number(/\/groups(\?|$)/.test(request.url()))));
  w.gate.shut();
  try {
    await s.click('Acknowledge');
    await s.role('button', 'Try again', rows('held')).waitFor();
    await until('the retries of the list', () => failures >= 3 || failures);
    expect(await rows('held').count()).toBe(2);
  } finally {
    w.gate.open();
  }
  await s.click('Try again', rows('held'));
  await has('acked', 1);
  expect(await rows('held').count()).toBe(1);
  await until('one consumed message', async () => (await groupOf(made)).consumed_messages === 1);
});

test('three of 130 dead letters are received, and a test that gets fewer than it wants says why', async () => {
  const made = await w.queueWithGroup('dead', { redrive_policy: 'enable', max_consume_count: 1 });
  await send(made, ...numbered(100));
  await send(made, ...numbered(30));
  for (let failed = 0; failed < 130; ) {
    const all = await receive(made, 'max_msgs=10');
    await settle(made, all, 'fail');
    failed += all.length;
  }
  await until('130 dead letters', async () => (await w.api<HealthReport>('/health')).groups.find((g) => g.id === made.group)?.dead_letters === 130);
  await open(made, 3);
  await s.click('Dead letters');
  await s.click('Receive 3');
  await has('held', 3);
  await s.click('Stop and release');
  await has('released', 3);
  await s.fill('Message count', '25');
  await s.click('Receive 25');
  await s.shows('Further messages may wait');
  await s.click('Stop and release');
});
