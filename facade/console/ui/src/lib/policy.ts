import type { Queue, SharedUse } from '../api/types';
import type { Request } from './code';
import { isTopic } from './queuekind';

/** policyOf returns the access policy of a queue or topic, or an empty string. */
export const policyOf = (queue: Queue) => queue.sqs_attributes?.Policy ?? queue.sns_attributes?.Policy ?? '';

/** policyRequest replaces the access policy. An empty text removes it. */
export const policyRequest = (queue: Queue, policy: string): Request => ({
  method: 'PATCH',
  path: isTopic(queue) ? `/topics/${queue.id}` : `/queues/${queue.id}/sqs-attributes`,
  body: JSON.stringify({ attributes: { Policy: policy.trim() } }),
});

export type Grant = { account: string; uses: SharedUse[] } | { topic_arn: string };

export const shareRequest = (queue: Queue, grant: Grant): Request => ({ method: 'POST', path: `/queues/${queue.id}/share`, body: JSON.stringify(grant) });

/** indented formats a policy for reading. It returns other text unchanged. */
export function indented(policy: string): string {
  try {
    return JSON.stringify(JSON.parse(policy), null, 2);
  } catch {
    return policy;
  }
}

export const isAccount = (text: string) => /^\d{12}$/.test(text);

/** parseTopicARN returns the account and the name in the ARN of a topic. */
export function parseTopicARN(arn: string): { account: string; name: string } | undefined {
  const [, account, name] = /^arn:[\w-]+:sns:[\w-]*:(\d{12}):([\w-]+(?:\.fifo)?)$/.exec(arn) ?? [];
  return account && name ? { account, name } : undefined;
}

/** sharedKind returns the kind of the queue or topic that an ARN names. */
export const sharedKind = (arn: string) => (parseTopicARN(arn) ? 'topic' : /^arn:[\w-]+:sqs:[\w-]*:\d{12}:[\w-]+(\.fifo)?$/.test(arn) ? 'queue' : undefined);

/** isSharedName reports whether a subscription's queue is in another project, whose account precedes its name. */
export const isSharedName = (name: string) => /^\d{12}:/.test(name);
