import type { Figures } from './figures';
import type { Alarm, Queue } from './types';

export type Health = 'ok' | 'idle' | 'dead' | 'stuck' | 'behind' | 'unattended' | 'expiring' | 'alarm' | 'unknown';

/** A consumer that has acknowledged nothing for so many seconds, while messages wait, is stuck. */
export const stuckAfter = 300;

/** This is time_to_drain of a backlog that does not shrink. */
export const neverDrained = 2_592_000;

/** judge says what is to be seen first of a queue, or of one of its groups. */
export function judge(q: Queue, f: Figures | null | undefined, alarms: Alarm[]): Health {
  if (alarms.some((a) => a.targets.some((x) => x.queue_id === q.id && x.status === 'firing'))) return 'alarm';
  if (f?.oldest != null && f.oldest > q.reservation * 60 * 0.8) return 'expiring';
  if ((f?.stuck ?? 0) >= stuckAfter) return 'stuck';
  if (f?.dead) return 'dead';
  if (f?.unattended) return 'unattended';
  if ((f?.drain ?? 0) >= neverDrained && (f?.oldest ?? 0) >= stuckAfter) return 'behind';
  if (q.group_count === 0) return 'idle';
  return f ? 'ok' : 'unknown';
}
