import { useCallback, useEffect, useMemo, useState, type ReactNode } from 'react';
import { useSearchParams } from 'react-router';
import { usePreferences } from '../app/preferences';
import { useLocale, useT } from '../i18n';
import { fromField, readSpan, toField, writeTime, type Span } from '../lib/span';
import type { useLive } from '../live/live';
import { Button, SegmentedControl } from '../plain';

const ranges: [string, number][] = [['15m', 900], ['1h', 3600], ['6h', 21_600], ['24h', 86_400], ['3d', 259_200]];
const own = 'own';
/** The default range grows in steps of this many seconds, up to an hour. */
const fitStep = 300;

/** renewal says how often figures of a range are asked for again. What has passed stays as it is. */
export function renewal(span: Span, live: ReturnType<typeof useLive>): number | false {
  return span.to === undefined && live.every(span.seconds <= 3600 ? 10_000 : 60_000);
}

interface Chosen {
  span: Span;
  picker: ReactNode;
  /** Shows a part of it, as a step that Back takes back. */
  zoom: (from: number, to: number) => void;
}

/** useRange keeps the range in the address, so that a link shows the same. The default fits the age of what is charted. */
export function useRange(created: number): Chosen {
  const t = useT();
  const locale = useLocale();
  const [params, setParams] = useSearchParams();
  const fitting = Math.min(3600, Math.max(1, Math.ceil((Date.now() - created) / 1000 / fitStep)) * fitStep);
  const [id, seconds] = ranges.find(([r]) => r === params.get('range')) ?? [fitting <= 900 ? '15m' : '1h', fitting];
  const [from, to] = [params.get('from'), params.get('to')];
  const chosen = useMemo(() => readSpan(from, to), [from, to]);
  const span = useMemo<Span>(() => chosen ?? { seconds }, [chosen, seconds]);
  const set = useCallback((from: number, to: number, replace: boolean) => setParams((p) => (p.set('from', writeTime(from)), p.set('to', writeTime(to)), p), { replace }), [setParams]);
  const zoom = useCallback((from: number, to: number) => set(from, to, false), [set]);
  const back = (r: string) => setParams((p) => (p.delete('from'), p.delete('to'), p.set('range', r), p), { replace: true });
  const word = (r: string) => (locale === 'fr' ? r.replace('d', 'j').replace('m', 'min') : r.replace('m', 'min'));
  const picker = (
    <div className="toolbar range">
      <SegmentedControl
        label={t('chart.range')}
        selectedId={chosen ? own : id}
        options={[...ranges.map(([r]) => ({ id: r, text: word(r) })), { id: own, text: t('chart.own') }]}
        onChange={(e) => (e.detail.selectedId === own ? set(Date.now() - seconds * 1000, Date.now(), false) : back(e.detail.selectedId))}
      />
      {chosen && <Between key={`${from} ${to}`} span={chosen} onChange={(from, to) => set(from, to, true)} />}
      {chosen && <Button onClick={() => back(id)}>{t('chart.back', { range: word(id) })}</Button>}
    </div>
  );
  return { span, picker, zoom };
}

function Between({ span, onChange }: { span: Required<Span>; onChange: (from: number, to: number) => void }) {
  const t = useT();
  const { zone } = usePreferences().preferences;
  const [from, setFrom] = useState(toField(span.to - span.seconds * 1000, zone));
  const [to, setTo] = useState(toField(span.to, zone));
  const times = [fromField(from, zone), fromField(to, zone)] as const;
  const changed = times[0] !== span.to - span.seconds * 1000 || times[1] !== span.to;
  const good = readSpan(...(times.map((at) => (Number.isNaN(at) ? '' : writeTime(at))) as [string, string])) !== null;
  useEffect(() => {
    if (!changed || !good) return undefined;
    const later = setTimeout(() => onChange(...times), 800);
    return () => clearTimeout(later);
  });
  return (
    <span className="between">
      <input type="datetime-local" step="1" className="datetime" value={from} aria-label={t('chart.from')} aria-invalid={!good} onChange={(e) => setFrom(e.target.value)} />
      <span aria-hidden="true">–</span>
      <input type="datetime-local" step="1" className="datetime" value={to} aria-label={t('chart.to')} aria-invalid={!good} onChange={(e) => setTo(e.target.value)} />
      {!good && <small className="bad" role="status">{t('chart.badspan')}</small>}
    </span>
  );
}
