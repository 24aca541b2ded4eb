// Lines that explain a backlog. Every group receives every message, so the rates of groups are never added up.
import { rates } from '../api/figures';
import type { GroupHealth } from '../api/health';
import { total } from '../api/series';
import type { Metrics, Series } from '../api/types';
import type { Key, T } from '../i18n';
import { outcomeKey } from '../lib/outcomes';
import type { Line } from './chart';

export interface ChartedGroup {
  id: string;
  name: string;
  backlog?: number;
}

type Style = Pick<Line, 'color' | 'dash'>;

/** The solid blue line is reserved for the input. */
const groupStyles: Style[] = [{ color: 1 }, { color: 3 }, { color: 4 }, { color: 1, dash: true }, { color: 3, dash: true }, { color: 4, dash: true }];

/** chartedGroups picks the worst groups, and orders them by name so that their colours are stable. */
export const chartedGroups = (worstFirst: GroupHealth[]) => worstFirst.slice(0, groupStyles.length).toSorted((a, b) => a.name.localeCompare(b.name));

const ofGroup = (m: Metrics | undefined, id: string) => m && { ...m, series: m.series.filter((s) => s.group_id === id) };
const perSecond = (s: Series) => s.points.map(({ value }) => (value === null ? null : value / 60));
const growth = (s: Series) => rates(s.points);

export function backlogLines(m: Metrics | undefined, groups: ChartedGroup[]): Line[] {
  return groups.map((g, i) => ({ name: g.name, values: total(ofGroup(m, g.id), 'available_messages'), now: g.backlog, ...groupStyles[i] }));
}

/** flowLines compares the input with the output of each of the groups. Without a list, the metrics are those of one group. */
export function flowLines(t: T, m: Metrics | undefined, queue: Metrics | undefined, groups?: ChartedGroup[]): Line[] {
  const entered = total(m, 'in_per_minute', true, perSecond);
  const input: Line = { name: t('chart.in'), values: entered.some((v) => v !== null) ? entered : total(queue, 'produced_messages', false, growth), color: 2, fill: true };
  if (!groups) return [input, { name: t('chart.out'), values: total(m, 'out_per_minute', true, perSecond), color: 1 }];
  return [input, ...groups.map((g, i) => ({ name: t('chart.outof', { group: g.name }), values: total(ofGroup(m, g.id), 'out_per_minute', true, perSecond), ...groupStyles[i] }))];
}

const outcomes: (Style & { metric: string; label: Key })[] = [
  { metric: 'outcome_acknowledged', label: 'outcome.delivered', color: 3 },
  { metric: 'outcome_filtered', label: 'outcome.filtered', color: 2 },
  { metric: 'outcome_dead_lettered', label: 'outcome.dead_lettered', color: 4 },
  { metric: 'outcome_discarded', label: 'outcome.discarded', color: 1 },
  { metric: 'outcome_expired', label: 'outcome.expired', color: 1, dash: true },
  { metric: 'outcome_skipped', label: 'outcome.skipped', color: 2, dash: true },
  { metric: 'failed_messages', label: 'chart.failed', color: 4, dash: true },
];

export const outcomeMetrics = outcomes.map((o) => o.metric);

/** outcomeLines returns the rates of one group's outcomes and failed attempts, except those that are zero throughout. */
export function outcomeLines(t: T, m: Metrics | undefined, inDeadLetterQueue = false): Line[] {
  return outcomes
    .map(({ metric, label, ...style }) => ({ name: t(metric === 'outcome_acknowledged' ? outcomeKey('acknowledged', inDeadLetterQueue) : label), values: total(m, metric, false, growth), ...style }))
    .filter((line) => line.values.some(Boolean));
}
