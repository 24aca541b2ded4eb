// An operator finds the project, queue and cause of an incident, and limits a project that floods.
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { Project, QueueList, QuotaList } from '../src/api/types';
import { screen, usable, type Screen } from './screen';
import { create, groupsOf, send, take } from './situations';
import { api, world, type Visitor, type World } from './world.mjs';

let w: World;
let s: Screen;
let go: Visitor['go'];
/** The second project of "dms dev". */
let other: Pick<World, 'api' | 'env'>;
let name: string;

beforeAll(async () => {
  w = await world(['--sample-every', '1s']);
  const env = { ...w.env, DMS_PROJECT_ID: w.env.DMS_PROJECT2_ID!, DMS_TOKEN: w.env.DMS_TOKEN2! };
  other = { env, api: api(env) };
  await other.api('/queues');
  await w.api('/queues');
  const visitor = await w.open({ user: 'operator', width: 1440 });
  [s, go] = [screen(visitor.page), visitor.go];
  await go('/settings');
  name = (await projectOf(env.DMS_PROJECT_ID)).name;
});

afterAll(() => w?.stop());

const projectOf = (id: string) => s.page.evaluate(async (path) => (await (await fetch(path)).json()) as Project, `/admin/v1/projects/${id}`);
const column = (table: string) => () => s.role('table', table).or(s.role('grid', table)).locator('tbody th').allTextContents();
const eventually = <T>(read: () => Promise<T>) => expect.poll(read, { timeout: 60_000 });
const firstProject = async () => (await column('Projects')())[0];

test('the open page gains the problems of all projects, worst first, and shows none of their data', async () => {
  await go('/');
  await s.role('link', 'Service health').click();
  await s.shows('No issues');

  const own = await w.queueWithGroup('invoices', { redrive_policy: 'enable', max_consume_count: 1 });
  await send(w, own.queue, 1);
  await take(w, own.queue, own.group, 1, { status: 'fail', reason: 'confidential reason' });
  const stuck = await create(other, '/queues', { name: 'payments' });
  await other.api(`/queues/${stuck}/groups`, { groups: [{ name: 'ledger' }] });
  await send(other, stuck, 38, { body: 'confidential body' });
  await s.role('row', new RegExp(`^${name} payments / ledger Stuck No consumer is receiving 38 `)).waitFor();
  await s.role('row', /^demo invoices \/ readers Dead letters 1 failed message /).waitFor();
  await s.role('heading', 'Needs attention (2)').waitFor();
  expect(await column('Needs attention')()).toEqual([name, 'demo']);
  expect(await s.page.locator('main').textContent()).not.toContain('confidential');
  await usable(s.page, 'service-health');

  await go('/');
  await s.shows('1 problem needs attention in 1 other project.');
  await usable(s.page, 'operator-overview');
  await s.role('link', 'View all problems').click();
  await s.role('searchbox', 'Find a project, queue or problem').fill('stuck payments');
  await eventually(column('Needs attention')).toEqual([name]);

  await go('/admin/projects');
  await s.shows(`Account ${(await projectOf(other.env.DMS_PROJECT_ID!)).account}`);
  await s.click('State');
  await eventually(firstProject).toMatch(new RegExp(`^${name}`));
  await usable(s.page, 'projects');
  await s.click('State');
  await eventually(firstProject).toMatch(/^demo/);
  await s.role('link', '1 problem', s.role('row', new RegExp(`^${name} `))).click();
  await eventually(column('Needs attention')).toEqual([name]);

  await take(other, stuck, (await groupsOf(other, stuck))[0]!.id, 38, { status: 'success' });
  await s.role('heading', 'Needs attention (1)').waitFor();
});

test('a page that cannot be refreshed does not say "No issues"', async () => {
  for (const { id } of (await w.api<{ queues: { id: string }[] }>('/queues')).queues) await w.api(`/queues/${id}`, undefined, 'DELETE');
  await go('/admin/health');
  await s.shows('No issues');
  onTestFinished(w.gate.open);
  w.gate.shut();
  await s.page.getByText('No issues').waitFor({ state: 'detached' });
});

test('a target whose queue was deleted is named as the cause', async () => {
  await other.api('/definitions', { queues: [{ name: 'doomed' }], topics: [{ name: 'events', subscriptions: [{ queue: 'doomed' }] }] });
  const { queues } = await other.api<QueueList>('/queues');
  const idOf = (wanted: string) => queues.find((q) => q.name === wanted)!.id;
  await other.api(`/queues/${idOf('doomed')}`, undefined, 'DELETE');
  await send(other, idOf('topic:events'), 3);
  await go('/admin/health');
  await s.role('row', /events \/ to doomed .*The target queue does not exist/).waitFor();
});

test('a tenant cannot open the page', async () => {
  const tenant = await w.open({ user: 'viewer' });
  onTestFinished(tenant.close);
  await tenant.go('/admin/health');
  await screen(tenant.page).shows('Access denied');
  expect(await tenant.page.getByRole('link', { name: 'Service health' }).count()).toBe(0);
});

test('a flooding project is found and limited, and sees its quota and rejections', async () => {
  const queue = await create(w, '/queues', { name: 'firehose' });
  const flood = setInterval(() => void send(w, queue, 1).catch(() => undefined), 40);
  onTestFinished(() => clearInterval(flood));
  await go('/admin/health');
  await eventually(async () => (await column('Busiest projects')())[0]).toBe('demo');
  await s.role('row', /^demo firehose /).waitFor();
  await s.click('Edit quotas: demo');
  await s.fill('Sent KiB per second', '0.5');
  await s.shows('Enter a number from 1 to');
  await s.fill('Sent KiB per second', '64');
  await s.fill('Send requests per second', '2');
  await usable(s.page, 'rate-quotas');
  await s.confirm('Save changes');
  const rates = async () => (await w.api<QuotaList>('/quotas?include_rates=true')).quotas.rates;
  await eventually(rates).toMatchObject({ requests_per_second: 2, bytes_per_second: 64 << 10 });
  await s.role('row', /^demo .*Rejecting Requests exceed the project’s rate quota /).waitFor();
  await usable(s.page, 'service-health-flood');

  const visitor = await w.open({ user: 'viewer', width: 1440 });
  onTestFinished(visitor.close);
  const tenant = screen(visitor.page);
  await visitor.go('/');
  await tenant.role('link', /^Usage: Rate quota: [\d,]+ requests were rejected/).click();
  await tenant.shows(/^Send requests per second[\d.]+ of 2$/);
  await tenant.shows(/^Sent bytes per second.* of 64\sKiB$/);
  await tenant.shows(/^Of these, for a rate quota\s*[1-9]/);
  await usable(tenant.page, 'usage');

  await go('/admin/projects?sort=rejections');
  await eventually(firstProject).toMatch(/^demo/);
  await s.shows(/^sends: [\d.]+ of 2$/);
  await s.click('Edit demo');
  await s.fill('Send requests per second', '');
  await s.confirm('Save changes');
  await eventually(rates).toMatchObject({ requests_per_second: 0, bytes_per_second: 64 << 10 });
});
