import Checkbox from '@cloudscape-design/components/checkbox';
import FormField from '@cloudscape-design/components/form-field';
import RadioGroup from '@cloudscape-design/components/radio-group';
import Select from '@cloudscape-design/components/select';
import { useQuery, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { json } from '../../api/http';
import { listQueues } from '../../api/queries';
import type { Job, Queue, Redrive } from '../../api/types';
import { useFlash } from '../../app/flash';
import { useProject } from '../../app/session';
import { useT } from '../../i18n';
import { displayName } from '../../lib/queuekind';
import { Dialog } from '../../parts/dialog';
import { NumberField } from '../../parts/numberfield';
import { Failure } from '../../parts/states';
import { marked, unpreviewed, wrongNumber } from '../../parts/wrong';
import type { Selection } from './DeleteLetters';

interface Props {
  queue: Queue;
  name: string;
  selection: Selection;
  onDone?: () => void;
  onClose: () => void;
}

const targets = ['group', 'queue', 'other'] as const;

/** Each group and dead-letter queue that has dead letters gets a job of its own. */
const movedByAll = (job?: Job): number => (job ? job.moved + movedByAll(job.dead_letter_queue_job) : 0);

/** RedriveDialog says first how many it is about. */
export function RedriveDialog({ queue, name, selection: { queue: holder, ...selection }, onDone, onClose }: Props) {
  const t = useT();
  const project = useProject();
  const client = useQueryClient();
  const flash = useFlash();
  const queues = useQuery(listQueues(project));
  const partial = selection.sequences !== undefined || selection.cause !== undefined;
  const [which, setWhich] = useState(partial ? 'selected' : 'all');
  const [target, setTarget] = useState<(typeof targets)[number]>('group');
  const [other, setOther] = useState('');
  const [rate, setRate] = useState('0');
  const [stop, setStop] = useState(false);
  const [unfailed, setUnfailed] = useState(false);
  const wholeQueue = target === 'other' && !selection.group_id && which === 'all';
  const body: Redrive = {
    ...(selection.group_id ? { group_id: selection.group_id } : {}),
    target,
    ...(target === 'other' ? { queue_id: other } : {}),
    ...(which === 'selected' ? selection : {}),
    ...(Number(rate) > 0 ? { rate: Number(rate) } : {}),
    ...(wholeQueue && unfailed ? { all_messages: true } : {}),
    ...(stop ? { stop_on_failure: true } : {}),
  };
  const wrongRate = rate && wrongNumber(t, rate, 0, 10_000);
  const incomplete = target === 'other' && other === '' ? t('wrong.noqueue') : marked(t, wrongRate);
  const ready = !incomplete;
  const path = `/queues/${holder ?? queue.id}/redrive`;
  const request = { method: 'POST', path, body: JSON.stringify(body) } as const;
  const dry = useQuery({
    queryKey: ['dry', project, path, body],
    queryFn: ({ signal }) => json<Job>(project, { method: 'POST', path, body: JSON.stringify({ ...body, dry_run: true }) }, { signal }),
    enabled: ready,
  });
  const moved = dry.data && movedByAll(dry.data);
  const run = async () => {
    await json<Job>(project, request);
    flash({ type: 'success', content: t('redrive.started') });
    onDone?.();
    await client.invalidateQueries({ queryKey: ['jobs'] });
    void client.invalidateQueries({ queryKey: ['groups'] });
  };
  const options = (queues.data?.queues ?? []).filter((q) => q.id !== queue.id).map((q) => ({ value: q.id, label: displayName(q) }));
  return (
    <Dialog title={`${t('redrive.title')} – ${name}`} act={t('redrive.start')} blocked={incomplete || unpreviewed(t, dry, moved)} code={{ request }} run={run} onClose={onClose}>
      {partial && (
        <FormField label={t('redrive.which')}>
          <RadioGroup value={which} onChange={(e) => setWhich(e.detail.value)} items={[{ value: 'selected', label: t('redrive.selected') }, { value: 'all', label: t('redrive.all') }]} />
        </FormField>
      )}
      <FormField label={t('redrive.where')}>
        <RadioGroup value={target} onChange={(e) => setTarget(e.detail.value as typeof target)} items={targets.map((x) => ({ value: x, label: t(x === 'queue' && !selection.group_id ? 'redrive.sources' : `redrive.${x}`), description: t(`redrive.${x}hint`) }))} />
      </FormField>
      {target === 'other' && (
        <FormField label={t('redrive.target')}>
          <Select selectedOption={options.find((o) => o.value === other) ?? null} options={options} filteringType="auto" onChange={(e) => setOther(e.detail.selectedOption.value ?? '')} />
        </FormField>
      )}
      {wholeQueue && <Checkbox checked={unfailed} onChange={(e) => setUnfailed(e.detail.checked)}>{t('redrive.unfailed')}</Checkbox>}
      <NumberField label={t('redrive.rate')} hint={t('redrive.ratehint')} error={wrongRate} value={rate} onChange={setRate} />
      <Checkbox checked={stop} onChange={(e) => setStop(e.detail.checked)}>{t('redrive.stop')}</Checkbox>
      <div aria-live="polite">
        {dry.error ? <Failure error={dry.error} retry={() => void dry.refetch()} /> : ready && <strong>{moved === undefined ? t('redrive.counting') : t('redrive.wouldbe', { n: moved })}</strong>}
        {dry.data?.problem && <div className="muted">{dry.data.problem}</div>}
      </div>
    </Dialog>
  );
}
