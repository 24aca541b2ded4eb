import FormField from '@cloudscape-design/components/form-field';
import KeyValuePairs from '@cloudscape-design/components/key-value-pairs';
import Modal from '@cloudscape-design/components/modal';
import SpaceBetween from '@cloudscape-design/components/space-between';
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { listGroups } from '../../api/queries';
import { useProject } from '../../app/session';
import { useT } from '../../i18n';
import { snsBoto3, snsCLI, sqsBoto3, sqsCLI } from '../../lib/awscode';
import { dmsCLI, restCurl, restPython } from '../../lib/clientcode';
import { displayName, isTopic, sqsGroup } from '../../lib/queuekind';
import { Choice } from '../../parts/choice';
import { SnippetTabs } from '../../parts/codetabs';
import { Copy } from '../../parts/copy';
import { Skeleton } from '../../parts/states';
import type { TabProps } from './tabprops';

/** Connect shows a queue's identifiers and client code. */
export function Connect({ queue, onClose }: TabProps & { onClose: () => void }) {
  const t = useT();
  const fifo = queue.queue_mode === 'FIFO';
  const identifiers = [{ label: 'URL', text: queue.sqs_url }, { label: 'ARN', text: queue.sqs_arn }, { label: 'ID', text: queue.id }];
  const found = useQuery(listGroups(useProject(), queue.id));
  const groups = found.data?.groups.filter((g) => !g.target) ?? [];
  const [chosen, choose] = useState('');
  const group = groups.find((g) => g.id === chosen) ?? groups.find((g) => g.name === sqsGroup) ?? groups[0];
  const rest = [{ label: 'curl', text: restCurl(queue, group) }, ...(group ? [{ label: 'Python', text: restPython(queue, group) }] : []), { label: 'dms', text: dmsCLI(queue, group) }];
  // The first SQS receive would add the group sqs, and leave the existing groups without a consumer.
  const url = groups.length === 0 || group?.name === sqsGroup ? queue.sqs_url : undefined;
  const aws = isTopic(queue) && queue.sqs_arn ? [snsBoto3(location.origin, queue.sqs_arn, fifo), snsCLI(location.origin, queue.sqs_arn, fifo)] : url ? [sqsBoto3(url, fifo), sqsCLI(url, fifo)] : [];
  const snippets = [...aws.map((text, i) => ({ label: i === 0 ? 'boto3' : 'AWS CLI', text })), ...rest];
  return (
    <Modal visible header={`${t('connect.title')} – ${displayName(queue)}`} size="large" closeAriaLabel={t('action.close')} onDismiss={onClose}>
      <SpaceBetween size="s">
        <KeyValuePairs items={identifiers.flatMap(({ label, text }) => (text ? [{ label, value: <Copy variant="inline" text={text} label={t('code.copy', { what: label })} /> }] : []))} />
        {groups.length > 1 && <FormField label={t('peek.group')}><Choice value={group?.id ?? ''} options={groups.map((g) => ({ value: g.id, label: g.name }))} onChange={choose} /></FormField>}
        {found.isPending ? <Skeleton /> : <SnippetTabs key={snippets[0]?.label} snippets={snippets} />}
        <span className="muted">{t('code.lead')} {!group && t(isTopic(queue) ? 'connect.topic' : 'connect.nogroup')}</span>
      </SpaceBetween>
    </Modal>
  );
}
