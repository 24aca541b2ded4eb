import Button from '@cloudscape-design/components/button';
import SpaceBetween from '@cloudscape-design/components/space-between';
import { useQuery } from '@tanstack/react-query';
import { useNavigate, useParams } from 'react-router';
import { useFailure } from '../api/failure';
import { neverDrained } from '../api/figures';
import { listGroups, showLatest, showQueue } from '../api/queries';
import type { Group, Queue } from '../api/types';
import { listOf, placeOf } from '../app/nav';
import { PageHeader, type Crumb } from '../app/page';
import { useProjectQuery } from '../app/projectquery';
import { useWho } from '../app/session';
import { useFormat } from '../app/words';
import { SubscriptionWording, useT } from '../i18n';
import { displayName, isTopic, sqsGroup } from '../lib/queuekind';
import { useHealth } from '../live/health';
import { useLive } from '../live/live';
import { Charts } from '../parts/charts';
import { Copy } from '../parts/copy';
import { DeadLetterQueueLink } from '../parts/deadletterqueue';
import { HealthMark, Problem } from '../parts/health';
import { Failure, failureTitle, NotFound, Skeleton, useOnly } from '../parts/states';
import { Tiles } from '../parts/tiles';
import { Consumers } from './Consumers';
import { Failures } from './Failures';
import { GroupActions } from './group/Actions';
import { Delivery } from './group/Delivery';
import { FailingMessages } from './group/FailingMessages';
import { InFlight } from './group/InFlight';
import { Outcomes } from './group/Outcomes';
import { Routing, TargetFailure } from './group/Routing';

export default function GroupPage() {
  const t = useT();
  const { project } = useWho();
  const { queue: queueId = '', group: groupId = '' } = useParams();
  const queue = useQuery(showQueue(project.id, queueId));
  const groups = useQuery({ ...listGroups(project.id, queueId), enabled: queue.isSuccess, refetchInterval: useLive().every(5000) });
  const group = groups.data?.groups.find((g) => g.id === groupId);
  const list = queue.data ? listOf(queue.data) : placeOf('/queues');
  const above = [{ text: t(list.key), path: list.path }, ...(queue.data ? [{ text: displayName(queue.data), path: `/queues/${queueId}` }, { text: t(isTopic(queue.data) ? 'topic.subscriptions' : 'queue.groups'), path: `/queues/${queueId}?tab=groups` }] : [])];
  const queueFailure = useFailure(queue);
  const groupsFailure = useFailure(groups);
  const error = queueFailure ?? groupsFailure;
  if (error || !queue.data || !group) {
    return (
      <SpaceBetween size="l">
        <PageHeader title={t(error ? failureTitle(error) : groups.data ? 'state.notfound' : 'state.loading')} above={above} />
        {error ? <Failure error={error} retry={() => void (queueFailure ? queue.refetch() : groups.refetch())} /> : groups.data ? <NotFound /> : <Skeleton lines={6} />}
      </SpaceBetween>
    );
  }
  return <SubscriptionWording on={isTopic(queue.data) && Boolean(group.target)}><Details queue={queue.data} group={group} above={above} /></SubscriptionWording>;
}

function Details({ queue, group, above }: { queue: Queue; group: Group; above: Crumb[] }) {
  const t = useT();
  const f = useFormat();
  const go = useNavigate();
  const live = useLive();
  const { can, project } = useWho();
  const only = useOnly();
  const latest = useProjectQuery({ ...showLatest(project.id, queue.id), refetchInterval: live.every(10_000) });
  const health = useHealth(queue.id).of(queue);
  const status = health.groups.find((g) => g.id === group.id);
  const drain = latest.data?.get(queue.id)?.drain.get(group.id);
  const path = `/queues/${queue.id}`;
  return (
    <SpaceBetween size="m">
      <PageHeader
        title={group.name}
        above={above}
        info={<><Copy text={group.id} label={t('queue.copyid')} />{!status?.needs_attention && <HealthMark health={status?.health ?? 'unknown'} reason={status?.health_reason} />}</>}
        description={group.tags && t(group.tag_type === 'and' ? 'group.alllabels' : 'group.anylabel', { labels: group.tags.join(', ') })}
        actions={
          <SpaceBetween direction="horizontal" size="xs">
            <GroupActions queue={queue} group={group} />
            <Button variant="primary" {...only('inspect')} onClick={() => void go(`${path}?tab=messages&source=backlog&group=${group.id}`)}>{t('groups.backlog')}</Button>
          </SpaceBetween>
        }
      />
      {status?.needs_attention && <Problem queue={queue} group={status} />}
      <TargetFailure group={group} />
      <Tiles
        inline
        items={[
          { label: t('queues.backlog'), value: f.short(status?.available_messages) },
          { label: t('groups.ready'), value: f.short(status?.ready_messages) },
          { label: t('groups.inflight'), value: f.short(status?.in_flight_messages) },
          { label: t('queues.delayed'), value: f.short(status?.delayed_messages) },
          { label: t('groups.oldest'), value: f.duration(status?.oldest) },
          { label: t('groups.dead'), value: queue.dead_letter_queue && group.name === sqsGroup ? <DeadLetterQueueLink {...queue.dead_letter_queue} /> : f.short(status?.dead_letters) },
          { label: t('queues.sent'), value: f.short(status?.in_per_second) },
          { label: t('queues.settled'), value: f.short(status?.out_per_second) },
          { label: t('groups.drain'), value: (drain ?? 0) >= neverDrained ? t('groups.growing') : f.duration(drain) },
        ]}
      />
      {status?.failing_messages && <FailingMessages queue={queue} group={group} failing={status.failing_messages} />}
      {can('inspect') && <Failures queue={queue} group={group} />}
      {(group.target || group.filter) && <Routing queue={queue} group={group} />}
      <div className="two even">
        <Delivery queue={queue} group={group} />
        <Outcomes group={group} inDeadLetterQueue={status?.dead_letter_queue} />
      </div>
      {!group.target && <Consumers queue={queue.id} group={group.id} />}
      <div><Charts queue={queue} health={health} group={group.id} /></div>
      {can('inspect') && <InFlight queue={queue.id} group={group.id} />}
    </SpaceBetween>
  );
}
