import { expect, test } from 'vitest';
import { summarize } from '../api/health';
import type { HealthReport, Queue } from '../api/types';
import { finder, rows, sorted, troubleFirst, usualTags } from './queues';

const queue = (name: string, more: Partial<Queue> = {}): Queue => ({ id: 'id-' + name, name, description: null, queue_mode: 'NORMAL', reservation: 4320, created: 0, eff_date: 0, max_msg_size_byte: 524288, produced_messages: 0, group_count: 1, ...more });
const unknown = summarize(undefined, false, 0);

test('what is not known sorts below zero', () => {
  const list = rows([queue('b'), queue('a'), queue('c')], summarize({ queues: [], groups: [{ queue_id: 'id-c', health: 'healthy', available_messages: 0 }] } as unknown as HealthReport, true, 0));
  expect(sorted(list, 'backlog', true).map((r) => r.queue.name)).toEqual(['c', 'b', 'a']);
  expect(sorted(list, 'name', false).map((r) => r.queue.name)).toEqual(['a', 'b', 'c']);
});

test('a filter wants all its words, in any order', () => {
  const [r] = rows([queue('orders-eu', { description: 'From the shop' })], unknown);
  expect(finder('Shop orders')(r!, 'fine', 'fifo')).toBe(true);
  expect(finder('fifo ')(r!, 'fine', 'fifo')).toBe(true);
  expect(finder('orders us')(r!, 'fine', 'standard')).toBe(false);
  expect([' /^orders-(eu|us)$/', '/^eu/', '/(/', '/'].map((wanted) => finder(wanted)(r!, 'fine', 'fifo'))).toEqual([true, false, false, false]);
});

test('ten thousand queues are filtered and sorted at once', () => {
  const many = rows(Array.from({ length: 10_000 }, (_, i) => queue('queue-' + i)), unknown);
  expect(sorted(many.filter((r) => finder('99')(r, '', '')), 'name', false).length).toBe(Array.from({ length: 10_000 }, (_, i) => String(i)).filter((n) => n.includes('99')).length);
});

test('a tag finds its queues, and the usual ones are offered first', () => {
  const list = rows([queue('a'), queue('b'), queue('c')], unknown, undefined, [], new Map([['id-a', ['env=prod', 'team=x']], ['id-b', ['env=prod']]]));
  expect(list.filter((r) => finder('ENV=prod')(r, '', '')).map((r) => r.queue.name)).toEqual(['a', 'b']);
  expect(usualTags(list)).toEqual([{ word: 'env=prod', n: 2 }, { word: 'team=x', n: 1 }]);
});

test('a queue has the rates of its worst group, and idle queues follow busy ones by name', () => {
  const group = (name: string, more: object) => ({ queue_id: 'id-' + name, health: 'healthy', available_messages: 0, in_per_second: 0, out_per_second: 0, ...more });
  const groups = [
    group('growing', { in_per_second: 1.6, out_per_second: 1.6 }), group('growing', { health: 'falling_behind', in_per_second: 1.6, out_per_second: 0.8 }),
    group('b', {}), group('a', {}), group('z', { in_per_second: 2, out_per_second: 2 }),
  ];
  const list = troubleFirst(rows(['b', 'a', 'z', 'growing'].map((name, created) => queue(name, { created })), summarize({ queues: [], groups } as unknown as HealthReport, true, 0)));
  expect(list.map((r) => [r.queue.name, r.sent, r.settled])).toEqual([['growing', 1.6, 0.8], ['z', 2, 2], ['a', 0, 0], ['b', 0, 0]]);
});
