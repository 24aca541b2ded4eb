import Badge from '@cloudscape-design/components/badge';
import Button from '@cloudscape-design/components/button';
import KeyValuePairs from '@cloudscape-design/components/key-value-pairs';
import SpaceBetween from '@cloudscape-design/components/space-between';
import Table from '@cloudscape-design/components/table';
import { useQuery } from '@tanstack/react-query';
import { useEffect, useMemo, type ReactNode } from 'react';
import { useNavigate } from 'react-router';
import { history, lookRequest } from '../api/messages';
import type { Message, Queue } from '../api/types';
import { useFlash } from '../app/flash';
import { Panel } from '../app/panel';
import { usePreferences } from '../app/preferences';
import { useProject, useWho } from '../app/session';
import { typing } from '../app/shortcuts';
import { useFormat } from '../app/words';
import { useT } from '../i18n';
import { copyText } from '../lib/browser';
import { curl } from '../lib/code';
import { attributesOf, textOf } from '../lib/content';
import { download } from '../lib/export';
import { displayName, hasTextBodies, isTopic } from '../lib/queuekind';
import { sequenceLabel } from '../lib/sequence';
import { useLive } from '../live/live';
import { Body, BodySize } from './body';
import { AsCode } from './code';
import { Copy } from './copy';
import { Difference } from './difference';
import { GroupName, Place } from './groupname';
import { isPending, MessageState, OutcomeTable } from './outcomes';
import { Failure, Skeleton } from './states';
import { Time, To, Visible } from './text';

function History({ queue, sequence }: { queue: Queue; sequence: number }) {
  const project = useProject();
  const live = useLive();
  const found = useQuery({
    queryKey: ['message', project, queue.id, sequence],
    queryFn: ({ signal }) => history(project, queue.id, sequence, { signal }),
    refetchInterval: ({ state }) => !state.error && isPending(state.data?.groups) && live.every(2000),
  });
  if (found.data) return <OutcomeTable queue={queue} sequence={sequence} groups={found.data.groups} />;
  return found.error ? <Failure error={found.error} retry={() => void found.refetch()} /> : <Skeleton />;
}

export function Attributes({ json }: { json: string | undefined }) {
  const t = useT();
  return (
    <Table
      variant="embedded"
      wrapLines
      items={attributesOf(json)}
      ariaLabels={{ tableLabel: t('viewer.attributes') }}
      columnDefinitions={[
        { id: 'name', header: t('send.attrname'), cell: (a) => <Visible text={a.name} />, isRowHeader: true },
        { id: 'type', header: t('queues.type'), cell: (a) => <Visible text={a.type} /> },
        { id: 'value', header: t('send.attrvalue'), cell: (a) => <span className="cell"><Visible text={a.value} /></span> },
      ]}
      empty={t('viewer.noattributes')}
    />
  );
}

interface Props {
  queue: Queue;
  message: Message;
  /** Dead letters and delayed messages have a number of their own. */
  ownHistory: boolean;
  onStep?: (step: number) => void;
  onClose: () => void;
  /** What can be done with it, before everything else. */
  actions?: ReactNode;
}

/** Viewer shows one message in the panel beside the page. */
export function Viewer({ queue, message, ownHistory, onStep, onClose, actions }: Props) {
  const t = useT();
  const f = useFormat();
  const flash = useFlash();
  const go = useNavigate();
  const { can } = useWho();
  const body = hasTextBodies(queue) ? textOf(message.body) : message.body;
  const { shortcuts } = usePreferences().preferences;
  const { dead } = message;
  const request = useMemo(() => (ownHistory || message.dead?.dead_letter_queue_id ? ({ method: 'GET', path: `/queues/${message.dead?.dead_letter_queue_id ?? queue.id}/messages/${message.sequence}` } as const) : lookRequest(queue.id, { source: message.dead ? 'dead_letters' : 'delayed', from_sequence: message.sequence, limit: 1 })), [ownHistory, queue.id, message]);
  useEffect(() => {
    const down = (e: KeyboardEvent) => {
      if (typing(e) || e.ctrlKey || e.metaKey || e.altKey || (!shortcuts && e.key !== 'Escape')) return;
      if (e.key === 'y' || e.key === 'Y') {
        void copyText(e.key === 'y' ? body : curl(request)).then(
          () => flash({ type: 'success', content: t('state.copied') }),
          () => flash({ type: 'error', content: t('state.copyfailed') }),
        );
      } else if (e.key === '[') onStep?.(-1);
      else if (e.key === ']') onStep?.(1);
      else if (e.key === 'Escape') onClose();
    };
    document.addEventListener('keydown', down);
    return () => document.removeEventListener('keydown', down);
  }, [onStep, onClose, body, request, flash, shortcuts, t]);
  const ofTopic = isTopic({ name: dead?.queue_name ?? '' });
  const pairs = [
    { label: t(dead ? 'viewer.firstsent' : 'viewer.sent'), value: <Time at={message.sent} /> },
    { label: t('viewer.size'), value: <BodySize body={message.body} /> },
    { label: t('viewer.id'), value: message.id ? <Copy variant="inline" text={message.id} label={t('viewer.id')} /> : '–' },
    { label: t('viewer.labels'), value: message.labels.length > 0 ? <SpaceBetween direction="horizontal" size="xxs">{message.labels.map((l) => <Badge key={l}>{l}</Badge>)}</SpaceBetween> : '–' },
    ...(message.group_key ? [{ label: t('viewer.key'), value: <Visible text={message.group_key} /> }] : []),
    ...(message.due ? [{ label: t('viewer.due'), value: <Time at={message.due} /> }] : []),
    ...(message.state ? [{ label: t('viewer.state'), value: <MessageState state={message.state} /> }] : []),
    ...(dead
      ? [
          { label: t('viewer.failures'), value: f.count(dead.failures || (dead.queue_name ? 0 : null)) },
          ...(dead.first_received ? [{ label: t('viewer.received'), value: <Time at={dead.first_received} /> }] : []),
          { label: t('viewer.died'), value: <Time at={dead.died} /> },
          ...(dead.queue_name ? [{ label: t(ofTopic ? 'viewer.sourcetopic' : 'viewer.sourcequeue'), value: dead.queue_id ? <To path={`/queues/${dead.queue_id}`}>{displayName({ name: dead.queue_name })}</To> : <Place queue_name={dead.queue_name} /> }] : []),
          ...(dead.group_name || (dead.queue_id && dead.group_id) ? [{ label: t(ofTopic ? 'topic.subscription' : 'viewer.sourcegroup'), value: dead.queue_id && dead.group_id ? <To path={`/queues/${dead.queue_id}/groups/${dead.group_id}`}><GroupName queue={dead.queue_id} group={{ id: dead.group_id, name: dead.group_name ?? '' }} /></To> : dead.group_name }] : []),
          { label: t('viewer.source'), value: dead.source_sequence ? <To path={`/queues/${dead.queue_id ?? queue.id}?tab=messages&at=${dead.source_sequence}`}>{t('viewer.title', { n: f.count(dead.source_sequence) })}</To> : '–' },
        ]
      : []),
  ];
  return (
    <Panel
      header={t(message.dead ? 'dead.title' : 'viewer.title', { n: sequenceLabel(message, queue.id, f.count) })}
      onClose={onClose}
      actions={
        <SpaceBetween direction="horizontal" size="xxs" alignItems="center">
          {onStep && <Button variant="icon" iconName="angle-up" ariaLabel={t('viewer.previous')} onClick={() => onStep(-1)} />}
          {onStep && <Button variant="icon" iconName="angle-down" ariaLabel={t('viewer.next')} onClick={() => onStep(1)} />}
        </SpaceBetween>
      }
    >
      <SpaceBetween size="m">
        {dead && <pre className="reason" aria-label={t('viewer.reason')} tabIndex={0} role="region"><Visible text={dead.reason || t('dead.noreason')} /></pre>}
        <SpaceBetween direction="horizontal" size="xs" alignItems="center">
          {actions}
          <Copy variant="button" text={body} label={t('viewer.copy')} />
          <Button iconName="download" onClick={() => download(`message-${message.sequence}.json`, 'application/json', body)}>{t('viewer.download')}</Button>
          {can('produce') && <Button iconName="redo" onClick={() => void go(`/queues/${dead?.queue_id ?? queue.id}?tab=test`, { state: message })}>{t('viewer.again')}</Button>}
          <AsCode request={request} />
        </SpaceBetween>
        <Body
          key={message.sequence}
          body={message.body}
          queue={queue.id}
          extra={[
            { id: 'attributes', label: t('viewer.attributes'), content: <Attributes json={message.attributes} /> },
            ...(ownHistory ? [{ id: 'diff', label: t('viewer.diff'), content: <Difference queue={queue.id} message={message} /> }] : []),
            { id: 'history', label: t('viewer.history'), content: ownHistory ? <History queue={queue} sequence={message.sequence} /> : message.id ? <To path={`/messages/${message.id}?queue=${queue.id}`}>{t('send.follow')}</To> : t('viewer.nohistory') },
          ]}
        />
        <KeyValuePairs columns={2} minColumnWidth={150} items={pairs} />
      </SpaceBetween>
    </Panel>
  );
}
