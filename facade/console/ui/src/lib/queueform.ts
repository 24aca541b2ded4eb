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

/** Deletions are the stored messages that a change of settings deletes at once. */
export interface Deletions {
  /** The new retention in seconds if it is shorter, or else 0. */
  olderThan: number;
  consumed: boolean;
}

/** deletionsOf returns undefined if the change deletes nothing. */
export function deletionsOf(before: QueueForm, after: QueueForm): Deletions | undefined {
  const olderThan = secondsOf(after) < secondsOf(before) ? secondsOf(after) : 0;
  const consumed = after.untilConsumed && !before.untilConsumed;
  return olderThan > 0 || consumed ? { olderThan, consumed } : undefined;
}

/** mostOlder bounds the messages from the first sequence to the last, which can have gaps. last is 0 if no message is old enough. */
export function mostOlder(total: number, first: number, last: number): number {
  if (last === 0) return 0;
  return first <= last ? Math.min(total, last - first + 1) : total;
}

/** mostConsumed bounds the messages that all groups have acknowledged. */
export const mostConsumed = (total: number, backlogs: number[]) => Math.max(total - Math.max(0, ...backlogs), 0);
