import FormField from '@cloudscape-design/components/form-field';
import KeyValuePairs from '@cloudscape-design/components/key-value-pairs';
import Modal from '@cloudscape-design/components/modal';
import SpaceBetween from '@cloudscape-design/components/space-between';
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { listGroups } from '../../api/queries';
import { useProject } from '../../app/session';
import { useT } from '../../i18n';
import { snsCLI, sqsBoto3, sqsCLI } from '../../lib/awscode';
import { dmsCLI, restCurl, restPython } from '../../lib/clientcode';
import { displayName, isSQS, isTopic } from '../../lib/queuekind';
import { Choice } from '../../parts/choice';
import { SnippetTabs } from '../../parts/codetabs';
import { Copy } from '../../parts/copy';
import type { TabProps } from './Queue';

/** Connect shows a queue's identifiers and client code. */
export function Connect({ queue, onClose }: TabProps & { onClose: () => void }) {
  const t = useT();
  const fifo = queue.queue_mode === 'FIFO';
  const identifiers = [{ label: 'URL', text: queue.sqs_url }, { label: 'ARN', text: queue.sqs_arn }, { label: 'ID', text: queue.id }];
  const groups = useQuery(listGroups(useProject(), queue.id)).data?.groups.filter((g) => !g.target) ?? [];
  const [chosen, choose] = useState('');
  const group = groups.find((g) => g.id === chosen) ?? groups[0];
  const rest = [{ label: 'curl', text: restCurl(queue, group) }, ...(group ? [{ label: 'Python', text: restPython(queue, group) }] : []), { label: 'dms', text: dmsCLI(queue, group) }];
  const aws = queue.sqs_url ? [{ label: 'AWS CLI', text: sqsCLI(queue.sqs_url, fifo) }, { label: 'boto3', text: sqsBoto3(queue.sqs_url, fifo) }] : [];
  if (isTopic(queue) && queue.sqs_arn) aws.push({ label: 'AWS CLI', text: snsCLI(location.origin, queue.sqs_arn, fifo) });
  const snippets = isSQS(queue) || isTopic(queue) ? [...aws, ...rest] : [...rest, ...aws];
  return (
    <Modal visible header={`${t('connect.title')} – ${displayName(queue)}`} size="large" closeAriaLabel={t('action.close')} onDismiss={onClose}>
      <SpaceBetween size="s">
        <KeyValuePairs items={identifiers.flatMap(({ label, text }) => (text ? [{ label, value: <Copy variant="inline" text={text} label={t('code.copy', { what: label })} /> }] : []))} />
        {groups.length > 1 && <FormField label={t('peek.group')}><Choice value={group?.id ?? ''} options={groups.map((g) => ({ value: g.id, label: g.name }))} onChange={choose} /></FormField>}
        <SnippetTabs snippets={snippets} />
        <span className="muted">{t('code.lead')} {!group && t(isTopic(queue) ? 'connect.topic' : 'connect.nogroup')}</span>
      </SpaceBetween>
    </Modal>
  );
}
