import { useQuery } from '@tanstack/react-query';
import { lazy, Suspense, useMemo, useState } from 'react';
import { neverDrained, rates } from '../api/figures';
import type { GroupHealth, QueueHealth } from '../api/health';
import { listAlarms, showRange } from '../api/queries';
import { times, total, type Values } from '../api/series';
import type { Alarm, Queue, Series } from '../api/types';
import { useWho } from '../app/session';
import { useFormat } from '../app/words';
import { useT } from '../i18n';
import { useLive } from '../live/live';
import { TimeChart, type Rule } from './chart';
import { renewal, useRange } from './range';
import { Failure } from './states';

const AlarmForm = lazy(async () => ({ default: (await import('./alarmform')).AlarmForm }));

function alarmRules(alarms: Alarm[] | undefined, metric: string, queue: string, name: (a: Alarm) => string, group?: string): Rule[] {
  return (alarms ?? [])
    .filter((a) => a.enabled && a.metric === metric && (a.queue_id === null || a.queue_id === queue) && (a.group_id === null || !group || a.group_id === group))
    .map((a) => ({ name: name(a), at: a.threshold }));
}

interface Props {
  queue: Queue;
  health: QueueHealth;
  group?: string;
}

/** Charts are those of a queue, or of one of its groups. */
export function Charts({ queue, health, group }: Props) {
  const t = useT();
  const f = useFormat();
  const { can, project } = useWho();
  const live = useLive();
  const { span, picker, zoom } = useRange();
  const [alarm, setAlarm] = useState('');
  const where = { queue: queue.id, ...span, ...(group ? { group } : {}) };
  const again = { refetchInterval: renewal(span, live) };
  const groups = useQuery({ ...showRange(project.id, { ...where, metrics: ['available_messages', 'in_flight_messages', 'oldest_message_age', 'time_to_drain', 'dead_avail_messages', 'delivered_messages', 'consumed_messages', 'failed_messages'] }), ...again });
  const own = useQuery({ ...showRange(project.id, { queue: queue.id, ...span, metrics: ['produced_messages', 'stored_bytes'] }), ...again });
  const alarms = useQuery(listAlarms(project.id));

  const g = groups.data;
  const q = own.data;
  const rate = (s: Series) => rates(s.points);
  const lines = useMemo(
    () => ({
      waiting: total(g, 'available_messages', true),
      flying: total(g, 'in_flight_messages', true),
      oldest: total(g, 'oldest_message_age', true),
      drain: total(g, 'time_to_drain', true),
      dead: total(g, 'dead_avail_messages'),
      delivered: total(g, 'delivered_messages', false, rate),
      consumed: total(g, 'consumed_messages', false, rate),
      failed: total(g, 'failed_messages', false, rate),
      sent: total(q, 'produced_messages', false, rate),
      stored: total(q, 'stored_bytes'),
    }),
    [g, q],
  );
  const name = (a: Alarm) => t('chart.alarm', { name: a.name });
  const rules = (metric: string) => alarmRules(alarms.data?.alarms, metric, queue.id, name, group);
  const at = times(g).length > 0 ? times(g) : times(q);
  const fit = (v: Values) => (v.length === at.length ? v : at.map((_, i) => v[i] ?? null));
  const drain = fit(lines.drain);
  const growing = drain.some((v) => v !== null && v >= neverDrained);
  const retention = queue.reservation * 60;
  const common = { times: at, loading: groups.isPending, onZoom: zoom };
  const on = (metric: string) => (can('manage') ? { onAlarm: () => setAlarm(metric) } : {});
  // At the live end of a range, the legend shows current values.
  const current = span.to === undefined ? health.groups.filter((x) => !group || x.id === group) : [];
  const now = (pick: (x: GroupHealth) => number) => (current.length > 0 ? Math.max(...current.map(pick)) : undefined);
  if (groups.error && !g) return <Failure error={groups.error} retry={() => void groups.refetch()} />;
  return (
    <>
      {picker}
      <div className="charts">
        <TimeChart {...common} {...on('available_messages')} title={t('chart.backlog')} unit="whole" write={f.short} rules={rules('available_messages')} lines={[{ name: t('chart.waiting'), values: fit(lines.waiting), now: now((x) => x.available_messages), fill: true }, { name: t('chart.inflight'), values: fit(lines.flying), now: now((x) => x.in_flight_messages), dash: true }]} />
        <TimeChart {...common} title={t('chart.throughput')} write={f.short} lines={[
          ...(group ? [] : [{ name: t('chart.sent'), values: fit(lines.sent), color: 2 as const }]),
          { name: t('chart.delivered'), values: fit(lines.delivered), color: 1 as const },
          { name: t('chart.consumed'), values: fit(lines.consumed), color: 3 as const },
          { name: t('chart.failed'), values: fit(lines.failed), color: 4 as const, dash: true },
        ]} />
        <TimeChart {...common} {...on('oldest_message_age')} title={t('chart.age')} unit="seconds" write={f.duration} rules={[...rules('oldest_message_age'), ...(lines.oldest.some((v) => v !== null && v > retention * 0.4) ? [{ name: t('chart.retention'), at: retention }] : [])]} lines={[{ name: t('chart.oldest'), values: fit(lines.oldest), now: now((x) => x.oldest ?? 0), fill: true }]} />
        <TimeChart {...common} {...on('dead_avail_messages')} title={t('chart.dead')} unit="whole" write={f.short} rules={rules('dead_avail_messages')} lines={[{ name: t('chart.dead'), values: fit(lines.dead), now: current.length > 0 ? current.reduce((n, x) => n + x.dead_letters, 0) : undefined, color: 4, fill: true }]} />
        <TimeChart {...common} {...on('time_to_drain')} title={t('chart.drain')} unit="seconds" note={growing ? t('groups.growing') : undefined} write={(v) => ((v ?? 0) >= neverDrained ? t('groups.growing') : f.duration(v))} lines={[{ name: t('chart.drain'), values: drain.map((v) => (v !== null && v >= neverDrained ? null : v)), said: drain, color: 3 }]} />
        {!group && <TimeChart {...common} {...on('stored_bytes')} title={t('chart.stored')} unit="bytes" write={f.bytes} lines={[{ name: t('chart.stored'), values: fit(lines.stored), color: 2, fill: true }]} />}
      </div>
      {alarm && (
        <Suspense fallback={null}>
          <AlarmForm alarm={null} draft={{ metric: alarm, ...(group ? { group_id: group } : {}) }} queue={queue} onClose={() => setAlarm('')} />
        </Suspense>
      )}
    </>
  );
}
