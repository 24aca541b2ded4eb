import Button from '@cloudscape-design/components/button';
import Container from '@cloudscape-design/components/container';
import Form from '@cloudscape-design/components/form';
import FormField from '@cloudscape-design/components/form-field';
import Header from '@cloudscape-design/components/header';
import Input from '@cloudscape-design/components/input';
import RadioGroup from '@cloudscape-design/components/radio-group';
import SpaceBetween from '@cloudscape-design/components/space-between';
import { useQuery, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { useNavigate } from 'react-router';
import { json } from '../api/http';
import { listQueues } from '../api/queries';
import { useFlash } from '../app/flash';
import { PageHeader } from '../app/page';
import { useWho } from '../app/session';
import { sentence } from '../app/words';
import { useT } from '../i18n';
import { awsCLI, createBoto3 } from '../lib/awscode';
import { curl, go as goCode, python, type Request } from '../lib/code';
import { changes, defaults, type QueueForm } from '../lib/queueform';
import { SnippetTabs } from '../parts/codetabs';
import { formErrors, QueueFields } from '../parts/queuefields';
import { Failure, Needs } from '../parts/states';
import { Submit } from '../parts/submit';
import { marked, wrongName } from '../parts/wrong';

export default function CreateQueue() {
  return (
    <Needs permission="manage">
      <CreateForm />
    </Needs>
  );
}

function CreateForm() {
  const t = useT();
  const go = useNavigate();
  const flash = useFlash();
  const client = useQueryClient();
  const { project } = useWho();
  const queues = useQuery(listQueues(project.id));
  const [mode, setMode] = useState<'NORMAL' | 'FIFO'>('NORMAL');
  const [sqs, setSQS] = useState(true);
  const [typedName, setName] = useState('');
  const [edits, setEdits] = useState<Partial<QueueForm>>({});
  const [groupName, setGroup] = useState('');
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState<unknown>(null);

  const suffix = sqs && mode === 'FIFO' ? '.fifo' : '';
  const stem = suffix ? typedName.replace(/\.fifo$/, '') : typedName;
  const name = stem + suffix;
  const longest = sqs ? 80 - suffix.length : 64;
  const group = sqs ? '' : groupName;
  // Edits of the fields that only SQS has are kept, but apply only to it.
  const { visibility, delay, deadLetterARN } = defaults(sqs);
  const form = { ...defaults(sqs), deadLettering: !sqs, ...edits, ...(sqs ? {} : { visibility, delay, deadLetterARN }) };
  const errors = {
    ...formErrors(t, defaults(sqs), form, sqs),
    name: wrongName(t, stem, longest) || (!busy && queues.data?.queues.some((q) => q.name === name) ? t('create.nametaken') : ''),
    group: group === '' ? '' : wrongName(t, group, 32),
  };
  const blocked = typedName === '' ? errors.name : marked(t, ...Object.values(errors));
  const { attributes, rest } = changes(defaults(sqs), form, sqs);
  if (suffix) attributes.FifoQueue = 'true';
  // Settings that the create request does not accept are applied afterwards.
  const { retention_hours, ...initial } = rest;
  const later = JSON.stringify(sqs ? rest : { retention_hours });
  const wanted = sqs ? { name, attributes } : { name, queue_mode: mode, ...initial };
  const request: Request = { method: 'POST', path: sqs ? '/sqs-queues' : '/queues', body: JSON.stringify(wanted) };

  const create = async () => {
    if (blocked || busy) return;
    setBusy(true);
    setError(null);
    try {
      const made = await json<{ id: string; name: string }>(project.id, request);
      let problem: unknown = null;
      if (later !== '{}') {
        await json(project.id, { method: 'PATCH', path: `/queues/${made.id}`, body: later }).catch((err: unknown) => (problem = err));
      }
      if (group) {
        await json(project.id, { method: 'POST', path: `/queues/${made.id}/groups`, body: JSON.stringify({ groups: [{ name: group }] }) }).catch((err: unknown) => (problem = err));
      }
      await client.invalidateQueries({ queryKey: ['queues'] });
      flash(problem ? { type: 'warning', content: t('create.nogroup', { name, error: sentence(t, problem) }) } : { type: 'success', content: t('create.done', { name }) });
      void go(`/queues/${made.id}?tab=test`);
    } catch (err) {
      setError(err);
      setBusy(false);
    }
  };
  const previews = [
    ...(sqs
      ? [{ label: 'boto3', text: createBoto3(location.origin, name, attributes) }, { label: 'AWS CLI', text: awsCLI(location.origin, 'sqs create-queue', { 'queue-name': name, attributes: JSON.stringify(attributes) }) }]
      : [{ label: 'Python', text: python(request) }, { label: 'Go', text: goCode(request) }]),
    { label: 'curl', text: curl(request) },
  ];
  return (
    <SpaceBetween size="l">
      <PageHeader title={t('create.title')} above={[{ text: t('nav.queues'), path: '/queues' }]} />
      <div className="wide-left form">
        <form onSubmit={(e) => (e.preventDefault(), void create())}>
          <Form
            actions={
              <div className="form-footer">
                <Button variant="link" formAction="none" onClick={() => void go('/queues')}>{t('action.cancel')}</Button>
                <Submit loading={busy} blocked={blocked}>{t('queues.create')}</Submit>
              </div>
            }
          >
            <SpaceBetween size="l">
              <Container>
                <div className="fields">
                  <FormField label={t('create.name')} constraintText={typedName && errors.name ? '' : t(suffix ? 'create.fifohint' : 'create.namehint', { most: longest })} errorText={typedName && errors.name}>
                    <Input autoFocus value={typedName} onChange={(e) => setName(e.detail.value)} autoComplete={false} spellcheck={false} ariaRequired />
                  </FormField>
                  <div className="pair">
                    <FormField label={t('create.api')}>
                      <RadioGroup
                        value={sqs ? 'sqs' : 'rest'}
                        onChange={(e) => setSQS(e.detail.value === 'sqs')}
                        items={[{ value: 'sqs', label: 'SQS', description: t('create.sqs') }, { value: 'rest', label: 'REST', description: t('create.rest') }]}
                      />
                    </FormField>
                    <FormField label={t('create.type')}>
                      <RadioGroup
                        value={mode}
                        onChange={(e) => (setMode(e.detail.value as 'NORMAL' | 'FIFO'), setEdits({ ...edits, deadLetterARN: '' }))}
                        items={[{ value: 'NORMAL', label: t('mode.NORMAL'), description: t('create.normal') }, { value: 'FIFO', label: t('mode.FIFO'), description: t('create.fifo') }]}
                      />
                    </FormField>
                  </div>
                  <QueueFields form={form} errors={errors} sqs={sqs} queue={{ name, queue_mode: mode }} onChange={(edit) => setEdits({ ...edits, ...(edit.unit && { retention: form.retention }), ...edit })} />
                  {!sqs && (
                    <FormField label={<>{t('create.group')} <i>– {t('create.optional')}</i></>} constraintText={errors.group ? '' : t('create.grouphint')} errorText={errors.group}>
                      <Input value={group} onChange={(e) => setGroup(e.detail.value)} autoComplete={false} spellcheck={false} placeholder="billing" />
                    </FormField>
                  )}
                </div>
              </Container>
              {error !== null && <Failure error={error} />}
            </SpaceBetween>
          </Form>
        </form>
        <Container header={<Header variant="h2">{t('code.title')}</Header>}>
          <SnippetTabs key={request.path} snippets={previews} />
        </Container>
      </div>
    </SpaceBetween>
  );
}
