import { createContext, useCallback, useContext, useMemo, useState, type ReactNode } from 'react';
import { useT } from '../i18n';
import { randomID } from '../lib/browser';
import { Icon } from '../plain';

export interface Flash {
  type: 'success' | 'info' | 'warning' | 'error';
  content: ReactNode;
  action?: ReactNode;
}

/** Notice is a flash that has a name: what it says may change while it stands. */
export interface Notice extends Flash {
  id: string;
}

interface Value {
  flash: (f: Flash) => void;
  list: Notice[];
  dismiss: (id: string) => void;
}

/** How long a message of success stays. Others stay until they are dismissed. */
const successFor = 5000;

const Context = createContext<Value>({ flash: () => undefined, list: [], dismiss: () => undefined });

export function FlashProvider({ children }: { children: ReactNode }) {
  const [list, set] = useState<Notice[]>([]);
  const dismiss = useCallback((id: string) => set((l) => l.filter((x) => x.id !== id)), []);
  const flash = useCallback(
    (f: Flash) => {
      const id = randomID();
      set((l) => [...l.slice(-4), { ...f, id }]);
      if (f.type === 'success') setTimeout(() => dismiss(id), successFor);
    },
    [dismiss],
  );
  const value = useMemo(() => ({ flash, list, dismiss }), [flash, list, dismiss]);
  return <Context value={value}>{children}</Context>;
}

export function useFlash(): Value['flash'] {
  return useContext(Context).flash;
}

/** FlashList shows what lasts first, and then what has happened. */
export function FlashList({ lasting }: { lasting: Notice[] }) {
  const t = useT();
  const { list, dismiss } = useContext(Context);
  const show = (n: Notice, passing: boolean) => (
    <li key={n.id} className={`flash status-${n.type}`}>
      <Icon name={n.type} />
      <div className="flash-words" role={n.type === 'error' ? 'alert' : 'status'}>{n.content}</div>
      {n.action}
      {passing && <button type="button" className="flash-close" aria-label={t('action.dismiss')} onClick={() => dismiss(n.id)}><Icon name="close" /></button>}
    </li>
  );
  if (lasting.length + list.length === 0) return null;
  return (
    <ul className="flashes" aria-label={t('nav.notifications')}>
      {lasting.map((n) => show(n, false))}
      {list.map((n) => show(n, true))}
    </ul>
  );
}
