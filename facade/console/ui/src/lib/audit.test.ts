import { expect, test } from 'vitest';
import type { AuditRecord } from '../api/types';
import { changesOf, operationsFor, queuesOf } from './audit';

const record = (object: AuditRecord['object']) => ({ object }) as AuditRecord;

test('a deleted topic keeps its name, and an older record gets the current one', () => {
  expect(queuesOf(record({ queue: 'a', names: { a: 'topic:events' } }), String)).toEqual(['events']);
  expect(queuesOf(record({ queues: ['a', 'b'] }), (id) => (id === 'a' ? 'orders' : id))).toEqual(['orders', 'b']);
});

test('a change shows both values, and a secret neither', () => {
  const changes = [{ field: 'delivery.paused', from: 'false', to: 'true' }, { of: 'group hook', field: 'filter', to: 'false' }, { field: 'target.secret' }];
  expect(changesOf(record({ changes }))).toEqual(['delivery.paused: false → true', 'group hook: filter: false', 'target.secret']);
});

test('the scope of a key is written in words, also if it is truncated', () => {
  const changes = [{ field: 'roles', from: '["producer","consumer"]' }, { field: 'queues', to: '[{"queue_id":"a","permissions":["produce","observe"]},{"queue_id":"b","permi' }];
  expect(changesOf(record({ changes }), (id) => id.toUpperCase())).toEqual(['roles: producer, consumer → –', 'queues: A (produce, observe), …']);
});

test('a label finds its operations in every API', () => {
  const labels: [string, string][] = [['did.deleteQueue', 'Queue deleted'], ['did.createQueue', 'Queue created']];
  expect(['queue del', 'sendMessages', ''].map((text) => operationsFor(text, labels))).toEqual(['queue del,deleteQueue,DeleteQueue', 'sendMessages', '']);
});
