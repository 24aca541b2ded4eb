// A consumer group's filter and target queue.
import Button from '@cloudscape-design/components/button';
import Checkbox from '@cloudscape-design/components/checkbox';
import Container from '@cloudscape-design/components/container';
import FormField from '@cloudscape-design/components/form-field';
import Header from '@cloudscape-design/components/header';
import Input from '@cloudscape-design/components/input';
import KeyValuePairs from '@cloudscape-design/components/key-value-pairs';
import Select from '@cloudscape-design/components/select';
import { useQuery, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { json } from '../api/http';
import { listQueues } from '../api/queries';
import type { Group, Queue } from '../api/types';
import { useProject, useWho } from '../app/session';
import { useFormat } from '../app/words';
import { useT } from '../i18n';
import { isTopic } from '../lib/queuekind';
import { Dialog } from '../parts/dialog';
import { Ago, To, Visible } from '../parts/text';

interface FieldProps {
  value: string;
  onChange: (value: string) => void;
}

export function FilterField({ value, onChange }: FieldProps) {
  const t = useT();
  return (
    <FormField label={<>{t('target.filter')} <i>– {t('create.optional')}</i></>} constraintText={t('target.filterhint')}>
      <Input value={value} placeholder='attributes.region == "eu"' spellcheck={false} autoComplete={false} onChange={(e) => onChange(e.detail.value)} />
    </FormField>
  );
}

export function TargetField({ source, optional, value, onChange }: FieldProps & { source: Queue; optional?: boolean }) {
  const t = useT();
  const queues = useQuery(listQueues(useProject()));
  const candidates = (queues.data?.queues ?? []).filter((q) => q.id !== source.id && !isTopic(q));
  const options = [...(optional ? [{ value: '', label: t('target.none') }] : []), ...candidates.map((q) => ({ value: q.id, label: q.name }))];
  return (
    <FormField label={t('target.queue')} constraintText={t('target.hint')}>
      <Select selectedOption={options.find((o) => o.value === value) ?? null} options={options} filteringType="auto" expandToViewport onChange={(e) => onChange(e.detail.selectedOption.value ?? '')} />
    </FormField>
  );
}

/** QueueLink links to a queue that is bound by ID or, as in a subscription, by name. */
export function QueueLink({ id, name }: { id?: string; name: string }) {
  const queue = useQuery(listQueues(useProject())).data?.queues.find((q) => (id ? q.id === id : q.name === name));
  return queue ? <To path={`/queues/${queue.id}`}>{name}</To> : name;
}

/** Routing shows a group's filter, its target and the outcome of deliveries to it. */
export function Routing({ group, onEdit }: { group: Group; onEdit: () => void }) {
  const t = useT();
  const f = useFormat();
  const { can } = useWho();
  const { target } = group;
  const status = target?.status;
  const filter = group.filter ?? target?.subscription?.FilterPolicy;
  const items = [{ label: t('target.filter'), value: filter ? <span className="cell"><Visible text={filter} /></span> : t('state.none') }];
  if (target) {
    items.push(
      { label: t('target.queue'), value: <><QueueLink id={target.queue_id} name={target.queue_name} />{target.paused && ` (${t('live.paused')})`}</> },
      { label: t('target.success'), value: status?.last_success_at ? <Ago at={status.last_success_at} /> : '–' },
      { label: t('target.error'), value: status?.last_error ? <><Visible text={status.last_error} /> <div className="muted">{status.last_error_at && <Ago at={status.last_error_at} />}</div></> : '–' },
      { label: t('target.delivered'), value: f.count(status?.delivered) },
      { label: t('target.filtered'), value: f.count(status?.filtered) },
      { label: t('target.dead'), value: f.count(status?.dead_lettered) },
      { label: t('target.discarded'), value: f.count(status?.discarded) },
    );
    if (target.subscription) items.push({ label: t('target.format'), value: t(target.subscription.RawMessageDelivery === 'true' ? 'viewer.raw' : 'target.envelope') });
    if (target.dead_letter_queue_name) items.push({ label: t('sqs.dlq'), value: <QueueLink name={target.dead_letter_queue_name} /> });
  }
  return (
    <Container header={<Header description={target && t('target.counts')} actions={<Button disabled={!can('manage')} onClick={onEdit}>{t('projects.change')}</Button>}>{t('target.title')}</Header>}>
      <KeyValuePairs columns={target ? 4 : 1} minColumnWidth={140} items={items} />
    </Container>
  );
}

export function EditRouting({ queue, group, onClose }: { queue: Queue; group: Group; onClose: () => void }) {
  const t = useT();
  const project = useProject();
  const client = useQueryClient();
  const [filter, setFilter] = useState<string>();
  const [target, setTarget] = useState<{ queue_id?: string; paused?: boolean }>();
  const subscription = group.target?.subscription !== undefined;
  const request = { method: 'PATCH', path: `/queues/${queue.id}/groups/${group.id}`, body: JSON.stringify({ filter: filter?.trim(), target }) } as const;
  const run = async () => {
    await json(project, request);
    await client.invalidateQueries({ queryKey: ['groups'] });
  };
  return (
    <Dialog title={`${t('target.edit')} – ${group.name}`} act={t('action.save')} disabled={filter === undefined && !target} code={{ request }} run={run} onClose={onClose}>
      {subscription ? <span>{t('target.managed')}</span> : <FilterField value={filter ?? group.filter ?? ''} onChange={setFilter} />}
      {group.target && !subscription && <TargetField source={queue} value={target?.queue_id ?? group.target.queue_id ?? ''} onChange={(id) => setTarget({ ...target, queue_id: id })} />}
      {group.target && <Checkbox checked={target?.paused ?? group.target.paused} onChange={(e) => setTarget({ ...target, paused: e.detail.checked })}>{t('target.pause')}</Checkbox>}
    </Dialog>
  );
}
