// A consumer group's filter and target.
import Alert from '@cloudscape-design/components/alert';
import Button from '@cloudscape-design/components/button';
import Container from '@cloudscape-design/components/container';
import Header from '@cloudscape-design/components/header';
import KeyValuePairs from '@cloudscape-design/components/key-value-pairs';
import SpaceBetween from '@cloudscape-design/components/space-between';
import StatusIndicator from '@cloudscape-design/components/status-indicator';
import { useQuery } from '@tanstack/react-query';
import { useState, type ReactNode } from 'react';
import { listQueues } from '../../api/queries';
import type { Group, Target } from '../../api/types';
import { useProject } from '../../app/session';
import { useFormat } from '../../app/words';
import { useT, type Key } from '../../i18n';
import { countOf } from '../../lib/outcomes';
import { isSharedName } from '../../lib/policy';
import { endpointOf, filterOf } from '../../lib/subscription';
import { useOnly } from '../../parts/states';
import { Ago, To, Visible } from '../../parts/text';
import type { GroupProps } from './change';
import { EditRouting } from './EditRouting';

/** QueueLink links to a queue that is bound by ID or, as in a subscription, by name. */
function QueueLink({ id, name }: { id?: string; name: string }) {
  const t = useT();
  const queues = useQuery(listQueues(useProject())).data?.queues;
  const queue = queues?.find((q) => (id ? q.id === id : q.name === name));
  if (isSharedName(name)) return <>{name} <span className="muted">({t('shared.other')})</span></>;
  return queue ? <To path={`/queues/${queue.id}`}>{name}</To> : <>{name} {queues && <StatusIndicator type="warning">{t('target.missing')}</StatusIndicator>}</>;
}

export function TargetLink({ target }: { target: Target }) {
  return target.host ? <span className="cell"><Visible text={endpointOf(target)} /></span> : <QueueLink id={target.queue_id} name={target.queue_name} />;
}

export function FilterText({ group }: { group: Group }) {
  const t = useT();
  return filterOf(group) ? <span className="cell clamped" title={filterOf(group)}><Visible text={filterOf(group)} /></span> : <span className="muted">{t('state.none')}</span>;
}

/** isFailing reports whether the last request to a target failed. */
const isFailing = (status: Target['status']) => Boolean(status?.last_error) && (status?.failing || Date.parse(status?.last_error_at ?? '') > (Date.parse(status?.last_success_at ?? '') || 0));

/** TargetFailure shows why a target gets no messages, with the start of the endpoint's last response. */
export function TargetFailure({ group }: { group: Group }) {
  const t = useT();
  const status = group.target?.status;
  if (status?.needs_secret || status?.needs_authorization) return <Alert type="warning">{t(status.needs_secret ? 'http.nosecret' : 'http.noauthorization')}</Alert>;
  if (!status || !isFailing(status)) return null;
  const response = status.last_response ? <span className="cell"><Visible text={status.last_response} /></span> : status.last_response_withheld && t('http.withheld');
  return (
    <Alert type="error">
      <dl className="failure">
        <dt>{t('target.error')} {status.last_error_at && <Ago at={status.last_error_at} />}</dt>
        <dd><span className="cell"><Visible text={status.last_error ?? ''} /></span></dd>
        {response && <><dt>{t('http.response')}</dt><dd>{response}</dd></>}
      </dl>
      {status.probing && t('http.probing')}
    </Alert>
  );
}

function useTargetFacts(group: Group): { label: string; value: ReactNode }[] {
  const t = useT();
  const f = useFormat();
  const { target } = group;
  if (!target) return [];
  const { status, subscription } = target;
  const facts: [Key, ReactNode][] = [
    target.host ? ['http.endpoint', <span key="url" className="cell"><Visible text={target.url ?? target.host} /></span>] : ['target.queue', <TargetLink key="queue" target={target} />],
    // The status restarts with the queue's coordinator, but the outcomes do not.
    ['target.success', status?.last_success_at ? <Ago at={status.last_success_at} /> : countOf(group, 'acknowledged').n ? t('target.notime') : '–'],
    ['target.error', !isFailing(status) && status?.last_error && <><span className="cell"><Visible text={status.last_error} /></span> <div className="muted">{status.last_error_at && <Ago at={status.last_error_at} />}</div></>],
    ['http.authorization', target.has_authorization && t('http.authorizationset')],
    ['target.format', target.raw && t('http.raw')],
    ['http.timeoutshort', target.timeout && f.duration(target.timeout)],
    ['subscribe.scope', subscription?.FilterPolicy && t(subscription.FilterPolicyScope === 'MessageBody' ? 'viewer.body' : 'viewer.attributes')],
    ['target.format', subscription && t(subscription.RawMessageDelivery === 'true' ? 'viewer.raw' : 'target.envelope')],
    ['sqs.dlq', target.dead_letter_queue_name && <QueueLink name={target.dead_letter_queue_name} />],
  ];
  return facts.filter(([, value]) => value).map(([label, value]) => ({ label: t(label), value }));
}

export function Routing(props: GroupProps) {
  const t = useT();
  const only = useOnly();
  const [editing, setEditing] = useState(false);
  const { group } = props;
  const facts = useTargetFacts(group);
  const filter = filterOf(group) ? <span className="cell"><Visible text={filterOf(group)} /></span> : t('state.none');
  return (
    <Container header={<Header actions={<Button {...only('manage')} onClick={() => setEditing(true)}>{t('projects.change')}</Button>}>{t('target.title')}</Header>}>
      <SpaceBetween size="s">
        {group.last_filter_error && <Alert type="warning">{t('target.filterfailed')} <span className="cell"><Visible text={group.last_filter_error.reason} /></span> <Ago at={group.last_filter_error.at} /></Alert>}
        <KeyValuePairs columns={group.target ? 4 : 1} minColumnWidth={130} items={[{ label: t('target.filter'), value: filter }, ...facts]} />
      </SpaceBetween>
      {editing && <EditRouting {...props} onClose={() => setEditing(false)} />}
    </Container>
  );
}
