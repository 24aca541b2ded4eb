import Checkbox from '@cloudscape-design/components/checkbox';
import FormField from '@cloudscape-design/components/form-field';
import Input from '@cloudscape-design/components/input';
import Select from '@cloudscape-design/components/select';
import { useQuery } from '@tanstack/react-query';
import { listQueues } from '../api/queries';
import type { Queue } from '../api/types';
import { useWho } from '../app/session';
import { useT, type Key, type T } from '../i18n';
import { secondsOf, units, type QueueForm, type Unit } from '../lib/queueform';
import { isSQS, isTopic } from '../lib/queuekind';
import { NumberField } from './numberfield';
import { wrongDecimal, wrongDescription, wrongNumber } from './wrong';

/** formErrors validates a form. Unchanged values pass, because another API may allow a wider range. */
export function formErrors(t: T, before: QueueForm, form: QueueForm, sqs: boolean) {
  const unit = units[form.unit];
  const policyChanged = form.maxReceives !== before.maxReceives || form.deadLetterARN !== before.deadLetterARN;
  const retention = wrongNumber(t, form.retention, Math.ceil((sqs ? units.minutes : units.hours) / unit), (14 * units.days) / unit) || (!sqs && secondsOf(form) % units.hours !== 0 ? t('wrong.hours') : '');
  return {
    description: wrongDescription(t, form.description),
    retention: secondsOf(form) === secondsOf(before) ? '' : retention,
    maxReceives: form.deadLettering && policyChanged ? wrongNumber(t, form.maxReceives, 1, form.deadLetterARN ? 1000 : 100) : '',
    sizeLimit: form.sizeLimit === before.sizeLimit || form.sizeLimit === '' ? '' : wrongDecimal(t, form.sizeLimit, 0.001, 1024 ** 3),
    visibility: wrongNumber(t, form.visibility, 0, 43_200),
    delay: wrongNumber(t, form.delay, 0, 900),
  };
}

interface Props {
  form: QueueForm;
  errors: ReturnType<typeof formErrors>;
  sqs: boolean;
  /** The ID is absent while the queue is being created. */
  queue: { id?: string; name: string; queue_mode: Queue['queue_mode'] };
  onChange: (edit: Partial<QueueForm>) => void;
}

/** QueueFields are the settings that creating and editing a queue have in common. */
export function QueueFields({ form, errors, sqs, queue, onChange }: Props) {
  const t = useT();
  const { can, project } = useWho();
  const disabled = !can('manage');
  const queues = useQuery({ ...listQueues(project.id), enabled: sqs });
  const candidates = (queues.data?.queues ?? []).filter((q) => isSQS(q) && q.id !== queue.id && q.queue_mode === queue.queue_mode);
  const targets = [{ value: '', label: t('sqs.nodlq') }, ...candidates.map((q) => ({ value: q.sqs_arn, label: q.name }))];
  const deadLetterQueue = form.deadLetterARN.split(':').at(-1);
  const missing = deadLetterQueue && queues.data?.queues.every((q) => q.name !== deadLetterQueue);
  const unitOption = (unit: Unit) => ({ value: unit, label: t(`unit.${unit}`) });
  const offered: Unit[] = sqs ? ['seconds', 'minutes', 'hours', 'days'] : ['hours', 'days'];
  const number = (field: keyof Props['errors'], label: Key, hint = '') => (
    <NumberField label={t(label)} hint={hint} error={errors[field]} value={form[field]} disabled={disabled} onChange={(value) => onChange({ [field]: value })} />
  );
  return (
    <>
      <FormField label={<>{t('create.description')} <i>– {t('create.optional')}</i></>} errorText={errors.description}>
        <Input value={form.description} disabled={disabled} onChange={(e) => onChange({ description: e.detail.value })} />
      </FormField>
      <div className="pair">
        {number('retention', 'settings.retention', t(queue.id ? 'settings.retentionhint' : 'create.retentionhint'))}
        <FormField label={t('unit.label')}>
          <Select selectedOption={unitOption(form.unit)} options={offered.map(unitOption)} disabled={disabled} onChange={(e) => onChange({ unit: e.detail.selectedOption.value as Unit })} />
        </FormField>
      </div>
      {number('sizeLimit', 'settings.sizelimit', t('settings.sizelimithint'))}
      {sqs && <div className="pair">{number('visibility', 'consume.ackwait')}{number('delay', 'sqs.delay')}</div>}
      <Checkbox checked={form.untilConsumed} disabled={disabled || isTopic(queue)} description={t('create.consumedhint')} onChange={(e) => onChange({ untilConsumed: e.detail.checked })}>{t('create.consumed')}</Checkbox>
      <Checkbox checked={form.deadLettering} disabled={disabled} onChange={(e) => onChange({ deadLettering: e.detail.checked })}>{t('create.keep')}</Checkbox>
      {form.deadLettering && (
        <div className="pair">
          {number('maxReceives', 'create.max')}
          {sqs && (
            <FormField label={t('sqs.dlq')} warningText={missing && t('sqs.dlqmissing')}>
              <Select
                selectedOption={targets.find((o) => o.value === form.deadLetterARN) ?? { value: form.deadLetterARN, label: deadLetterQueue }}
                options={targets}
                filteringType="auto"
                disabled={disabled}
                onChange={(e) => onChange({ deadLetterARN: e.detail.selectedOption.value ?? '' })}
              />
            </FormField>
          )}
        </div>
      )}
    </>
  );
}
