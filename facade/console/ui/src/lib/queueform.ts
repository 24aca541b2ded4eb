// The editable settings of a queue, and the requests that apply changes to them.
import type { Queue, QueueChange } from '../api/types';
import { retentionSeconds } from './queuekind';

export const units = { days: 86_400, hours: 3600, minutes: 60, seconds: 1 } as const;
export type Unit = keyof typeof units;

const mib = 1024 ** 2;

export interface QueueForm {
  description: string;
  retention: string;
  unit: Unit;
  untilConsumed: boolean;
  deadLettering: boolean;
  maxReceives: string;
  /** In MiB. Empty means no limit. */
  sizeLimit: string;
  /** SQS only, like the following fields. Empty if dead letters stay in the queue. */
  deadLetterARN: string;
  visibility: string;
  delay: string;
}

/** defaults returns the settings that the service gives a new queue. */
export function defaults(sqs: boolean): QueueForm {
  return { description: '', retention: sqs ? '4' : '3', unit: 'days', untilConsumed: sqs, deadLettering: false, maxReceives: '3', sizeLimit: '', deadLetterARN: '', visibility: '30', delay: '0' };
}

export function formOf(queue: Queue): QueueForm {
  const seconds = retentionSeconds(queue);
  const unit = (Object.keys(units) as Unit[]).find((u) => seconds % units[u] === 0) ?? 'seconds';
  const { VisibilityTimeout = '30', DelaySeconds = '0', RedrivePolicy } = queue.sqs_attributes ?? {};
  return {
    description: queue.description ?? '',
    retention: String(Math.round(seconds / units[unit])),
    unit,
    untilConsumed: queue.keep === 'until_consumed',
    deadLettering: queue.redrive_policy === 'enable',
    maxReceives: String(queue.max_consume_count ?? 3),
    sizeLimit: queue.max_bytes ? String(Number((queue.max_bytes / mib).toFixed(6))) : '',
    deadLetterARN: (JSON.parse(RedrivePolicy || '{}') as { deadLetterTargetArn?: string }).deadLetterTargetArn ?? '',
    visibility: VisibilityTimeout,
    delay: DelaySeconds,
  };
}

export const secondsOf = (form: QueueForm) => Number(form.retention) * units[form.unit];

/** changes returns only what differs. The SQS attributes must be applied first. */
export function changes(before: QueueForm, after: QueueForm, sqs: boolean): { attributes: Record<string, string>; rest: QueueChange } {
  const attributes: Record<string, string> = {};
  const rest: QueueChange = {};
  const changed = (...fields: (keyof QueueForm)[]) => fields.some((field) => before[field] !== after[field]);
  if (changed('description')) rest.description = after.description;
  if (changed('untilConsumed')) rest.keep = after.untilConsumed ? 'until_consumed' : 'retention';
  if (changed('sizeLimit')) rest.max_bytes = Math.round(Number(after.sizeLimit) * mib);
  if (changed('visibility')) attributes.VisibilityTimeout = after.visibility;
  if (changed('delay')) attributes.DelaySeconds = after.delay;
  if (secondsOf(before) !== secondsOf(after)) {
    if (sqs) attributes.MessageRetentionPeriod = String(secondsOf(after));
    else rest.retention_hours = secondsOf(after) / units.hours;
  }
  if (!after.deadLettering) {
    if (before.deadLettering) rest.redrive_policy = 'disable';
  } else if (changed('deadLettering', 'maxReceives', 'deadLetterARN')) {
    if (after.deadLetterARN) {
      attributes.RedrivePolicy = JSON.stringify({ deadLetterTargetArn: after.deadLetterARN, maxReceiveCount: Number(after.maxReceives) });
    } else {
      if (before.deadLetterARN) attributes.RedrivePolicy = '';
      rest.redrive_policy = 'enable';
      rest.max_consume_count = Number(after.maxReceives);
    }
  }
  return { attributes, rest };
}
