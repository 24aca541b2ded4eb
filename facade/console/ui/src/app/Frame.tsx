import { useIsFetching } from '@tanstack/react-query';
import { lazy, Suspense, useEffect, useRef, useState } from 'react';
import { Outlet, useLocation, useNavigate } from 'react-router';
import { useT } from '../i18n';
import { useLive } from '../live/live';
import { Crash, Skeleton } from '../parts/states';
import { useClusterTrouble } from './cluster';
import { FlashList, type Notice } from './flash';
import { PageProvider, usePageTrail } from './page';
import { fetchAhead } from './pages';
import { Palette } from './Palette';
import { PanelPlace } from './panel';
import { useMedia } from './preferences';
import { useProjectNotice } from './projectstate';
import { useWho } from './session';
import { SessionEnd, useSessionWarning } from './SessionEnd';
import { useShortcuts } from './shortcuts';
import { Crumbs, Side } from './Side';
import { TopBar } from './TopBar';
import { useFormat } from './words';

const ShortcutHelp = lazy(() => import('./ShortcutHelp'));

export function Frame() {
  return (
    <PageProvider>
      <Layout />
    </PageProvider>
  );
}

function Layout() {
  const t = useT();
  const go = useNavigate();
  const at = useLocation();
  const { project } = useWho();
  const { mode, since, paused } = useLive();
  const { clock } = useFormat();
  const { trail } = usePageTrail();
  const wide = useMedia('(min-width: 1000px)');
  const [open, setOpen] = useState(wide);
  const [palette, setPalette] = useState(false);
  const [help, setHelp] = useState(false);
  const busy = useIsFetching() > 0;
  const content = useRef<HTMLDivElement>(null);

  useShortcuts({ palette: () => setPalette(true), help: () => setHelp(true) });
  useEffect(() => (paused ? undefined : fetchAhead()), [paused]);
  useEffect(() => setOpen(wide), [wide]);
  useEffect(() => {
    if (!open || wide) return undefined;
    const leave = (e: KeyboardEvent) => {
      if (e.key !== 'Escape') return;
      setOpen(false);
      document.querySelector<HTMLElement>('[aria-controls=side]')?.focus();
    };
    document.querySelector<HTMLElement>('#side a')?.focus();
    document.addEventListener('keydown', leave);
    return () => document.removeEventListener('keydown', leave);
  }, [open, wide]);

  // A new page begins at its heading, for readers of screens as well, unless it has focused one of its fields.
  const first = useRef(true);
  useEffect(() => {
    if (first.current) {
      first.current = false;
      return;
    }
    if (!wide) setOpen(false);
    window.scrollTo(0, 0);
    if (!content.current?.contains(document.activeElement)) content.current?.focus({ preventScroll: true });
    // eslint-disable-next-line react-hooks/exhaustive-deps
  }, [at.pathname]);

  const troubled = useClusterTrouble(() => void go('/admin/cluster'));
  const ending = useSessionWarning();
  const restriction = useProjectNotice();
  const lost = restriction?.id !== 'frozen' && (mode === 'stale' || (mode === 'reconnecting' && since !== null));
  const lasting: Notice[] = [...(restriction ? [restriction] : []), ...(lost ? [{ id: 'link', type: 'warning', content: t('live.lost', { at: clock(since ?? Date.now()) }) } as const] : []), ...troubled, ...ending];

  return (
    <>
      <a className="skip" href="#content" onClick={(e) => (e.preventDefault(), content.current?.focus())}>{t('app.skip')}</a>
      <div id="top">
        <TopBar navigation={open} onNavigation={() => setOpen(!open)} onPalette={() => setPalette(true)} onHelp={() => setHelp(true)} />
        <div className={busy ? 'busy on' : 'busy'} aria-hidden="true" />
      </div>
      <div className="frame">
        {open && <Side path={trail.length > 1 ? trail[0]!.path : at.pathname} />}
        {open && !wide && <div className="shade" onClick={() => setOpen(false)} />}
        <main>
          <FlashList lasting={lasting} />
          {trail.length > 1 && <Crumbs trail={trail} />}
          <div id="content" ref={content} tabIndex={-1} className="content">
            <Crash key={at.pathname + project.id} title={t('state.crash')} text={t('state.crashtext')} reload={t('state.reload')}>
              <Suspense fallback={<Skeleton />}>
                <Outlet key={project.id} />
              </Suspense>
            </Crash>
          </div>
        </main>
        <PanelPlace />
      </div>
      {palette && <Palette onClose={() => setPalette(false)} onHelp={() => setHelp(true)} />}
      {help && <Suspense><ShortcutHelp onClose={() => setHelp(false)} /></Suspense>}
      <SessionEnd />
    </>
  );
}
