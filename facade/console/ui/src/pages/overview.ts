import { worstFirst, type GroupHealth } from '../api/health';
import type { HealthReport, Queue } from '../api/types';
import type { Row } from './queues';

/** The retention of a topic, which applies to the messages that wait there. */
const topicMinutes = 14 * 24 * 60;

export interface Concern {
  queue: Queue;
  /** Absent if the only concern is an alarm on the queue as a whole. */
  group?: GroupHealth;
  alarms: string[];
}

/** concerns returns one entry per group that has a problem or a firing alarm, worst first. */
export function concerns(rows: Row[]): Concern[] {
  const ofGroups: Required<Concern>[] = [];
  const ofQueues: Concern[] = [];
  for (const { queue, groups: own, shared, alarms } of rows) {
    const groups = [...own, ...shared];
    const listed = groups
      .map((group) => ({ queue, group, alarms: alarms.filter((a) => a.group === group.id).map((a) => a.name) }))
      .filter((c) => c.group.needs_attention || c.alarms.length > 0);
    const others = [...new Set(alarms.filter((a) => !groups.some((g) => g.id === a.group)).map((a) => a.name))];
    if (listed[0]) listed[0].alarms.push(...others);
    else if (others.length > 0) ofQueues.push({ queue, alarms: others });
    ofGroups.push(...listed);
  }
  return [...ofGroups.sort((a, b) => worstFirst(a.group, b.group)), ...ofQueues];
}

/** missingQueues returns stand-ins for the deleted queues for which the topics of other projects hold messages. */
export const missingQueues = (report: HealthReport | undefined): Queue[] =>
  (report?.groups ?? []).flatMap((g) => (g.missing_queue ? [{ id: g.queue_id, name: g.missing_queue, group_count: 0, reservation: topicMinutes } as Queue] : []));
