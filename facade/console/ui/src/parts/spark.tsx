import { useDeferredValue } from 'react';
import { lastHour } from '../api/hour';
import { useProjectQuery } from '../app/projectquery';
import { useProject } from '../app/session';
import { useFormat } from '../app/words';
import { useT } from '../i18n';
import { useLive } from '../live/live';
import { sinceFirst, sparkLines } from '../lib/spark';

const width = 40;
const height = 18;

/** Hour draws what waited in a queue during the last hour, after everything that is more urgent. */
export function Hour({ queue }: { queue: string }) {
  return useDeferredValue(true, false) && <Drawn queue={queue} />;
}

function Drawn({ queue }: { queue: string }) {
  const t = useT();
  const f = useFormat();
  const live = useLive();
  const found = useProjectQuery({ ...lastHour(useProject(), queue), refetchInterval: live.every(60_000) });
  const values = sinceFirst(found.data ?? []);
  const known = values.filter((v) => v !== null);
  if (known.length === 0) return null;
  const words = t('queues.hourwords', { now: f.short(known.at(-1)), most: f.short(Math.max(...known)) });
  return (
    <svg className="spark" width={width} height={height} viewBox={`0 -2 ${width} ${height + 4}`} role="img" aria-label={words}>
      <title>{words}</title>
      {sparkLines(values, width, height).map((points) => <polyline key={points} points={points} fill="none" stroke="var(--s1)" strokeWidth="1.5" />)}
    </svg>
  );
}
