import { lazy, Suspense, useEffect, useState } from 'react';
import { useT } from '../i18n';
import { Button } from '../plain';
import type { Notice } from './flash';
import { ask, loginURL, useWho } from './session';
import { useFormat } from './words';

const SessionOver = lazy(() => import('./SessionOver'));

const warnBefore = 120_000;
const recheckEvery = 10_000;
const longestTimeout = 2 ** 31 - 1;

/** useSessionWarning warns shortly before the session expires. Every request postpones that, so it asks the service first. */
export function useSessionWarning(): Notice[] {
  const t = useT();
  const { duration } = useFormat();
  const expires = useWho().session.expires_at;
  const [left, setLeft] = useState<number | null>(null);

  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    let stopped = false;
    const checkIn = (ms: number) => (timer = setTimeout(() => void check(), Math.min(ms, longestTimeout)));
    const check = async () => {
      const found = await ask();
      if (stopped) return;
      const remaining = found.state === 'somebody' ? Date.parse(found.session.expires_at) - Date.now() : null;
      setLeft(remaining !== null && remaining <= warnBefore ? remaining : null);
      if (found.state !== 'nobody') checkIn(Math.max(recheckEvery, (remaining ?? 0) - warnBefore));
    };
    checkIn(Date.parse(expires) - Date.now() - warnBefore);
    return () => {
      stopped = true;
      clearTimeout(timer);
      setLeft(null);
    };
  }, [expires]);

  if (left === null) return [];
  return [{ id: 'session', type: 'warning', content: t('session.ends', { time: duration(left / 1000) }), action: <Button href={loginURL()} target="_blank">{t('session.again')}</Button> }];
}

/** SessionEnd reports that the session has expired, and keeps the page as it is. */
export function SessionEnd() {
  return useWho().expired ? <Suspense><SessionOver /></Suspense> : null;
}
