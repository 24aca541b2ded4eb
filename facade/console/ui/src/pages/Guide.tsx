import { useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { json } from '../api/http';
import { ackRequest, consume, outgoing, settle, store } from '../api/messages';
import { useProject } from '../app/session';
import { useT } from '../i18n';
import { createBoto3, receiveLoop } from '../lib/awscode';
import { randomID } from '../lib/browser';
import { suggest } from '../lib/names';
import { Alert, Button, Container, Header, SpaceBetween, StatusIndicator } from '../plain';
import { Code, Environment } from '../parts/codeblock';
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
  const [queue, setQueue] = useState('');
  const [group, setGroup] = useState('');
  const [done, setDone] = useState(0);
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState<unknown>(null);
  const [nothing, setNothing] = useState(false);
  const [body, setBody] = useState('');

  const snippets = [createBoto3(location.origin, name), `sqs.send_message(QueueUrl=url, MessageBody='${greeting}')`, receiveLoop];
  const acts = [
    async () => {
      let id = queue;
      if (!id) {
        onBegin();
        id = (await json<{ id: string }>(project, { method: 'POST', path: '/sqs-queues', body: JSON.stringify({ name }) })).id;
        setQueue(id);
      }
      const made = await json<{ groups: { id: string }[] }>(project, { method: 'GET', path: `/queues/${id}/groups` });
      setGroup(made.groups[0]!.id);
      return true;
    },
    async () => {
      await store(project, outgoing(queue, [{ body: JSON.stringify(greeting), tags: [] }]), randomID());
      return true;
    },
    async () => {
      const [taken] = await consume(project, queue, { group, dead: false, most: 1, wait: 3, ackWait: 30 });
      if (!taken) {
        setNothing(true);
        return false;
      }
      await settle(project, ackRequest(queue, group, false, [taken.handler], 'success'));
      setBody(JSON.parse(taken.body) as string);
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
      <ol className="guide">
        {steps.map((s, i) => (
          <li key={s} aria-current={i === done ? 'step' : undefined}>
            <div className="guide-head">
              <strong>{t(`guide.${s}`)}</strong>
              {i < done ? <StatusIndicator type="success">{t('guide.done')}</StatusIndicator> : (
                <Button variant={i === done ? 'primary' : 'normal'} disabled={i !== done} loading={busy && i === done} onClick={() => void run(i)}>{t(`guide.${s}button`)}</Button>
              )}
            </div>
            {i === done && <Code text={snippets[i]!} what="boto3" />}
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
