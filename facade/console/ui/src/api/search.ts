// The search for a message ID in several queues. The service has no index, so the console asks one queue after another.
import { isTopic } from '../lib/queuekind';
import { ApiError } from './http';
import type { Location } from './messages';
import type { Queue } from './types';

export interface Lookup {
  queue: Queue;
  cursor?: string;
}

export interface SearchStep {
  hits: (Lookup & { location: Location })[];
  failures: { queue: Queue; error: unknown }[];
  /** Queues that the caller may not search. */
  denied: number;
  /** Lookups with a cursor come last, so that the newest messages of every queue are searched first. */
  remaining: Lookup[];
}

const lookupsPerStep = 2;

/** Steps after which the search waits for the user, because each lookup can scan many messages. */
const automaticSteps = 100;

/** firstLookups starts with topics, where a published message has its outcomes, and ends with empty queues. */
export function firstLookups(queues: Queue[]): Lookup[] {
  const rank = (q: Queue) => (isTopic(q) ? 0 : q.produced_messages > 0 ? 1 : 2);
  return queues.toSorted((a, b) => rank(a) - rank(b)).map((queue) => ({ queue }));
}

export async function searchStep(lookups: Lookup[], find: (lookup: Lookup) => Promise<Location>): Promise<SearchStep> {
  const step: SearchStep = { hits: [], failures: [], denied: 0, remaining: lookups.slice(lookupsPerStep) };
  await Promise.all(lookups.slice(0, lookupsPerStep).map(async (lookup) => {
    try {
      const location = await find(lookup);
      if (location.status !== 'unknown') step.hits.push({ ...lookup, location });
      else if (location.next) step.remaining.push({ queue: lookup.queue, cursor: location.next });
    } catch (error) {
      const status = error instanceof ApiError ? error.status : 0;
      if (status === 403) step.denied++;
      else if (status !== 404) step.failures.push({ queue: lookup.queue, error });
    }
  }));
  return step;
}

/** isOriginal is false for a copy, which the original's ID also finds. */
export const isOriginal = (id: string, { message }: Location) => (message?.id ?? id) === id;

/** pauses reports whether the search waits for the user: its last step found the original, or it has run for long. */
export function pauses(id: string, steps: SearchStep[]): boolean {
  return steps.length % automaticSteps === 0 || (steps.at(-1)?.hits.some((hit) => isOriginal(id, hit.location)) ?? false);
}
