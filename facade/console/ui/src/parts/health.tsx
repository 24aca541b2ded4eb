import './health.css';
import { needsAttention, type GroupHealth, type Health } from '../api/health';
import type { Queue } from '../api/types';
import { useFormat } from '../app/words';
import { useT, type Key } from '../i18n';
import { Icon, StatusIndicator } from '../plain';
import { Ago, To } from './text';

const icons = { stuck: 'error', blocked: 'error', expiring: 'error', falling_behind: 'warning', dead_letters: 'warning', unknown: 'unknown', idle: 'unknown', healthy: 'success' } as const;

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
  if (group.health === 'expiring') return t('reason.expiring', { retention: f.duration(queue.reservation * 60) });
  return group.reason !== 'none' && t(`reason.${group.reason}`, { keys: group.blocked_keys, dead: group.dead_letters });
}

/** remedy returns the page on which a group's problem is handled. */
export function remedy(group: GroupHealth): { path: string; label: Key } {
  const queue = `/queues/${group.queue_id}`;
  if (group.health === 'dead_letters') return { path: `${queue}?tab=${group.dead_letter_queue ? 'messages' : 'dead'}&group=${group.id}`, label: 'remedy.dead' };
  return { path: `${queue}/groups/${group.id}`, label: group.health === 'blocked' ? 'remedy.blocked' : group.reason.startsWith('target_') ? 'remedy.target' : 'remedy.consumers' };
}

/** Problem is the line of the overview, repeated on the pages of the queue (linked) and the group. */
export function Problem({ queue, group, linked }: { queue: Queue; group: GroupHealth; linked?: boolean }) {
  const t = useT();
  if (!needsAttention(group.health)) return null;
  const { path, label } = remedy(group);
  return (
    <div className="problem">
      <HealthMark health={group.health} />
      {linked && queue.group_count > 1 && <strong>{group.name}</strong>}
      <span><Reason queue={queue} group={group} /></span>
      {group.since && <span className="muted">{t('overview.since')} <Ago at={group.since} /></span>}
      {linked && !group.dead_letter_queue && <To path={path}>{t(label)}</To>}
    </div>
  );
}
