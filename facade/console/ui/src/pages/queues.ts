import type { Latest, Sampled } from '../api/figures';
import { leader, severity, type QueueHealth } from '../api/health';
import type { Alarm, Queue } from '../api/types';

export interface Row extends QueueHealth {
  queue: Queue;
  figures: Sampled | null;
  /** Messages per second into and out of the group with the largest backlog. A sum over groups would hide a growing backlog. */
  sent: number | null;
  settled: number | null;
  /** Firing alarms, each with its group unless it applies to the whole queue. */
  alarms: { name: string; group: string | null }[];
  /** Each as key=value. */
  tags: string[];
}

export function rows(queues: Queue[], healthOf: (queue: Queue) => QueueHealth, latest?: Latest, alarms: Alarm[] = [], tags?: Map<string, string[]>): Row[] {
  const row = (queue: Queue): Row => {
    const health = healthOf(queue);
    const slowest = leader(health.groups, 'available_messages');
    const figures = latest?.get(queue.id) ?? null;
    return { ...health, queue, figures, sent: slowest?.in_per_second ?? figures?.sent ?? null, settled: slowest?.out_per_second ?? null, alarms: [], tags: tags?.get(queue.id) ?? [] };
  };
  const all = new Map(queues.map((queue) => [queue.id, row(queue)]));
  for (const { name, status, targets } of alarms) {
    if (status !== 'firing' && status !== 'muted') continue;
    for (const x of targets) if (x.status === 'firing') all.get(x.queue_id)?.alarms.push({ name, group: x.group_id ?? null });
  }
  return [...all.values()];
}

export const columns = ['name', 'state', 'messages', 'backlog', 'inflight', 'delayed', 'oldest', 'sent', 'settled', 'dead', 'type', 'groups', 'stored', 'created', 'description', 'id'] as const;
export type Column = (typeof columns)[number];
export const usual: Column[] = ['name', 'state', 'backlog', 'delayed', 'oldest', 'sent', 'settled', 'dead'];

/** A firing alarm ranks a queue just below those with a problem of their own. */
const rank = (r: Row) => (r.alarms.length > 0 && !r.groups[0]?.needs_attention ? severity.unknown - 0.5 : severity[r.health === 'idle' ? 'healthy' : r.health]);

/** value is what a column is sorted by. */
export function value(r: Row, c: Column): string | number {
  const n = (v: number | null | undefined) => v ?? -1;
  switch (c) {
    case 'name': return r.queue.name.toLowerCase();
    case 'state': return rank(r);
    case 'messages': return r.queue.produced_messages;
    case 'backlog': return n(r.backlog);
    case 'inflight': return n(r.inFlight);
    case 'delayed': return n(r.delayed);
    case 'oldest': return n(r.oldest);
    case 'sent': return n(r.sent);
    case 'settled': return n(r.settled);
    case 'dead': return n(r.dead);
    case 'type': return r.queue.queue_mode;
    case 'groups': return r.queue.group_count;
    case 'stored': return n(r.figures?.stored);
    case 'created': return r.queue.created;
    case 'description': return (r.queue.description ?? '').toLowerCase();
    case 'id': return r.queue.id;
  }
}

export function sorted(list: Row[], by: Column, down: boolean): Row[] {
  return [...list].sort((a, b) => {
    const x = value(a, by);
    const y = value(b, by);
    const order = x < y ? -1 : x > y ? 1 : a.queue.name < b.queue.name ? -1 : 1;
    return down ? -order : order;
  });
}

/** troubleFirst is the usual order: what is wrong, then where most waits, then busy queues, then by name. */
export function troubleFirst(list: Row[]): Row[] {
  return [...list].sort((a, b) => rank(a) - rank(b) || (b.backlog ?? 0) - (a.backlog ?? 0) || Number(Boolean(b.sent)) - Number(Boolean(a.sent)) || (a.queue.name.toLowerCase() < b.queue.name.toLowerCase() ? -1 : 1));
}

const mostTags = 6;

/** usualTags are the tags that most queues have, each with how many these are. */
export function usualTags(list: Row[]): { word: string; n: number }[] {
  const counts = new Map<string, number>();
  for (const r of list) for (const tag of r.tags) counts.set(tag, (counts.get(tag) ?? 0) + 1);
  return [...counts].map(([word, n]) => ({ word, n })).sort((a, b) => b.n - a.n || a.word.localeCompare(b.word)).slice(0, mostTags);
}

/** finder says which queues are wanted: with all the words of a text, in any order, or with a name that fits the regular expression between two slashes. */
export function finder(wanted: string): (r: Row, state: string, type: string) => boolean {
  const pattern = /^\/(.+)\/$/.exec(wanted.trim())?.[1];
  if (pattern) {
    try {
      const fits = new RegExp(pattern, 'i');
      return (r) => fits.test(r.queue.name);
    } catch {
      // It is no regular expression, or not yet.
    }
  }
  const words = wanted.toLowerCase().split(/\s+/).filter(Boolean);
  return (r, state, type) => {
    const text = `${r.queue.name} ${r.queue.description ?? ''} ${r.queue.id} ${state} ${type} ${r.tags.join(' ')}`.toLowerCase();
    return words.every((w) => text.includes(w));
  };
}
