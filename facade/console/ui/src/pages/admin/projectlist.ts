import type { Project } from '../../api/types';

/** Milliseconds between requests for the health and traffic of all projects. */
export const healthEvery = 5000;

/** A project that lacks a value comes after those with 0. */
const values = {
  health: (p: Project) => (p.health ? (p.health.rank ?? 0) : -1),
  requests: (p: Project) => p.traffic?.requests_per_second ?? -1,
  bytes: (p: Project) => p.traffic?.sent_bytes_per_second ?? -1,
  rejections: (p: Project) => p.traffic?.recently_rejected ?? -1,
};

export const orders = ['name', 'health', 'requests', 'bytes', 'rejections'] as const;
export type Order = (typeof orders)[number];

/** sortProjects sorts names from A to Z, and otherwise the worst or largest first. */
export function sortProjects(projects: Project[], by: Order, reversed: boolean): Project[] {
  const sorted = projects.toSorted((a, b) => (by === 'name' ? 0 : values[by](b) - values[by](a)) || a.name.localeCompare(b.name));
  return reversed ? sorted.toReversed() : sorted;
}
