import type { Queue } from '../api/types';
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

/** indented formats a policy for reading. It returns other text unchanged. */
export function indented(policy: string): string {
  try {
    return JSON.stringify(JSON.parse(policy), null, 2);
  } catch {
    return policy;
  }
}

/** withStatement appends an Allow to a policy, which may be empty or have a single statement without a list. */
export function withStatement(policy: string, statement: object): string {
  const parsed = JSON.parse(policy || '{"Version": "2012-10-17"}') as { Statement?: unknown };
  return JSON.stringify({ ...parsed, Statement: [parsed.Statement ?? [], { Effect: 'Allow', Resource: '*', ...statement }].flat() });
}

/** The actions behind each use that a queue or a topic can be shared for. */
export const sharedUses = {
  send: ['sqs:SendMessage', 'sqs:GetQueueUrl', 'sqs:GetQueueAttributes'],
  receive: ['sqs:ReceiveMessage', 'sqs:DeleteMessage', 'sqs:ChangeMessageVisibility', 'sqs:GetQueueUrl', 'sqs:GetQueueAttributes'],
  publish: ['sns:Publish'],
  subscribe: ['sns:Subscribe'],
} as const;

export type SharedUse = keyof typeof sharedUses;

export const grantTo = (account: string, uses: SharedUse[]) => ({ Principal: { AWS: `arn:aws:iam::${account}:root` }, Action: [...new Set(uses.flatMap((use) => sharedUses[use]))] });

export const grantToTopic = (arn: string) => ({ Principal: { Service: 'sns.amazonaws.com' }, Action: 'sqs:SendMessage', Condition: { ArnEquals: { 'aws:SourceArn': arn } } });

export const isAccount = (text: string) => /^\d{12}$/.test(text);

/** parseTopicARN returns the account and the name in the ARN of a topic. */
export function parseTopicARN(arn: string): { account: string; name: string } | undefined {
  const [, account, name] = /^arn:[\w-]+:sns:[\w-]*:(\d{12}):([\w-]+(?:\.fifo)?)$/.exec(arn) ?? [];
  return account && name ? { account, name } : undefined;
}

/** isSharedName reports whether a subscription's queue is in another project, whose account precedes its name. */
export const isSharedName = (name: string) => /^\d{12}:/.test(name);
