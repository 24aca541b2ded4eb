// One of three nodes is killed while the console consumes and redrives through it.
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Cluster, Job } from '../src/api/types';
import { cluster, type Nodes } from './cluster.mjs';
import { screen, usable } from './screen';
import { create, groupsOf, healthOf, send, take } from './situations';
import { api, launch, signInButton } from './world.mjs';

let nodes: Nodes;
let browser: Browser;

beforeAll(async () => {
  nodes = await cluster();
  browser = await launch();
});

afterAll(async () => {
  await browser?.close();
  await nodes?.stop();
});

const eventually = (read: () => Promise<unknown>) => expect.poll(read, { timeout: 120_000, interval: 250 });

test('held messages can be acknowledged, a redrive loses nothing, and the cluster page names the node', async () => {
  const w = { env: nodes.env, api: api(nodes.env) };
  const letters = 200;
  const queueWith = async (name: string, messages: number) => {
    const queue = await create(w, '/queues', { name, redrive_policy: 'enable', max_consume_count: 1 });
    await w.api(`/queues/${queue}/groups`, { groups: [{ name: 'readers' }] });
    await send(w, queue, messages);
    return queue;
  };
  const [consumed, redriven] = [await queueWith('consumed', 3), await queueWith('redriven', letters)];
  await take(w, redriven, (await groupsOf(w, redriven))[0]!.id, letters, { status: 'fail' });

  const context = await browser.newContext({ viewport: { width: 1440, height: 900 }, locale: 'en' });
  context.setDefaultTimeout(120_000);
  const [consumer, redrive] = [screen(await context.newPage()), screen(await context.newPage())];
  await consumer.page.goto(`${nodes.gate.url}/console/queues/${consumed}?tab=test`);
  await signInButton(consumer.page).click();
  await consumer.fill('Message count', '3');
  await consumer.click('Polling options');
  await consumer.fill('Visibility timeout (s)', '300');
  await consumer.click('Receive 3');
  const rows = (fate: string) => consumer.page.locator(`.taken > li[data-fate=${fate}]`);
  await eventually(() => rows('held').count()).toBe(3);

  await redrive.page.goto(`${nodes.gate.url}/console/queues/${redriven}?tab=dead`);
  await redrive.click('Redrive…');
  await redrive.fill('Rate limit (messages/s)', '10');
  await redrive.shows(`${letters} messages will be moved`);
  await redrive.confirm('Redrive');
  await redrive.shows(new RegExp(`^[1-9]\\d* moved, 0 skipped, 0 failed of ${letters}$`));
  const job = async () => (await w.api<{ jobs: Job[] }>('/jobs')).jobs[0];
  expect((await job())?.state).toBe('running');

  await nodes.kill(0); // the gate has sent every request to this node

  // An acknowledgement can fail during the failover. The message then stays held, and its button is the retry.
  await eventually(async () => {
    await rows('held').getByRole('button', { name: 'Acknowledge', exact: true }).first().click({ timeout: 1000 }).catch(() => undefined);
    return rows('acked').count();
  }).toBe(3);
  await eventually(() => healthOf(w, consumed)).toMatchObject([{ available_messages: 0, dead_letters: 0 }]);

  await redrive.shows('Redriven to the consumer group');
  const { state, moved, skipped, failed } = (await job())!;
  expect({ state, failed }).toEqual({ state: 'done', failed: 0 });
  await redrive.shows(`${moved} moved, ${skipped} skipped, 0 failed of ${letters}`);
  await eventually(() => healthOf(w, redriven)).toMatchObject([{ available_messages: letters, dead_letters: 0 }]);
  await redrive.shows(new RegExp(`^Backlog${letters}$`));
  await redrive.shows('No dead letters');

  await redrive.click('View cluster');
  const reported = (await (await fetch(`${nodes.gate.url}/admin/v1/cluster`, { headers: { 'X-Auth-Token': nodes.env.DMS_TOKEN! } })).json()) as Cluster;
  expect(reported).toMatchObject({ up: 2, size: 3, silent_members: ['n1'] });
  await redrive.shows('2 of 3 servers are up. The cluster cannot tolerate another failure.', redrive.page.locator('.verdict'));
  await redrive.shows(/^Servers up2 \/ 3$/);
  for (const name of [/^n1 Unreachable /, /^n2 Ready /, /^n3 Ready /]) await redrive.role('row', name).waitFor();
  await redrive.role('row', new RegExp(`^${reported.leader} Ready .*[Ll]eader`)).waitFor();
  await redrive.role('button', 'Remove… n1').waitFor();
  await usable(redrive.page, 'cluster-node-down');

  // The operator's report goes on with two nodes, under the notice about the cluster.
  await redrive.role('link', 'Service health').click();
  await redrive.role('row', /^shop redriven \/ readers Stuck No consumer is receiving /).waitFor();
  await redrive.shows('2 of 3 servers are up.');
  await usable(redrive.page, 'service-health-node-down');
});
