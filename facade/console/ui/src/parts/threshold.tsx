import './threshold.css';
import { useRef, useState } from 'react';
import { useT } from '../i18n';
import { round } from '../lib/alarm';
import { sparkLines } from '../lib/spark';

interface Props {
  values: (number | null)[];
  threshold: number;
  write: (n: number) => string;
  onChange: (threshold: number) => void;
}

const width = 1000;
const height = 120;

/** Threshold draws what was measured, with a line that is dragged to where an alarm begins. */
export function Threshold({ values, threshold, write, onChange }: Props) {
  const t = useT();
  const place = useRef<HTMLDivElement>(null);
  // The scale stays while the line moves.
  const [held, setHeld] = useState<number | null>(null);
  const most = Math.max(0, ...values.filter((v) => v !== null));
  const top = held ?? Math.max(1, most, Number.isFinite(threshold) ? threshold : 0) * 1.25;
  const at = Math.min(1, Math.max(0, (Number.isFinite(threshold) ? threshold : 0) / top));
  const follow = (e: React.PointerEvent) => {
    const box = place.current!.getBoundingClientRect();
    onChange(round(Math.max(0, Math.min(1, 1 - (e.clientY - box.top) / box.height)) * top));
  };
  const keys = (e: React.KeyboardEvent) => {
    const step = { ArrowUp: 0.01, ArrowDown: -0.01, PageUp: 0.1, PageDown: -0.1 }[e.key];
    if (step === undefined) return;
    e.preventDefault();
    const next = round(Math.max(0, threshold + step * top));
    onChange(next === threshold ? Math.max(0, threshold + Math.sign(step)) : next);
  };
  return (
    <div className="threshold">
      <div
        ref={place}
        className="threshold-place"
        onPointerDown={(e) => {
          e.currentTarget.setPointerCapture(e.pointerId);
          setHeld(top);
          follow(e);
        }}
        onPointerMove={(e) => held !== null && follow(e)}
        onPointerUp={() => setHeld(null)}
        onPointerCancel={() => setHeld(null)}
      >
        <svg viewBox={`0 0 ${width} ${height}`} preserveAspectRatio="none" aria-hidden="true">
          {sparkLines(values, width, height, top).map((points) => <polyline key={points} points={points} fill="none" stroke="var(--s1)" strokeWidth="1.5" vectorEffect="non-scaling-stroke" />)}
        </svg>
        <div className="threshold-line" role="slider" tabIndex={0} aria-label={t('alarms.threshold')} aria-orientation="vertical" aria-valuemin={0} aria-valuemax={Math.round(top)} aria-valuenow={Number.isFinite(threshold) ? threshold : 0} aria-valuetext={write(threshold)} style={{ insetBlockStart: `${(1 - at) * 100}%` }} onKeyDown={keys}>
          <span>{write(threshold)}</span>
        </div>
      </div>
      <div className="threshold-times"><span>{t('alarms.dayago')}</span><span>{t('alarms.most', { value: write(most) })}</span><span>{t('alarms.present')}</span></div>
    </div>
  );
}
