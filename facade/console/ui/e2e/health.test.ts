// The API, "dms status" and the console agree on the health of a group in each situation.
import { execFile } from 'node:child_process';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import type { Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { GroupList, GroupStatus, HealthReport, QueueList } from '../src/api/types';
import { binary, visit, world, type World } from './world.mjs';

let w: World;
let page: Page;
let url: string;

const endpoint = createServer((request, response) => {
  request.resume();
  response.writeHead(request.url === '/gone' ? 410 : 200).end(request.url === '/gone' ? 'API v1 was retired' : '');
});

beforeAll(async () => {
  await new Promise<void>((listening) => endpoint.listen(0, '127.0.0.1', listening));
  url = `http://127.0.0.1:${(endpoint.address() as AddressInfo).port}`;
  w = await world(['--sample-every', '1s']);
  const visitor = await w.open({ width: 1440 });
  page = visitor.page;
  await visitor.go('/');
});

afterAll(async () => {
  await w?.stop();
  endpoint.close();
});

const dataDirectory = () => dirname(w.env.DMS_TOKEN_FILE!);
const dms = async (...args: string[]) => (await promisify(execFile)(binary, args, { env: { ...w.env, HOME: dataDirectory() } })).stdout;

interface Group {
  queueName: string;
  queue: string;
  id: string;
}

const pathOf = (g: Group) => `/queues/${g.queue}/groups/${g.id}`;
const send = (g: Group, count = 1, fields = {}) => w.api(`/queues/${g.queue}/messages`, { messages: Array.from({ length: count }, () => ({ body: 'hello', ...fields })) });
const webhook = (path: string, fields = {}) => ({ target: { url: url + path, secret: 'a secret for this test', ...fields } });

/** find returns the only group of a queue. */
async function find(queueName: string): Promise<Group> {
  const queue = (await w.api<QueueList>('/queues')).queues.find((q) => q.name === queueName)!.id;
  return { queueName, queue, id: (await w.api<GroupList>(`/queues/${queue}/groups`)).groups[0]!.id };
}

/** create creates a queue with the group "g", and sends it messages. */
async function create(queueName: string, messages: number, group = {}, settings = {}): Promise<Group> {
  const queue = (await w.api<{ id: string }>('/queues', { name: queueName, ...settings })).id;
  await w.api(`/queues/${queue}/groups`, { groups: [{ name: 'g', ...group }] });
  const g = await find(queueName);
  if (messages > 0) await send(g, messages);
  return g;
}

async function createSQS(name: string, attributes = {}): Promise<Group> {
  await w.api('/sqs-queues', { name, attributes });
  const g = await find(name);
  await send(g);
  return g;
}

async function subscribe(topic: string, ...flags: string[]): Promise<Group> {
  await dms('topic', 'create', topic);
  await dms('topic', 'subscribe', topic, ...flags);
  return find(`topic:${topic}`);
}

/** receive takes one message for an hour, and settles it if a status is given. */
async function receive(g: Group, status?: 'success' | 'fail'): Promise<Group> {
  const [message] = await w.api<{ handler: string }[]>(`${pathOf(g)}/messages?max_msgs=1&time_wait=60&ack_wait=3600`);
  if (status) await w.api(`${pathOf(g)}/ack`, { message: [{ handler: message!.handler, status }] });
  return g;
}

const repeating = new Map<string, () => Promise<void>>();

/** repeat keeps a situation alive until its group has been checked. */
function repeat(g: Group, step: () => Promise<unknown>): Group {
  let stopped = false;
  const loop = (async () => {
    while (!stopped) await Promise.all([step(), new Promise((next) => setTimeout(next, 500))]);
  })();
  repeating.set(g.id, () => ((stopped = true), loop));
  return g;
}

interface Situation {
  name: string;
  arrange: (queueName: string) => Promise<Group>;
  health: GroupStatus['health'];
  reason: GroupStatus['health_reason'];
  word: string;
  /** The released field, which describes only the backlog. */
  state: GroupStatus['state'];
  /** The situation takes the whole project, so it comes after the others. */
  alone?: true;
}

const situations: Situation[] = [
  {
    name: 'a target of a held project, also after "dms group resume"', health: 'held', reason: 'project_held', word: 'Held', state: 'healthy', alone: true,
    arrange: async (name) => {
      const backup = join(dataDirectory(), 'backup');
      const service = ['--url', w.env.DMS_ENDPOINT!, '--keys', join(dataDirectory(), 'keys'), '--project', w.env.DMS_PROJECT_NAME!];
      for (const q of (await w.api<QueueList>('/queues')).queues) await w.api(`/queues/${q.id}`, undefined, 'DELETE');
      const g = await create(name, 0, { ...webhook('/'), delivery: { paused: true } });
      await dms('backup', '--to', backup, ...service);
      await w.api(`/queues/${g.queue}`, undefined, 'DELETE');
      await dms('restore', '--hold', '--from', backup, ...service);
      await expect.poll(() => dms('group', 'resume', name, 'g'), patience).toBe('');
      return g;
    },
  },
  {
    name: 'a slow consumer', health: 'falling_behind', reason: 'backlog_growing', word: 'Falling behind', state: 'falling_behind',
    arrange: async (name) => {
      const g = await create(name, 0);
      return repeat(g, () => send(g, 10).then(() => receive(g, 'success')));
    },
  },
  { name: 'no messages', health: 'healthy', reason: 'none', word: 'Healthy', state: 'healthy', arrange: (name) => create(name, 0) },
  { name: 'a long job', health: 'healthy', reason: 'none', word: 'Healthy', state: 'healthy', arrange: async (name) => receive(await create(name, 1)) },
  {
    name: 'a limit that holds messages back', health: 'healthy', reason: 'throttled', word: 'Healthy', state: 'healthy',
    arrange: async (name) => receive(await create(name, 2, { delivery: { max_in_flight: 1 } })),
  },
  { name: 'a pause without a backlog', health: 'healthy', reason: 'paused', word: 'Healthy', state: 'healthy', arrange: (name) => create(name, 0, { delivery: { paused: true } }) },
  { name: 'a pause with a backlog', health: 'paused', reason: 'paused', word: 'Paused', state: 'healthy', arrange: (name) => create(name, 5, { delivery: { paused: true } }) },
  { name: 'a paused target with a backlog', health: 'paused', reason: 'paused', word: 'Paused', state: 'healthy', arrange: (name) => create(name, 5, { ...webhook('/'), delivery: { paused: true } }) },
  {
    name: 'a paused target, after "dms group resume"', health: 'healthy', reason: 'none', word: 'Healthy', state: 'healthy',
    arrange: async (name) => {
      const g = await create(name, 5, { ...webhook('/'), delivery: { paused: true } });
      await dms('group', 'resume', name, 'g');
      return g;
    },
  },
  {
    name: 'an unconfirmed subscription', health: 'unconfirmed', reason: 'not_confirmed', word: 'Unconfirmed', state: 'healthy',
    arrange: (name) => subscribe(name, '--sns', '--url', `${url}/`),
  },
  {
    name: 'a webhook whose requests all fail', health: 'failing', reason: 'target_failing', word: 'Failing', state: 'stuck',
    arrange: (name) => create(name, 3, { ...webhook('/gone', { max_attempts: 1000 }), delivery: { retry: { max_seconds: 1 } } }),
  },
  {
    name: 'a failing webhook between two retries', health: 'failing', reason: 'target_failing', word: 'Failing', state: 'healthy',
    arrange: (name) => create(name, 1, { ...webhook('/gone'), delivery: { retry: { min_seconds: 3600 } } }),
  },
  {
    name: 'a webhook without its secret', health: 'failing', reason: 'needs_secret', word: 'Failing', state: 'stuck',
    arrange: async (name) => {
      await w.api('/definitions', { queues: [{ name, groups: [{ name: 'g', target: { url: `${url}/` } }] }] });
      const g = await find(name);
      await send(g);
      return g;
    },
  },
  {
    name: 'a target queue that was deleted', health: 'failing', reason: 'target_failing', word: 'Failing', state: 'dead_letters',
    arrange: async (name) => {
      const { queue } = await create(`${name}-deleted`, 0);
      const g = await create(name, 0, { target: { queue_id: queue } }, { redrive_policy: 'enable', max_consume_count: 1 });
      await w.api(`/queues/${queue}`, undefined, 'DELETE');
      return repeat(g, () => send(g));
    },
  },
  { name: 'no consumer', health: 'stuck', reason: 'no_consumer', word: 'Stuck', state: 'stuck', arrange: (name) => create(name, 1) },
  { name: 'a consumer that does not acknowledge', health: 'stuck', reason: 'not_acknowledging', word: 'Stuck', state: 'stuck', arrange: async (name) => receive(await create(name, 2)) },
  {
    name: 'a failed message that blocks its key', health: 'blocked', reason: 'failing_message', word: 'Blocked', state: 'blocked',
    arrange: async (name) => {
      const g = await create(name, 0, { delivery: { retry: { min_seconds: 3600 } } }, { queue_mode: 'FIFO' });
      await send(g, 2, { group_key: 'k' });
      return receive(g, 'fail');
    },
  },
  {
    name: 'dead letters', health: 'dead_letters', reason: 'has_dead_letters', word: 'Dead letters', state: 'dead_letters',
    arrange: async (name) => receive(await create(name, 1, {}, { redrive_policy: 'enable', max_consume_count: 1 }), 'fail'),
  },
  {
    name: 'a dead-letter queue with messages', health: 'dead_letters', reason: 'dead_letter_queue', word: 'Dead letters', state: 'dead_letters',
    arrange: async (name) => {
      const g = await createSQS(name);
      await w.api('/sqs-queues', { name: `${name}-source` });
      await subscribe(`${name}-topic`, '--queue', `${name}-source`, '--dead-letter-queue', name);
      return g;
    },
  },
  { name: 'an expired message', health: 'expiring', reason: 'none', word: 'Expiring', state: 'healthy', arrange: (name) => createSQS(name, { MessageRetentionPeriod: '60' }) },
  {
    name: 'a message near the end of its retention', health: 'expires_soon', reason: 'near_retention', word: 'Expires soon', state: 'healthy',
    arrange: async (name) => {
      const g = await receive(await createSQS(name));
      const sent = Date.now();
      // The retention grows with the message's age, and leaves it at least 15 seconds.
      return repeat(g, async () => {
        const age = (Date.now() - sent) / 1000;
        if (age > 75) await w.api(`/queues/${g.queue}/sqs-attributes`, { attributes: { MessageRetentionPeriod: String(Math.ceil(age * 1.2)) } }, 'PATCH');
      });
    },
  },
];

const patience = { timeout: 150_000, interval: 500 };
const queueNameOf = (s: Situation) => `case-${String(situations.indexOf(s)).padStart(2, '0')}`;

/** cellsOf returns the HEALTH and REASON of the first row that a table has for a queue. */
function cellsOf(table: string, queueName: string) {
  const [header = [], ...rows] = table.split('\n').map((line) => line.split(/ {2,}/));
  const row = rows.find((cells) => cells[0] === queueName);
  return row && { health: row[header.indexOf('HEALTH')], reason: row[header.indexOf('REASON')]?.replace(/^\d+ (discarded|expired)$|^-$/, 'none') };
}

const wordsIn = async (part: Page | Locator) => (await part.locator('[data-health]').allInnerTexts()).map((word) => word.trim());

async function expectAgreement({ health, reason, word, state }: Situation, g: Group) {
  const needsAttention = health !== 'healthy';
  const fromAPI = async () => (await w.api<HealthReport>(`/health?queue_id=${g.queue}`)).groups[0];
  await expect.poll(fromAPI, patience).toMatchObject({ health, health_reason: reason, needs_attention: needsAttention, state });

  const isListed = needsAttention || (await fromAPI())!.available_messages > 0;
  await expect.poll(async () => cellsOf(await dms('status'), g.queueName), patience).toEqual(isListed ? { health, reason } : undefined);

  await visit(page, pathOf(g));
  await expect.poll(async () => (await wordsIn(page))[0], patience).toBe(word);
  await visit(page, '/');
  const overview = page.getByRole('table', { name: 'Needs attention' });
  const more = page.getByRole('button', { name: 'Load more' });
  const onOverview = async () => {
    await overview.waitFor();
    while (await more.isVisible()) await more.click();
    return wordsIn(overview.getByRole('row').filter({ hasText: `${g.queueName.replace('topic:', '')} / ` }));
  };
  await expect.poll(onOverview, patience).toEqual(needsAttention ? [word] : []);
  await repeating.get(g.id)?.();
}

describe('a group', () => {
  const independent = situations.filter((s) => !s.alone);
  const groups = new Map<Situation, Group>();
  beforeAll(async () => {
    for (const s of independent.toReversed()) groups.set(s, await s.arrange(queueNameOf(s))); // the last ones take the longest
  });
  afterAll(() => Promise.all([...repeating.values()].map((stop) => stop())));

  test.for(independent)('$name is $health', (s) => expectAgreement(s, groups.get(s)!));
});

test.for(situations.filter((s) => s.alone))('$name is $health', async (s) => expectAgreement(s, await s.arrange(queueNameOf(s))));
