// A number or state on screen is true.
import type { Locator } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { AccessKeyWithSecret, Alarm, GroupStatus, HealthReport, QueueList, QuotaList } from '../src/api/types';
import { barriers } from './axe.mjs';
import { screen, type Screen } from './screen';
import { brokenWebhook, create, groupsOf, healthOf, limit, send, take, withDeadLetter } from './situations';
import { signInButton, until, world, type Visitor, type World } from './world.mjs';

let w: World;
let s: Screen;
let go: Visitor['go'];

beforeAll(async () => {
  w = await world(['--sample-every', '1s']);
  const visitor = await w.open({ user: 'operator', width: 1440, storage: { queueColumns: ['name', 'state', 'messages', 'backlog', 'inflight', 'delayed', 'dead', 'groups'] } });
  [s, go] = [screen(visitor.page), visitor.go];
});

afterAll(() => w?.stop());

const secret = 'sixteen characters';
const row = (name: RegExp) => s.role('row', name);
const remove = (path: string) => w.api(path, undefined, 'DELETE');
const alarmOf = (id: string) => w.api<Alarm>(`/alarms/${id}`);
const eventually = (read: () => Promise<unknown>) => expect.poll(read, { timeout: 60_000 });

/** tiles reads the labelled figures at the top of a page. */
const tiles = () => s.page.locator('.tile').evaluateAll((all) => Object.fromEntries(all.map((tile) => [tile.firstChild!.textContent, tile.lastChild!.textContent])));

/** cells reads a row by the headers of its columns. */
const cells = (one: Locator) => () =>
  one.evaluate((tr) => {
    const headers = [...tr.closest('table')!.querySelectorAll('thead th')];
    return Object.fromEntries([...tr.children].map((cell, i) => [headers[i]!.textContent.trim(), cell.textContent.trim()]));
  });

async function deleteQueues() {
  for (const { id } of (await w.api<QueueList>('/queues')).queues) await remove(`/queues/${id}`);
}

async function act(name: string, item: string) {
  await s.click(`Actions for ${name}`);
  await s.role('menuitem', item).click();
}

// This test comes first, because the overview covers the whole project.
test('every screen has the figures of the API, for groups in different states', async () => {
  const orders = await create(w, '/queues', { name: 'orders', redrive_policy: 'enable', max_consume_count: 1 });
  await w.api(`/queues/${orders}/groups`, { groups: [{ name: 'done' }, { name: 'busy' }, { name: 'failed' }, { name: 'waiting' }, { name: 'paused' }] });
  const ids = Object.fromEntries((await groupsOf(w, orders)).map((g) => [g.name, g.id]));
  await send(w, orders, 30);
  await send(w, orders, 2, { delay_time: 3_600_000 });
  await take(w, orders, ids.done!, 30, { status: 'success' });
  await take(w, orders, ids.busy!, 10, { status: 'success' });
  await take(w, orders, ids.busy!, 7);
  await take(w, orders, ids.failed!, 4, { status: 'fail', reason: 'no such account' });
  await take(w, orders, ids.paused!, 25, { status: 'success' });
  await w.api(`/queues/${orders}/groups/${ids.paused}`, { delivery: { paused: true } }, 'PATCH');

  // One subscription of the topic dead-letters its messages, and so has no backlog.
  const doomed = await create(w, '/queues', { name: 'doomed' });
  const topic = await create(w, '/topics', { name: 'events' });
  await w.api(`/topics/${topic}/subscriptions`, { queue: 'doomed' });
  await w.api(`/queues/${topic}/groups`, { groups: await Promise.all(['hook-a', 'hook-b'].map(async (name) => ({ name, target: { url: await brokenWebhook(503), secret } }))) });
  await remove(`/queues/${doomed}`);
  await send(w, topic, 103);
  const { dlq } = await withDeadLetter(w, 'mail');

  const summary = (groups: GroupStatus[]) => groups.map((g) => `${g.available_messages}/${g.in_flight_messages}/${g.dead_letters}`).toSorted();
  await eventually(async () => summary(await healthOf(w, orders))).toEqual(['0/0/0', '20/7/0', '26/0/4', '30/0/0', '5/0/0']);
  await eventually(async () => (await healthOf(w, topic)).map((g) => `${g.needs_attention} ${g.available_messages}/${g.dead_letters}`).toSorted()).toEqual(['true 0/103', 'true 103/0', 'true 103/0']);
  const report = await w.api<HealthReport>('/health');
  const { queues } = await w.api<QueueList>('/queues');
  const of = (queue: string) => report.groups.filter((g) => g.queue_id === queue);
  const most = (queue: string, figure: 'available_messages' | 'in_flight_messages' | 'delayed_messages') => Math.max(...of(queue).map((g) => g[figure]));
  const dead = (groups: GroupStatus[]) => String(groups.reduce((n, g) => n + g.dead_letters, 0));
  const stored = (queue: string) => String(queues.find((q) => q.id === queue)!.produced_messages);

  await go('/');
  await eventually(tiles).toMatchObject({ Backlog: String(most(orders, 'available_messages') + most(topic, 'available_messages')), 'Dead letters': dead(report.groups) });
  // A webhook's retries are delayed too, so this figure moves.
  const delayed = async (queue: string) => Math.max(...(await healthOf(w, queue)).map((g) => g.delayed_messages));
  await eventually(async () => Number((await tiles()).Delayed) - (await delayed(orders)) - (await delayed(topic))).toBe(0);
  for (const g of of(orders).filter((x) => x.name === 'paused' || x.name === 'failed')) await eventually(cells(row(new RegExp(`orders / ${g.name}`)))).toMatchObject({ Backlog: String(g.available_messages) });
  await s.shows(/^events.*103$/, s.page.locator('.wide-left'));

  await go('/queues');
  const ofOrders = { Backlog: String(most(orders, 'available_messages')), 'In flight': String(most(orders, 'in_flight_messages')), Delayed: String(most(orders, 'delayed_messages')), 'Stored messages': stored(orders) };
  await eventually(cells(row(/orders/))).toMatchObject({ ...ofOrders, Dead: dead(of(orders)) });
  await eventually(cells(row(/mail-dlq/))).toMatchObject({ Backlog: String(most(dlq, 'available_messages')), Dead: dead(of(dlq)) });

  await go(`/queues/${orders}?tab=groups`);
  await eventually(tiles).toMatchObject({ ...ofOrders, Backlog: `${ofOrders.Backlog} (waiting)`, 'In flight': `${ofOrders['In flight']} (busy)`, 'Dead letters': dead(of(orders)) });
  const ofGroup = (g: GroupStatus) => ({ Backlog: String(g.available_messages), 'In flight': String(g.in_flight_messages), 'Dead letters': String(g.dead_letters) });
  for (const g of of(orders)) await eventually(cells(row(new RegExp(`^${g.name} `)))).toMatchObject(ofGroup(g));
  await s.role('tab', 'Dead letters').click();
  await s.role('heading', `Dead letters (${dead(of(orders))})`).waitFor();
  await s.role('tab', 'Messages').click();
  await s.role('heading', `Messages (${stored(orders)})`).waitFor();
  for (const g of of(orders)) {
    await go(`/queues/${orders}/groups/${g.id}`);
    await eventually(tiles).toMatchObject({ ...ofGroup(g), Ready: String(g.ready_messages), Delayed: String(g.delayed_messages) });
    await eventually(async () => (await s.page.locator('[data-health]').first().getAttribute('data-health')) === (await healthOf(w, orders)).find((x) => x.id === g.id)!.health).toBe(true);
  }

  await go('/topics');
  await eventually(cells(row(/^events /))).toMatchObject({ Backlog: '103', Subscriptions: String(of(topic).length), State: 'Failing' });
  await s.role('link', 'events').click();
  for (const [name, Backlog] of [['hook-a', '103'], ['hook-b', '103'], ['doomed', '0']]) await eventually(cells(row(new RegExp(`^${name} `)))).toMatchObject({ Backlog });

  await go('/dead-letters');
  await eventually(cells(row(/^orders /))).toMatchObject({ 'Dead letters': dead(of(orders)) });
  await eventually(cells(row(/^mail-dlq /))).toMatchObject({ 'Dead letters': dead(of(dlq)) });

  await go('/usage');
  const { quotas } = await w.api<QuotaList>('/quotas?include_topics=true');
  await s.shows(new RegExp(`^Queues.*%\\s*${quotas.resources[0]!.used} of`));
  await s.shows(new RegExp(`^Topics.*%\\s*${quotas.topics!.used} of`));
  await eventually(cells(row(/^orders /))).toMatchObject({ 'Stored messages': stored(orders) });
});

test('a muted alarm and a failing notification are shown in the list and in the history', async () => {
  const { queue } = await w.queueWithGroup('muted');
  const rule = { metric: 'available_messages', comparison: '>', threshold: 0, queue_id: queue };
  await create(w, '/alarms', { ...rule, name: 'quiet' });
  await go('/alarms');
  await act('quiet', 'Mute for an hour');
  await s.shows(/^Muted until \d/, row(/^quiet /));
  expect(await row(/^quiet /).locator('[class*=status-success]').count()).toBe(0);
  await act('quiet', 'History');
  await s.shows(/^Muted until \d/, s.dialog);
  await s.click('Close', s.dialog);

  await create(w, '/alarms', { ...rule, name: 'unheard', webhooks: [{ url: await brokenWebhook(502), secret }] });
  await send(w, queue, 1);
  await s.shows(/^Notification failed: .*502/, row(/^unheard /));
  await s.shows('Firing', row(/^quiet /));
  expect(await barriers(s.page)).toEqual([]);
});

test('the preview of an alarm counts a short firing, and a generated name follows the threshold', async () => {
  const { queue, group } = await w.queueWithGroup('spiky');
  const id = await create(w, '/alarms', { name: 'spiky: Backlog > 3', metric: 'available_messages', comparison: '>', threshold: 3, for_seconds: 4, queue_id: queue });
  await send(w, queue, 5);
  await eventually(async () => (await alarmOf(id)).status).toBe('firing');
  await take(w, queue, group, 5, { status: 'success' });
  await eventually(async () => (await alarmOf(id)).status).toBe('ok');
  await go('/alarms');
  await act('spiky: Backlog > 3', 'Edit alarm');
  await s.shows('it would have fired once.');
  await s.shows('peak 5');
  await s.fill('Threshold', '7');
  await s.shows('it would not have fired.');
  await s.confirm('Save changes');
  expect(await alarmOf(id)).toMatchObject({ name: 'spiky: Backlog > 7', threshold: 7 });
});

test('an expired key says so, and works again once it is extended or rotated', async () => {
  const expiring = () => w.api<AccessKeyWithSecret>('/access-keys', { roles: ['producer'], basic_auth: true, expires_at: new Date(Date.now() + 4000).toISOString() });
  const [extended, rotated] = [await expiring(), await expiring()];
  const { queue } = await w.queueWithGroup('keyed');
  const works = async (id: string, password: string) => {
    const headers = { Authorization: `Basic ${btoa(`${id}:${password}`)}`, 'Content-Type': 'application/json' };
    return (await fetch(`${w.env.DMS_ENDPOINT}/v2/${w.env.DMS_PROJECT_ID}/queues/${queue}/messages`, { method: 'POST', headers, body: '{"messages":[{"body":1}]}' })).ok;
  };
  await go('/access-keys');
  for (const key of [extended, rotated]) await s.shows('Expired', row(new RegExp(`^${key.id}`)));
  expect(await works(extended.id, extended.secret)).toBe(false);
  await s.click(`Extend ${extended.id}`);
  await s.confirm('Extend');
  await eventually(() => works(extended.id, extended.secret)).toBe(true);

  await s.click(`Rotate ${rotated.id}`);
  await s.shows('The key has expired, so it will also be extended.');
  const [response] = await Promise.all([s.page.waitForResponse(/\/rotate$/), s.click('Rotate', s.dialog)]);
  const renewed = (await response.json()) as AccessKeyWithSecret;
  await s.shows(renewed.secret);
  await eventually(() => works(rotated.id, renewed.secret)).toBe(true);
  expect(await works(rotated.id, rotated.secret)).toBe(false);
  await s.page.getByText('Expired', { exact: true }).waitFor({ state: 'detached' });
});

test('Extend adds to the lifetime of a key, and a second Rotate names the secret that it ends', async () => {
  const day = 86_400_000;
  const expires = Math.floor(Date.now() / day) * day + 1000 * day;
  const key = await w.api<AccessKeyWithSecret>('/access-keys', { roles: ['producer'], expires_at: new Date(expires).toISOString() });
  await go('/access-keys');
  await s.click(`Extend ${key.id}`);
  for (const text of ['Current expiry', 'New expiry']) await s.shows(text, s.dialog);
  await s.shows(String(new Date(expires).getFullYear()), s.dialog);
  await s.confirm('Extend');
  expect(Date.parse((await w.api<AccessKeyWithSecret>(`/access-keys/${key.id}`)).expires_at!)).toBe(expires + 90 * day);

  await w.api(`/access-keys/${key.id}/rotate`, {});
  await go('/access-keys');
  await s.click(`Rotate ${key.id}`);
  await s.shows('The current one remains valid until', s.dialog);
  await s.shows('ends at once', s.dialog);
});

test('a webhook that was imported without its secret is failing in every list, before any message', async () => {
  await w.api('/definitions', { queues: [{ name: 'imported', groups: [{ name: 'hook', target: { url: await brokenWebhook(500) } }] }] });
  await go('/');
  await row(/^Failing imported \/ hook Nothing is delivered until the target’s secret/).waitFor();
  await go('/queues');
  await row(/imported.* Failing/).getByRole('link', { name: 'imported' }).click();
  await s.role('tab', 'Consumer groups').click();
  await row(/^hook .*Failing/).waitFor();
});

test('a link to a project that cannot be opened says which project is shown instead', async () => {
  await go('/queues?project=payroll');
  await s.shows('The link is for project “payroll”, which does not exist or is not open to you. This is project “demo”.');
  await s.page.waitForURL(/project=demo/);
});

test('a start time finds the messages from then on, although the list was newest first', async () => {
  const { queue } = await w.queueWithGroup('timed');
  await send(w, queue, 250);
  await go(`/queues/${queue}?tab=messages`);
  await s.choose(/^Search by/, 'Start time');
  const search = async (from: number) => {
    await s.role('searchbox', 'Search').fill(new Date(from).toISOString());
    await s.page.keyboard.press('Enter');
  };
  await search(Date.now() + 60_000);
  await s.shows('No match in');
  await search(Date.now() - 600_000);
  for (const loaded of [100, 200]) {
    await s.role('heading', `Messages (${loaded}+)`).waitFor();
    await s.click('Load more');
  }
  await s.role('heading', 'Messages (250)').waitFor();
  await s.shows('Oldest first');
});

test('a message has one size in the list, the viewer and the test consumer', async () => {
  const { queue } = await w.queueWithGroup('sized');
  await w.api(`/queues/${queue}/messages`, { messages: [{ body: 'sixteen bytes: é', attributes: { a: 'b' } }] });
  await go(`/queues/${queue}?tab=messages`);
  await eventually(cells(row(/sixteen/))).toMatchObject({ 'Body size': '17\u202fB' });
  await s.click('Message 1');
  await s.shows(/^Body size\s*17\sB$/);
  await go(`/queues/${queue}?tab=test`);
  await s.click(/^Receive \d/);
  await s.shows(/^Body size 17\sB$/, s.page.locator('.taken'));
});

test('a sign-out that does not reach the service is an error', async () => {
  const visitor = await w.open({ own: true });
  onTestFinished(visitor.close);
  const own = screen(visitor.page);
  const signOut = async () => {
    await own.click(/^Signed in as/);
    await own.role('menuitem', 'Sign out').click();
  };
  await visitor.go('/usage');
  await own.role('heading', 'Usage').waitFor();
  w.gate.shut();
  await signOut().finally(() => own.shows('Sign-out failed, so you may still be signed in.').finally(w.gate.open));
  expect(visitor.page.url()).toContain('/usage');
  await signOut();
  await signInButton(visitor.page).waitFor();
});

test('skipping a backlog is not called a purge', async () => {
  const { queue } = await w.queueWithGroup('skipped');
  await send(w, queue, 3);
  await go(`/queues/${queue}?tab=groups`);
  await act('readers', 'Skip backlog…');
  await s.shows('3 messages will be skipped.');
  expect(await s.dialog.textContent()).not.toMatch(/purge/i);
  await s.dialog.getByRole('textbox').fill('readers');
  await s.confirm('Skip');
  await go('/audit');
  await row(/Backlog skipped skipped/).waitFor();
});

test('a redriven dead letter is not called delivered, and a deleted dead-letter queue is marked', async () => {
  const { source, dlq } = await withDeadLetter(w, 'jobs');
  const { messages } = await w.api<{ messages: { id: string }[] }>(`/queues/${dlq}/messages`);
  await go(`/messages/${messages[0]!.id}?queue=${dlq}`);
  await s.shows('Message in jobs-dlq');
  await w.api(`/queues/${dlq}/redrive`, { target: 'queue' });
  await s.shows('Redriven or consumed');
  await go(`/queues/${dlq}/groups/${(await groupsOf(w, dlq))[0]!.id}`);
  await s.shows(/^Redriven or consumed1$/);
  expect(await s.page.getByText('Delivered', { exact: true }).count()).toBe(0);

  await remove(`/queues/${dlq}`);
  await go(`/queues/${source}?tab=settings`);
  await s.shows('This queue was deleted, so dead letters stay here.');
});

test('a single node has had no failure', async () => {
  await go('/admin/cluster');
  await s.shows('All 3 servers are up. With a single node, the service cannot tolerate a node failure.');
});

test('a quick filter shows as many queues as it counts', async () => {
  await deleteQueues();
  await withDeadLetter(w, 'counted');
  await create(w, '/queues', { name: 'not-a-dlq' });
  await go('/queues');
  await s.click('DLQ 1');
  await eventually(() => s.page.locator('tbody .named-queue').allTextContents()).toEqual(['counted-dlq']);
});

// This test comes last, because it fills the project.
test('a storage quota that rejects sends is a warning on the overview, and a coloured bar', async () => {
  await deleteQueues();
  await limit(w, { stored_bytes: 2 << 20 });
  const queue = await create(w, '/queues', { name: 'filling' });
  await until('a rejection', () => send(w, queue, 1, { body: 'x'.repeat(450_000) }).then(() => false, (err: Error) => err.message.includes('10240020') || err.message));
  await go('/');
  const warning = s.page.locator('.issues li', { hasText: /^\s*Storage quota: .* of 2\sMiB used/ });
  await warning.waitFor();
  expect(await s.page.getByText('No issues').count()).toBe(0);
  await warning.getByRole('link', { name: 'Usage' }).click();
  await s.shows(/^Stored bytes.*(Nearly full|Full)/);
  const colour = (name: string) => s.role('progressbar', name).evaluate((bar) => getComputedStyle(bar).accentColor);
  expect(await colour('Stored bytes')).not.toBe(await colour('Queues'));
});
