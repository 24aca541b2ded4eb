import { useNavigate } from 'react-router';
import { useT } from '../i18n';
import { pollSeconds, useLive } from '../live/live';
import { Icon, Logo, Menu } from '../plain';
import { IssueBell } from './IssueBell';
import { useFollow } from './nav';
import { usePreferences } from './preferences';
import { useWho } from './session';
import { useFormat } from './words';

interface Props {
  navigation: boolean;
  onNavigation: () => void;
  onPalette: () => void;
  onHelp: () => void;
}

export function TopBar({ navigation, onNavigation, onPalette, onHelp }: Props) {
  const t = useT();
  const follow = useFollow();
  return (
    <header className="bar">
      <button type="button" className="bar-button" aria-label={t(navigation ? 'nav.close' : 'nav.open')} aria-expanded={navigation} aria-controls={navigation ? 'side' : undefined} onClick={onNavigation}><Icon name="menu" /></button>
      <a className="bar-name" {...follow('/')} aria-label={t('app.name')}><Logo size={28} /> <span>{t('app.name')}</span></a>
      <button type="button" className="find" aria-keyshortcuts="Control+K" onClick={onPalette}>
        <Icon name="search" /> <span>{t('top.search')}</span> <kbd>Ctrl K</kbd>
      </button>
      <Projects />
      <LiveButton />
      <IssueBell />
      <Display />
      <Person onHelp={onHelp} />
    </header>
  );
}

function Projects() {
  const t = useT();
  const { project, session, choose } = useWho();
  const name = project.name || project.id;
  return (
    <Menu
      className="bar-project"
      label={t('top.switch', { name })}
      button={<><span>{name}</span> <Icon name="angle-down" /></>}
      groups={[{ title: t('top.project'), items: session.projects.map((p) => ({ id: p.id, text: p.name || p.id, chosen: p.id === project.id, run: () => choose(p.id) })) }]}
    />
  );
}

function LiveButton() {
  const t = useT();
  const { clock } = useFormat();
  const { mode, since, paused, pause } = useLive();
  const state = mode === 'polling' ? t('live.polling', { n: pollSeconds }) : mode === 'stale' ? t('live.stale', { at: clock(since ?? Date.now(), false) }) : t(`live.${mode}`);
  const label = t(paused ? 'live.resume' : 'live.pause', { state });
  return (
    <button type="button" className="bar-button" aria-label={label} title={label} onClick={() => pause(!paused)}>
      <svg viewBox="0 0 16 16" width="16" height="16" className={'dot dot-' + mode} focusable="false" aria-hidden="true">
        {mode === 'paused' ? <path d="M4 3h3v10H4zM9 3h3v10H9z" /> : <circle cx="8" cy="8" r="5" />}
      </svg>
      <span className="bar-word">{state}</span>
    </button>
  );
}

function Display() {
  const t = useT();
  const { preferences: now, change } = usePreferences();
  return (
    <Menu
      label={t('top.display')}
      button={<Icon name="display" />}
      groups={[
        { title: t('top.theme'), items: (['system', 'light', 'dark'] as const).map((theme) => ({ id: theme, text: t(`top.${theme}`), chosen: now.theme === theme, run: () => change({ theme }) })) },
        { title: t('top.language'), items: ([['en', 'English'], ['fr', 'Français']] as const).map(([locale, text]) => ({ id: locale, text, lang: locale, chosen: now.locale === locale, run: () => change({ locale }) })) },
        { title: t('top.density'), items: (['comfortable', 'compact'] as const).map((density) => ({ id: density, text: t(`top.${density}`), chosen: now.density === density, run: () => change({ density }) })) },
      ]}
    />
  );
}

function Person({ onHelp }: { onHelp: () => void }) {
  const t = useT();
  const go = useNavigate();
  const { session, project, signOut } = useWho();
  const name = session.name || session.subject;
  return (
    <Menu
      label={t('top.user', { name })}
      button={<><Icon name="user" /> <span className="bar-word">{name}</span></>}
      note={`${name} · ${t('top.roles', { roles: project.roles.join(', ') })}`}
      groups={[{ items: [
        { id: 'settings', text: t('nav.settings'), run: () => void go('/settings') },
        { id: 'shortcuts', text: t('top.shortcuts'), run: onHelp },
        { id: 'signout', text: t('top.signout'), run: () => void signOut() },
      ] }]}
    />
  );
}
