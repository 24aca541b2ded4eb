import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { notes, readDocument, sample, shape, typeName } from './openapi';

const yaml = readFileSync(new URL('../../../../openapi.yaml', import.meta.url), 'utf8');
const document = readDocument(yaml);
const find = (id: string) => document.operations.find((o) => o.id === id)!;

test('every operation of the document is found, with its words', () => {
  const found = document.operations;
  expect(found.length).toBe(yaml.match(/^ {6}operationId: /gm)!.length);
  for (const o of found) expect(o.id && o.summary && o.tag && o.answers.length > 0, o.id).toBeTruthy();
  expect(find('createQueue')).toMatchObject({ method: 'POST', path: '/v2/{project_id}/queues', summary: 'Create a queue', tag: 'queues' });
});

test('parameters, bodies and answers are there, whatever they refer to', () => {
  for (const o of document.operations) {
    for (const p of o.parameters) expect(p.name && p.in && typeName(p.schema, document), o.id).toBeTruthy();
    for (const s of [o.body, ...o.answers.map((a) => a.schema)]) if (s) expect(shape(s, document).length, o.id).toBeGreaterThan(1);
  }
  expect(find('showMetrics').parameters.map((p) => p.name)).toEqual(['project_id', 'metric', 'queue', 'queues', 'group', 'from', 'to', 'step']);
  expect(shape(find('createAlarm').body!, document)).toMatch(/\n {2}"threshold": number\n/);
  expect(notes(document.resolve(find('createAlarm').body!).properties!.for_seconds, document)).toBe('0…86400; default 0');
});

test('a body to begin with has what must be there', () => {
  expect(sample(find('createAlarm').body!, document)).toEqual({ name: 'string', metric: 'string', comparison: '>', threshold: 1 });
});

test('what takes messages or never ends is not to be tried', () => {
  const harmless = document.operations.filter((o) => o.harmless).map((o) => o.id);
  expect(harmless).toContain('listQueues');
  for (const id of ['consumeMessages', 'consumeDeadLetters', 'createQueue', document.operations.find((o) => o.path.endsWith('/events'))!.id]) expect(harmless).not.toContain(id);
});
