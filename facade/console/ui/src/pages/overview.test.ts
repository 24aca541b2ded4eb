import { expect, test } from 'vitest';
import type { Health } from '../api/health';
import { concerns } from './overview';
import type { Row } from './queues';

const row = (id: string, groups: Record<string, Health>, alarms: Row['alarms'] = []) =>
  ({ queue: { id }, groups: Object.entries(groups).map(([group, health]) => ({ id: group, health, needs_attention: health === 'stuck' || health === 'dead_letters', available_messages: 0 })), shared: [] as Row['shared'], alarms }) as Row;

test('each group is listed once, worst first, with its alarms', () => {
  const list = concerns([
    row('q1', { a: 'healthy' }, [{ name: 'size', group: null }]),
    row('q2', { b: 'dead_letters', c: 'healthy', d: 'unknown' }, [{ name: 'late', group: 'c' }]),
    row('q3', { e: 'stuck' }, [{ name: 'late', group: 'e' }, { name: 'size', group: null }]),
  ]);
  expect(list.map((c) => [c.group?.id ?? c.queue.id, ...c.alarms])).toEqual([['e', 'late', 'size'], ['b'], ['c', 'late'], ['q1', 'size']]);
});

test("a subscription to another project's topic is listed under its queue", () => {
  const { groups: shared } = row('', { incoming: 'stuck', quiet: 'healthy' });
  expect(concerns([{ ...row('inbox', { own: 'healthy' }), shared }]).map((c) => [c.queue.id, c.group?.id])).toEqual([['inbox', 'incoming']]);
});
