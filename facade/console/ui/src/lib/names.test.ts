import { expect, test } from 'vitest';
import { nameProblem, queueName, suggest } from './names';

test('a suggested name can be used', () => {
  for (const r of [0, 0.5, 0.9999999]) expect(suggest('queue', () => r)).toMatch(queueName);
});

test('names have 1 to 64 letters, digits, dashes and underscores', () => {
  expect(queueName.test('a'.repeat(64))).toBe(true);
  for (const bad of ['', 'a'.repeat(65), 'a b', 'é', 'a/b']) expect(queueName.test(bad)).toBe(false);
});

test('what is wrong with a name is said, with one that is possible', () => {
  expect(nameProblem('my-invoices_2', 64)).toBe(null);
  expect(nameProblem('', 64)).toEqual({ kind: 'empty' });
  expect(nameProblem('my invoices été!', 64)).toEqual({ kind: 'characters', characters: [' ', 'é', '!'], better: 'my-invoices-ete' });
  expect(nameProblem('a'.repeat(33), 32)).toEqual({ kind: 'long', length: 33 });
});
