import type { MouseEvent } from 'react';
import { useNavigate } from 'react-router';
import type { Key } from '../i18n';
import { isTopic } from '../lib/queuekind';

export interface Place {
  key: Key;
  path: string;
  /** Second key of "g …". */
  letter?: string;
  operator?: boolean;
}

export const places: Place[] = [
  { key: 'nav.overview', path: '/', letter: 'o' },
  { key: 'nav.queues', path: '/queues', letter: 'q' },
  { key: 'nav.topics', path: '/topics', letter: 'b' },
  { key: 'nav.dead', path: '/dead-letters', letter: 'd' },
  { key: 'nav.alarms', path: '/alarms', letter: 'a' },
  { key: 'nav.keys', path: '/access-keys', letter: 'k' },
  { key: 'nav.usage', path: '/usage', letter: 'u' },
  { key: 'nav.audit', path: '/audit', letter: 't' },
  { key: 'nav.api', path: '/api', letter: 'r' },
  { key: 'nav.settings', path: '/settings', letter: 's' },
  { key: 'nav.health', path: '/admin/health', letter: 'h', operator: true },
  { key: 'nav.cluster', path: '/admin/cluster', letter: 'c', operator: true },
  { key: 'nav.projects', path: '/admin/projects', letter: 'p', operator: true },
  { key: 'nav.events', path: '/admin/events', letter: 'e', operator: true },
];

export const base = '/console';

/** placeOf is the place that a page belongs to: a queue belongs to the queues. */
export function placeOf(path: string): Place {
  return places.find((p) => p.path !== '/' && (path + '/').startsWith(p.path + '/')) ?? places[0]!;
}

/** listOf is the list that a queue or topic belongs to. */
export const listOf = (queue: { name: string }): Place => placeOf(isTopic(queue) ? '/topics' : '/queues');

/** useFollow makes a link that goes to a page without loading the console again. */
export function useFollow(): (path: string) => { href: string; onClick: (e: MouseEvent) => void } {
  const go = useNavigate();
  return (path) => ({
    href: base + path,
    onClick: (e) => {
      if (e.button !== 0 || e.metaKey || e.ctrlKey || e.shiftKey || e.altKey) return; // the browser opens it elsewhere
      e.preventDefault();
      void go(path);
    },
  });
}
