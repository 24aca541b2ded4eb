import type { Queue } from '../api/types';

/** The consumer group through which SQS clients receive. */
export const sqsGroup = 'sqs';

/** An SNS topic is stored as a queue whose name has this prefix. */
const topicPrefix = 'topic:';

export const isTopic = (queue: { name: string }) => queue.name.startsWith(topicPrefix);

export const displayName = (queue: { name: string }) => (isTopic(queue) ? queue.name.slice(topicPrefix.length) : queue.name);

/** isSQS reports whether the queue was created as an SQS queue. During an upgrade, a node of 0.8.0 reports no kind. */
export const isSQS = (queue: Queue) => (queue.kind ? queue.kind === 'sqs' : queue.sqs_attributes !== undefined && !isTopic(queue));

/** The attributes that a REST queue can report without any SQS setting. */
const sharedAttributes = ['Policy', 'MessageRetentionPeriod', 'FifoQueue', 'DMS.MaxBytes'];

/** hasSQSSettings also covers a REST queue that has got SQS settings, such as a visibility timeout. */
export const hasSQSSettings = (queue: Queue) => isSQS(queue) || Object.keys(queue.sqs_attributes ?? {}).some((name) => !sharedAttributes.includes(name));

/** hasOnlySQSGroup reports whether a queue is plain SQS, whose users need not know about consumer groups. */
export const hasOnlySQSGroup = (queue: Queue, groups: { name: string }[]) => isSQS(queue) && queue.group_count === 1 && groups.every((g) => g.name === sqsGroup);

/** SQS and SNS bodies are text, stored as JSON strings. */
export const hasTextBodies = (queue: Queue) => isSQS(queue) || isTopic(queue);

/** These queues delete a message once all groups have settled it. */
export const deletesConsumed = (queue: Queue) => queue.keep === 'until_consumed';

export const isDeadLetterQueue = (queue: Queue) => (queue.dead_letter_sources?.length ?? 0) > 0;

/** kinds returns the catalogue keys of the words that describe a queue's type. */
export function kinds(queue: Queue) {
  return [
    `mode.${queue.queue_mode}` as const,
    ...(isTopic(queue) ? (['mode.topic'] as const) : []),
    ...(isSQS(queue) ? (['mode.sqs'] as const) : []),
    ...(isDeadLetterQueue(queue) ? (['mode.dlq'] as const) : []),
  ];
}

/** retentionSeconds prefers the SQS attribute, because reservation is rounded to minutes. */
export const retentionSeconds = (queue: Queue) => Number(queue.sqs_attributes?.MessageRetentionPeriod ?? queue.reservation * 60);
