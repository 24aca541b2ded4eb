import { expect, test } from 'vitest';
import { summarize } from './health';
import type { GroupStatus, HealthReport, Queue } from './types';

const hour = 3_600_000;

function summary(groups: Partial<GroupStatus>[], { fresh = true, expected = groups.length } = {}) {
  const report = {
    queues: [{ id: 'q', scheduled_messages: 120 }],
    groups: groups.map((g) => ({ queue_id: 'q', health: 'healthy', available_messages: 0, dead_letters: 0, oldest_message_at: null, ...g })),
  } as HealthReport;
  return summarize(report, fresh, hour)({ id: 'q', group_count: expected } as Queue);
}

test('a queue shows its worst group and all dead letters', () => {
  const queue = summary([{ id: 'a', health: 'dead_letters', available_messages: 900, dead_letters: 2 }, { id: 'b', health: 'stuck', dead_letters: 1 }]);
  expect(queue).toMatchObject({ health: 'stuck', dead: 3, groups: [{ id: 'b' }, { id: 'a' }] });
});

test('only a fresh and complete report is healthy', () => {
  expect(summary([{}]).health).toBe('healthy');
  expect(summary([{}], { fresh: false }).health).toBe('unknown');
  expect(summary([{}], { expected: 2 })).toMatchObject({ health: 'unknown', dead: null });
  expect(summary([{ health: 'stuck' }], { fresh: false }).health).toBe('stuck');
});

test('a queue without groups still counts its delayed messages', () => {
  expect(summary([])).toMatchObject({ health: 'idle', delayed: 120 });
});

test('the verdict is that of the service, whatever the other fields suggest', () => {
  const old = { oldest_message_at: new Date(0).toISOString(), state: 'stuck', delivery_state: 'paused' } as const;
  expect(summary([{ ...old, health: 'healthy', needs_attention: false }]).groups[0]).toMatchObject({ health: 'healthy', needs_attention: false });
  expect(summary([{}, { health: 'unconfirmed', needs_attention: true }]).health).toBe('unconfirmed');
});

test('the reports of newer nodes are understood', () => {
  expect(summary([{ health: 'new' as never, needs_attention: true }]).groups[0]).toMatchObject({ health: 'unknown', needs_attention: true });
});
