import type { Group, Target } from '../api/types';
import type { Request } from './code';

/** hasGeneratedName reports whether a group has the name that the service gives to an SNS subscription. */
export const hasGeneratedName = (group: { name: string }) => /^sns-[0-9a-f]{28}$/.test(group.name);

/** endpointOf returns the queue name or the URL that a target delivers to. A query can hold a token, and only managers get the path. */
export const endpointOf = ({ host, url, queue_name: queue }: Target) => (host ? host + (/^[^/]*\/\/[^/?#]*([^?#]*)/.exec(url ?? '')?.[1] ?? '') : queue);

/** groupLabel names an SNS subscription after its endpoint, and any other group by its own name. */
export const groupLabel = ({ name, target }: Pick<Group, 'name' | 'target'>) => (target?.subscription && endpointOf(target)) || name;

/** filterOf returns a group's CEL expression or SNS filter policy, or an empty string. */
export const filterOf = ({ filter, target }: Group) => filter || target?.subscription?.FilterPolicy || '';

export const isPaused = (group: Group) => Boolean(group.delivery?.paused);

export type PolicyScope = 'MessageAttributes' | 'MessageBody';

/** The settings of an SNS subscription. The policy stays text, so that its numbers keep all digits. */
export interface SubscriptionForm {
  /** Either the queue or the URL is empty. */
  queue: string;
  url: string;
  policy: string;
  scope: PolicyScope;
  raw: boolean;
  deadLetterQueue: string;
}

export function subscriptionForm(target?: Target): SubscriptionForm {
  const attributes = target?.subscription ?? {};
  return {
    queue: target?.queue_name ?? '',
    url: target?.host ? (attributes.Endpoint ?? '') : '',
    policy: attributes.FilterPolicy ?? '',
    scope: attributes.FilterPolicyScope === 'MessageBody' ? 'MessageBody' : 'MessageAttributes',
    raw: attributes.RawMessageDelivery === 'true',
    deadLetterQueue: target?.dead_letter_queue_name ?? '',
  };
}

/** subscriptionChange has only the settings that differ from before, so that it does not revert another client's changes. */
export function subscriptionChange(before: SubscriptionForm, form: SubscriptionForm) {
  const attributes: Record<string, string> = {};
  if (form.policy.trim() !== before.policy.trim()) attributes.FilterPolicy = form.policy.trim() || '{}';
  if (form.scope !== before.scope) attributes.FilterPolicyScope = form.scope;
  if (form.raw !== before.raw) attributes.RawMessageDelivery = String(form.raw);
  return { attributes, dead_letter_queue: form.deadLetterQueue === before.deadLetterQueue ? undefined : form.deadLetterQueue };
}

/** subscriptionRequest updates a subscription's group, or creates one. */
export function subscriptionRequest(topicID: string, before: SubscriptionForm, form: SubscriptionForm, groupID?: string): Request {
  const [path, change] = [`/topics/${topicID}/subscriptions`, subscriptionChange(before, form)];
  if (groupID) return { method: 'PATCH', path: `${path}/${groupID}`, body: JSON.stringify(change) };
  return { method: 'POST', path, body: JSON.stringify({ ...(form.url ? { url: form.url } : { queue: form.queue }), ...change }) };
}
