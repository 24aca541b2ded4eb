import { useMemo, type ReactNode } from 'react';
import { useFollow } from '../app/nav';
import { useFormat } from '../app/words';
import { oneLine, pieces } from '../lib/visible';

/** Visible shows any text as text, with names for what cannot be seen. */
export function Visible({ text }: { text: string }) {
  const parts = useMemo(() => pieces(text), [text]);
  return parts.map((p, i) => (p.name ? <span key={i} className="named" title={'U+' + p.text.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')}>{p.name}</span> : p.text));
}

/** Time shows a time in the way that was chosen, and the other way on request. */
export function Time({ at }: { at: number | string | null | undefined }) {
  const f = useFormat();
  if (at === null || at === undefined || at === '') return '–';
  return (
    <time dateTime={new Date(at).toISOString()} title={f.relative ? f.moment(at) : f.ago(at)}>
      {f.time(at)}
    </time>
  );
}

/** Ago is how long ago something was, and when on request. */
export function Ago({ at }: { at: string }) {
  const f = useFormat();
  return <time dateTime={at} title={f.moment(at)}>{f.ago(at)}</time>;
}

/** To is a link inside the console. */
export function To({ path, children, label }: { path: string; children: ReactNode; label?: string }) {
  return <a className="to" {...useFollow()(path)} aria-label={label}>{children}</a>;
}

/** Line is the beginning of a body, in one line that ends where the column does. */
export function Line({ text }: { text: string }) {
  return <span className="cell one"><Visible text={oneLine(text, 200)} /></span>;
}

/** Num aligns a number with those above it. With what it is of, a zero is pale. */
export function Num({ children, bad, of }: { children: ReactNode; bad?: boolean; of?: number | null | undefined }) {
  return <span className={bad ? 'number bad' : of === 0 ? 'number zero' : 'number'}>{children}</span>;
}
