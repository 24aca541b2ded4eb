// A queue gets an SNS subscription. A URL gets a consumer group with an HTTP target, which signs its requests.
import Checkbox from '@cloudscape-design/components/checkbox';
import FormField from '@cloudscape-design/components/form-field';
import Input from '@cloudscape-design/components/input';
import SpaceBetween from '@cloudscape-design/components/space-between';
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { listQueues } from '../../api/queries';
import type { Group, Queue } from '../../api/types';
import { useFlash } from '../../app/flash';
import { useProject } from '../../app/session';
import { useT } from '../../i18n';
import type { Request } from '../../lib/code';
import { httpChange, httpForm, httpProblem, newSecret } from '../../lib/httptarget';
import { isSharedName } from '../../lib/policy';
import { displayName, isTopic } from '../../lib/queuekind';
import { subscriptionForm, subscriptionRequest, type SubscriptionForm } from '../../lib/subscription';
import { Choice, type Option } from '../../parts/choice';
import { Dialog } from '../../parts/dialog';
import { marked, wrongName } from '../../parts/wrong';
import { useGroupRequest, type GroupDialogProps } from '../group/change';
import { ExpressionField, PolicyField, policyProblem } from '../group/FilterFields';
import { HTTPFields } from '../group/TargetFields';

const longestGroupName = 32;

/** useSubscribable lists the queues that a topic can deliver to. */
function useSubscribable(topic: Queue): Option<string>[] {
  const queues = useQuery(listQueues(useProject())).data?.queues ?? [];
  return queues.filter((q) => !isTopic(q) && (q.queue_mode !== 'FIFO' || topic.queue_mode === 'FIFO')).map((q) => ({ value: q.name, label: q.name })).toSorted((a, b) => a.label.localeCompare(b.label));
}

export function Subscribe({ topic, groups, onClose }: { topic: Queue; groups: Group[]; onClose: () => void }) {
  const t = useT();
  const flash = useFlash();
  const send = useGroupRequest();
  const [subscribed] = useState(() => new Set(groups.filter((g) => g.target?.subscription).map((g) => g.name)));
  const queues = useSubscribable(topic).filter((o) => !subscribed.has(o.value));
  const [form, setForm] = useState(() => subscriptionForm());
  const request = subscriptionRequest(topic.id, subscriptionForm(), form);
  const run = async () => {
    await send(request);
    flash({ type: 'success', content: t('subscribe.done', { name: form.queue }) });
  };
  return (
    <Dialog title={`${t('subscribe.title')} – ${displayName(topic)}`} act={t('subscribe.title')} blocked={form.queue === '' ? t('wrong.noqueue') : marked(t, policyProblem(form.policy))} code={{ request }} subject={request.body} run={run} onClose={onClose}>
      <FormField label={t('target.queue')} stretch>
        <Choice value={form.queue} options={queues} placeholder={t('subscribe.choose')} empty={t('subscribe.noqueues')} onChange={(queue) => setForm({ ...form, queue, deadLetterQueue: form.deadLetterQueue === queue ? '' : form.deadLetterQueue })} />
      </FormField>
      <SubscriptionFields topic={topic} form={form} onChange={setForm} />
    </Dialog>
  );
}

export function AddWebhook({ topic, onClose }: { topic: Queue; onClose: () => void }) {
  const t = useT();
  const flash = useFlash();
  const send = useGroupRequest();
  const [name, setName] = useState('');
  const [filter, setFilter] = useState('');
  const [http, setHTTP] = useState(() => ({ ...httpForm(), secret: newSecret() }));
  const badName = wrongName(t, name, longestGroupName);
  const problem = httpProblem(http, true);
  const request: Request = { method: 'POST', path: `/queues/${topic.id}/groups`, body: JSON.stringify({ groups: [{ name, filter: filter.trim() || undefined, target: httpChange(httpForm(), http) }] }) };
  const run = async () => {
    await send(request);
    flash({ type: 'success', content: t('subscribe.done', { name }) });
  };
  return (
    <Dialog title={`${t('subscribe.webhook')} – ${displayName(topic)}`} act={t('action.create')} blocked={name === '' ? badName : marked(t, badName) || (problem && t(problem))} code={{ request }} subject={request.body} run={run} onClose={onClose}>
      <FormField label={t('create.name')} errorText={name && badName} stretch>
        <Input value={name} spellcheck={false} autoComplete={false} onChange={(e) => setName(e.detail.value)} />
      </FormField>
      <HTTPFields form={http} creating onChange={setHTTP} />
      <ExpressionField queue={topic} value={filter} onChange={setFilter} />
    </Dialog>
  );
}

export function EditSubscription({ queue: topic, group, onClose }: GroupDialogProps) {
  const t = useT();
  const send = useGroupRequest();
  const [before] = useState(() => subscriptionForm(group.target));
  const [form, setForm] = useState(before);
  const request = subscriptionRequest(topic.id, before, form, group.id);
  return (
    <Dialog title={`${t('target.edit')} – ${group.name}`} act={t('action.save')} blocked={form === before ? t('wrong.unchanged') : marked(t, policyProblem(form.policy))} code={{ request }} subject={request.body} run={() => send(request)} onClose={onClose}>
      <SubscriptionFields topic={topic} form={form} savedDeadLetterQueue={before.deadLetterQueue} onChange={setForm} />
    </Dialog>
  );
}

interface FieldsProps {
  topic: Queue;
  form: SubscriptionForm;
  /** It stays a choice even if the queue has been deleted. */
  savedDeadLetterQueue?: string;
  /** The topic is in another project, and the subscribed queue stands for it. */
  shared?: boolean;
  onChange: (form: SubscriptionForm) => void;
}

export function SubscriptionFields({ topic, form, savedDeadLetterQueue: saved = '', shared, onChange }: FieldsProps) {
  const t = useT();
  const others = useSubscribable(topic).filter((o) => o.value !== form.queue && o.value !== saved && !isSharedName(form.queue));
  return (
    <SpaceBetween size="m">
      <PolicyField queue={topic} value={form} onChange={(policy) => onChange({ ...form, ...policy })} />
      <Checkbox checked={form.raw} description={t('subscribe.rawhint')} onChange={(e) => onChange({ ...form, raw: e.detail.checked })}>{t('subscribe.raw')}</Checkbox>
      <FormField label={t('sqs.dlq')} constraintText={t(form.url ? 'subscribe.dlqhttp' : shared || isSharedName(form.queue) ? 'shared.dlqhint' : 'subscribe.dlqhint')} stretch>
        <Choice value={form.deadLetterQueue} options={[{ value: '', label: t('state.none') }, ...(saved ? [{ value: saved, label: saved }] : []), ...others]} onChange={(deadLetterQueue) => onChange({ ...form, deadLetterQueue })} />
      </FormField>
    </SpaceBetween>
  );
}
