import { expect, test } from 'vitest';
import { placeOf } from './nav';

test('a page belongs to the place that its path begins with', () => {
  const of = (path: string) => placeOf(path).path;
  expect(of('/')).toBe('/');
  expect(of('/queues')).toBe('/queues');
  expect(of('/queues/947e40a6/groups/g-1')).toBe('/queues');
  expect(of('/admin/cluster/node-1')).toBe('/admin/cluster');
  expect(of('/queues-of-others')).toBe('/');
});
