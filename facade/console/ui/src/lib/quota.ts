import type { QuotaList } from '../api/types';

export interface Quota {
  kind: 'queues' | 'storage' | 'topics';
  used: number;
  quota: number;
}

export function quotasOf(list: QuotaList | undefined): Quota[] {
  const found = { queues: list?.quotas.resources.find((r) => r.type === 'queue'), storage: list?.quotas.storage, topics: list?.quotas.topics };
  return (['queues', 'storage', 'topics'] as const).flatMap((kind) => (found[kind] ? [{ kind, used: found[kind].used, quota: found[kind].quota }] : []));
}

const largestSend = 512 << 10;

/** pressure is "error" for a quota that is used up, and "warning" above 90% or if the largest send would be rejected. */
export function pressure({ kind, used, quota }: Quota): 'error' | 'warning' | undefined {
  if (quota === 0) return undefined;
  if (used >= quota) return 'error';
  return used > quota * 0.9 || (kind === 'storage' && used + largestSend > quota) ? 'warning' : undefined;
}
