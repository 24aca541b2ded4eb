import SpaceBetween from '@cloudscape-design/components/space-between';
import Tabs from '@cloudscape-design/components/tabs';
import { useQuery } from '@tanstack/react-query';
import { lazy, Suspense, type ComponentType } from 'react';
import { useParams, useSearchParams } from 'react-router';
import { useFailure } from '../../api/failure';
import { ApiError } from '../../api/http';
import { showQueue } from '../../api/queries';
import { PageHeader } from '../../app/page';
import { useProject, useWho } from '../../app/session';
import { SubscriptionWording, useT, type Key } from '../../i18n';
import { displayName, hasOnlySQSGroup, isTopic } from '../../lib/queuekind';
import { useHealth } from '../../live/health';
import { Failure, failureTitle, Skeleton } from '../../parts/states';
import { Alert } from '../../plain';
import { QueueHeader } from './QueueHeader';
import type { HealthTabProps, TabProps } from './tabprops';

type Tab = [id: string, label: Key, content: ComponentType<HealthTabProps>];

const monitoring: Tab = ['monitoring', 'queue.monitoring', lazy(() => import('./Monitoring'))];
const messages: Tab = ['messages', 'queue.messages', lazy(() => import('./Messages'))];
const lastTabs: Tab[] = [
  ['dead', 'queue.dead', lazy(() => import('./Dead'))],
  ['alarms', 'queue.alarms', lazy(() => import('./QueueAlarms'))],
  ['settings', 'queue.settings', lazy(() => import('./QueueSettings'))],
];

// The first tab is the default.
const queueTabs: Tab[] = [monitoring, messages, ['test', 'queue.test', lazy(() => import('./Test'))], ['groups', 'queue.groups', lazy(() => import('./Groups'))], ...lastTabs];
const topicTabs: Tab[] = [['groups', 'topic.subscriptions', lazy(() => import('../topic/Subscriptions'))], ['test', 'topic.publish', lazy(() => import('../topic/Publish'))], monitoring, messages, ...lastTabs];

export default function QueuePage() {
  const t = useT();
  const { queue: id = '' } = useParams();
  const found = useQuery(showQueue(useProject(), id));
  const above = [{ text: t('nav.queues'), path: '/queues' }];
  const failure = useFailure(found);
  if (!found.data) {
    return (
      <SpaceBetween size="l">
        <PageHeader title={t(failure ? failureTitle(failure) : 'state.loading')} above={above} />
        {failure ? <Failure error={failure} retry={() => void found.refetch()} /> : <Skeleton lines={6} />}
      </SpaceBetween>
    );
  }
  if (failure instanceof ApiError && failure.status === 404) {
    return (
      <SpaceBetween size="l">
        <PageHeader title={displayName(found.data)} above={above} />
        <Alert type="warning">{t('queue.deleted')}</Alert>
      </SpaceBetween>
    );
  }
  return <Details queue={found.data} />;
}

function Details({ queue }: TabProps) {
  const t = useT();
  const { can } = useWho();
  const { sequence } = useParams();
  const [params, setParams] = useSearchParams();
  const tabs = isTopic(queue) ? topicTabs : queueTabs;
  const [first] = tabs[0]!;
  const tab = params.get('tab') ?? (sequence || params.has('at') ? 'messages' : first);
  const health = useHealth(queue.id).of(queue);
  const hidden: Record<string, boolean> = { test: !can('produce') && !can('consume'), groups: hasOnlySQSGroup(queue, health.groups) };
  const open = (to: string) =>
    setParams((p) => {
      for (const name of ['tab', 'at', 'source', 'group', 'key']) p.delete(name);
      if (to !== first || sequence) p.set('tab', to);
      return p;
    });
  return (
    <SpaceBetween size="xs">
      <QueueHeader queue={queue} health={health} />
      <Tabs
        activeTabId={tab}
        ariaLabel={displayName(queue)}
        keyboardActivationMode="manual" // a tab that is passed asks for nothing, and takes no focus when it comes late
        onChange={(e) => open(e.detail.activeTabId)}
        tabs={tabs.filter(([tabId]) => !hidden[tabId] || tab === tabId).map(([tabId, key, Content]) => ({
          id: tabId,
          label: t(key),
          content: tab === tabId && (
            <Suspense fallback={<Skeleton lines={6} />}>
              <SubscriptionWording on={isTopic(queue)}><Content queue={queue} health={health} /></SubscriptionWording>
            </Suspense>
          ),
        }))}
      />
    </SpaceBetween>
  );
}
