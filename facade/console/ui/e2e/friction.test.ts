// Dialogs and lists say what they will do and what they have done, and accept what they show.
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { Alarm, Queue, QueueList } from '../src/api/types';
import { sqs } from './aws.mjs';
import { screen, usable, type Screen } from './screen';
import { brokenWebhook, create, healthOf, send, take, withDeadLetter } from './situations';
import { until, world, type Visitor, type World } from './world.mjs';

let w: World;
let s: Screen;
let go: Visitor['go'];

beforeAll(async () => {
  w = await world();
  const visitor = await w.open({ width: 1440 });
  [s, go] = [screen(visitor.page), visitor.go];
});

afterAll(() => w?.stop());

const describe = (id: string) => w.api<Queue>(`/queues/${id}?include_sqs=true`);
const names = async () => (await w.api<QueueList>('/queues')).queues.map((q) => q.name);

async function editAlarm(name: string) {
  await go('/alarms');
  await s.click(`Actions for ${name}`);
  await s.role('menuitem', 'Edit alarm').click();
}

test('an outdated plan is refreshed, and the result of its prune names the removals', async () => {
  const file = (queues: unknown[]) => ({ owner: 'shop', queues });
  await w.api('/definitions', file([{ name: 'kept', tags: { team: 'web' } }, 'old']));
  await w.api('/definitions', { owner: 'billing', queues: ['invoices', 'refunds'] });
  await go('/queues');
  await s.click('More');
  await s.role('menuitem', 'Import definitions…').click();
  await s.dialog.locator('input[type=file]').setInputFiles({ name: 'd.json', mimeType: 'application/json', buffer: Buffer.from(JSON.stringify(file(['kept']))) });
  await s.role('checkbox', 'Prune: delete 1 object and reset 1 field').click();
  await s.role('checkbox', /^Prune/).and(s.page.locator(':checked')).waitFor();
  await s.shows('2 objects of other owners are kept: billing', s.dialog);
  expect(await s.dialog.getByText('invoices').count()).toBe(0);
  await w.api('/definitions', file(['later']));
  await s.click('Import', s.dialog);
  await s.shows('has changed since the plan', s.dialog);
  await s.shows('Refresh the plan first.', s.dialog);
  expect(await names()).toEqual(expect.arrayContaining(['old', 'later']));

  await s.click('Refresh the plan');
  expect(await s.role('checkbox', 'Prune: delete 2 objects and reset 1 field').isChecked()).toBe(true);
  await s.confirm('Import');
  await s.shows(/^2 objects deleted: (later, old|old, later)$/);
  await s.shows(/^1 field reset: kept \(.*\)$/);
  expect((await names()).toSorted()).toEqual(['invoices', 'kept', 'refunds']);
});

test("an alarm's resolve threshold is shown, marked where it conflicts, and can be removed", async () => {
  const id = await create(w, '/alarms', { name: 'deep', metric: 'available_messages', comparison: '>', threshold: 100, resolve_threshold: 80, resolve_for_seconds: 30 });
  await editAlarm('deep');
  await s.fill('Threshold', '50');
  await s.shows('Enter at most the threshold of 50, or leave empty.');
  await usable(s.page, 'alarm-form');
  await s.fill('Resolve at', '40');
  await s.confirm('Save changes');
  expect(await w.api<Alarm>(`/alarms/${id}`)).toMatchObject({ threshold: 50, resolve_threshold: 40, resolve_for_seconds: 30 });

  await editAlarm('deep');
  await s.choose(/^Comparison/, '<');
  await s.shows('Enter at least the threshold of 50, or leave empty.');
  await s.fill('Resolve at', '');
  await s.fill('Resolve after (s)', '');
  await s.confirm('Save changes');
  expect(await w.api<Alarm>(`/alarms/${id}`)).toMatchObject({ comparison: '<', resolve_threshold: null, resolve_for_seconds: 0 });
});

test('a form says when it replaces a signing secret', async () => {
  const url = await brokenWebhook(204);
  await create(w, '/alarms', { name: 'signed', metric: 'available_messages', comparison: '>', threshold: 1000, webhooks: [{ url, secret: 'sixteen characters' }] });
  await editAlarm('signed');
  await s.fill(/^Webhook/, `${url}other`);
  await s.shows('The URL has changed, so this replaces the current secret.');
  await s.fill(/^Webhook/, url);
  await s.shows('Leave empty to keep the current secret.');
  expect(await s.dialog.getByText('replaces the current secret').count()).toBe(0);
  await s.click('Generate');
  await s.shows('This replaces the current secret.');
});

test("a redrive's card names its source and its destination", async () => {
  const { queue, group } = await w.queueWithGroup('failing', { redrive_policy: 'enable', max_consume_count: 1 });
  const parked = await create(w, '/queues', { name: 'parked' });
  await send(w, queue, 3);
  await take(w, queue, group, 3, { status: 'fail' });
  await until('the dead letters', async () => (await healthOf(w, queue))[0]?.dead_letters === 3);
  await go(`/queues/${queue}?tab=dead`);
  const destinations = { group: 'the consumer group readers', queue: 'failing, as new messages', other: 'parked' };
  for (const [i, [target, text]] of Object.entries(destinations).entries()) {
    await w.api(`/queues/${queue}/redrive`, { group_id: group, target, sequences: [i + 1], ...(target === 'other' && { queue_id: parked }) });
    await s.shows('From the dead letters of failing / readers, started', s.page.locator('.job', { hasText: `Redriven to ${text}` }));
  }

  const { dlq } = await withDeadLetter(w, 'mail');
  await go(`/queues/${dlq}`);
  await s.click('Redrive to source');
  await s.shows('1 message will be moved');
  await s.confirm('Redrive');
  await s.shows('From mail-dlq, started', s.page.locator('.job', { hasText: 'Redriven to the source queues' }));
  await usable(s.page, 'redrive-card');
});

test("the depth of a dead-letter queue is not given as one source's count", async () => {
  const { source, dlq } = await withDeadLetter(w, 'jobs');
  await sqs(w.env, 'SendMessage', { QueueUrl: (await describe(dlq)).sqs_url, MessageBody: 'from elsewhere' });
  await go(`/queues/${source}?tab=dead`);
  await s.role('heading', 'Dead letters (1)').waitFor();
  await expect.poll(() => s.role('link', 'jobs-dlq (2 from all sources)').count(), { timeout: 60_000 }).toBe(2);
});

test.each([
  ['en', { zone: 'local' }],
  ['fr', { zone: 'utc' }],
  ['en', { time: 'relative' }],
])('search accepts a time and a number as the table shows them: %s %j', async (locale, storage) => {
  const visitor = await w.open({ locale, storage, width: 1440 });
  onTestFinished(visitor.close);
  const { page, choose, shows } = screen(visitor.page);
  const [by, time, number, unreadable] = locale === 'en' ? [/^Search by/, 'Start time', 'Start number', 'Enter a time, for example'] : [/^Chercher par/, 'Heure de début', /^Numéro/, 'Saisissez une date, par exemple'];
  const queue = await create(w, '/queues', { name: `timed-${locale}-${Object.values(storage)[0]}` });
  for (const count of [1000, 2]) await send(w, queue, count);
  await visitor.go(`/queues/${queue}?tab=messages`);
  const first = page.locator('tbody tr').first();
  const [shownTime, shownNumber] = [await first.locator('time').textContent(), await first.locator('th').textContent()];
  const search = async (text: string) => {
    await page.getByRole('searchbox').fill(text);
    await page.keyboard.press('Enter');
  };
  await choose(by as RegExp, time);
  await search('soon');
  await shows(unreadable);
  const [response] = await Promise.all([page.waitForResponse(/from_time=/), search(shownTime!)]);
  expect(((await response.json()) as { messages: unknown[] }).messages.length).toBeGreaterThanOrEqual(2);
  await choose(by as RegExp, number);
  await search(shownNumber!);
  await shows(/^Messages\s*\(1\)$/);
});

test('the settings of a shared queue fit a phone, with long names and in both languages', async () => {
  const other = <T>(path: string, body?: unknown) => w.api<T>(path, body, undefined, w.env.DMS_PROJECT2_ID, w.env.DMS_TOKEN2);
  const name = 'orders_of_the_european_web_shop_with_returns_and_refunds';
  const { source } = await withDeadLetter(w, name);
  const topic = await other<Queue>('/topics', { name: `${name}_events` });
  const arn = (await other<Queue>(`/topics/${topic.id}`)).sqs_arn!;
  const [account, own] = [arn, (await describe(source)).sqs_arn!].map((text) => text.split(':')[4]!);
  await other(`/queues/${topic.id}/share`, { account: own, uses: ['subscribe'] });
  await w.api(`/queues/${source}/shared-topics/${encodeURIComponent(arn)}`, {}, 'PUT');
  const Statement = [{ Sid: 'AllowTheFulfilmentTeamOfTheEuropeanWebShopToSendOrders', Effect: 'Allow', Principal: { AWS: '999999999999' }, Action: 'sqs:SendMessage', Resource: (await describe(source)).sqs_arn }];
  await w.api(`/queues/${source}/sqs-attributes`, { attributes: { Policy: JSON.stringify({ Statement }) } }, 'PATCH');

  await go(`/queues/${source}?tab=settings`);
  await s.click('Share…');
  await s.fill('Account', account!);
  await s.dialog.getByText('Receive and delete messages').click();
  await s.confirm('Share');
  await s.shows(/sqs:ReceiveMessage.*sqs:SendMessage|sqs:SendMessage.*sqs:ReceiveMessage/, s.role('table', 'Shared with'));
  for (const locale of ['en', 'fr']) {
    const phone = await w.open({ locale, width: 390 });
    onTestFinished(phone.close);
    const { page, shows, click } = screen(phone.page);
    await phone.go(`/queues/${source}?tab=settings`);
    await shows(arn, page.locator('.records'));
    await shows(`${account}:${name}_events`, page.locator('.problem'));
    await page.getByPlaceholder(/^(You|Vous)$/).fill('999999999999');
    await click(/^(Test policy|Tester la stratégie)$/);
    await shows(/^(No statement|Aucune déclaration|Statement|La déclaration) /);
    await usable(page, `shared-settings-${locale}`);
  }
});
