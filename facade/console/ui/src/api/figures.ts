import { json, type Options } from './http';
import type { Span } from '../lib/span';
import type { Metrics, Series } from './types';

/** The latest sampled metrics of a queue. Null means unknown. */
export interface Sampled {
  stored: number | null;
  /** Messages sent per second. */
  sent: number | null;
  /** Seconds to drain, by group ID. */
  drain: Map<string, number | null>;
}

/** Sampled metrics by queue ID. */
export type Latest = Map<string, Sampled>;

/** The time_to_drain of a backlog that does not shrink. */
export const neverDrained = 2_592_000;

export function last(s: Series): number | null {
  for (let i = s.points.length - 1; i >= 0; i--) {
    const v = s.points[i]!.value;
    if (v !== null) return v;
  }
  return null;
}

/** rates turns a total into what was added in a second, at each point. */
export function rates(points: { timestamp: number; value: number | null }[]): (number | null)[] {
  return points.map((p, i) => {
    const before = points[i - 1];
    if (!before || p.value === null || before.value === null) return null;
    return Math.max(0, (p.value - before.value) / ((p.timestamp - before.timestamp) / 1000));
  });
}

/** rate is what was added in a second over the whole series. */
function rate(s: Series): number | null {
  const known = s.points.filter((p) => p.value !== null);
  return known.length < 2 ? null : (rates([known[0]!, known[known.length - 1]!])[1] ?? null);
}

/** gather puts series together by queue. */
export function gather(series: Series[]): Latest {
  const queues: Latest = new Map();
  for (const s of series) {
    let q = queues.get(s.queue_id);
    if (!q) queues.set(s.queue_id, (q = { stored: null, sent: null, drain: new Map() }));
    if (s.metric === 'stored_bytes') q.stored = last(s);
    if (s.metric === 'produced_messages') q.sent = rate(s);
    if (s.metric === 'time_to_drain' && s.group_id) q.drain.set(s.group_id, last(s));
  }
  return queues;
}

/** latest asks for the size and rates of every queue, or for the drain times of one. */
export async function latest(project: string, queue?: string, o?: Options): Promise<Latest> {
  const to = Date.now();
  const wanted = queue ? ['time_to_drain'] : ['stored_bytes', 'produced_messages'];
  const m = await json<Metrics>(project, { method: 'GET', path: '/metrics', query: { metric: wanted.join(','), from: to - 60_000, to, step: 10, queue } }, o);
  return gather(m.series);
}

export interface Range extends Span {
  metrics: string[];
  /** About how many points there are; 180 unless it says another number. */
  points?: number;
  /** Seconds between points, instead of a number of points. */
  step?: number;
  queue?: string;
  group?: string;
}

/** over asks for what was measured during a range. */
export function over(project: string, r: Range, o?: Options): Promise<Metrics> {
  const step = r.step ?? Math.max(10, Math.ceil(r.seconds / (r.points ?? 180) / 10) * 10);
  const to = r.to ?? Math.floor(Date.now() / (step * 1000)) * step * 1000;
  return json(project, { method: 'GET', path: '/metrics', query: { metric: r.metrics.join(','), from: to - r.seconds * 1000, to, step, queue: r.queue, group: r.group } }, o);
}
