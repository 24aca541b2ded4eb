import { useState } from 'react';
import { useT } from '../i18n';
import { Alert } from '../plain';
import type { Standing } from './session';
import './signin.css';

type Problem = 'signin.invalid' | 'signin.bound' | 'signin.throttled' | 'signin.unavailable' | 'signin.cookie';

/** signIn starts a session, or returns why that failed. */
async function signIn(form: FormData): Promise<Problem | null> {
  try {
    const response = await fetch('/console/session', {
      method: 'POST',
      redirect: 'error',
      credentials: 'same-origin',
      headers: { 'Content-Type': 'application/json' },
      body: JSON.stringify({ access_key: form.get('access_key'), secret: form.get('secret') }),
    });
    if (response.ok) return null;
    if (response.status === 400 || response.status === 401) return 'signin.invalid';
    if (response.status === 429) return 'signin.throttled';
    if (response.status !== 403) return 'signin.unavailable';
    return ((await response.json()) as { code?: string }).code === 'bound_only' ? 'signin.bound' : 'signin.cookie';
  } catch {
    return 'signin.unavailable';
  }
}

/** KeySignIn is the form for signing in with an access key. */
export function KeySignIn({ primary, refresh }: { primary: boolean; refresh: () => Promise<Standing> }) {
  const t = useT();
  const [busy, setBusy] = useState(false);
  const [problem, setProblem] = useState<Problem | null>(null);
  const submit = async (form: FormData) => {
    setBusy(true);
    setProblem(null);
    setProblem((await signIn(form)) ?? ((await refresh()).state === 'nobody' ? 'signin.cookie' : null));
    setBusy(false);
  };
  return (
    <form
      className="signin"
      method="post"
      onSubmit={(e) => {
        e.preventDefault();
        void submit(new FormData(e.currentTarget));
      }}
    >
      <label>
        {t('signin.key')}
        <input name="access_key" required autoComplete="username" autoCapitalize="none" spellCheck={false} />
      </label>
      <label>
        {t('signin.secret')}
        <input name="secret" type="password" required autoComplete="current-password" />
      </label>
      {problem && <Alert type="error">{t(problem)}</Alert>}
      <button type="submit" className={`button button-full button-${primary ? 'primary' : 'normal'}`} disabled={busy}>{t('session.signin')}</button>
    </form>
  );
}
