import type { QuotaList } from '../api/types';

export interface Quota {
  kind: 'queues' | 'storage' | 'topics' | 'alarms';
  used: number;
  quota: number;
  /** How much a single request can add. */
  step?: number;
}

export function quotasOf(list: QuotaList | undefined): Quota[] {
  const { resources = [], storage, topics, alarms, limits } = list?.quotas ?? {};
  const found = { queues: resources.find((r) => r.type === 'queue'), storage, topics, alarms };
  return (['queues', 'storage', 'topics', 'alarms'] as const).flatMap((kind) => (found[kind] ? [{ kind, used: found[kind].used, quota: found[kind].quota, step: kind === 'storage' ? limits?.send_bytes : 1 }] : []));
}

/** pressure is "error" for a quota that is used up or 0, and "warning" above 90% or if the largest request would be rejected. */
export function pressure({ used, quota, step = 1 }: Omit<Quota, 'kind'>): 'error' | 'warning' | undefined {
  if (used >= quota) return 'error';
  return used > quota * 0.9 || used + step > quota ? 'warning' : undefined;
}
