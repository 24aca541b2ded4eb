// The access policy of a queue or topic, with its grants to other projects.
import Button from '@cloudscape-design/components/button';
import Checkbox from '@cloudscape-design/components/checkbox';
import Container from '@cloudscape-design/components/container';
import FormField from '@cloudscape-design/components/form-field';
import Header from '@cloudscape-design/components/header';
import Input from '@cloudscape-design/components/input';
import SpaceBetween from '@cloudscape-design/components/space-between';
import StatusIndicator from '@cloudscape-design/components/status-indicator';
import Textarea from '@cloudscape-design/components/textarea';
import { useMutation, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { json } from '../../api/http';
import type { PolicyTestResult, Queue, SharedUse } from '../../api/types';
import { useFlash } from '../../app/flash';
import { useProject } from '../../app/session';
import { useT } from '../../i18n';
import type { Request } from '../../lib/code';
import { indented, isAccount, policyOf, policyRequest, shareRequest, type Grant } from '../../lib/policy';
import { displayName, isTopic } from '../../lib/queuekind';
import { Choice } from '../../parts/choice';
import { Dialog } from '../../parts/dialog';
import { Failure, useOnly } from '../../parts/states';
import { Table } from '../../parts/table';
import { Visible } from '../../parts/text';
import { marked } from '../../parts/wrong';
import { policyProblem } from '../group/FilterFields';
import type { TabProps } from './tabprops';
import { Unshare } from './Unshare';

type DialogProps = TabProps & { onClose: () => void };

/** usePolicy returns the functions that replace a policy, and that let the service add a grant to it. */
export function usePolicy(queue: Queue) {
  const project = useProject();
  const client = useQueryClient();
  const t = useT();
  const flash = useFlash();
  const change = async (request: Request) => {
    const { warnings = [], subscription_changes: changes = [] } = await json<Pick<Queue, 'warnings' | 'subscription_changes'>>(project, request);
    const effects = [...changes.map((c) => t(c.suspended ? 'access.suspended' : c.awaits_queue ? 'access.awaitsqueue' : 'access.resumed', { name: c.subscription, n: c.backlog })), ...warnings];
    const type = warnings.length > 0 || changes.some((c) => c.suspended || c.awaits_queue) ? 'warning' : 'success';
    if (effects.length > 0) flash({ type, content: effects.map((text) => <div key={text}><Visible text={text} /></div>) });
    await client.invalidateQueries({ queryKey: ['queue'] });
  };
  return { replace: (policy: string) => change(policyRequest(queue, policy)), share: (grant: Grant) => change(shareRequest(queue, grant)) };
}

export function Access({ queue }: TabProps) {
  const t = useT();
  const only = useOnly();
  const [open, setOpen] = useState<'edit' | 'share'>();
  const [removing, setRemoving] = useState<string>();
  const policy = policyOf(queue);
  const actions = (
    <SpaceBetween direction="horizontal" size="xs">
      <Button {...only('manage')} onClick={() => setOpen('share')}>{t('access.share')}…</Button>
      <Button {...only('manage')} onClick={() => setOpen('edit')}>{t('access.edit')}…</Button>
    </SpaceBetween>
  );
  return (
    <Container header={<Header variant="h2" description={t('access.lead', { account: queue.sqs_arn?.split(':')[4] ?? '–' })} actions={actions}>{t('access.title')}</Header>}>
      <SpaceBetween size="m">
        {policy ? <Textarea value={indented(policy)} rows={8} readOnly ariaLabel={t('access.title')} /> : t('access.none')}
        {queue.grants && (
          <Table
            variant="embedded"
            items={queue.grants}
            trackBy="account"
            ariaLabels={{ tableLabel: t('access.grants') }}
            header={<Header variant="h3">{t('access.grants')}</Header>}
            columnDefinitions={[
              { id: 'account', header: t('access.account'), isRowHeader: true, cell: (g) => g.account },
              { id: 'granted', header: t('access.actions'), wide: true, cell: (g) => <span className="breakable">{g.actions.join(', ')}</span> },
              { id: 'state', header: t('queues.state'), wide: true, cell: (g) => <StatusIndicator type={g.active ? 'success' : 'warning'}>{t(g.active ? 'access.active' : 'access.inactive')}</StatusIndicator> },
              { id: 'actions', header: t('alarms.actions'), minWidth: 110, cell: (g) => <Button variant="inline-link" {...only('manage')} ariaLabel={`${t('action.remove')} ${g.account}`} onClick={() => setRemoving(g.account)}>{t('action.remove')}</Button> },
            ]}
          />
        )}
        {policy && <PolicyTrial queue={queue} />}
      </SpaceBetween>
      {open === 'edit' && <EditPolicy queue={queue} onClose={() => setOpen(undefined)} />}
      {open === 'share' && <Share queue={queue} onClose={() => setOpen(undefined)} />}
      {removing && <Unshare queue={queue} account={removing} onClose={() => setRemoving(undefined)} />}
    </Container>
  );
}

function EditPolicy({ queue, onClose }: DialogProps) {
  const t = useT();
  const { replace } = usePolicy(queue);
  const [text, setText] = useState(() => indented(policyOf(queue)));
  const wrong = policyProblem(text);
  const compact = wrong || !text.trim() ? text : text.replace(/\n\s*/g, ''); // indentation counts towards the size limit
  return (
    <Dialog title={`${t('access.edit')} – ${displayName(queue)}`} act={t('action.save')} size="large" blocked={marked(t, wrong)} code={{ request: policyRequest(queue, compact) }} subject={text} run={() => replace(compact)} onClose={onClose}>
      <FormField label={t('access.title')} constraintText={t('access.edithint')} errorText={wrong && t('send.bad', { text: wrong })} stretch>
        <Textarea value={text} rows={16} spellcheck={false} disableBrowserAutocorrect onChange={(e) => setText(e.detail.value)} />
      </FormField>
    </Dialog>
  );
}

function Share({ queue, onClose }: DialogProps) {
  const t = useT();
  const { share } = usePolicy(queue);
  const offered: SharedUse[] = isTopic(queue) ? ['subscribe', 'publish'] : ['send', 'receive'];
  const [typed, setTyped] = useState('');
  const [uses, setUses] = useState(offered.slice(0, 1));
  const account = typed.trim();
  return (
    <Dialog title={`${t('access.share')} – ${displayName(queue)}`} act={t('access.share')} blocked={account === '' ? t('access.badaccount') : marked(t, !isAccount(account), uses.length === 0)} subject={account} code={{ request: shareRequest(queue, { account, uses }) }} run={() => share({ account, uses })} onClose={onClose}>
      <FormField label={t('access.account')} constraintText={t('access.accounthint')} errorText={account && !isAccount(account) && t('access.badaccount')} stretch>
        <Input value={typed} inputMode="numeric" autoComplete={false} onChange={(e) => setTyped(e.detail.value)} />
      </FormField>
      <fieldset className="roles">
        <legend>{t('access.may')}</legend>
        {offered.map((use) => <Checkbox key={use} checked={uses.includes(use)} onChange={(e) => setUses(offered.filter((u) => (u === use ? e.detail.checked : uses.includes(u))))}>{t(`access.${use}`)}</Checkbox>)}
        {uses.length === 0 && <StatusIndicator type="error">{t('access.nouse')}</StatusIndicator>}
      </fieldset>
    </Dialog>
  );
}

const testedActions = { queue: ['SendMessage', 'ReceiveMessage', 'DeleteMessage', 'PurgeQueue', 'SetQueueAttributes', 'DeleteQueue'], topic: ['Publish', 'Subscribe', 'SetTopicAttributes', 'DeleteTopic'] };

/** PolicyTrial shows which statement decides a request. A result is shown only while the request and the policy are unchanged. */
function PolicyTrial({ queue }: TabProps) {
  const t = useT();
  const project = useProject();
  const actions = testedActions[isTopic(queue) ? 'topic' : 'queue'];
  const [action, setAction] = useState(actions[0]!);
  const [typed, setTyped] = useState('');
  const account = typed.trim();
  const wrong = account !== '' && !isAccount(account);
  const body = JSON.stringify({ action, account: account || undefined });
  const subject = body + policyOf(queue);
  const trial = useMutation<PolicyTestResult, Error, string>({ mutationFn: () => json(project, { method: 'POST', path: `/queues/${queue.id}/policy-test`, body }) });
  const { data, error } = trial.variables === subject ? trial : { data: undefined, error: null };
  return (
    <SpaceBetween size="xs">
      <form className="toolbar" onSubmit={(e) => (e.preventDefault(), wrong || trial.mutate(subject))}>
        <FormField label={t('access.action')}><Choice value={action} options={actions.map((value) => ({ value, label: value }))} onChange={setAction} /></FormField>
        <FormField label={t('access.caller')} errorText={wrong && t('access.badaccount')}><Input value={typed} placeholder={t('access.you')} inputMode="numeric" onChange={(e) => setTyped(e.detail.value)} /></FormField>
        <Button loading={trial.isPending}>{t('access.test')}</Button>
      </form>
      <div aria-live="polite">
        {data && (
          <StatusIndicator type={data.denied ? 'error' : 'success'}>
            {t(data.denied ? (data.statement ? 'access.denied' : 'access.ungranted') : data.statement ? 'access.granted' : 'access.allowed', { statement: data.statement ?? '' })}
          </StatusIndicator>
        )}
        {data?.statements.map((s) => s.reason && <div key={s.name} className="cell muted breakable"><Visible text={`${s.name}: ${s.reason}`} /></div>)}
        {error && <Failure error={error} />}
      </div>
    </SpaceBetween>
  );
}
