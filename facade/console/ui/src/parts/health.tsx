import './health.css';
import { useQuery } from '@tanstack/react-query';
import { activeConsumers, type GroupHealth, type Health } from '../api/health';
import { listConsumers, listGroups, listSharedTopics } from '../api/queries';
import type { Queue } from '../api/types';
import { useProject } from '../app/session';
import { useFormat } from '../app/words';
import { known, useT, type Key, type T } from '../i18n';
import { who } from '../lib/actor';
import { useLive } from '../live/live';
import { Icon, StatusIndicator } from '../plain';
import { GroupName } from './groupname';
import { Ago, To, Visible } from './text';

const icons = {
  discarding: 'error', expiring: 'error', unconfirmed: 'error', suspended: 'error', failing: 'error', stuck: 'error', blocked: 'error', expires_soon: 'error',
  held: 'warning', paused: 'warning', falling_behind: 'warning', dead_letters: 'warning', unknown: 'unknown', idle: 'unknown', healthy: 'success',
} as const;

/** HealthMark shows the health of a queue or group, with a bell for firing alarms. A healthy group can be paused or throttled. */
export function HealthMark({ health, reason, alarms = [] }: { health: Health; reason?: GroupHealth['health_reason']; alarms?: string[] }) {
  const t = useT();
  return (
    <span className="health">
      <span data-health={health}><StatusIndicator type={icons[health]}>{t(`health.${health}`)}</StatusIndicator></span>{' '}
      {health === 'healthy' && (reason === 'paused' || reason === 'throttled') && <span className="kind">{t(`health.${reason}`)}</span>} <Bell alarms={alarms} />
    </span>
  );
}

const serviceIcons: Record<string, (typeof icons)[Health]> = { ...icons, unavailable: 'error', full: 'error', rejecting: 'error' };

/** healthName translates a health from the operator's report, in which a later version can add values. */
export function healthName(t: T, health: string): string {
  const key = `health.${health}`;
  return known(key) ? t(key) : health;
}

/** ServiceMark shows a health from the operator's report. */
export function ServiceMark({ health }: { health: string }) {
  return <span className="health" data-health={health}><StatusIndicator type={serviceIcons[health] ?? 'warning'}>{healthName(useT(), health)}</StatusIndicator></span>;
}

export function Bell({ alarms }: { alarms: string[] }) {
  const label = useT()('overview.alarm', { name: alarms.join(', ') });
  return alarms.length > 0 && <span className="bell" role="img" aria-label={label} title={label}><Icon name="notification" /></span>;
}

/** Reason explains the health of a group: the messages that it has lost, and then the cause. */
export function Reason({ queue, group }: { queue: Queue; group: GroupHealth }) {
  const t = useT();
  const f = useFormat();
  const key = `reason.${group.health_reason}`;
  const failing = group.health_reason === 'failing_message' ? group.failing_messages : undefined;
  return [
    group.health === 'discarding' && t('reason.discarding', { n: group.recently_discarded ?? 0 }),
    group.health === 'expiring' && t('reason.expired', { n: group.recently_expired ?? 0 }),
    group.missing_queue && t('reason.missing_queue'),
    failing?.sequence
      ? t('reason.failing_sequence', { n: failing.sequence, attempts: failing.attempts ?? 0, others: failing.count - 1 })
      : known(key) && t(key, { keys: group.blocked_keys, dead: group.dead_letters, retention: f.duration(queue.reservation * 60) }),
  ].filter(Boolean).join(' · ');
}

/** Holder names the consumer that holds the messages of a stuck group. */
export function Holder({ group: { held_since: since, holder, in_flight_messages: inFlight } }: { group: GroupHealth }) {
  const t = useT();
  const f = useFormat();
  if (!since) return null;
  const name = holder ? [who(t, holder.actor), holder.address && `(${holder.address})`].filter(Boolean).join(' ') : t('holder.unknown');
  const held = t('holder.holds', { name, n: holder?.in_flight_messages ?? inFlight, since: f.moment(holder?.leased_since ?? since) });
  return <div className="muted breakable" title={holder?.user_agent}><Visible text={holder?.leased_until ? `${held} ${t('holder.until', { until: f.moment(holder.leased_until) })}` : held} /></div>;
}

/** TargetError is the last error of a group's target, with the start of the endpoint's response. */
export function TargetError({ group }: { group: GroupHealth }) {
  const project = useProject();
  const groups = useQuery({ ...listGroups(project, group.queue_id), enabled: !group.shared_topic, refetchInterval: useLive().every(10_000) }).data?.groups;
  const topics = useQuery({ ...listSharedTopics(project, group.queue_id), enabled: group.shared_topic === true && !group.missing_queue }).data?.topics;
  const status = group.shared_topic ? topics?.find((s) => s.arn.endsWith(`:${group.name}`))?.status : groups?.find((g) => g.id === group.id)?.target?.status;
  const text = [status?.last_error, status?.last_response].filter(Boolean).join(': ');
  return text && <div className="cell muted clamped" title={text}><Visible text={text} /></div>;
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
  const { data } = useQuery({ ...listConsumers(project, group.queue_id, group.id), enabled: target === false && !group.shared_topic && group.available_messages > 0, refetchInterval: useLive().every(10_000) });
  return data?.complete ? activeConsumers(data, Date.now()) : undefined;
}

const remedies: Partial<Record<Health, Key>> = { blocked: 'remedy.blocked', paused: 'remedy.delivery', discarding: 'remedy.target', unconfirmed: 'remedy.target', held: 'remedy.target', failing: 'remedy.target' };

/** remedy returns the page on which a group's problem is handled. */
export function remedy(group: GroupHealth): { path: string; label: Key } {
  const queue = `/queues/${group.queue_id}`;
  if (group.missing_queue) return { path: '/queues/create', label: 'queues.create' };
  if (group.shared_topic) return { path: `${queue}?tab=settings`, label: 'remedy.shared' };
  if (group.health_reason === 'failing_message' && group.failing_messages) return { path: `${queue}/groups/${group.id}`, label: 'remedy.failing' };
  if (group.health === 'suspended') return { path: `${queue}?tab=settings`, label: 'remedy.policy' };
  if (group.health === 'dead_letters') return { path: `${queue}?tab=dead${group.dead_letter_queue ? '' : `&group=${group.id}`}`, label: 'remedy.dead' };
  return { path: `${queue}/groups/${group.id}`, label: remedies[group.health] ?? 'remedy.consumers' };
}

/** Problem is the line of the overview, repeated on the pages of the queue (linked) and the group. */
export function Problem({ queue, group, linked }: { queue: Queue; group: GroupHealth; linked?: boolean }) {
  const t = useT();
  const consumers = useConsumerCount(group);
  const { path, label } = remedy(group);
  return (
    <div className="problem">
      <HealthMark health={group.health} />
      {linked && (queue.group_count > 1 || group.shared_topic) && <strong><GroupName queue={queue.id} group={group} /></strong>}
      <span><Reason queue={queue} group={group} /></span>
      {group.health_since && <span className="muted">{t('overview.since')} <Ago at={group.health_since} /></span>}
      <Flow group={group} consumers={consumers} />
      {linked && !group.dead_letter_queue && <To path={path}>{t(label)}</To>}
      <Holder group={group} />
    </div>
  );
}
