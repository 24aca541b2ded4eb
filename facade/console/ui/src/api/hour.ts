import { queryOptions } from '@tanstack/react-query';
import { together } from '../lib/together';
import { json } from './http';
import type { Metrics } from './types';

type Values = (number | null)[];

const step = 120;
/** A little more than an hour, so that the service reads one sample of each minute and not all. */
const seconds = 3600 + step;

/** waiting returns the largest group backlog of each queue at each point. */
export function waiting(m: Metrics): Map<string, Values> {
  const found = new Map<string, Values>();
  for (const s of m.series) {
    const largest = found.get(s.queue_id);
    found.set(s.queue_id, s.points.map((p, i) => (p.value === null ? (largest?.[i] ?? null) : Math.max(p.value, largest?.[i] ?? 0))));
  }
  return found;
}

const asking = new Map<string, (queue: string) => Promise<Values | undefined>>();

function askFor(project: string) {
  let ask = asking.get(project);
  if (!ask) {
    ask = together(100, async (queues) => {
      const to = Math.floor(Date.now() / (step * 1000)) * step * 1000;
      return waiting(await json<Metrics>(project, { method: 'GET', path: '/metrics', query: { metric: 'available_messages', queues: queues.join(','), from: to - seconds * 1000, to, step } }));
    });
    asking.set(project, ask);
  }
  return ask;
}

/** lastHour is what waited in a queue during the last hour. Rows that ask for it together share a request. */
export const lastHour = (project: string, queue: string) =>
  queryOptions({ queryKey: ['hour', project, queue], queryFn: async () => (await askFor(project)(queue)) ?? [], staleTime: 60_000 });
