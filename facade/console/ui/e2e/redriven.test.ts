// Dead letters have the numbers of their queue, and redriven messages are shown and counted like any other.
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Job } from '../src/api/types';
import { screen } from './screen';
import { until, world, type World } from './world.mjs';

let w: World;
beforeAll(async () => void (w = await world()));
afterAll(() => w?.stop());

test('a dead letter keeps its number, and is listed, opened and counted after its redrive', async () => {
  const { queue, group } = await w.queueWithGroup('numbered', { keep: 'until_consumed', redrive_policy: 'enable', max_consume_count: 1 });
  const path = `/queues/${queue}`;
  await w.api(`${path}/messages`, { messages: ['first', 'second', 'third'].map((body) => ({ body })) });
  await w.api(`${path}/groups/${group}/messages/1/skip`, {});
  for (const sequence of [3, 2]) await w.api(`${path}/groups/${group}/messages/${sequence}/dead-letter`, {});
  const { page, go, close } = await w.open({ width: 1440 });
  const s = screen(page);

  await go(`${path}?tab=dead`);
  await s.click('Dead letter 3');
  await s.role('heading', 'Dead letter 3').waitFor();
  expect(await page.locator('pre.body').textContent()).toContain('third');

  const job = await w.api<Job>(`${path}/redrive`, { group_id: group, target: 'group' });
  await until('the redrive', async () => (await w.api<Job>(`/jobs/${job.id}`)).state === 'done');
  await until('the removal of the originals', async () => (await w.api<{ produced_messages: number }>(path)).produced_messages === 0);
  await go(`${path}?tab=messages&at=2`);
  await s.role('heading', 'Message 2').waitFor();
  await s.role('button', 'Message 3').waitFor();
  expect(await page.locator('pre.body').textContent()).toContain('second');

  await go(`${path}?tab=settings`);
  await s.click('Delete…');
  await s.shows('0 stored messages, 2 redriven messages, 0 delayed messages, 0 dead letters');
  await close();
});
