import { useT } from '../i18n';
import { Icon } from '../plain';
import { placeOf, places, useFollow, type Place } from './nav';
import { useWho } from './session';

/** Side is the way to every page. */
export function Side({ path }: { path: string }) {
  const t = useT();
  const follow = useFollow();
  const { operator } = useWho();
  const at = placeOf(path);
  const list = (some: Place[], label?: string) => (
    <ul aria-label={label}>
      {some.map((p) => (
        <li key={p.path}><a {...follow(p.path)} aria-current={p === at ? 'page' : undefined}>{t(p.key)}</a></li>
      ))}
    </ul>
  );
  const own = places.filter((p) => !p.operator);
  return (
    <nav id="side" className="side" aria-label={t('nav.label')}>
      {list(own.slice(0, 5))}
      {list(own.slice(5))}
      {operator && <p aria-hidden="true">{t('nav.operator')}</p>}
      {operator && list(places.filter((p) => p.operator), t('nav.operator'))}
    </nav>
  );
}

/** Crumbs are the pages above the one that is shown. */
export function Crumbs({ trail }: { trail: { text: string; path: string }[] }) {
  const t = useT();
  const follow = useFollow();
  return (
    <nav className="crumbs" aria-label={t('nav.breadcrumbs')}>
      <ol>
        {trail.map((c, i) => (
          <li key={c.path}>
            {i < trail.length - 1 ? <><a {...follow(c.path)}>{c.text}</a><Icon name="angle-right" /></> : <span aria-current="page">{c.text}</span>}
          </li>
        ))}
      </ol>
    </nav>
  );
}
