import Button from '@cloudscape-design/components/button';
import FormField from '@cloudscape-design/components/form-field';
import Header from '@cloudscape-design/components/header';
import RadioGroup from '@cloudscape-design/components/radio-group';
import SpaceBetween from '@cloudscape-design/components/space-between';
import Table from '@cloudscape-design/components/table';
import Textarea from '@cloudscape-design/components/textarea';
import { useQuery, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { useNavigate } from 'react-router';
import { json, send } from '../../api/http';
import { ownDeadLetters } from '../../api/health';
import { countContents, listGroups } from '../../api/queries';
import type { Group, Queue } from '../../api/types';
import { useFlash } from '../../app/flash';
import { usePreferences } from '../../app/preferences';
import { useProject, useWho } from '../../app/session';
import { useFormat } from '../../app/words';
import { useT } from '../../i18n';
import { curl, terraform } from '../../lib/code';
import { groupName } from '../../lib/names';
import { isTopic } from '../../lib/queuekind';
import { Code } from '../../parts/code';
import { Dialog } from '../../parts/dialog';
import { HealthMark } from '../../parts/health';
import { Empty, Failure } from '../../parts/states';
import { Line, Num, To } from '../../parts/text';
import { FilterField, QueueLink, TargetField } from '../Routing';
import type { HealthTabProps } from './Queue';

function routing({ target, filter }: Group) {
  return <>{target && <>→ <QueueLink id={target.queue_id} name={target.queue_name} /></>}<Line text={filter ?? target?.subscription?.FilterPolicy ?? ''} /></>;
}

export default function Groups({ queue, health }: HealthTabProps) {
  const t = useT();
  const f = useFormat();
  const go = useNavigate();
  const { can, project } = useWho();
  const { preferences } = usePreferences();
  const groups = useQuery(listGroups(project.id, queue.id));
  const [creating, setCreating] = useState(false);
  const [deleting, setDeleting] = useState<Group | null>(null);
  const figures = (g: Group) => health.groups.find((x) => x.id === g.id);
  const title = t(isTopic(queue) ? 'topic.subscriptions' : 'queue.groups');
  const routed = groups.data?.groups.some((g) => g.target || g.filter);
  if (groups.error && !groups.data) return <Failure error={groups.error} retry={() => void groups.refetch()} />;
  return (
    <>
      <Table
        items={groups.data?.groups ?? []}
        trackBy="id"
        loading={groups.isPending}
        loadingText={t('state.loading')}
        contentDensity={preferences.density}
        enableKeyboardNavigation
        ariaLabels={{ tableLabel: title }}
        header={
          <Header
            counter={groups.data ? `(${groups.data.groups.length})` : ''}
            actions={<Button variant="primary" disabled={!can('manage')} onClick={() => setCreating(true)}>{t('groups.create')}</Button>}
          >
            {title}
          </Header>
        }
        columnDefinitions={[
          { id: 'name', header: t('groups.name'), cell: (g) => <span className="named-queue" title={g.name}><To path={`/queues/${queue.id}/groups/${g.id}`}>{g.name}</To></span>, isRowHeader: true, minWidth: 150 },
          { id: 'state', header: t('queues.state'), cell: (g) => <HealthMark health={figures(g)?.health ?? 'unknown'} /> },
          ...(routed ? [{ id: 'routing', header: t('target.title'), cell: routing, minWidth: 180 }] : []),
          { id: 'available', header: t('groups.available'), cell: (g) => <Num>{f.count(figures(g)?.ready_messages)}</Num> },
          { id: 'inflight', header: t('groups.inflight'), cell: (g) => <Num>{f.count(figures(g)?.in_flight_messages)}</Num> },
          ...(isTopic(queue) ? [] : [{ id: 'delayed', header: t('queues.delayed'), cell: (g: Group) => <Num>{f.count(figures(g)?.delayed_messages)}</Num> }]),
          { id: 'oldest', header: t('groups.oldest'), cell: (g) => <Num>{f.duration(figures(g)?.oldest)}</Num> },
          { id: 'dead', header: t('groups.dead'), cell: (g) => <Num>{f.count(figures(g)?.dead_letters)}</Num> },
          {
            id: 'actions',
            header: t('alarms.actions'),
            minWidth: groups.data?.groups.some((g) => !g.target) ? 220 : 90,
            cell: (g) => (
              <SpaceBetween direction="horizontal" size="m">
                {!g.target && <Button variant="inline-link" disabled={!can('consume')} ariaLabel={`${t('groups.test')}: ${g.name}`} onClick={() => void go(`/queues/${queue.id}?tab=test`, { state: { group: g.id } })}>{t('groups.test')}</Button>}
                <Button variant="inline-link" disabled={!can('manage')} ariaLabel={`${t('action.delete')}: ${g.name}`} onClick={() => setDeleting(g)}>{t('action.delete')}</Button>
              </SpaceBetween>
            ),
          },
        ]}
        empty={
          <Empty title={t('groups.none')} text={t('groups.nonetext')}>
            <div className="left"><Code what="curl" text={curl({ method: 'POST', path: `/queues/${queue.id}/groups`, body: '{"groups": [{"name": "billing"}]}' })} /></div>
            {can('manage') && <Button variant="primary" onClick={() => setCreating(true)}>{t('groups.create')}</Button>}
          </Empty>
        }
      />
      {creating && <CreateGroups queue={queue} onClose={() => setCreating(false)} />}
      {deleting && <DeleteGroup queue={queue.id} group={deleting} onClose={() => setDeleting(null)} />}
    </>
  );
}

function CreateGroups({ queue, onClose }: { queue: Queue; onClose: () => void }) {
  const t = useT();
  const project = useProject();
  const client = useQueryClient();
  const flash = useFlash();
  const [text, setText] = useState('');
  const [filter, setFilter] = useState('');
  const [target, setTarget] = useState('');
  const [position, setFrom] = useState<string>();
  const from = position ?? (target ? 'end' : 'begin');
  const names = text.split('\n').map((n) => n.trim()).filter(Boolean);
  const bad = names.find((n) => !groupName.test(n));
  const groups = names.map((name) => ({ name, position: position && { to: position }, filter: filter.trim() || undefined, target: target ? { queue_id: target } : undefined }));
  const request = { method: 'POST', path: `/queues/${queue.id}/groups`, body: JSON.stringify({ groups }) } as const;
  const run = async () => {
    await json(project, request);
    await client.invalidateQueries({ queryKey: ['groups'] });
    void client.invalidateQueries({ queryKey: ['queue'] });
    flash({ type: 'success', content: t('groups.created', { n: names.length }) });
  };
  return (
    <Dialog title={t('groups.create')} act={t('action.create')} disabled={names.length === 0 || bad !== undefined} code={{ request, terraform: filter || target ? undefined : terraform({ name: queue.name, queue_mode: queue.queue_mode, groups: names }) }} run={run} onClose={onClose}>
      <FormField label={t('groups.names')} constraintText={t('groups.nameshint')} errorText={bad ? t('groups.badname', { name: bad }) : ''}>
        <Textarea value={text} rows={3} spellcheck={false} onChange={(e) => setText(e.detail.value)} placeholder={'billing\nshipping'} autoFocus />
      </FormField>
      <FilterField value={filter} onChange={setFilter} />
      <TargetField source={queue} optional value={target} onChange={setTarget} />
      <FormField label={t('groups.position')}>
        <RadioGroup value={from} onChange={(e) => setFrom(e.detail.value)} items={[{ value: 'begin', label: t('groups.frombegin') }, { value: 'end', label: t('groups.fromend') }]} />
      </FormField>
    </Dialog>
  );
}

export function DeleteGroup({ queue, group, onClose, onDeleted }: { queue: string; group: { id: string; name: string }; onClose: () => void; onDeleted?: () => void }) {
  const t = useT();
  const project = useProject();
  const client = useQueryClient();
  const flash = useFlash();
  const contents = useQuery(countContents(project, queue));
  const counts = contents.data?.groups.find((g) => g.id === group.id);
  const request = { method: 'DELETE', path: `/queues/${queue}/groups/${group.id}` } as const;
  const run = async () => {
    await send(project, request);
    await client.invalidateQueries({ queryKey: ['groups'] });
    void client.invalidateQueries({ queryKey: ['queue'] });
    flash({ type: 'success', content: t('groups.deleted', { name: group.name }) });
    onDeleted?.();
  };
  return (
    <Dialog title={t('groups.delete')} act={t('action.delete')} word={group.name} disabled={contents.isPending} code={{ request }} run={run} onClose={onClose}>
      <span>{t('groups.deletetext')}</span>
      <span aria-live="polite">{counts ? t('groups.deletecount', { backlog: counts.available_messages, dead: ownDeadLetters(counts) }) : t(contents.isPending ? 'redrive.counting' : 'delete.unknown')}</span>
    </Dialog>
  );
}
