import Checkbox from '@cloudscape-design/components/checkbox';
import FormField from '@cloudscape-design/components/form-field';
import Input from '@cloudscape-design/components/input';
import RadioGroup from '@cloudscape-design/components/radio-group';
import { useQueryClient } from '@tanstack/react-query';
import { useRef, useState } from 'react';
import { useNavigate } from 'react-router';
import { json } from '../../api/http';
import { listQueues } from '../../api/queries';
import type { Queue } from '../../api/types';
import { useFlash } from '../../app/flash';
import { useProject } from '../../app/session';
import { useT } from '../../i18n';
import { displayName, isTopic } from '../../lib/queuekind';
import type { Request } from '../../lib/code';
import { Dialog } from '../../parts/dialog';
import { marked, wrongName } from '../../parts/wrong';

const longestName = 256;
const fifoSuffix = '.fifo';

export function CreateTopic({ topics, onClose }: { topics: Queue[]; onClose: () => void }) {
  const t = useT();
  const go = useNavigate();
  const flash = useFlash();
  const project = useProject();
  const client = useQueryClient();
  // The list gains the new topic while the dialog is still open.
  const [taken] = useState(() => new Set(topics.map(displayName)));
  const [text, setText] = useState('');
  const [fifo, setFifo] = useState(false);
  const [byContent, setByContent] = useState(false);
  const created = useRef<Queue>(undefined);
  const stem = fifo ? text.replace(/\.fifo$/, '') : text;
  const name = fifo ? stem + fifoSuffix : stem;
  const most = longestName - (fifo ? fifoSuffix.length : 0);
  const wrong = wrongName(t, stem, most) || (taken.has(name) ? t('topics.taken') : '');
  const request: Request = { method: 'POST', path: '/topics', body: JSON.stringify({ name, attributes: fifo && byContent ? { ContentBasedDeduplication: 'true' } : undefined }) };
  const run = async () => {
    await json(project, request);
    await client.cancelQueries({ queryKey: ['queues'] });
    const { queues } = await client.fetchQuery({ ...listQueues(project), staleTime: 0 });
    created.current = queues.find((q) => isTopic(q) && displayName(q) === name);
    flash({ type: 'success', content: t('topics.created', { name }) });
  };
  const close = () => (created.current ? void go(`/queues/${created.current.id}`, { replace: true }) : onClose());
  return (
    <Dialog title={t('topics.create')} act={t('action.create')} blocked={text === '' ? wrong : marked(t, wrong)} code={{ request }} subject={request.body} run={run} onClose={close}>
      <FormField label={t('create.name')} constraintText={!(text && wrong) && t(fifo ? 'create.fifohint' : 'create.namehint', { most })} errorText={text && wrong} stretch>
        <Input value={text} spellcheck={false} autoComplete={false} onChange={(e) => setText(e.detail.value)} />
      </FormField>
      <FormField label={t('create.type')}>
        <RadioGroup
          value={fifo ? 'FIFO' : 'NORMAL'}
          items={[{ value: 'NORMAL', label: t('mode.NORMAL'), description: t('create.normal') }, { value: 'FIFO', label: t('mode.FIFO'), description: t('create.fifo') }]}
          onChange={(e) => setFifo(e.detail.value === 'FIFO')}
        />
      </FormField>
      {fifo && <Checkbox checked={byContent} description={t('topics.dedupehint')} onChange={(e) => setByContent(e.detail.checked)}>{t('topics.dedupe')}</Checkbox>}
    </Dialog>
  );
}
