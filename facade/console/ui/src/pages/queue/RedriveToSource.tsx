import FormField from '@cloudscape-design/components/form-field';
import Input from '@cloudscape-design/components/input';
import { useQuery, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { json } from '../../api/http';
import { countContents } from '../../api/queries';
import { useProject } from '../../app/session';
import { useT } from '../../i18n';
import { Sources } from '../../parts/deadletterqueue';
import { Dialog } from '../../parts/dialog';
import { wrongNumber } from '../../parts/wrong';
import type { TabProps } from './tabprops';

const maxRate = 500;

/** RedriveToSource moves the messages of an SQS dead-letter queue back to the queues they came from. */
export function RedriveToSource({ queue, onClose }: TabProps & { onClose: () => void }) {
  const t = useT();
  const project = useProject();
  const client = useQueryClient();
  const [rate, setRate] = useState('0');
  const contents = useQuery(countContents(project, queue.id));
  const count = contents.data?.groups.find((g) => g.dead_letter_queue)?.ready_messages;
  const rateError = wrongNumber(t, rate, 0, maxRate);
  const request = { method: 'POST', path: `/queues/${queue.id}/redrive-to-source`, body: JSON.stringify(Number(rate) > 0 ? { rate: Number(rate) } : {}) } as const;
  const run = async () => {
    await json(project, request);
    await client.invalidateQueries({ queryKey: ['jobs'] });
  };
  return (
    <Dialog title={`${t('sqs.redrive')} – ${queue.name}`} act={t('redrive.start')} disabled={contents.isPending || count === 0 || rateError !== ''} code={{ request }} run={run} onClose={onClose}>
      <Sources queue={queue} />
      <FormField label={t('redrive.rate')} constraintText={t('redrive.ratehint')} errorText={rateError}>
        <Input type="number" inputMode="numeric" value={rate} onChange={(e) => setRate(e.detail.value)} />
      </FormField>
      <div aria-live="polite">{count === undefined ? t(contents.isPending ? 'redrive.counting' : 'delete.unknown') : t('redrive.wouldbe', { n: count })}</div>
    </Dialog>
  );
}
