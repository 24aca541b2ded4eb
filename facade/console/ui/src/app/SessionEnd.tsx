import { lazy, Suspense, useEffect } from 'react';
import { useT } from '../i18n';
import { Button } from '../plain';
import { useFlash } from './flash';
import { loginURL, useWho } from './session';
import { useFormat } from './words';

const SessionOver = lazy(() => import('./SessionOver'));

const warnBefore = 120_000;

/** SessionEnd says in words that the session ends, or has ended, and keeps the page as it is. */
export function SessionEnd() {
  const t = useT();
  const who = useWho();
  const flash = useFlash();
  const { duration } = useFormat();
  const end = new Date(who.session.expires_at).getTime();

  useEffect(() => {
    if (Number.isNaN(end)) return undefined;
    const wait = end - warnBefore - Date.now();
    if (wait > 2 ** 31 - 1) return undefined;
    const timer = setTimeout(
      () =>
        flash({
          type: 'warning',
          content: t('session.ends', { time: duration((end - Date.now()) / 1000) }),
          action: <Button href={loginURL()} target="_blank">{t('session.again')}</Button>,
        }),
      Math.max(0, wait),
    );
    return () => clearTimeout(timer);
  }, [end, flash, t, duration]);

  return who.expired ? <Suspense><SessionOver /></Suspense> : null;
}
