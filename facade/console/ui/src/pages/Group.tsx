import Button from '@cloudscape-design/components/button';
import ButtonDropdown from '@cloudscape-design/components/button-dropdown';
import Container from '@cloudscape-design/components/container';
import Header from '@cloudscape-design/components/header';
import SpaceBetween from '@cloudscape-design/components/space-between';
import Table from '@cloudscape-design/components/table';
import { useQuery, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { useNavigate, useParams } from 'react-router';
import { neverDrained } from '../api/figures';
import { needsAttention } from '../api/health';
import { json } from '../api/http';
import { peek } from '../api/messages';
import { useFailure } from '../api/failure';
import { listGroups, showLatest, showQueue } from '../api/queries';
import type { Group, Purged, Queue } from '../api/types';
import { useFlash } from '../app/flash';
import { PageHeader, type Crumb } from '../app/page';
import { useWho } from '../app/session';
import { useFormat } from '../app/words';
import { useT } from '../i18n';
import { displayName, isTopic, sqsGroup } from '../lib/queuekind';
import { useHealth } from '../live/health';
import { useLive } from '../live/live';
import { BodyLine } from '../parts/body';
import { Charts } from '../parts/charts';
import { Copy } from '../parts/copy';
import { DeadLetterQueueLink } from '../parts/deadletterqueue';
import { Dialog } from '../parts/dialog';
import { HealthMark, Problem } from '../parts/health';
import { Failure, failureTitle, NotFound, Skeleton } from '../parts/states';
import { Num, Time } from '../parts/text';
import { Tiles } from '../parts/tiles';
import { Consumers } from './Consumers';
import { Failures } from './Failures';
import { DeleteGroup } from './queue/Groups';
import { Reset } from './Reset';
import { EditRouting, Routing } from './Routing';

export default function GroupPage() {
  const t = useT();
  const { project } = useWho();
  const { queue: queueId = '', group: groupId = '' } = useParams();
  const queue = useQuery(showQueue(project.id, queueId));
  const groups = useQuery({ ...listGroups(project.id, queueId), enabled: queue.isSuccess, refetchInterval: useLive().every(10_000) });
  const group = groups.data?.groups.find((g) => g.id === groupId);
  const above = [{ text: t('nav.queues'), path: '/queues' }, ...(queue.data ? [{ text: displayName(queue.data), path: `/queues/${queueId}` }, { text: t(isTopic(queue.data) ? 'topic.subscriptions' : 'queue.groups'), path: `/queues/${queueId}?tab=groups` }] : [])];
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
  return <Details queue={queue.data} group={group} above={above} />;
}

function Details({ queue, group, above }: { queue: Queue; group: Group; above: Crumb[] }) {
  const t = useT();
  const f = useFormat();
  const go = useNavigate();
  const live = useLive();
  const { can, project } = useWho();
  const [open, setOpen] = useState<string | null>(null);
  const latest = useQuery({ ...showLatest(project.id, queue.id), refetchInterval: live.every(10_000) });
  const health = useHealth(queue.id).of(queue);
  const status = health.groups.find((g) => g.id === group.id);
  const state = status?.health ?? 'unknown';
  const drain = latest.data?.get(queue.id)?.drain.get(group.id);
  const path = `/queues/${queue.id}`;
  const close = () => setOpen(null);
  const actions = [
    ...(group.target ? [] : [{ id: 'test', text: t('groups.test'), disabled: !can('consume') }]),
    { id: 'routing', text: t('target.edit') + '…', disabled: !can('manage') },
    { id: 'reset', text: t('groups.reset'), disabled: !can('manage') },
    { id: 'purge', text: t('groups.purge') + '…', disabled: !can('manage') },
    { id: 'delete', text: t('groups.delete') + '…', disabled: !can('manage') },
  ];
  return (
    <SpaceBetween size="m">
      <PageHeader
        title={group.name}
        above={above}
        info={<><Copy text={group.id} label={t('queue.copyid')} />{!needsAttention(state) && <HealthMark health={state} />}</>}
        description={group.tags && t(group.tag_type === 'and' ? 'group.alllabels' : 'group.anylabel', { labels: group.tags.join(', ') })}
        actions={
          <SpaceBetween direction="horizontal" size="xs">
            <ButtonDropdown items={actions} onItemClick={(e) => (e.detail.id === 'test' ? void go(`${path}?tab=test`, { state: { group: group.id } }) : setOpen(e.detail.id))}>{t('alarms.actions')}</ButtonDropdown>
            <Button variant="primary" disabled={!can('inspect')} onClick={() => void go(`${path}?tab=messages&source=backlog&group=${group.id}`)}>{t('groups.backlog')}</Button>
          </SpaceBetween>
        }
      />
      {status && needsAttention(state) && <Problem queue={queue} group={status} />}
      <Tiles
        inline
        items={[
          { label: t('groups.available'), value: f.short(status?.ready_messages) },
          { label: t('groups.inflight'), value: f.short(status?.in_flight_messages) },
          { label: t('queues.delayed'), value: f.short(status?.delayed_messages) },
          { label: t('groups.oldest'), value: f.duration(status?.oldest) },
          { label: t('groups.dead'), value: queue.dead_letter_queue && group.name === sqsGroup ? <DeadLetterQueueLink {...queue.dead_letter_queue} /> : f.short(status?.dead_letters) },
          { label: t('groups.consumed'), value: f.short(status?.consumed_total) },
          { label: t('groups.drain'), value: (drain ?? 0) >= neverDrained ? t('groups.growing') : f.duration(drain) },
        ]}
      />
      {can('inspect') && <Failures queue={queue} group={group} />}
      {(group.target || group.filter) && <Routing group={group} onEdit={() => setOpen('routing')} />}
      {!group.target && <Consumers queue={queue.id} group={group.id} />}
      {can('inspect') && <InFlight queue={queue.id} group={group.id} />}
      <div><Charts queue={queue} health={health} group={group.id} /></div>
      {open === 'routing' && <EditRouting queue={queue} group={group} onClose={close} />}
      {open === 'reset' && <Reset queue={queue.id} group={group} onClose={close} />}
      {open === 'delete' && <DeleteGroup queue={queue.id} group={group} onClose={close} onDeleted={() => void go(`${path}?tab=groups`)} />}
      {open === 'purge' && <SkipBacklog queue={queue.id} group={group} onClose={close} />}
    </SpaceBetween>
  );
}

function InFlight({ queue, group }: { queue: string; group: string }) {
  const t = useT();
  const f = useFormat();
  const live = useLive();
  const { project } = useWho();
  const found = useQuery({ queryKey: ['groups', project.id, queue, group, 'flight'], queryFn: ({ signal }) => peek(project.id, queue, { source: 'in_flight', group_id: group, limit: 50 }, { signal }), refetchInterval: live.every(5000) });
  return (
    <Container header={<Header variant="h2">{t('group.inflight')}</Header>}>
      {found.error ? <Failure error={found.error} retry={() => void found.refetch()} /> : (
        <Table
          variant="embedded"
          items={found.data?.messages ?? []}
          trackBy={(m) => String(m.sequence)}
          loading={found.isPending}
          loadingText={t('state.loading')}
          ariaLabels={{ tableLabel: t('group.inflight') }}
          columnDefinitions={[
            { id: 'sequence', header: t('peek.sequence'), cell: (m) => <Num>{f.count(m.sequence)}</Num>, isRowHeader: true, width: 100 },
            { id: 'until', header: t('group.held'), cell: (m) => <Time at={m.leased_until} />, width: 200 },
            { id: 'sent', header: t('viewer.sent'), cell: (m) => <Time at={m.sent} />, width: 200 },
            { id: 'body', header: t('peek.body'), cell: (m) => <BodyLine body={m.body} />, minWidth: 260 },
          ]}
          empty={t('group.noflight')}
        />
      )}
    </Container>
  );
}

function SkipBacklog({ queue, group, onClose }: { queue: string; group: { id: string; name: string }; onClose: () => void }) {
  const t = useT();
  const { project } = useWho();
  const client = useQueryClient();
  const flash = useFlash();
  const path = `/queues/${queue}/purge`;
  const body = { source: 'backlog', group_id: group.id };
  const dry = useQuery({ queryKey: ['dry', project.id, path, group.id], queryFn: ({ signal }) => json<Purged>(project.id, { method: 'POST', path, body: JSON.stringify({ ...body, dry_run: true }) }, { signal }) });
  const request = { method: 'POST', path, body: JSON.stringify(body) } as const;
  const run = async () => {
    const done = await json<Purged>(project.id, request);
    flash({ type: 'success', content: t('groups.purged', { n: done.messages }) });
    await client.invalidateQueries({ queryKey: ['groups'] });
  };
  return (
    <Dialog title={`${t('groups.purge')} – ${group.name}`} act={t('settings.purge')} word={group.name} code={{ request }} disabled={!dry.data?.messages} run={run} onClose={onClose}>
      {dry.error ? <Failure error={dry.error} retry={() => void dry.refetch()} /> : <span aria-live="polite">{dry.data ? t('settings.purgecount', { n: dry.data.messages }) : t('redrive.counting')}</span>}
    </Dialog>
  );
}
