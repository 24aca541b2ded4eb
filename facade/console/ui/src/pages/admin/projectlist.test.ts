import { expect, test } from 'vitest';
import type { Project } from '../../api/types';
import { sortProjects, type Order } from './projectlist';

const projects = [
  { name: 'unsampled' },
  { name: 'Quiet', health: { health: 'healthy' }, traffic: { requests_per_second: 0, recently_rejected: 7 } },
  { name: 'busy', health: { rank: 2 }, traffic: { requests_per_second: 90, recently_rejected: 0 } },
  { name: 'stuck', health: { rank: 9 }, traffic: { requests_per_second: 3, recently_rejected: 0 } },
] as Project[];

const names = (by: Order, reversed = false) => sortProjects(projects, by, reversed).map((p) => p.name).join(' ');

test('projects are sorted by name, or the worst and largest first', () => {
  expect(names('name')).toBe('busy Quiet stuck unsampled');
  expect(names('health')).toBe('stuck busy Quiet unsampled');
  expect(names('requests')).toBe('busy stuck Quiet unsampled');
  expect(names('rejections')).toBe('Quiet busy stuck unsampled');
  expect(names('requests', true)).toBe('unsampled Quiet stuck busy');
});
