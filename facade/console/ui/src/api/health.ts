import { isDeadLetterQueue } from '../lib/queuekind';
import type { ConsumerList, GroupStatus, HealthReport, Queue } from './types';

/** The service's verdict on a group, or "idle" for a queue without groups. */
export type Health = GroupStatus['health'] | 'idle';

const worstToBest: Health[] = ['discarding', 'expiring', 'unconfirmed', 'held', 'suspended', 'paused', 'failing', 'stuck', 'blocked', 'expires_soon', 'falling_behind', 'dead_letters', 'unknown', 'idle', 'healthy'];

/** Lower is worse. */
export const severity = Object.fromEntries(worstToBest.map((health, rank) => [health, rank])) as Record<Health, number>;

export interface GroupHealth extends GroupStatus {
  /** Age of the oldest unsettled message, in seconds. */
  oldest: number | null;
}

export interface QueueHealth {
  health: Health;
  /** Worst first. */
  groups: GroupHealth[];
  /** The queue's subscriptions to topics of other projects, worst first. Their messages wait there. */
  shared: GroupHealth[];
  /** Every group receives every message, so a queue has the largest figure of any group and not their sum. */
  backlog: number | null;
  inFlight: number | null;
  oldest: number | null;
  delayed: number | null;
  /** The part of delayed that was sent with a delay and has not entered the queue yet. */
  scheduled: number | null;
  dead: number | null;
}

export const worstFirst = (a: GroupHealth, b: GroupHealth) => severity[a.health] - severity[b.health] || b.available_messages - a.available_messages;

export type Figure = 'available_messages' | 'in_flight_messages' | 'delayed_messages' | 'oldest';

/** leader returns the first of the groups with the largest figure. */
export const leader = (groups: GroupHealth[], figure: Figure) => groups.reduce<GroupHealth | undefined>((first, g) => (first && (first[figure] ?? -1) >= (g[figure] ?? -1) ? first : g), undefined);

export const largest = (groups: GroupHealth[], figure: Figure) => leader(groups, figure)?.[figure] ?? null;

/** summarize indexes a report by queue. If the report is not fresh, healthy groups become unknown. */
export function summarize(report: HealthReport | undefined, fresh: boolean, now: number): (queue: Queue) => QueueHealth {
  const scheduled = new Map(report?.queues.map((q) => [q.id, q.scheduled_messages]));
  const byQueue = new Map<string, GroupStatus[]>();
  for (const g of report?.groups ?? []) byQueue.set(g.queue_id, [...(byQueue.get(g.queue_id) ?? []), g]);

  const describe = (g: GroupStatus): GroupHealth => ({
    ...g,
    // During an upgrade, a later node can send a health that has no word here.
    health: !(g.health in severity) || (g.health === 'healthy' && !fresh) ? 'unknown' : g.health,
    oldest: g.oldest_message_at === null ? null : Math.max(0, (now - new Date(g.oldest_message_at).getTime()) / 1000),
  });
  return (queue) => {
    const all = (byQueue.get(queue.id) ?? []).map(describe).sort(worstFirst);
    const groups = all.filter((g) => !g.shared_topic);
    const worst = all.find((g) => !g.shared_topic || g.needs_attention);
    const missing = groups.length < queue.group_count;
    return {
      health: missing && !worst?.needs_attention ? 'unknown' : (worst?.health ?? 'idle'),
      groups,
      shared: all.filter((g) => g.shared_topic),
      backlog: largest(groups, 'available_messages'),
      inFlight: largest(groups, 'in_flight_messages'),
      oldest: largest(groups, 'oldest'),
      delayed: largest(groups, 'delayed_messages') ?? scheduled.get(queue.id) ?? null,
      scheduled: scheduled.get(queue.id) ?? null,
      dead: missing ? null : groups.reduce((n, g) => n + g.dead_letters, 0),
    };
  };
}

/** ownDeadLetters excludes the depth of a dead-letter queue, which is also counted as its messages. */
export const ownDeadLetters = (g: GroupStatus) => Math.max(0, g.dead_letters - (g.dead_letter_queue ? g.available_messages : 0));

/** holdsDeadLetters reports whether a queue is the dead-letter queue of another queue or of a subscription. */
export const holdsDeadLetters = (queue: Queue, health: QueueHealth) => isDeadLetterQueue(queue) || health.groups.some((g) => g.dead_letter_queue);

/** activeConsumers counts the consumers that wait, hold messages, or have polled during the last minute. */
export const activeConsumers = ({ consumers }: ConsumerList, now: number) =>
  consumers.filter((c) => c.waiting_polls > 0 || c.in_flight_messages > 0 || now - Date.parse(c.last_poll ?? '') < 60_000).length;
