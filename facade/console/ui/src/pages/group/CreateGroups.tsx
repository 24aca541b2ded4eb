import FormField from '@cloudscape-design/components/form-field';
import RadioGroup from '@cloudscape-design/components/radio-group';
import Textarea from '@cloudscape-design/components/textarea';
import { useState } from 'react';
import type { Queue } from '../../api/types';
import { useFlash } from '../../app/flash';
import { useT } from '../../i18n';
import { httpChange, httpForm, httpProblem, newSecret } from '../../lib/httptarget';
import { groupName } from '../../lib/names';
import { Dialog } from '../../parts/dialog';
import { SegmentedControl } from '../../plain';
import { useGroupRequest } from './change';
import { ExpressionField } from './FilterFields';
import { HTTPFields, TargetQueueField } from './TargetFields';

const receivers = ['consumers', 'queue', 'url'] as const;

export function CreateGroups({ queue, onClose }: { queue: Queue; onClose: () => void }) {
  const t = useT();
  const flash = useFlash();
  const send = useGroupRequest();
  const [text, setText] = useState('');
  const [filter, setFilter] = useState('');
  const [receiver, setReceiver] = useState('consumers');
  const [targetQueue, setTargetQueue] = useState('');
  const [http, setHTTP] = useState(() => ({ ...httpForm(), secret: newSecret() }));
  const [position, setPosition] = useState<string>();
  const names = text.split('\n').map((n) => n.trim()).filter(Boolean);
  const bad = names.find((n) => !groupName.test(n));
  const target = receiver === 'queue' ? { queue_id: targetQueue } : receiver === 'url' ? httpChange(httpForm(), http) : undefined;
  const problem = names.length === 0 ? 'wrong.empty' : bad ? 'wrong.marked' : receiver === 'url' ? httpProblem(http, true) : receiver === 'queue' && !targetQueue && 'wrong.noqueue';
  const groups = names.map((name) => ({ name, position: position && { to: position }, filter: filter.trim() || undefined, target }));
  const request = { method: 'POST', path: `/queues/${queue.id}/groups`, body: JSON.stringify({ groups }) } as const;
  const run = async () => {
    await send(request);
    flash({ type: 'success', content: t('groups.created', { n: names.length }) });
  };
  return (
    <Dialog title={t('groups.create')} act={t('action.create')} blocked={problem && t(problem)} code={{ request }} subject={request.body} run={run} onClose={onClose}>
      <FormField label={t('groups.names')} constraintText={t('groups.nameshint')} errorText={bad ? t('groups.badname', { name: bad }) : ''} stretch>
        <Textarea value={text} rows={2} spellcheck={false} onChange={(e) => setText(e.detail.value)} placeholder={'billing\nshipping'} />
      </FormField>
      <ExpressionField queue={queue} value={filter} onChange={setFilter} />
      <FormField label={t('target.to')} constraintText={receiver === 'consumers' && t('groups.consumerhint')} stretch>
        <SegmentedControl label={t('target.to')} selectedId={receiver} options={receivers.map((id) => ({ id, text: t(`target.to.${id}`) }))} onChange={(e) => setReceiver(e.detail.selectedId)} />
      </FormField>
      {receiver === 'queue' && <TargetQueueField source={queue} value={targetQueue} onChange={setTargetQueue} />}
      {receiver === 'url' && <HTTPFields form={http} creating onChange={setHTTP} />}
      <FormField label={t('groups.position')}>
        <RadioGroup value={position ?? (target ? 'end' : 'begin')} onChange={(e) => setPosition(e.detail.value)} items={[{ value: 'begin', label: t('groups.frombegin') }, { value: 'end', label: t('groups.fromend') }]} />
      </FormField>
    </Dialog>
  );
}
