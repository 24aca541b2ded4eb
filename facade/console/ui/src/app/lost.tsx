import { useEffect } from 'react';
import { useRouteError } from 'react-router';
import { useT } from '../i18n';
import { Alert, Button } from '../plain';

const again = 'dms.reloaded';

/** Lost stands where a page could not be loaded: the service is away, or another version of it has other files. */
export function Lost() {
  const t = useT();
  const error = useRouteError();
  const notLoaded = /import|module|preload|fetch/i.test(error instanceof Error ? error.message : '');
  useEffect(() => {
    console.error(error);
    if (!notLoaded) return undefined;
    const ask = async () => {
      const answer = await fetch('/console/', { cache: 'no-store' }).catch(() => null);
      // At most once in a while, should the new page fail as well.
      if (!answer?.ok || Date.now() - Number(sessionStorage.getItem(again) ?? 0) < 30_000) return;
      sessionStorage.setItem(again, String(Date.now()));
      location.reload();
    };
    const asking = setInterval(() => void ask(), 2000);
    return () => clearInterval(asking);
  }, [error, notLoaded]);
  return (
    <Alert type={notLoaded ? 'warning' : 'error'} header={t(notLoaded ? 'state.lost' : 'state.crash')} action={<Button onClick={() => location.reload()}>{t('state.reload')}</Button>}>
      {t(notLoaded ? 'state.losttext' : 'state.crashtext')}
    </Alert>
  );
}
