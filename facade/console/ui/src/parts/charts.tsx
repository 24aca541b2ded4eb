import { useQuery } from '@tanstack/react-query';
import { lazy, Suspense, useMemo, useState } from 'react';
import type { GroupHealth, QueueHealth } from '../api/health';
import { listAlarms, showRange } from '../api/queries';
import { times, total, type Values } from '../api/series';
import type { Alarm, Queue } from '../api/types';
import { useWho } from '../app/session';
import { useFormat } from '../app/words';
import { useT } from '../i18n';
import { useLive } from '../live/live';
import { TimeChart, type Line, type Rule } from './chart';
import { backlogLines, chartedGroups, flowLines, outcomeLines, outcomeMetrics } from './chartlines';
import { useGroupNames } from './groupname';
import { renewal, useRange } from './range';
import { Failure, Needs } from './states';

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
export function Charts(props: Props) {
  return <Needs permission="observe" inProject><Drawn {...props} /></Needs>;
}

function Drawn({ queue, health, group }: Props) {
  const t = useT();
  const f = useFormat();
  const { can, project } = useWho();
  const live = useLive();
  const { span, picker, zoom } = useRange(queue.created);
  const [alarm, setAlarm] = useState('');
  const where = { queue: queue.id, ...span, ...(group ? { group } : {}) };
  const again = { refetchInterval: renewal(span, live) };
  const shown = health.groups.filter((x) => !group || x.id === group);
  const single = group !== undefined || queue.group_count === 1;
  const groups = useQuery({ ...showRange(project.id, { ...where, metrics: ['available_messages', 'in_flight_messages', 'oldest_message_age', 'dead_avail_messages', 'in_per_minute', 'out_per_minute'] }), ...again });
  const outcomes = useQuery({ ...showRange(project.id, { ...where, metrics: outcomeMetrics }), ...again, enabled: single });
  const own = useQuery({ ...showRange(project.id, { queue: queue.id, ...span, metrics: ['produced_messages', 'stored_bytes'] }), ...again });
  const alarms = useQuery(listAlarms(project.id));

  const g = groups.data;
  const q = own.data;
  const groupName = useGroupNames(queue.id, shown);
  const lines = useMemo(
    () => ({
      waiting: total(g, 'available_messages', true),
      flying: total(g, 'in_flight_messages', true),
      oldest: total(g, 'oldest_message_age', true),
      dead: total(g, 'dead_avail_messages'),
      stored: total(q, 'stored_bytes'),
    }),
    [g, q],
  );
  const name = (a: Alarm) => t('chart.alarm', { name: a.name });
  const rules = (metric: string) => alarmRules(alarms.data?.alarms, metric, queue.id, name, group);
  const at = times(g).length > 0 ? times(g) : times(q);
  const fit = (v: Values) => (v.length === at.length ? v : at.map((_, i) => v[i] ?? null));
  const retention = queue.reservation * 60;
  const common = { times: at, loading: groups.isPending, onZoom: zoom };
  const on = (metric: string) => (can('manage') ? { onAlarm: () => setAlarm(metric) } : {});
  // At the live end of a range, the legend shows current values.
  const current = span.to === undefined ? shown : [];
  const now = (pick: (x: GroupHealth) => number) => (current.length > 0 ? Math.max(...current.map(pick)) : undefined);
  const fitted = (all: Line[]) => all.map((line) => ({ ...line, values: fit(line.values) }));
  const charted = chartedGroups(shown).map((x) => ({ id: x.id, name: groupName(x), backlog: span.to === undefined ? x.available_messages : undefined }));
  const backlog: Line[] = single || charted.length === 0
    ? [{ name: t('chart.waiting'), values: lines.waiting, now: now((x) => x.available_messages), fill: true }, { name: t('chart.inflight'), values: lines.flying, now: now((x) => x.in_flight_messages), dash: true }]
    : backlogLines(g, charted);
  const results = single ? outcomeLines(t, outcomes.data, shown[0]?.dead_letter_queue) : [];
  if (groups.error && !g) return <Failure error={groups.error} retry={() => void groups.refetch()} />;
  return (
    <>
      {picker}
      <div className="charts">
        <TimeChart {...common} {...on('available_messages')} title={t('queues.backlog')} unit="whole" write={f.short} rules={rules('available_messages')} lines={fitted(backlog)} />
        <TimeChart {...common} title={t('chart.flow')} write={f.short} lines={fitted(flowLines(t, g, q, single ? undefined : charted))} />
        {results.length > 0 && <TimeChart {...common} title={t('chart.outcomes')} write={f.short} lines={fitted(results)} />}
        <TimeChart {...common} {...on('oldest_message_age')} title={t('chart.age')} unit="seconds" write={f.duration} rules={[...rules('oldest_message_age'), ...(lines.oldest.some((v) => v !== null && v > retention * 0.4) ? [{ name: t('chart.retention'), at: retention }] : [])]} lines={[{ name: t('chart.oldest'), values: fit(lines.oldest), now: now((x) => x.oldest ?? 0), fill: true }]} />
        {(lines.dead.some(Boolean) || current.some((x) => x.dead_letters > 0)) && <TimeChart {...common} {...on('dead_avail_messages')} title={t('chart.dead')} unit="whole" write={f.short} rules={rules('dead_avail_messages')} lines={[{ name: t('chart.dead'), values: fit(lines.dead), now: current.length > 0 ? current.reduce((n, x) => n + x.dead_letters, 0) : undefined, color: 4, fill: true }]} />}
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
