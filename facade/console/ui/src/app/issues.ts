import { useQuery } from '@tanstack/react-query';
import { listAlarms, listKeys, showUsage } from '../api/queries';
import type { AccessKey, Alarm, HealthReport, QuotaList } from '../api/types';
import { useT, type Key, type T } from '../i18n';
import { hasExpired } from '../lib/accesskey';
import { displayName } from '../lib/queuekind';
import { pressure, quotasOf } from '../lib/quota';
import { useLive } from '../live/live';
import { useProjectQuery } from './projectquery';
import { useWho } from './session';
import { useFormat } from './words';

/** Issue is a problem of the project that is not the health of a group. */
export interface Issue {
  id: string;
  level: 'error' | 'warning';
  text: string;
  /** The page on which the problem is handled, and its name. */
  path: string;
  page: Key;
}

type Format = ReturnType<typeof useFormat>;

const alarmsPage = { path: '/alarms', page: 'nav.alarms' } as const;
const usagePage = { path: '/usage', page: 'nav.usage' } as const;
const maxQueues = 3;

function firingAlarm(t: T, f: Format, alarm: Alarm): Issue {
  const names = [...new Set(alarm.targets.filter((x) => x.status === 'firing').map((x) => displayName({ name: x.queue_name })))];
  const queues = [...names.slice(0, maxQueues), ...(names.length > maxQueues ? ['…'] : [])].join(', ');
  const values = { name: alarm.name, severity: t(`severity.${alarm.severity}`), queues, until: f.moment(alarm.muted_until) };
  return { id: `alarm ${alarm.id}`, level: 'error', text: t(alarm.status === 'muted' ? 'issue.muted' : 'issue.firing', values), ...alarmsPage };
}

function failedNotifications(t: T, alarms: Alarm[]): Issue[] {
  return alarms.flatMap(({ id, name, enabled, notification_errors: [error] = [] }) =>
    enabled && error ? [{ id: `notification ${id}`, level: 'warning', text: t('issue.notification', { name, error }), ...alarmsPage }] : [],
  );
}

function expiredKeys(t: T, f: Format, keys: AccessKey[], now: number): Issue[] {
  return keys.filter((key) => hasExpired(key, now)).map((key) => {
    const name = key.description ? `${key.id} (${key.description})` : key.id;
    return { id: `key ${key.id}`, level: 'warning', text: t('issue.key', { name, at: f.moment(key.expires_at) }), path: '/access-keys', page: 'nav.keys' };
  });
}

function tightQuotas(t: T, f: Format, list: QuotaList | undefined): Issue[] {
  return quotasOf(list).flatMap((q) => {
    const level = pressure(q);
    const write = q.kind === 'storage' ? f.bytes : f.count;
    return level ? [{ id: `quota ${q.kind}`, level, text: t(`overview.quota.${q.kind}`, { used: write(q.used), quota: write(q.quota) }), ...usagePage }] : [];
  });
}

function rateLimiting(t: T, list: QuotaList | undefined): Issue[] {
  const traffic = list?.quotas.rates?.traffic;
  if (!traffic?.recently_rate_limited) return [];
  return [{ id: 'rates', level: traffic.rejected_per_second > 0 ? 'error' : 'warning', text: t('issue.ratelimited', { n: traffic.recently_rate_limited }), ...usagePage }];
}

/** fullQueues is not part of useIssues, because the bell would then request the health of all queues on every page. */
export function fullQueues(t: T, report: HealthReport | undefined): Issue[] {
  const full = report?.queues.filter((q) => q.full) ?? [];
  return full.map((q) => ({ id: `full ${q.id}`, level: 'error', text: t('issue.full', { name: displayName(q) }), path: `/queues/${q.id}?tab=settings`, page: 'queue.settings' }));
}

/**
 * useIssues returns what the bell and the overview list. `firing` has the alarms that fire and are not muted, which the overview
 * shows beside their groups instead. The requests are repeated at the given interval, in milliseconds.
 */
export function useIssues(interval: number) {
  const t = useT();
  const f = useFormat();
  const { canInProject, project } = useWho();
  const refetchInterval = useLive().every(interval);
  const [observer, manager] = [canInProject('observe'), canInProject('manage')];
  const alarms = useProjectQuery({ ...listAlarms(project.id), refetchInterval });
  const quota = useProjectQuery({ ...showUsage(project.id), refetchInterval });
  const keys = useQuery({ ...listKeys(project.id), refetchInterval, enabled: manager });
  const all = alarms.data?.alarms ?? [];
  const withStatus = (status: Alarm['status']) => all.filter((a) => a.status === status).map((a) => firingAlarm(t, f, a));
  const muted = withStatus('muted');
  const firing = withStatus('firing');
  const others = [...muted, ...rateLimiting(t, quota.data), ...tightQuotas(t, f, quota.data), ...failedNotifications(t, all), ...expiredKeys(t, f, keys.data?.access_keys ?? [], keys.dataUpdatedAt)];
  return { firing, others, alarmCount: firing.length + muted.length, answers: [...(observer ? [alarms, quota] : []), ...(manager ? [keys] : [])] };
}
