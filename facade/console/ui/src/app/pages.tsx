import type { ComponentType } from 'react';
import type { RouteObject } from 'react-router';
import Overview from '../pages/Overview';

// The overview comes with the frame. Each other page is loaded when it is first shown, or ahead of that.
const others: Record<string, () => Promise<{ default: ComponentType }>> = {
  queues: () => import('../pages/Queues'),
  'queues/create': () => import('../pages/CreateQueue'),
  'queues/:queue': () => import('../pages/queue/Queue'),
  'queues/:queue/messages/:sequence': () => import('../pages/queue/Queue'),
  'queues/:queue/groups/:group': () => import('../pages/Group'),
  topics: () => import('../pages/topic/Topics'),
  'messages/:id': () => import('../pages/FindMessage'),
  'dead-letters': () => import('../pages/DeadLetters'),
  alarms: () => import('../pages/Alarms'),
  'access-keys': () => import('../pages/AccessKeys'),
  usage: () => import('../pages/Usage'),
  audit: () => import('../pages/Audit'),
  api: () => import('../pages/Reference'),
  settings: () => import('../pages/Settings'),
  'admin/health': () => import('../pages/admin/ServiceHealth'),
  'admin/cluster': () => import('../pages/admin/Cluster'),
  'admin/cluster/:node': () => import('../pages/admin/Node'),
  'admin/projects': () => import('../pages/admin/Projects'),
  'admin/events': () => import('../pages/admin/Events'),
  '*': () => import('../pages/Missing'),
};

const widgets = () => import('./Widgets');

export const pages: RouteObject[] = [
  { index: true, Component: Overview },
  {
    lazy: async () => ({ Component: (await widgets()).default }),
    children: Object.entries(others).map(([path, load]) => ({ path, lazy: async () => ({ Component: (await load()).default }) })),
  },
];

/** What the page that was opened needs comes before the others. */
const quietFor = 10_000;

/** fetchAhead loads the other pages when the first has long been there, so that they open at once. It returns how to stop that. */
export function fetchAhead(): () => void {
  let stopped = false;
  const timer = setTimeout(async () => {
    for (const load of [widgets, ...Object.values(others)]) {
      if (stopped) return;
      await load().catch(() => undefined); // it is asked for again when it is opened
      await new Promise((done) => setTimeout(done, 100));
    }
  }, quietFor);
  return () => {
    stopped = true;
    clearTimeout(timer);
  };
}
