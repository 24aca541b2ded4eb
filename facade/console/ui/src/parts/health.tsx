import './health.css';
import { useQuery } from '@tanstack/react-query';
import { activeConsumers, type GroupHealth, type Health } from '../api/health';
import { listConsumers, listGroups } from '../api/queries';
import type { Queue } from '../api/types';
import { useProject } from '../app/session';
import { useFormat } from '../app/words';
import { useT, type Key } from '../i18n';
import { useLive } from '../live/live';
import { Icon, StatusIndicator } from '../plain';
import { GroupName } from './groupname';
import { Ago, To } from './text';

const icons = {
  discarding: 'error', expiring: 'error', stuck: 'error', blocked: 'error', expires_soon: 'error', falling_behind: 'warning', dead_letters: 'warning',
  unknown: 'unknown', paused: 'info', throttled: 'info', idle: 'unknown', healthy: 'success',
} as const;

/** HealthMark shows the state of a queue or group, with a bell for firing alarms. */
export function HealthMark({ health, alarms = [] }: { health: Health; alarms?: string[] }) {
  const t = useT();
  return <span className="health"><StatusIndicator type={icons[health]}>{t(`health.${health}`)}</StatusIndicator> <Bell alarms={alarms} /></span>;
}

export function Bell({ alarms }: { alarms: string[] }) {
  const label = useT()('overview.alarm', { name: alarms.join(', ') });
  return alarms.length > 0 && <span className="bell" role="img" aria-label={label} title={label}><Icon name="notification" /></span>;
}

/** Reason explains the state of a group. */
export function Reason({ queue, group }: { queue: Queue; group: GroupHealth }) {
  const t = useT();
  const f = useFormat();
  if (group.health === 'discarding') return t('reason.discarding', { n: group.recently_discarded ?? 0 });
  if (group.health === 'expiring') return t('reason.expired', { n: group.recently_expired ?? 0 });
  if (group.health === 'expires_soon') return t('reason.expiring', { retention: f.duration(queue.reservation * 60) });
  return group.reason !== 'none' && t(`reason.${group.reason}`, { keys: group.blocked_keys, dead: group.dead_letters });
}

/** Flow explains a backlog by the group's own input and output during the last minute. */
export function Flow({ group, consumers }: { group: GroupHealth; consumers?: number }) {
  const t = useT();
  const f = useFormat();
  if (group.available_messages === 0 || group.dead_letter_queue || group.in_per_second == null || group.out_per_second == null) return null;
  const rates = t('flow.rates', { in: f.short(group.in_per_second), out: f.short(group.out_per_second) });
  return <span className="muted">{consumers === undefined ? rates : `${rates}, ${t('flow.consumers', { n: consumers })}`}</span>;
}

/** useConsumerCount returns nothing for a group with a target, and unless all nodes have reported. */
function useConsumerCount(group: GroupHealth): number | undefined {
  const project = useProject();
  const target = useQuery(listGroups(project, group.queue_id)).data?.groups.some((g) => g.id === group.id && g.target);
  const { data } = useQuery({ ...listConsumers(project, group.queue_id, group.id), enabled: target === false && group.available_messages > 0, refetchInterval: useLive().every(10_000) });
  return data?.complete ? activeConsumers(data, Date.now()) : undefined;
}

/** remedy returns the page on which a group's problem is handled. */
export function remedy(group: GroupHealth): { path: string; label: Key } {
  const queue = `/queues/${group.queue_id}`;
  if (group.health === 'dead_letters') return { path: `${queue}?tab=${group.dead_letter_queue ? 'messages' : 'dead'}&group=${group.id}`, label: 'remedy.dead' };
  return { path: `${queue}/groups/${group.id}`, label: group.health === 'blocked' ? 'remedy.blocked' : group.health === 'discarding' || group.reason.startsWith('target_') ? 'remedy.target' : 'remedy.consumers' };
}

/** Problem is the line of the overview, repeated on the pages of the queue (linked) and the group. */
export function Problem({ queue, group, linked }: { queue: Queue; group: GroupHealth; linked?: boolean }) {
  const t = useT();
  const consumers = useConsumerCount(group);
  const { path, label } = remedy(group);
  return (
    <div className="problem">
      <HealthMark health={group.health} />
      {linked && queue.group_count > 1 && <strong><GroupName queue={queue.id} group={group} /></strong>}
      <span><Reason queue={queue} group={group} /></span>
      {group.since && <span className="muted">{t('overview.since')} <Ago at={group.since} /></span>}
      <Flow group={group} consumers={consumers} />
      {linked && !group.dead_letter_queue && <To path={path}>{t(label)}</To>}
    </div>
  );
}
