// Topics, outcomes, delivery control and the project pages, against one service.
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { dirname } from 'node:path';
import type { Locator, Page, Route } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { GroupList, QueueList } from '../src/api/types';
import { barriers } from './axe.mjs';
import { binary, furnish, settled, shell, until, visit, world, type Visitor, type World } from './world.mjs';

let w: World;
let page: Page;
let go: Visitor['go'];
const crashes: string[] = [];

beforeAll(async () => {
  w = await world(['--sample-every', '2s']);
  ({ page, go } = await w.open({ user: 'operator', width: 1440 }));
  page.on('pageerror', (err) => crashes.push(err.message));
});

afterAll(async () => {
  await w?.stop();
  expect(crashes).toEqual([]);
});

type Role = Parameters<Page['getByRole']>[0];
type Name = string | RegExp;

const role = (kind: Role, name: Name, within: Page | Locator = page) => within.getByRole(kind, { name, exact: true });
const click = (name: Name, within?: Page | Locator) => role('button', name, within).click();
const dialog = () => page.getByRole('dialog');
const shows = (text: Name, within: Page | Locator = page) => within.getByText(text).filter({ visible: true }).first().waitFor();
const row = (name: RegExp) => role('row', name).waitFor();
const accessible = async () => expect(await barriers(page)).toEqual([]);
const groupsOf = async (queue: string) => (await w.api<GroupList>(`/queues/${queue}/groups`)).groups;
const idOf = async (name: string) => (await w.api<QueueList>('/queues')).queues.find((q) => q.name === name)!.id;
const send = (queue: string, count: number, attributes = {}) => w.api(`/queues/${queue}/messages`, { messages: Array.from({ length: count }, () => ({ body: 'hello', attributes })) });

async function confirm(action: string) {
  await click(action, dialog());
  await dialog().waitFor({ state: 'detached' });
}

async function choose(select: RegExp, option: string) {
  await click(select);
  await role('option', option).click();
}

/** endpoint serves a webhook on loopback until the test ends, and returns its origin. */
async function endpoint(listener: RequestListener) {
  const server = createServer(listener);
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
  onTestFinished(() => void server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function act(group: string, item: string) {
  await click(`Actions for ${group}`);
  await role('menuitem', item).click();
}

test('a topic with two filtered subscriptions delivers to one, and the message ID shows both outcomes', async () => {
  for (const name of ['europe', 'america']) await w.api('/sqs-queues', { name });
  await go('/');
  await role('link', 'Topics').click();
  await click('Create topic');
  await role('textbox', 'Name').fill('events');
  await confirm('Create');
  for (const [queue, region, trial] of [['europe', 'eu', 'would be delivered'], ['america', 'us', 'would be filtered out']] as const) {
    await click('Subscribe');
    await choose(/^Target queue/, queue);
    await role('textbox', /^Filter policy/).fill(`{"region": ["${region}"]}`);
    await click('Try the filter');
    await click('Try');
    await shows(trial, dialog());
    if (queue === 'europe') await accessible();
    await confirm('Subscribe');
  }

  await role('tab', 'Publish').click();
  await click('Add attribute');
  await role('textbox', 'Name').fill('region');
  await role('textbox', 'Value').fill('eu');
  await click('Publish');
  await row(/^europe Delivered/);
  await click('Copy ID');
  const copied = () => page.evaluate(() => navigator.clipboard.readText());
  await until('the copied ID', async () => (await copied()) !== '');
  const id = await copied();

  await go('/');
  await settled(page);
  await page.keyboard.press('Control+K');
  await page.getByRole('combobox').fill(id);
  await role('option', /^Find message/).click();
  await row(/^europe Delivered/);
  await row(/^america Filtered out .*region/);
  await shows('regioneu');
  await accessible();
  await role('link', 'Copy in europe').click();
  await row(/^sqs Ready/);

  await go(`/queues/${await idOf('topic:events')}`);
  await row(/^europe .*"eu".* 0 1 0 /);
  await row(/^america .*"us".* 0 0 1 /);
  expect(await page.locator('main').textContent()).not.toContain('sns-');
  expect(await page.locator('#side [aria-current]').textContent()).toBe('Topics');
  await act('america', 'Edit filter and target…');
  await role('textbox', /^Filter policy/).fill('');
  await confirm('Save changes');
  await row(/^america .*None/);
  await role('tab', 'Messages').click();
  await role('searchbox', 'Search').fill(id);
  await page.keyboard.press('Enter');
  await row(/^europe Delivered/);
});

test('a subscription without its queue keeps dead letters, and needs attention', async () => {
  await w.api('/definitions', { queues: [{ name: 'doomed' }], topics: [{ name: 'lossy', subscriptions: [{ queue: 'doomed' }] }] });
  await w.api(`/queues/${await idOf('doomed')}`, undefined, 'DELETE');
  await send(await idOf('topic:lossy'), 3);
  await go('/');
  await role('link', 'View target: lossy doomed').click();
  await shows(/Delivered0.*Dead-lettered3/);
  await shows('doomed not found');
});

test('a URL is subscribed, and gets the matching messages with a signature', async () => {
  const received: unknown[] = [];
  const origin = await endpoint((request, response) => {
    received.push(request.headers['webhook-signature']);
    request.resume().on('end', () => response.end());
  });
  await w.api('/definitions', { topics: [{ name: 'hooks' }] });
  const topic = await idOf('topic:hooks');
  await go(`/queues/${topic}`);
  await click('Add webhook');
  await role('textbox', 'Name').fill('partner');
  await role('textbox', 'URL').fill(`${origin}/in`);
  await role('textbox', /^Filter/).fill('attributes.region == "eu"');
  await confirm('Create');
  await send(topic, 1, { region: 'eu' });
  await send(topic, 2, { region: 'us' });
  await row(/^partner .*127.0.0.1:\d+\/in .* 0 1 2 /);
  expect(received).toEqual([expect.stringMatching(/^v1,/)]);
  await act('partner', 'Edit filter and target…');
  await role('textbox', 'Timeout (s)').fill('7');
  await role('textbox', 'Timeout (s)').press('Enter');
  await dialog().waitFor({ state: 'detached' });
  expect((await groupsOf(topic))[0]?.target).toMatchObject({ timeout: 7, max_attempts: 20 });
});

test('a failing webhook shows its response as text, and is repaired on its page', async () => {
  const origin = await endpoint((request, response) => request.resume().on('end', () => (request.url === '/v2' ? response.end() : response.writeHead(410).end('<b>Retired</b>; use /v2'))));
  const { id: queue } = await w.api<{ id: string }>('/queues', { name: 'invoices' });
  const target = { url: `${origin}/v1`, secret: 'sixteen characters' };
  await w.api(`/queues/${queue}/groups`, { groups: [{ name: 'accounting', target, delivery: { max_in_flight: 2, retry: { min_seconds: 1, max_seconds: 2 } } }] });
  await send(queue, 3);
  await go('/');
  await row(/^Failing invoices \/ accounting .*410: <b>Retired<\/b>; use \/v2/);
  await role('link', 'View target: invoices accounting').click();
  await shows(/^Last error.*410.*Last response<b>Retired/);
  await shows('2From this delivery policy');
  await accessible();
  await click('Edit limits');
  await role('textbox', 'Maximum in flight').fill('8');
  await confirm('Save changes');
  await shows('8From this delivery policy');
  await click('Edit');
  await role('textbox', 'URL').fill(`${origin}/v2`);
  await confirm('Save changes');
  await shows('Delivered3');
  await page.getByText('Last response').waitFor({ state: 'detached' });
});

test('a plain SQS queue is paused from its header, and has no tab of groups', async () => {
  const { id: queue } = await w.api<{ id: string }>('/sqs-queues', { name: 'plain' });
  await go(`/queues/${queue}`);
  await click('Actions');
  await role('menuitem', 'Pause').click();
  await shows('Delivery to');
  expect((await groupsOf(queue))[0]?.delivery?.paused).toBe(true);
  expect(await role('tab', 'Consumer groups').count()).toBe(0);
  await click('Actions');
  await role('menuitem', 'Manage consumer groups').click();
  await row(/^sqs Healthy Paused /);
});

test('a group is paused and throttled beside its backlog', async () => {
  const { queue, group } = await w.queueWithGroup('payments');
  const receive = async () => (await w.api<unknown[]>(`/queues/${queue}/groups/${group}/messages?max_msgs=10&time_wait=1&ack_wait=600`)).length;
  await send(queue, 10);
  await go(`/queues/${queue}?tab=groups`);
  await act('readers', 'Pause');
  await row(/^readers Paused 10 /);
  expect(await receive()).toBe(0);

  await role('link', 'readers').click();
  await click('Edit limits');
  await page.getByLabel('Rate limit (messages/s)').fill('0');
  await shows('Enter a number from 0.001', dialog());
  await page.getByLabel('Rate limit (messages/s)').fill('0.5');
  await role('textbox', 'Maximum in flight').fill('1');
  await page.getByLabel('First retry delay (s)').fill('5');
  await confirm('Save changes');
  await shows(/Delivery is paused.*0\.5\/s.*5\ss to 10\smin/);
  await click('Resume');
  await role('button', 'Pause').waitFor();
  expect((await groupsOf(queue))[0]?.delivery).toEqual({ paused: false, rate: 0.5, max_in_flight: 1, retry: { min_seconds: 5, max_seconds: 600 } });
  await until('one delivery', async () => (await receive()) === 1);
  await until('the throttled state', async () => (await receive()) === 0 && page.getByText('Throttled').first().isVisible());
  await accessible();
  await go('/audit');
  await row(/payments \/ readers delivery.paused: false → true .*operator/);
});

test('the history tells filtered and skipped messages from acknowledged ones', async () => {
  const { queue, group } = await w.queueWithGroup('histories');
  await w.api(`/queues/${queue}/groups`, { groups: [{ name: 'picky', filter: 'attributes.region == "eu"' }] });
  await send(queue, 1, { region: 'us' });
  const picky = (await groupsOf(queue)).find((g) => g.name === 'picky')!;
  await until('the filter has run', async () => {
    await w.api(`/queues/${queue}/groups/${picky.id}/messages?time_wait=1`);
    const { groups } = await w.api<GroupList>(`/queues/${queue}/groups?include_outcomes=true`);
    return groups.some((g) => g.outcomes?.filtered === 1);
  });
  await w.api(`/queues/${queue}/groups/${group}/messages/1/skip`, undefined, 'POST');
  await go(`/queues/${queue}/messages/1`);
  await role('tab', 'History').click();
  await row(/^picky Filtered out .*region/);
  await row(/^readers Skipped$/);
});

test('the session warning appears only while the service confirms it', async () => {
  const visitor = await w.open();
  onTestFinished(visitor.close);
  const warning = visitor.page.getByText(/Your session expires/);
  let shortAnswers = 1;
  let answers = 0;
  await visitor.page.route('**/console/session', async (route) => {
    const response = await route.fetch();
    const session = (await response.json()) as object;
    await route.fulfill({ response, json: shortAnswers-- > 0 ? { ...session, expires_at: new Date(Date.now() + 100_000).toISOString() } : session });
    answers++;
  });
  await visitor.go('/settings');
  await until('a second request', () => answers >= 2);
  await settled(visitor.page);
  expect(await warning.count()).toBe(0);

  shortAnswers = Infinity;
  await visitor.page.reload();
  await warning.waitFor();
  shortAnswers = 0;
  await warning.waitFor({ state: 'detached' });
});

test('the audit trail shows changes by name, marks dry runs, and folds counts', async () => {
  const { queue } = await w.queueWithGroup('audited');
  await w.api(`/queues/${queue}/purge`, { source: 'queue', dry_run: true });
  await go('/audit');
  await choose(/^Queue or topic/, 'audited');
  await until('three changes', async () => (await page.locator('tbody th').count()) === 3);
  for (const name of [/Dry run purgeQueue audited/, /Consumer groups created audited \/ readers/, /Queue created audited/]) await row(name);

  // The service writes counts once a minute.
  const counts = Array.from({ length: 40 }, (_, i) => ({ action: `operation${i}`, calls: 5 }));
  await page.route(/\/audit\?.*kind=use/, (route) => route.fulfill({ json: { records: [{ sequence: 1, time: new Date().toISOString(), kind: 'use', counts }] } }), { times: 1 });
  await choose(/^Show Changes/, 'Usage counts');
  expect((await page.locator('tr', { hasText: '200 calls' }).boundingBox())?.height).toBeLessThan(80);
});

test('a tenant sees the storage quota, and an operator sees usage beside quotas and gets a first key', async () => {
  const tenant = await w.open({ user: 'viewer' });
  onTestFinished(tenant.close);
  await tenant.go('/usage');
  await shows(/^Stored bytes.*\d.*B of \d.*iB$/, tenant.page);

  await go('/admin/projects');
  await click('Create project');
  await role('textbox', 'Name').fill('shop');
  await role('textbox', 'Queues').fill('5000');
  await role('textbox', 'Stored GiB').fill('0.01');
  // The first response is lost, and the retry must yield the same project with its key.
  const lose = async (route: Route) => {
    await route.fetch();
    await route.abort();
  };
  await page.route('**/admin/v1/projects', lose, { times: 1 });
  await Promise.all([page.waitForEvent('requestfailed', (request) => request.method() === 'POST'), click('Create', dialog())]);
  await click('Create', dialog());
  const environment = await page.locator('pre[aria-label=Environment]').textContent();
  await shell(`PATH=${dirname(binary)}:$PATH\n${environment}\ndms queue create first`, {});
  await page.reload();
  await row(/^shop .* 1 of 5,000 /);
  expect(await page.getByRole('row', { name: /^shop / }).count()).toBe(1);

  await click('Create project');
  await role('textbox', 'Name').fill('shop');
  await shows(/^Another project has this name/, dialog());
  await confirm('Cancel');
});

test('a frozen project says so instead of a lost connection, and recovers by itself', async () => {
  const operate = (action: string) => page.evaluate(async (path) => (await fetch(path, { method: 'POST' })).status, `/admin/v1/projects/${w.env.DMS_PROJECT_ID}/${action}`);
  const notice = page.getByText('This project is frozen');
  await go('/');
  await settled(page);
  onTestFinished(async () => void (await operate('unfreeze')));
  expect(await operate('freeze')).toBe(200);
  await notice.waitFor();
  expect(await page.getByText('The connection to the service was lost').count()).toBe(0);
  await go('/admin/projects');
  await row(/^demo .*Frozen/);
  await go('/queues');
  await shows('Unavailable while the project is frozen');
  expect(await operate('unfreeze')).toBe(200);
  await notice.waitFor({ state: 'detached' });
  await role('link', 'audited').waitFor();
});

test('the snippets of Connect send and receive with only an access key', async () => {
  const { queue, group } = await w.queueWithGroup('connected');
  const key = await w.api<{ id: string; secret: string }>('/access-keys', { roles: ['producer', 'consumer'] });
  await go(`/queues/${queue}`);
  await click('Connect');
  const snippet = async (name: string) => {
    await role('tab', name).click();
    return (await page.locator(`pre[aria-label=${name}]`).textContent()) ?? '';
  };
  const environment = (await snippet('Environment')).replace('YOUR_ACCESS_KEY_ID', key.id).replace('YOUR_SECRET_ACCESS_KEY', key.secret);
  const run = (code: string) => shell(`PATH=${dirname(binary)}:$PATH\n${environment}\n${code}`, {});
  expect(await role('tab', 'boto3').count()).toBe(0); // it would receive through another group, and leave this one stuck
  expect(await run(`python3 - <<'END'\n${await snippet('Python')}END`)).toBe('hello\n');
  expect(await run(await snippet('dms'))).toContain('hello');
  expect(await run(await snippet('curl'))).toContain('"handler"');
  await go(`/queues/${queue}/groups/${group}`);
  await shows(/^curl\//, role('table', 'Consumers'));
});

/** clipped lists the elements that scroll sideways or reach beyond the window. Tab bars and filter chips scroll by design. */
function clipped(): string[] {
  const all = [...document.querySelectorAll<HTMLElement>('main *, .panel *')].filter((e) => !e.closest('[role=tablist], .causes, .quiet') && !e.querySelector(':scope > [role=tablist]'));
  const scrolls = (e: HTMLElement) => /auto|scroll/.test(getComputedStyle(e).overflowX) && e.scrollWidth > e.clientWidth + 1;
  const overflows = (e: HTMLElement) => e.matches('.segments, .records, html') && e.scrollWidth > e.clientWidth + 1;
  return [document.documentElement, ...all].filter((e) => scrolls(e) || overflows(e)).map((e) => `${e.scrollWidth} px in ${e.clientWidth}: ${e.textContent.slice(0, 60)}`);
}

test('an import lists what is not in the file, and prunes on a phone after two confirmations', async () => {
  const old = 'orders-of-the-european-web-shop-before-the-rename';
  await w.api('/definitions', { owner: 'shop', queues: [{ name: old }, { name: 'shop', tags: { team: 'web' } }] });
  await send(await idOf(old), 2);
  onTestFinished(() => page.setViewportSize({ width: 1440, height: 900 }));
  await page.setViewportSize({ width: 390, height: 900 });
  await go('/queues');
  await click('More');
  await role('menuitem', 'Import definitions…').click();
  const choose = (text: string) => dialog().locator('input[type=file]').setInputFiles({ name: 'd.yaml', mimeType: 'application/yaml', buffer: Buffer.from(text) });
  await choose('{variables: [HOME], queues: [shop]}');
  await shows('only "dms apply" reads variables', dialog());
  await choose('{owner: shop, queues: [shop]}');
  await shows('Can lose 2 messages', dialog());
  await role('checkbox', 'Prune: delete 1 object and reset 1 field').click();
  const loss = role('checkbox', /^Permanently delete the messages of 1 object/);
  await loss.waitFor();
  expect(await role('button', 'Import', dialog()).isDisabled()).toBe(true);
  await accessible();
  await loss.check();
  await confirm('Import');
  expect((await w.api<QueueList>('/queues')).queues.map((q) => q.name)).not.toContain(old);
});

test('nothing is clipped at 1440 or 390 pixels, and settings have one label', async () => {
  const { queue, group } = await furnish(w, 'orders-of-the-european-web-shop');
  const filter = 'attributes.region == "eu" && body.customer.tier in ["gold", "platinum"]';
  const target = await w.queueWithGroup('orders-of-important-customers');
  await w.api(`/queues/${queue}/groups`, { groups: [{ name: 'important-customers-in-europe', filter, target: { queue_id: target.queue }, delivery: { rate: 50, max_in_flight: 20, retry: {} } }] });
  const subscriptions = [{ queue: 'orders-of-important-customers', attributes: { FilterPolicy: '{"event_type":["order_placed","order_cancelled"],"region":[{"prefix":"eu-"}]}' } }];
  await w.api('/definitions', { topics: [{ name: 'wide', subscriptions }] });
  const topic = await idOf('topic:wide');
  const routes = [
    ...['monitoring', 'groups', 'dead', 'messages&at=2'].map((tab) => `/queues/${queue}?tab=${tab}`), `/queues/${queue}/groups/${group}`, '/topics', `/queues/${topic}`,
    '/', '/queues', '/dead-letters', '/alarms', '/access-keys', '/usage', '/audit', '/admin/health', '/admin/cluster', '/admin/projects', '/settings',
  ];
  const found: string[] = [];
  onTestFinished(() => page.setViewportSize({ width: 1440, height: 900 }));
  await go('/settings');
  for (const width of [1440, 390]) {
    await page.setViewportSize({ width, height: 900 });
    for (const route of routes) {
      await visit(page, route);
      if (route.endsWith('at=2')) {
        await role('tab', 'History').click();
        await role('button', 'Skip…').first().waitFor();
      }
      // Charts and tables adapt to their width a few frames after they appear.
      await until(`${route} at ${width} px`, async () => {
        const elements = await page.evaluate(clipped);
        return elements.length === 0 || elements;
      }, 5000).catch((err: unknown) => found.push(String(err)));
    }
  }
  expect(found).toEqual([]);
  expect(await page.getByText('Time zone', { exact: true }).filter({ visible: true }).count()).toBe(1);
});
