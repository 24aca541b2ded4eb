import type { Latest, QueueFigures } from '../api/figures';
import { judge, type Health } from '../api/health';
import type { Alarm, Queue } from '../api/types';

export interface Row {
  queue: Queue;
  figures: QueueFigures | null;
  health: Health;
  /** Each as key=value. */
  tags: string[];
}

export function rows(queues: Queue[], latest: Latest | undefined, alarms: Alarm[], tags?: Map<string, string[]>): Row[] {
  return queues.map((queue) => {
    const figures = latest?.queues.get(queue.id) ?? null;
    return { queue, figures, health: judge(queue, figures, alarms), tags: tags?.get(queue.id) ?? [] };
  });
}

export const columns = ['name', 'state', 'messages', 'waiting', 'inflight', 'oldest', 'sent', 'settled', 'dead', 'type', 'groups', 'stored', 'created', 'description', 'id'] as const;
export type Column = (typeof columns)[number];
export const usual: Column[] = ['name', 'state', 'waiting', 'oldest', 'sent', 'settled', 'dead', 'type'];

const severity: Health[] = ['alarm', 'expiring', 'stuck', 'dead', 'unattended', 'behind', 'unknown', 'idle', 'ok'];

/** value is what a column is sorted by. */
export function value(r: Row, c: Column): string | number {
  const n = (v: number | null | undefined) => v ?? -1;
  switch (c) {
    case 'name': return r.queue.name.toLowerCase();
    case 'state': return severity.indexOf(r.health);
    case 'messages': return r.queue.produced_messages;
    case 'waiting': return n(r.figures?.available);
    case 'inflight': return n(r.figures?.inFlight);
    case 'oldest': return n(r.figures?.oldest);
    case 'sent': return n(r.figures?.sent);
    case 'settled': return n(r.figures?.settled);
    case 'dead': return n(r.figures?.dead);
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

/** troubleFirst is the usual order: what is wrong, then where most waits, then the newest. */
export function troubleFirst(list: Row[]): Row[] {
  return [...list].sort((a, b) => severity.indexOf(a.health) - severity.indexOf(b.health) || (b.figures?.available ?? 0) - (a.figures?.available ?? 0) || b.queue.created - a.queue.created);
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
