// The subscriptions of a queue to topics of other projects.
import Button from '@cloudscape-design/components/button';
import Checkbox from '@cloudscape-design/components/checkbox';
import FormField from '@cloudscape-design/components/form-field';
import Header from '@cloudscape-design/components/header';
import Input from '@cloudscape-design/components/input';
import SpaceBetween from '@cloudscape-design/components/space-between';
import StatusIndicator from '@cloudscape-design/components/status-indicator';
import { useQuery, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { ApiError, json, send } from '../../api/http';
import { listSharedTopics } from '../../api/queries';
import type { PolicyTestResult, Queue, SharedTopic } from '../../api/types';
import { useProject, useWho } from '../../app/session';
import { useFormat } from '../../app/words';
import { useT } from '../../i18n';
import type { Request } from '../../lib/code';
import { parseTopicARN } from '../../lib/policy';
import { subscriptionChange, subscriptionForm } from '../../lib/subscription';
import { Dialog } from '../../parts/dialog';
import { Empty, Failure, useOnly } from '../../parts/states';
import { Table } from '../../parts/table';
import { Visible } from '../../parts/text';
import { marked } from '../../parts/wrong';
import { policyProblem } from '../group/FilterFields';
import { SubscriptionFields } from '../topic/Subscribe';
import { usePolicy } from './Access';
import type { TabProps } from './tabprops';

const pathOf = (queue: Queue, arn: string) => `/queues/${queue.id}/shared-topics/${encodeURIComponent(arn)}`;

function stateOf(s: SharedTopic) {
  if (s.unavailable) return ['warning', 'shared.unavailable'] as const;
  if (s.revoked) return ['error', 'shared.revoked'] as const;
  if (s.suspended) return ['error', 'shared.suspended'] as const;
  if (s.paused) return ['stopped', 'shared.paused'] as const;
  return s.status?.failing ? (['error', 'shared.failing'] as const) : (['success', 'shared.subscribed'] as const);
}

export function SharedTopics({ queue }: TabProps) {
  const t = useT();
  const f = useFormat();
  const { can, project } = useWho();
  const only = useOnly();
  const client = useQueryClient();
  const list = useQuery(listSharedTopics(project.id, queue.id));
  const [open, setOpen] = useState<{ topic?: SharedTopic; removing?: boolean }>();
  if (list.error) return <Failure error={list.error} retry={() => void list.refetch()} />;
  const refresh = () => client.invalidateQueries({ queryKey: ['shared'] });
  return (
    <>
      <Table
        items={list.data?.topics ?? []}
        trackBy="arn"
        loading={list.isPending}
        ariaLabels={{ tableLabel: t('shared.title') }}
        header={<Header variant="h2" actions={<Button {...only('manage')} onClick={() => setOpen({})}>{t('shared.subscribe')}…</Button>}>{t('shared.title')}</Header>}
        columnDefinitions={[
          { id: 'topic', header: t('shared.topic'), isRowHeader: true, cell: (s) => <span className="breakable">{s.arn}</span> },
          {
            id: 'state', header: t('queues.state'), wide: true,
            cell: (s) => <><StatusIndicator type={stateOf(s)[0]}>{t(stateOf(s)[1])}</StatusIndicator>{s.status?.failing && <div className="muted breakable"><Visible text={s.status.last_error ?? ''} /></div>}</>,
          },
          { id: 'backlog', header: t('queues.backlog'), cell: (s) => f.count(s.unavailable ? undefined : s.backlog) },
          { id: 'dead', header: t('queues.dead'), cell: (s) => f.count(s.status?.dead_lettered) },
          { id: 'discarded', header: t('outcome.discarded'), cell: (s) => f.count(s.status?.discarded) },
          {
            id: 'change', header: t('alarms.actions'), wide: true,
            cell: (s) => can('manage') && !s.unavailable && (
              <SpaceBetween direction="horizontal" size="xs">
                <Button variant="inline-link" ariaLabel={`${t('shared.edit')}: ${s.arn}`} onClick={() => setOpen({ topic: s })}>{t('shared.edit')}</Button>
                <Button variant="inline-link" ariaLabel={`${t('action.delete')}: ${s.arn}`} onClick={() => setOpen({ topic: s, removing: true })}>{t('action.delete')}</Button>
              </SpaceBetween>
            ),
          },
        ]}
        empty={<Empty title={t('subscriptions.none')} text={t('shared.nonetext')} />}
      />
      {open && !open.removing && <SubscribeQueue queue={queue} topic={open.topic} onChanged={refresh} onClose={() => setOpen(undefined)} />}
      {open?.removing && open.topic && <Unsubscribe queue={queue} arn={open.topic.arn} onChanged={refresh} onClose={() => setOpen(undefined)} />}
    </>
  );
}

function Unsubscribe({ queue, arn, onChanged, onClose }: TabProps & { arn: string; onChanged: () => Promise<unknown>; onClose: () => void }) {
  const t = useT();
  const project = useProject();
  const current = useQuery({ ...listSharedTopics(project, queue.id), queryKey: ['dry', project, 'shared', queue.id] });
  const topic = current.data?.topics.find((s) => s.arn === arn && !s.unavailable);
  const request: Request = { method: 'DELETE', path: pathOf(queue, arn) };
  return (
    <Dialog title={t('subscriptions.delete')} act={t('action.delete')} word={parseTopicARN(arn)?.name} blocked={current.isPending && t('wrong.waiting')} code={{ request }} run={() => send(project, request).then(onChanged)} onClose={onClose}>
      <span>{t('subscriptions.deletetext')}</span>
      <span aria-live="polite">{topic ? t('subscriptions.deletecount', { backlog: topic.backlog }) : t(current.isPending ? 'redrive.counting' : 'delete.unknown')}</span>
    </Dialog>
  );
}

function SubscribeQueue({ queue, topic, onChanged, onClose }: TabProps & { topic?: SharedTopic; onChanged: () => Promise<unknown>; onClose: () => void }) {
  const t = useT();
  const project = useProject();
  const { share } = usePolicy(queue);
  const [before] = useState(() => subscriptionForm({ queue_name: queue.name, dead_letter_queue_name: topic?.dead_letter_queue, subscription: topic?.attributes }));
  const [form, setForm] = useState(before);
  const [typed, setTyped] = useState(topic?.arn ?? '');
  const [allowing, setAllowing] = useState(true);
  const [refused, setRefused] = useState('');
  const arn = typed.trim();
  const parsed = parseTopicARN(arn);
  const request: Request = { method: 'PUT', path: pathOf(queue, arn), body: JSON.stringify(subscriptionChange(before, form)) };
  const run = async () => {
    try {
      await send(project, request);
    } catch (err) {
      if (err instanceof ApiError && err.status === 404) setRefused(arn);
      throw err;
    }
    const test = JSON.stringify({ action: 'SendMessage', account: parsed?.account, source: `topic:${parsed?.name}` });
    if (allowing && (await json<PolicyTestResult>(project, { method: 'POST', path: `/queues/${queue.id}/policy-test`, body: test })).denied) await share({ topic_arn: arn });
    await onChanged();
  };
  return (
    <Dialog title={`${t('shared.subscribe')} – ${queue.name}`} act={t(topic ? 'action.save' : 'subscribe.title')} blocked={arn === '' ? t('shared.badarn') : marked(t, !parsed, policyProblem(form.policy))} code={{ request }} subject={request.path + request.body} run={run} onClose={onClose}>
      <FormField label={t('shared.arn')} errorText={arn && (!parsed ? t('shared.badarn') : refused === arn && t('shared.refused'))} stretch>
        <Input value={typed} readOnly={Boolean(topic)} placeholder="arn:aws:sns:local-1:111122223333:orders" spellcheck={false} autoComplete={false} onChange={(e) => setTyped(e.detail.value)} />
      </FormField>
      <Checkbox checked={allowing} description={t('shared.allowhint')} onChange={(e) => setAllowing(e.detail.checked)}>{t('shared.allow')}</Checkbox>
      <SubscriptionFields topic={queue} form={form} savedDeadLetterQueue={before.deadLetterQueue} shared onChange={setForm} />
    </Dialog>
  );
}
