import { useEffect, useState, type ReactNode } from 'react';
import { LiveProvider } from '../live/live';
import { useT } from '../i18n';
import { Alert, Button, Logo, SpaceBetween } from '../plain';
import { KeySignIn } from './KeySignIn';
import { loginURL, SessionProvider, useStanding } from './session';

/** Milliseconds after which a page that does not come yet says so, and says that it takes long. */
const stages = [500, 5000];

function Card({ children }: { children: ReactNode }) {
  const t = useT();
  useEffect(() => {
    document.title = t('session.title');
  }, [t]);
  return (
    <main className="gate">
      <div className="gate-card">
        <Logo size={48} />
        <SpaceBetween size="m">
          <div>
            <h1>{t('session.title')}</h1>
            <div className="muted">{t('session.lead')}</div>
          </div>
          {children}
        </SpaceBetween>
      </div>
    </main>
  );
}

/** Waiting goes on with the outline that index.html begins with, and says after a moment what it waits for. */
export function Waiting() {
  const t = useT();
  const [stage, set] = useState(() => stages.filter((ms) => ms <= performance.now()).length);
  useEffect(() => {
    const soon = stages.map((ms, i) => setTimeout(() => set((s) => Math.max(s, i + 1)), ms - performance.now()));
    return () => soon.forEach(clearTimeout);
  }, []);
  return (
    <>
      <div className="bar"><span className="bar-name"><Logo size={28} /> <span>{t('app.name')}</span></span></div>
      <div className="frame">
        <div className="side" />
        <main className="waiting" aria-busy="true" aria-label={t('session.loading')}>
          <p role="status">{stage > 0 && t(stage === 1 ? 'session.connecting' : 'session.slow')}</p>
        </main>
      </div>
    </>
  );
}

/** Gate lets in who is signed in, and offers the others the ways to sign in. */
export function Gate({ children }: { children: ReactNode }) {
  const t = useT();
  const [standing, look] = useStanding();
  switch (standing.state) {
    case 'loading':
      return <Waiting />;
    case 'unreachable':
      return (
        <Card>
          <Alert type="error" action={<Button onClick={() => void look()}>{t('state.retry')}</Button>}>{t('error.network')}</Alert>
        </Card>
      );
    case 'nobody':
      return (
        <Card>
          <SpaceBetween size="s">
            {standing.providers.length === 0 && !standing.accessKeys && <Alert type="warning">{t('signin.none')}</Alert>}
            {standing.providers.map((p, i) => (
              <Button key={p.id} variant={i === 0 ? 'primary' : 'normal'} fullWidth href={loginURL(p.id)}>
                {t('session.with', { name: p.name })}
              </Button>
            ))}
            {standing.accessKeys && <KeySignIn primary={standing.providers.length === 0} refresh={look} />}
          </SpaceBetween>
        </Card>
      );
    case 'somebody':
      if (standing.session.projects.length === 0) {
        return (
          <Card>
            <Alert type="warning">{t('session.noprojects', { name: standing.session.name })}</Alert>
          </Card>
        );
      }
      return (
        <SessionProvider session={standing.session} look={look}>
          <LiveProvider>{children}</LiveProvider>
        </SessionProvider>
      );
  }
}
