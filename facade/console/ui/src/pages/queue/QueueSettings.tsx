import Alert from '@cloudscape-design/components/alert';
import Button from '@cloudscape-design/components/button';
import Container from '@cloudscape-design/components/container';
import FormField from '@cloudscape-design/components/form-field';
import Header from '@cloudscape-design/components/header';
import KeyValuePairs from '@cloudscape-design/components/key-value-pairs';
import RadioGroup from '@cloudscape-design/components/radio-group';
import SpaceBetween from '@cloudscape-design/components/space-between';
import { useQuery, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { useNavigate } from 'react-router';
import { json } from '../../api/http';
import type { Purged, Queue } from '../../api/types';
import { useFlash } from '../../app/flash';
import { listOf } from '../../app/nav';
import { useProject, useWho } from '../../app/session';
import { useT } from '../../i18n';
import type { Request } from '../../lib/code';
import { changes, deletionsOf, formOf, type QueueForm } from '../../lib/queueform';
import { displayName, hasSQSSettings, isTopic } from '../../lib/queuekind';
import { AsCode } from '../../parts/code';
import { Dialog } from '../../parts/dialog';
import { formErrors, QueueFields } from '../../parts/queuefields';
import { Failure, useOnly } from '../../parts/states';
import { Submit } from '../../parts/submit';
import { Time, Visible } from '../../parts/text';
import { marked, unpreviewed } from '../../parts/wrong';
import { DeleteQueues } from '../DeleteQueues';
import { Access } from './Access';
import { ConfirmDeletion } from './ConfirmDeletion';
import { SharedTopics } from './SharedTopics';
import { Tags } from './Tags';
import type { TabProps } from './tabprops';

export default function QueueSettings({ queue }: TabProps) {
  const t = useT();
  const go = useNavigate();
  const only = useOnly();
  const [purging, setPurging] = useState(false);
  const [deleting, setDeleting] = useState(false);
  return (
    <SpaceBetween size="l">
      <General key={queue.id} queue={queue} />
      <Container header={<Header variant="h2" description={t('settings.purgetext')} actions={<Button {...only('manage')} onClick={() => setPurging(true)}>{t('settings.purge')}…</Button>}>{t('settings.purge')}</Header>} />
      {queue.warnings && <Alert type="warning">{queue.warnings.map((warning) => <div key={warning}>{warning}</div>)}</Alert>}
      {hasSQSSettings(queue) && queue.sqs_attributes && Object.keys(queue.sqs_attributes).length > 0 && (
        <Container header={<Header variant="h2">{t('settings.sqs')}</Header>}>
          <KeyValuePairs columns={3} items={Object.entries(queue.sqs_attributes).filter(([name]) => name !== 'Policy').sort().map(([label, value]) => ({ label, value: <Visible text={value} /> }))} />
        </Container>
      )}
      <Access queue={queue} />
      {!isTopic(queue) && <SharedTopics queue={queue} />}
      <Tags queue={queue.id} />
      <div className="danger">
        <Container header={<Header variant="h2" description={t(isTopic(queue) ? 'topics.deletetext' : 'settings.deletetext')} actions={<Button {...only('manage')} onClick={() => setDeleting(true)}>{t('action.delete')}…</Button>}>{t(isTopic(queue) ? 'topics.delete' : 'settings.delete')}</Header>} />
      </div>
      {purging && <Purge queue={queue} onClose={() => setPurging(false)} />}
      {deleting && <DeleteQueues queues={[queue]} onClose={() => setDeleting(false)} onDeleted={() => void go(listOf(queue).path)} />}
    </SpaceBetween>
  );
}

function General({ queue }: TabProps) {
  const t = useT();
  const { project } = useWho();
  const only = useOnly();
  const client = useQueryClient();
  const flash = useFlash();
  // Only edited fields are held here, so that saving does not revert another client's changes.
  const [edits, setEdits] = useState<Partial<QueueForm>>({});
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState<unknown>(null);
  const [confirming, setConfirming] = useState(false);
  const sqs = hasSQSSettings(queue);
  const before = formOf(queue);
  const form = { ...before, ...edits };
  const errors = formErrors(t, before, form, sqs);
  const { attributes, rest } = changes(before, form, sqs);
  const restRequest: Request = { method: 'PATCH', path: `/queues/${queue.id}`, body: JSON.stringify(rest) };
  const sqsRequest: Request = { method: 'PATCH', path: `/queues/${queue.id}/sqs-attributes`, body: JSON.stringify({ attributes }) };
  const requests = [...(Object.keys(attributes).length > 0 ? [sqsRequest] : []), ...(Object.keys(rest).length > 0 ? [restRequest] : [])];
  const blocked = only('manage').disabledReason ?? (marked(t, ...Object.values(errors)) || (requests.length === 0 && t('wrong.unchanged')));
  const deletions = deletionsOf(before, form);
  const apply = async () => {
    for (const request of requests) await json<Queue>(project.id, request);
    await client.invalidateQueries({ queryKey: ['queue'] });
    setConfirming(false);
    setEdits({});
    void client.invalidateQueries({ queryKey: ['queues'] });
    flash({ type: 'success', content: t('settings.saved') });
  };
  const save = async () => {
    if (blocked) return;
    setError(null);
    if (deletions) {
      setConfirming(true);
      return;
    }
    setBusy(true);
    await apply().catch(setError);
    setBusy(false);
  };
  return (
    <>
      <form onSubmit={(e) => (e.preventDefault(), void save())}>
        <Container
          header={<Header variant="h2" description={<>{t('queues.created')} <Time at={queue.created} /></>} actions={<AsCode request={requests[0] ?? restRequest} />}>{t('settings.general')}</Header>}
          footer={<Submit loading={busy} blocked={blocked}>{t('action.save')}</Submit>}
        >
          <div className="fields">
            <QueueFields form={form} errors={errors} sqs={sqs} queue={queue} onChange={(edit) => setEdits({ ...edits, ...edit })} />
            {error !== null && <Failure error={error} retry={() => void save()} />}
          </div>
        </Container>
      </form>
      {confirming && deletions && <ConfirmDeletion queue={queue} deletions={deletions} save={apply} onClose={() => setConfirming(false)} />}
    </>
  );
}

function Purge({ queue, onClose }: TabProps & { onClose: () => void }) {
  const t = useT();
  const project = useProject();
  const client = useQueryClient();
  const flash = useFlash();
  const [source, setSource] = useState('queue');
  const path = `/queues/${queue.id}/purge`;
  const request = { method: 'POST', path, body: JSON.stringify({ source }) } as const;
  const dry = useQuery({
    queryKey: ['dry', project, path, source],
    queryFn: ({ signal }) => json<Purged>(project, { method: 'POST', path, body: JSON.stringify({ source, dry_run: true }) }, { signal }),
  });
  const run = async () => {
    const done = await json<Purged>(project, request);
    flash({ type: 'success', content: t('settings.purged', { n: done.messages }) });
    await client.invalidateQueries();
  };
  return (
    <Dialog title={`${t('settings.purge')} – ${displayName(queue)}`} act={t('settings.purge')} word={displayName(queue)} code={{ request }} blocked={unpreviewed(t, dry, dry.data?.messages)} run={run} onClose={onClose}>
      <FormField label={t('settings.purgewhat')}>
        <RadioGroup
          value={source}
          onChange={(e) => setSource(e.detail.value)}
          items={[
            { value: 'queue', label: t('settings.purgequeue') },
            { value: 'dead_letters', label: t('settings.purgedead') },
            { value: 'delayed', label: t('settings.purgedelayed') },
          ]}
        />
      </FormField>
      <div aria-live="polite">
        {dry.error ? <Failure error={dry.error} retry={() => void dry.refetch()} /> : <Alert type={dry.data?.messages ? 'warning' : 'info'}>{dry.data ? t('settings.purgecount', { n: dry.data.messages }) : t('redrive.counting')}</Alert>}
      </div>
    </Dialog>
  );
}
