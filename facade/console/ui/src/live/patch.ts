import type { QueryClient } from '@tanstack/react-query';
import type { GroupStatus, HealthReport } from '../api/types';

interface Update {
  /** Whether there is nothing but what has changed. */
  full?: boolean;
  changed: GroupStatus[];
  removed: string[];
}

function read(data: string): Update | null {
  try {
    const u = JSON.parse(data) as Partial<Update>;
    return Array.isArray(u.changed) && Array.isArray(u.removed) ? (u as Update) : null;
  } catch {
    return null;
  }
}

/** merge applies an event to a report, which may be limited to one queue. */
export function merge(report: HealthReport, u: Update, only?: string): HealthReport {
  const groups = new Map(report.groups.map((g) => [g.id, g]));
  for (const g of u.changed) if (!only || g.queue_id === only) groups.set(g.id, g);
  for (const id of u.removed) groups.delete(id);
  return { ...report, groups: [...groups.values()] };
}

type Told = Map<string, GroupStatus>;

const told = (project: string) => ['figures', project];

/** toldGroups are the groups of a project as far as events have told of them. */
export const toldGroups = (client: QueryClient, project: string): GroupStatus[] => [...(client.getQueryData<Told>(told(project))?.values() ?? [])];

/** overlay applies the events received so far to a response, which they may have overtaken. */
export function overlay(client: QueryClient, project: string, report: HealthReport, queue?: string): HealthReport {
  return merge(report, { changed: toldGroups(client, project), removed: [] }, queue);
}

/** patch takes an event about groups to heart. It says whether it could. */
export function patch(client: QueryClient, project: string, data: string): boolean {
  const u = read(data);
  if (!u) return false;
  const known: Told = new Map(u.full ? [] : client.getQueryData<Told>(told(project)));
  for (const g of u.changed) known.set(g.id, g);
  for (const id of u.removed) known.delete(id);
  client.setQueryDefaults(told(project), { gcTime: Infinity });
  client.setQueryData(told(project), known);
  for (const [key, report] of client.getQueriesData<HealthReport>({ queryKey: ['health', project] })) {
    // Writing to a failed query would mark it as successful.
    if (report && client.getQueryState(key)?.status === 'success') client.setQueryData(key, merge(report, u, (key[2] as string) || undefined));
  }
  return true;
}

/** forget drops what was told when nobody tells any more. */
export function forget(client: QueryClient, project: string): void {
  client.removeQueries({ queryKey: told(project) });
}
