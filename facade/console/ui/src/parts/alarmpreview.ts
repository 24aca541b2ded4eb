import { useQuery } from '@tanstack/react-query';
import type { Range } from '../api/figures';
import { alarmHistory, showRange } from '../api/queries';
import type { Alarm, Series } from '../api/types';
import { useProject } from '../app/session';
import { firings, worst, type Rule } from '../lib/alarm';
import { useLive } from '../live/live';

const hour = 3600;
/** Limits the points of all series of the last hour together. */
const mostPoints = 36_000;
/** A series without a sample in this many milliseconds has ended. */
const endsAfter = 120_000;

const keyOf = (s: Series) => s.group_id ?? s.queue_id;

/** useAlarmPreview reads the last day of a metric, and its last hour in detail. The curve and the count use the same points. */
export function useAlarmPreview(scope: Pick<Range, 'metrics' | 'queue' | 'group'>, comparison: string) {
  const project = useProject();
  const day = useQuery(showRange(project, { ...scope, seconds: 24 * hour, points: scope.queue ? 1440 : 180 }));
  const step = Math.min(20, Math.max(2, Math.ceil(((day.data?.series.length ?? 0) * hour) / mostPoints)));
  const recent = useQuery({ ...showRange(project, { ...scope, seconds: hour, step }), enabled: day.isSuccess, refetchInterval: useLive().every(10_000) });
  const { from = Infinity, to = 0 } = recent.data ?? {};
  const own = (series: Series[] = []) => series.filter((s) => scope.metrics.includes(s.metric));
  const earlier = own(day.data?.series).map((s) => ({ ...s, points: s.points.filter((p) => p.timestamp < from) }));
  const later = own(recent.data?.series);
  const [before, after] = [earlier, later].map((all) => new Map(all.map((s) => [keyOf(s), s.points])));
  const count = (rule: Rule) => {
    const all = [...new Set([...earlier, ...later].map(keyOf))].map((key) => {
      const points = after!.get(key) ?? [];
      return { ...firings(before!.get(key) ?? [], rule, points), current: points.some((p) => p.value !== null && p.timestamp > to - endsAfter) };
    });
    return { times: all.reduce((n, s) => n + s.times, 0), now: all.filter((s) => s.now && s.current).length };
  };
  return {
    curve: day.data ? worst([...earlier, ...later], comparison, day.data) : [],
    count,
    /** Seconds between the points before the last hour, if there are any. */
    earlierStep: earlier.some((s) => s.points.some((p) => p.value !== null)) ? day.data?.step : undefined,
    pending: day.isPending || (day.isSuccess && recent.isPending),
    failed: day.isError || recent.isError,
    ready: [day, recent].every((q) => q.isSuccess && !q.isPlaceholderData),
  };
}

/** useRecordedFirings counts an alarm's firings of the last day since its last change. The stored metrics can miss short ones. */
export function useRecordedFirings(alarm: Alarm | null): number {
  const { data, dataUpdatedAt } = useQuery({ ...alarmHistory(useProject(), alarm?.id ?? ''), enabled: alarm !== null });
  const since = Math.max(alarm?.changed ?? 0, dataUpdatedAt - 24 * hour * 1000);
  return data?.history.filter((h) => h.change?.to === 'firing' && h.at >= since).length ?? 0;
}
