import { useQuery } from '@tanstack/react-query';
import { useMemo } from 'react';
import { showRange } from '../api/queries';
import { times, total } from '../api/series';
import { useProject } from '../app/session';
import { useFormat } from '../app/words';
import { useT } from '../i18n';
import { displayName } from '../lib/queuekind';
import { useLive } from '../live/live';
import { TimeChart, type Line } from '../parts/chart';
import { renewal, useRange } from '../parts/range';
import type { Row } from './queues';

/** Top shows the backlog of the five queues where most waits. */
export default function Top({ rows }: { rows: Row[] }) {
  const t = useT();
  const f = useFormat();
  const live = useLive();
  const project = useProject();
  const { span, picker, zoom } = useRange(rows.reduce((first, r) => Math.min(first, r.queue.created), Infinity));
  const found = useQuery({ ...showRange(project, { metrics: ['available_messages'], ...span }), refetchInterval: renewal(span, live) });
  const top = JSON.stringify([...rows].sort((a, b) => (b.backlog ?? -1) - (a.backlog ?? -1)).slice(0, 5).map((r) => [r.queue.id, displayName(r.queue)]));
  const lines = useMemo(() => {
    const at = times(found.data).length;
    return (JSON.parse(top) as [string, string][]).flatMap(([id, name], i): (Line & { id: string })[] => {
      const own = found.data && { ...found.data, series: found.data.series.filter((s) => s.queue_id === id) };
      const values = total(own, 'available_messages', true);
      return values.length === at && at > 0 ? [{ id, name, values, color: ((i % 4) + 1) as 1 | 2 | 3 | 4, ...(i === 4 ? { dash: true } : {}) }] : [];
    });
  }, [found.data, top]);
  const current = lines.map((line) => ({ ...line, now: span.to === undefined ? (rows.find((r) => r.queue.id === line.id)?.backlog ?? undefined) : undefined }));
  const at = useMemo(() => times(found.data), [found.data]);
  return (
    <div>
      {picker}
      <TimeChart title={t('overview.top')} unit="whole" times={at} lines={current} write={f.short} loading={found.isPending} height={260} onZoom={zoom} />
    </div>
  );
}
