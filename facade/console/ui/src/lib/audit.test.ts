import { expect, test } from 'vitest';
import type { AuditRecord } from '../api/types';
import { changesOf, queuesOf } from './audit';

const record = (object: AuditRecord['object']) => ({ object }) as AuditRecord;

test('a deleted topic keeps its name, and an older record gets the current one', () => {
  expect(queuesOf(record({ queue: 'a', names: { a: 'topic:events' } }), new Map())).toEqual(['events']);
  expect(queuesOf(record({ queues: ['a', 'b'] }), new Map([['a', 'orders']]))).toEqual(['orders', 'b']);
});

test('a change shows both values, and a secret neither', () => {
  const changes = [{ field: 'delivery.paused', from: 'false', to: 'true' }, { of: 'group hook', field: 'filter', to: 'false' }, { field: 'target.secret' }];
  expect(changesOf(record({ changes }))).toEqual(['delivery.paused: false → true', 'group hook: filter: false', 'target.secret']);
});
