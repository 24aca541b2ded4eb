import { createContext, useCallback, useContext, useEffect, useMemo, useRef, useState, type ReactNode } from 'react';
import { useLocation, useNavigate, useSearchParams } from 'react-router';
import { onExpired } from '../api/http';
import type { Provider, Role, Session } from '../api/types';
import { useT } from '../i18n';
import { useFlash } from './flash';
import { base, placeOf } from './nav';

export type Permission = 'observe' | 'produce' | 'consume' | 'inspect' | 'manage' | 'operate';

const grants: Record<Role, Permission[]> = {
  viewer: ['observe'],
  producer: ['observe', 'produce'],
  consumer: ['observe', 'consume', 'inspect'],
  manager: ['observe', 'produce', 'consume', 'inspect', 'manage'],
  operator: ['operate'],
};

const hasRoleWith = (project: Session['projects'][number], p: Permission) => project.roles.some((r) => grants[r]?.includes(p));

export interface Who {
  session: Session;
  project: Session['projects'][number];
  /** Whether the caller has a permission in this project, or on one of its queues. */
  can: (p: Permission) => boolean;
  /** Whether the caller has a permission in the whole project, as alarms, quotas and access keys require. */
  canInProject: (p: Permission) => boolean;
  operator: boolean;
  choose: (project: string) => void;
  expired: boolean;
  again: () => Promise<boolean>;
  signOut: () => Promise<void>;
}

export type Standing = { state: 'loading' } | { state: 'nobody'; providers: Provider[]; accessKeys: boolean } | { state: 'unreachable' } | { state: 'somebody'; session: Session };

/** How long the service may take to say who is signed in. */
const askFor = 15_000;

/** ask reads the session. That does not extend it. */
export async function ask(): Promise<Standing> {
  try {
    const response = await fetch('/console/session', { headers: { Accept: 'application/json' }, credentials: 'same-origin', signal: AbortSignal.timeout(askFor) });
    if (response.ok) return { state: 'somebody', session: (await response.json()) as Session };
    if (response.status !== 401) return { state: 'unreachable' };
    const nobody = (await response.json().catch(() => ({}))) as { providers?: Provider[]; access_keys?: boolean };
    return { state: 'nobody', providers: nobody.providers ?? [], accessKeys: nobody.access_keys ?? false };
  } catch {
    return { state: 'unreachable' };
  }
}

/** loginURL is where to sign in, to come back to the page that is shown. */
export function loginURL(provider?: string): string {
  const back = location.pathname + location.search;
  return `/console/login?${provider ? `provider=${encodeURIComponent(provider)}&` : ''}return=${encodeURIComponent(back)}`;
}

const Context = createContext<Who | null>(null);
const remembered = 'dms.project';

export function useStanding(): [Standing, () => Promise<Standing>] {
  const [standing, set] = useState<Standing>({ state: 'loading' });
  const look = useCallback(async () => {
    const found = await ask();
    set((before) => (found.state !== 'somebody' && before.state === 'somebody' ? before : found));
    return found;
  }, []);
  useEffect(() => void look(), [look]);
  return [standing, look];
}

interface Props {
  session: Session;
  look: () => Promise<Standing>;
  children: ReactNode;
}

export function SessionProvider({ session, look, children }: Props) {
  const t = useT();
  const flash = useFlash();
  const [params, setParams] = useSearchParams();
  const at = useLocation();
  const named = params.get('project');
  const [chosen, set] = useState(() => localStorage.getItem(remembered) ?? '');
  const [expired, setExpired] = useState(false);
  const go = useNavigate();
  // Answers to what was asked before somebody came back tell nothing any more.
  const back = useRef(0);
  useEffect(() => onExpired((begun) => begun >= back.current && setExpired(true)), []);
  const find = (wanted: string | null) => session.projects.find((p) => p.id === wanted || p.name === wanted);
  const project = find(named) ?? find(chosen) ?? session.projects[0]!;
  // The address names the project, so that others see the same page with it.
  const name = session.projects.filter((p) => p.name === project.name).length === 1 && project.name ? project.name : project.id;
  const denied = named && !find(named) ? t('session.otherproject', { wanted: named, shown: name }) : '';
  useEffect(() => void (denied && flash({ type: 'warning', content: denied })), [denied, flash]);
  useEffect(() => {
    set(project.id);
    localStorage.setItem(remembered, project.id);
    if (named !== name) setParams((p) => (p.set('project', name), p), { replace: true, state: at.state as unknown });
  }, [named, name, project.id, setParams, at.state]);
  const value = useMemo<Who>(
    () => ({
      session,
      project,
      expired,
      canInProject: (p) => hasRoleWith(project, p),
      can: (p) => hasRoleWith(project, p) || Object.values(project.queues ?? {}).some((given) => given.includes(p)),
      operator: session.operator ?? session.projects.some((p) => p.roles.includes('operator')),
      choose: (id) => {
        localStorage.setItem(remembered, id);
        set(id);
        void go(`${placeOf(location.pathname.slice(base.length)).path}?project=${encodeURIComponent(id)}`);
      },
      again: async () => {
        const begun = performance.now();
        const found = await look();
        const here = found.state === 'somebody';
        if (here) back.current = begun;
        setExpired(!here);
        return here;
      },
      signOut: async () => {
        const response = await fetch('/console/session', { method: 'DELETE', credentials: 'same-origin' }).catch(() => null);
        if (!response?.ok) return flash({ type: 'error', content: t('session.signoutfailed') });
        const ended = (await response.json().catch(() => null)) as { logout_url?: string | null } | null;
        location.assign(ended?.logout_url ?? '/console/');
      },
    }),
    [session, project, expired, look, go, flash, t],
  );
  return <Context value={value}>{children}</Context>;
}

export function useWho(): Who {
  const value = useContext(Context);
  if (!value) throw new Error('nobody is signed in');
  return value;
}

export function useProject(): string {
  return useWho().project.id;
}
