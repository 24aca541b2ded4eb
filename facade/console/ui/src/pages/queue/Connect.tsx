import KeyValuePairs from '@cloudscape-design/components/key-value-pairs';
import Modal from '@cloudscape-design/components/modal';
import SpaceBetween from '@cloudscape-design/components/space-between';
import Tabs from '@cloudscape-design/components/tabs';
import { outgoing } from '../../api/messages';
import { useT } from '../../i18n';
import { snsCLI, sqsBoto3, sqsCLI } from '../../lib/awscode';
import { curl } from '../../lib/code';
import { isSQS, isTopic } from '../../lib/queuekind';
import { Code } from '../../parts/code';
import { Copy } from '../../parts/copy';
import type { TabProps } from './Queue';

/** Connect shows a queue's identifiers and client code. */
export function Connect({ queue, onClose }: TabProps & { onClose: () => void }) {
  const t = useT();
  const fifo = queue.queue_mode === 'FIFO';
  const identifiers = [{ label: 'URL', text: queue.sqs_url }, { label: 'ARN', text: queue.sqs_arn }, { label: 'ID', text: queue.id }];
  const rest = { label: 'curl', text: curl(outgoing(queue.id, [{ body: '"hello"', tags: [] }])) };
  const aws = queue.sqs_url ? [{ label: 'AWS CLI', text: sqsCLI(queue.sqs_url, fifo) }, { label: 'boto3', text: sqsBoto3(queue.sqs_url, fifo) }] : [];
  if (isTopic(queue) && queue.sqs_arn) aws.push({ label: 'AWS CLI', text: snsCLI(location.origin, queue.sqs_arn, fifo) });
  const snippets = isSQS(queue) || isTopic(queue) ? [...aws, rest] : [rest, ...aws];
  return (
    <Modal visible header={`${t('connect.title')} – ${queue.name}`} size="large" closeAriaLabel={t('action.close')} onDismiss={onClose}>
      <SpaceBetween size="s">
        <KeyValuePairs items={identifiers.flatMap(({ label, text }) => (text ? [{ label, value: <Copy variant="inline" text={text} label={t('code.copy', { what: label })} /> }] : []))} />
        <Tabs tabs={snippets.map(({ label, text }, i) => ({ id: String(i), label, content: <Code text={text} what={label} /> }))} />
        <span className="muted">{t('connect.credentials')}</span>
      </SpaceBetween>
    </Modal>
  );
}
