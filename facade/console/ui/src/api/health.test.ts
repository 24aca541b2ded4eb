import { expect, test } from 'vitest';
import { summarize } from './health';
import type { GroupStatus, HealthReport, Queue } from './types';

const hour = 3_600_000;

function summary(groups: Partial<GroupStatus>[], { fresh = true, expected = groups.length } = {}) {
  const report = {
    queues: [{ id: 'q', scheduled_messages: 120 }],
    groups: groups.map((g) => ({ queue_id: 'q', state: 'healthy', available_messages: 0, dead_letters: 0, oldest_message_at: null, ...g })),
  } as HealthReport;
  return summarize(report, fresh, hour)({ id: 'q', reservation: 60, group_count: expected } as Queue);
}

test('a queue shows its worst group and all dead letters', () => {
  const queue = summary([{ id: 'a', state: 'dead_letters', available_messages: 900, dead_letters: 2 }, { id: 'b', state: 'stuck', dead_letters: 1 }]);
  expect(queue).toMatchObject({ health: 'stuck', dead: 3, groups: [{ id: 'b' }, { id: 'a' }] });
});

test('only a fresh and complete report is healthy', () => {
  expect(summary([{}]).health).toBe('healthy');
  expect(summary([{}], { fresh: false }).health).toBe('unknown');
  expect(summary([{}], { expected: 2 })).toMatchObject({ health: 'unknown', dead: null });
  expect(summary([{ state: 'stuck' }], { fresh: false }).health).toBe('stuck');
});

test('a queue without groups still counts its delayed messages', () => {
  expect(summary([])).toMatchObject({ health: 'idle', delayed: 120 });
});

test('a backlog near the end of its retention is flagged', () => {
  expect(summary([{ oldest_message_at: new Date(0.1 * hour).toISOString() }]).health).toBe('expires_soon');
  expect(summary([{ oldest_message_at: new Date(0.5 * hour).toISOString() }]).health).toBe('healthy');
});

test('lost messages and delivery states replace a healthy state', () => {
  const cases: [Partial<GroupStatus>, string][] = [
    [{ health: 'discarding' }, 'discarding'],
    [{ health: 'expiring', oldest_message_at: new Date(0).toISOString() }, 'expiring'],
    [{ health: 'healthy', delivery_state: 'paused' }, 'paused'],
    [{ health: 'healthy', delivery_state: 'throttled' }, 'throttled'],
    [{ health: 'dead_letters', delivery_state: 'paused' }, 'dead_letters'],
    [{ health: 'healthy', delivery_state: 'paused', oldest_message_at: new Date(0).toISOString() }, 'expires_soon'],
  ];
  for (const [group, health] of cases) expect(summary([{}, group]).health).toBe(health);
});
