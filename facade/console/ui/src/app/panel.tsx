import { createContext, useContext, useEffect, useId, useMemo, useState, type ReactNode } from 'react';
import { createPortal } from 'react-dom';
import { useT } from '../i18n';
import { Button } from '../plain';
import { useMedia, useNarrow } from './preferences';

interface Value {
  /** Where the frame has room for the panel of a page. */
  place: HTMLElement | null;
  setPlace: (e: HTMLElement | null) => void;
  /** Pixels that somebody has chosen. */
  size: number | null;
  resize: (pixels: number | null) => void;
}

const Context = createContext<Value>({ place: null, setPlace: () => undefined, size: null, resize: () => undefined });

export function PanelProvider({ children }: { children: ReactNode }) {
  const [place, setPlace] = useState<HTMLElement | null>(null);
  const [size, resize] = useState<number | null>(null);
  const value = useMemo(() => ({ place, setPlace, size, resize }), [place, size]);
  return <Context value={value}>{children}</Context>;
}

export function PanelPlace() {
  return <div className="panel-place" ref={useContext(Context).setPlace} />;
}

interface Props {
  header: string;
  actions?: ReactNode;
  onClose: () => void;
  children: ReactNode;
}

const least = 240;

/** Panel is beside the page in a wide window, and else over its lower part. */
export function Panel({ header, actions, onClose, children }: Props) {
  const t = useT();
  const id = useId();
  const beside = useMedia('(min-width: 1100px)');
  const narrow = useNarrow();
  const { place, size, resize } = useContext(Context);
  useEffect(() => resize(null), [beside, resize]);
  const room = beside ? window.innerWidth : window.innerHeight;
  const most = Math.round(room * (beside ? 0.7 : 0.9));
  const now = size ?? Math.round(room * (beside ? 0.42 : narrow ? 0.9 : 0.55));
  const to = (pixels: number) => resize(Math.min(most, Math.max(least, Math.round(pixels))));
  const key = (e: React.KeyboardEvent) => {
    const step = { ArrowLeft: 20, ArrowUp: 20, ArrowRight: -20, ArrowDown: -20 }[e.key];
    if (step === undefined) return;
    e.preventDefault();
    to(now + step);
  };
  if (!place) return null;
  return createPortal(
    <aside className="panel" aria-labelledby={id} style={{ [beside ? 'inlineSize' : 'blockSize']: now }}>
      <div
        className="panel-edge"
        role="separator"
        tabIndex={0}
        aria-label={t('viewer.resize')}
        aria-orientation={beside ? 'vertical' : 'horizontal'}
        aria-valuemin={least}
        aria-valuemax={most}
        aria-valuenow={now}
        onKeyDown={key}
        onPointerDown={(e) => e.currentTarget.setPointerCapture(e.pointerId)}
        onPointerMove={(e) => e.currentTarget.hasPointerCapture(e.pointerId) && to(room - (beside ? e.clientX : e.clientY))}
      />
      <header>
        <h2 id={id}>{header}</h2>
        {actions}
        <Button variant="icon" iconName="close" ariaLabel={t('action.close')} onClick={onClose} />
      </header>
      <div className="panel-content">{children}</div>
    </aside>,
    place,
  );
}
