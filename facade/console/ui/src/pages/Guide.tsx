import { useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { json } from '../api/http';
import { ackRequest, consume, consumeRequest, outgoing, settle, store } from '../api/messages';
import { useProject } from '../app/session';
import { useT } from '../i18n';
import { awsCLI } from '../lib/awscode';
import { curl, type Request } from '../lib/code';
import { suggest } from '../lib/names';
import { Alert, Button, Container, Header, SegmentedControl, SpaceBetween, StatusIndicator } from '../plain';
import { Code, Environment } from '../parts/code';
import { Failure } from '../parts/states';
import { To } from '../parts/text';

const steps = ['create', 'send', 'receive'] as const;
const greeting = '{"hello": "world"}';

/** Guide takes a first message through its whole life, with real requests. */
export default function Guide({ onBegin, onClose }: { onBegin: () => void; onClose: () => void }) {
  const t = useT();
  const project = useProject();
  const client = useQueryClient();
  const [name] = useState(() => suggest('first'));
  const [sqs, setSQS] = useState(false);
  const [queue, setQueue] = useState('');
  const [group, setGroup] = useState('');
  const [done, setDone] = useState(0);
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState<unknown>(null);
  const [nothing, setNothing] = useState(false);
  const [body, setBody] = useState('');

  const requests: Request[] = [
    { method: 'POST', path: sqs ? '/sqs-queues' : '/queues', body: JSON.stringify({ name }) },
    outgoing(queue || 'QUEUE_ID', [{ body: sqs ? JSON.stringify(greeting) : greeting, tags: [] }]),
    consumeRequest(queue || 'QUEUE_ID', { group: group || 'GROUP_ID', dead: false, most: 1, wait: 3, ackWait: 30 }),
  ];
  const commands = [
    awsCLI(location.origin, 'sqs create-queue', { 'queue-name': name }),
    awsCLI(location.origin, 'sqs send-message', { 'queue-url': name, 'message-body': greeting }),
    awsCLI(location.origin, 'sqs receive-message', { 'queue-url': name }),
  ];
  const acts = [
    async () => {
      let id = queue;
      if (!id) {
        onBegin();
        id = (await json<{ id: string }>(project, requests[0]!)).id;
        setQueue(id);
      }
      // An SQS queue is created with its group.
      const path = `/queues/${id}/groups`;
      const made = await json<{ groups: { id: string }[] }>(project, sqs ? { method: 'GET', path } : { method: 'POST', path, body: '{"groups": [{"name": "readers"}]}' });
      setGroup(made.groups[0]!.id);
      return true;
    },
    async () => {
      await store(project, requests[1]!, crypto.randomUUID());
      return true;
    },
    async () => {
      const [taken] = await consume(project, queue, { group, dead: false, most: 1, wait: 3, ackWait: 30 });
      if (!taken) {
        setNothing(true);
        return false;
      }
      await settle(project, ackRequest(queue, group, false, [taken.handler], 'success'));
      setBody(sqs ? (JSON.parse(taken.body) as string) : taken.body);
      return true;
    },
  ];
  const run = async (step: number) => {
    setBusy(true);
    setError(null);
    setNothing(false);
    try {
      if (await acts[step]!()) setDone(step + 1);
      void client.invalidateQueries({ queryKey: ['queues'] });
    } catch (err) {
      setError(err);
    }
    setBusy(false);
  };
  return (
    <Container header={<Header variant="h2" description={t('guide.lead')} actions={<Button variant="icon" iconName="close" ariaLabel={t('action.close')} onClick={onClose} />}>{t('guide.title')}</Header>}>
      {!queue && !busy && <div className="range"><SegmentedControl label={t('create.api')} selectedId={sqs ? 'SQS' : 'REST'} options={['REST', 'SQS'].map((id) => ({ id, text: id }))} onChange={(e) => setSQS(e.detail.selectedId === 'SQS')} /></div>}
      <ol className="guide">
        {steps.map((s, i) => (
          <li key={s} aria-current={i === done ? 'step' : undefined}>
            <div className="guide-head">
              <strong>{t(`guide.${s}`)}</strong>
              {i < done ? <StatusIndicator type="success">{t('guide.done')}</StatusIndicator> : (
                <Button variant={i === done ? 'primary' : 'normal'} disabled={i !== done} loading={busy && i === done} onClick={() => void run(i)}>{t(`guide.${s}button`)}</Button>
              )}
            </div>
            {i === done && <Code text={sqs ? commands[i]! : curl(requests[i]!)} what={sqs ? 'AWS CLI' : 'curl'} />}
            {i === done && <details className="fold"><summary>{t('code.setup')}</summary><Environment /></details>}
            {i === done && error !== null && <Failure error={error} />}
            {i === done && nothing && <Alert type="info">{t('guide.nothing')}</Alert>}
          </li>
        ))}
      </ol>
      <div aria-live="polite">
        {done === steps.length && (
          <SpaceBetween size="s">
            <Code text={body} what={t('peek.body')} />
            <span>{t('guide.finish')} <To path={`/queues/${queue}`}>{name}</To></span>
          </SpaceBetween>
        )}
      </div>
    </Container>
  );
}
